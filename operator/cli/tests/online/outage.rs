//! The commands that follow a cluster outlast an outage of the API server.

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::{Value, json};

use crate::plugin::{Output, Plugin};
use crate::server::{Request, Server, failure, look_up};
use crate::ui::fixture;

const CLUSTER: usize = 0;
const CHANGE: usize = 1;

/// Runs a command against a server that restarts at the request with this number, counted from 0.
/// That request fails, and the next is refused, because the server does not know its roles yet.
/// Also returns the requests that were answered.
fn run(objects: &[Value], command: &str, restart_at: usize) -> (Output, Vec<Request>) {
    let objects = Mutex::new(objects.to_vec());
    let count = AtomicUsize::new(0);
    let server = Server::start(move |request| {
        match count.fetch_add(1, Ordering::Relaxed).checked_sub(restart_at) {
            Some(0) => failure(500, "InternalError", "shutting down"),
            Some(1) => failure(403, "Forbidden", "no roles yet"),
            _ => {
                let mut objects = objects.lock().unwrap();
                // `recover` waits for the end of its change.
                if is_approval(request) && objects[CHANGE]["spec"]["plan"]["risk"] == "Recovery" {
                    objects[CHANGE]["status"]["outcome"] = json!("Succeeded");
                }
                look_up(&request.path, &objects)
            }
        }
    });
    let output = Plugin::new(&server.url()).run(command);
    let requests = server.take_requests().into_iter().enumerate();
    (
        output,
        requests
            .filter(|(at, _)| *at < restart_at || *at - restart_at > 1)
            .map(|(_, it)| it)
            .collect(),
    )
}

fn is_approval(request: &Request) -> bool {
    serde_json::from_slice::<Value>(&request.body)
        .is_ok_and(|body| body["spec"]["approved"] == true)
}

/// Lets each request fail in turn, up to the approval. The first three, which read the cluster before
/// anything has begun, end the command at once.
fn assert_approves_despite_a_restart(objects: &[Value], command: &str, code: i32) {
    let (output, requests) = run(objects, command, usize::MAX);
    let approval = requests.iter().position(is_approval);
    assert!(approval > Some(2), "{output:?}");
    std::thread::scope(|scope| {
        for at in 3..=approval.unwrap() {
            scope.spawn(move || {
                let (output, requests) = run(objects, command, at);
                assert_eq!(output.code, Some(code), "request {at}: {output:?}");
                assert!(requests.iter().any(is_approval), "request {at}: {output:?}");
                assert!(output.stdout.contains("retrying: "), "request {at}: {output:?}");
            });
        }
    });
    run(objects, command, 0).0.assert_error("shutting down");
}

#[test]
fn repair_goes_on_after_a_restart() {
    let mut objects = fixture::objects(3, 2);
    objects[CLUSTER]["spec"]["repairs"] = json!({"enabled": true});
    objects[CLUSTER]["status"]["problems"] =
        json!([{"code": "DaemonStopped", "severity": "Warning", "headline": "It has stopped"}]);
    let stage = &mut objects[CHANGE]["spec"]["plan"]["stages"][0];
    (stage["course"], stage["group"]) = (json!("Local"), json!([]));
    stage["actions"] = json!([{"host": "n3", "actions": [{"repair": {"restartPmxcfs": {}}}]}]);
    // The server does not store the approval, so the command ends when the repair is offered again.
    assert_approves_despite_a_restart(&objects, "repair prod --yes", 1);
}

#[test]
fn recover_goes_on_after_a_restart() {
    let mut objects = fixture::objects(3, 2);
    objects[CLUSTER]["status"]["conditions"] = json!([]);
    // The server stores no spec, and `recover` edits none that Flux manages.
    objects[CLUSTER]["metadata"]["managedFields"] =
        json!([{"manager": "flux", "operation": "Apply", "fieldsV1": {"f:spec": {}}}]);
    objects[CHANGE]["spec"]["plan"]["risk"] = json!("Recovery");
    for host in &mut objects[3..] {
        host["status"]["conditions"] = json!([]);
    }
    let command =
        "recover prod --survivors n1 --dead n2,n3 --because fire --yes-they-are-off n2,n3";
    assert_approves_despite_a_restart(&objects, command, 0);
}

#[test]
fn maintenance_end_goes_on_after_a_restart() {
    let mut objects = fixture::objects(3, 2);
    objects[CLUSTER]["metadata"]["annotations"] =
        json!({pvecm_crds::maintenance::NODE_ANNOTATION: "n1"});
    let command = "maintenance end --in prod";
    for at in 1..run(&objects, command, usize::MAX).1.len() {
        assert_eq!(run(&objects, command, at).0.success(), "the maintenance of n1 has ended\n");
    }
}

#[test]
fn repair_does_not_call_an_unknown_cluster_dissolved() {
    run(&fixture::objects(3, 2), "repair typo", usize::MAX)
        .0
        .assert_error("no PveCluster pve/typo");
}
