//! `status --check` prints one line, and exits by the monitoring plugin convention.

use serde_json::{Value, json};

use crate::plugin::Plugin;
use crate::server::{Server, failure, look_up, one_cluster};

/// The stored cluster with these statuses and reasons of `Ready` and `Quorate`.
fn with_conditions(ready: (&str, &str), quorate: (&str, &str)) -> Vec<Value> {
    let condition = |kind: &str, (status, reason): (&str, &str)| {
        json!({"type": kind, "status": status, "reason": reason, "message": "a|b",
               "lastTransitionTime": "2026-01-01T00:00:00Z"})
    };
    let mut objects = one_cluster();
    let status = &mut objects[0]["status"];
    status["conditions"] = json!([condition("Ready", ready), condition("Quorate", quorate)]);
    let present = if quorate.0 == "False" { 1 } else { 2 };
    status["quorum"] =
        json!({"present": present, "expected": 3, "needed": 2, "failuresSurvived": 0});
    objects
}

#[track_caller]
fn assert_check(plugin: &Plugin, arguments: &str, code: i32, start: &str) {
    let output = plugin.run(&format!("status --check {arguments}"));
    assert_eq!((output.code, output.stdout.lines().count()), (Some(code), 1), "{output:?}");
    assert!(output.stdout.starts_with(start) && output.stderr.is_empty(), "{output:?}");
}

#[test]
fn the_exit_code_follows_the_state_only_with_the_flag() {
    let quorate = ("True", "Quorate");
    let lost = ("False", "NotQuorate");
    let ready = "PVECM OK - prod: Ready; 2 of 3 votes, 2 needed; no node may fail | votes=2;;;0;3 ";
    for (ready, quorate, code, start) in [
        (("True", "AsWanted"), quorate, 0, ready),
        (("False", "ChangeInProgress"), quorate, 0, "PVECM OK - prod: Change in progress;"),
        (("False", "WaitingForApproval"), quorate, 1, "PVECM WARNING - prod: Waiting for approval"),
        (lost, lost, 2, "PVECM CRITICAL - prod: NO QUORUM; 1 of 3 votes, 2 needed | "),
        (lost, ("True", "SplitBrain"), 2, "PVECM CRITICAL - prod: SPLIT BRAIN"),
        (("False", "HostNotConnected"), ("Unknown", "Unknown"), 3, "PVECM UNKNOWN - prod: "),
    ] {
        let plugin = Plugin::new(&Server::with(with_conditions(ready, quorate)).url());
        assert_check(&plugin, "prod", code, start);
        plugin.run("status prod").success();
    }
}

#[test]
fn a_ready_status_is_unknown_unless_an_operator_is_known_to_run() {
    let no_lease = (200, json!({"metadata": {}, "items": []}).to_string());
    for (leases, start) in [
        (no_lease, "PVECM UNKNOWN - prod: no operator is running"),
        (
            failure(403, "Forbidden", "no"),
            "PVECM UNKNOWN - cannot check that pvecm-operator is running",
        ),
    ] {
        let objects = with_conditions(("True", "AsWanted"), ("True", "Quorate"));
        let server = Server::start(move |request| {
            if request.path.ends_with("/leases") {
                leases.clone()
            } else {
                look_up(&request.path, &objects)
            }
        });
        assert_check(&Plugin::new(&server.url()), "", 3, start);
    }
}

#[test]
fn an_error_is_unknown_and_never_critical() {
    let plugin = Plugin::new(&Server::with(one_cluster()).url());
    assert_check(&plugin, "other", 3, "PVECM UNKNOWN - there is no PveCluster pve/other");
    assert_check(&plugin, "--kubeconfig missing", 3, "PVECM UNKNOWN - cannot ");
    assert_check(&plugin, "--no-such-flag", 3, "PVECM UNKNOWN - error: unexpected argument");
}

#[test]
fn a_warning_about_the_spec_is_shown_but_leaves_the_state_ok() {
    let mut objects = with_conditions(("True", "AsWanted"), ("True", "Quorate"));
    objects[0]["status"]["warnings"] = json!(["spec.acceptedRisks[0]: unknown"]);
    let plugin = Plugin::new(&Server::with(objects).url());
    assert_check(&plugin, "prod", 0, "PVECM OK");
    let screen = plugin.run("status prod").success();
    assert!(screen.contains("spec.acceptedRisks[0]: unknown"), "{screen}");
}

#[test]
fn check_names_missing_alerts_only_beside_the_prometheus_operator() {
    let list = |items: Value| (200, json!({"metadata": {}, "items": items}).to_string());
    for (rules, expected) in [
        (failure(404, "NotFound", "no such kind"), None),
        (list(json!([])), Some("but these alerts are not")),
        (list(json!([{"metadata": {"name": "pvecm-operator"}}])), Some("ok installed")),
        (failure(500, "InternalError", "etcd is down"), Some("etcd is down")),
    ] {
        let server = Server::start(move |request| match request.path.as_str() {
            path if path.ends_with("/prometheusrules") => rules.clone(),
            "/version" => (200, json!({"major": "1", "minor": "33"}).to_string()),
            _ => failure(403, "Forbidden", "no"),
        });
        let shown = Plugin::new(&server.url()).run("check").words();
        let line = shown.split_once("Alerts ").map(|(_, rest)| rest);
        assert_eq!(line.is_some(), expected.is_some(), "{shown}");
        assert!(line.zip(expected).is_none_or(|(line, words)| line.contains(words)), "{shown}");
    }
}
