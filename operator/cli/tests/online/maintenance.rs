//! `maintenance each` with stand-ins for ssh and for the operator.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use pvecm_crds::maintenance::{NODE_ANNOTATION, NOOUT_ANNOTATION};
use serde_json::{Value, json};

use crate::plugin::{Output, Plugin};
use crate::server::{Request, Server, look_up};
use crate::ui::fixture;

const CLUSTER: usize = 0;
const N1: usize = 2;
/// The number of requests that a shutdown outlasts.
const SHUTDOWN_REQUESTS: u32 = 8;

/// The behaviour of n1 after its command.
#[derive(Clone, Copy, PartialEq)]
enum Node {
    StaysUp,
    StaysUpWithOsd,
    StaysUpWithDisarmedHa,
    StaysUpUnhealthy,
    Reboots,
}

/// A stand-in for the operator and the agent. It grants each request at once.
struct Operator {
    objects: Vec<Value>,
    node: Node,
    requests_since_return: u32,
}

impl Operator {
    fn is_requested(&self) -> bool {
        self.objects[CLUSTER]["metadata"]["annotations"][NODE_ANNOTATION] == "n1"
    }

    fn answer(&mut self, request: &Request) -> (u16, String) {
        if let Ok(patch) = serde_json::from_slice::<Value>(&request.body) {
            let stored = self.objects[CLUSTER]["metadata"]["annotations"].as_object_mut().unwrap();
            stored.extend(patch["metadata"]["annotations"].as_object().unwrap().clone());
            stored.retain(|_, value| !value.is_null());
        }
        let state = self.next_state();
        let maintenance = state
            .map(|state| json!({"node": "n1", "state": state, "since": "2026-01-01T00:00:00Z"}));
        self.objects[CLUSTER]["status"]["maintenance"] = json!(maintenance);
        look_up(&request.path, &self.objects)
    }

    fn next_state(&mut self) -> Option<&'static str> {
        if self.is_requested() {
            return Some("Granted");
        }
        self.objects[CLUSTER]["status"]["maintenance"].as_object()?;
        self.requests_since_return += 1;
        let host = &mut self.objects[N1]["status"];
        let answer = match self.node {
            Node::StaysUp | Node::StaysUpWithOsd | Node::StaysUpWithDisarmedHa => None,
            Node::StaysUpUnhealthy => Some(json!({"task": "Return"})),
            Node::Reboots if self.requests_since_return < SHUTDOWN_REQUESTS => {
                Some(json!({"task": "Return", "obstacle": "n1 is starting or shutting down"}))
            }
            Node::Reboots => {
                host["bootId"] = json!("second");
                None
            }
        };
        host["health"] = json!({"maintenance": answer});
        answer.map(|_| "Returning")
    }
}

/// Runs `maintenance each` with this script as ssh. Also returns whether n1 keeps the permission.
fn each(node: Node, ssh: &str, arguments: &str) -> (Output, bool) {
    each_by(Plugin::run, node, ssh, arguments)
}

fn each_by(
    run: fn(&Plugin, &str) -> Output,
    node: Node,
    ssh: &str,
    arguments: &str,
) -> (Output, bool) {
    let (output, annotations) = each_with(run, node, ssh, arguments);
    (output, annotations[NODE_ANNOTATION] == "n1")
}

/// Like [`each_by`], with the annotations that the cluster is left with.
fn each_with(
    run: fn(&Plugin, &str) -> Output,
    node: Node,
    ssh: &str,
    arguments: &str,
) -> (Output, Value) {
    let mut objects = fixture::objects(3, 2);
    objects[CLUSTER]["metadata"]["annotations"] = json!({});
    objects[N1]["status"]["bootId"] = json!("first");
    objects[N1]["status"]["nameAddresses"] = json!(["127.0.1.1", "10.1.0.1"]);
    objects[N1]["status"]["health"] = json!({"runningGuests": [100, 101],
        "guestTable": {"nodes": [{"name": "n1", "guests": [100, 101], "startedByHa": [100],
            "needs": [{"kind": "LocalDisk", "name": "thin", "guests": [101]}]}]}});
    if node == Node::StaysUpWithOsd {
        objects[N1]["status"]["references"] = json!([{"kind": "CephService", "name": "osd.0"}]);
    }
    if node == Node::StaysUpWithDisarmedHa {
        objects[N1]["status"]["ha"] = json!({"state": "Disarmed", "canDisarm": true});
    }
    let operator = Arc::new(Mutex::new(Operator { objects, node, requests_since_return: 0 }));
    let shared = Arc::clone(&operator);
    let server = Server::start(move |request| shared.lock().unwrap().answer(request));
    let plugin = Plugin::new(&server.url());
    plugin.install("ssh", ssh);
    let began = Instant::now();
    let timeout = if arguments.contains("--timeout") { "" } else { "--timeout 20s " };
    let output = run(&plugin, &format!("maintenance each {timeout}{arguments}"));
    assert!(began.elapsed() < Duration::from_secs(20), "it waited for the timeout: {output:?}");
    (output, operator.lock().unwrap().objects[CLUSTER]["metadata"]["annotations"].clone())
}

#[test]
fn ssh_that_cannot_connect_fails_at_once_and_the_permission_is_given_back() {
    for node in [Node::StaysUp, Node::StaysUpUnhealthy] {
        let (output, is_held) = each(node, "exit 255", "-- ssh root@{} reboot");
        assert_eq!((output.code, is_held), (Some(1), false), "{output:?}");
        assert!(output.stderr.contains("{address}") && !output.stdout.contains("n2"), "{output:?}");
    }
}

#[test]
fn a_lost_connection_is_a_success_if_the_node_boots_after_a_slow_shutdown() {
    let (output, _) = each(Node::Reboots, "exit 255", "--nodes n1 -- ssh root@{} reboot");
    assert!(output.success().contains("all nodes are done"));
}

#[test]
fn a_command_that_cannot_start_gives_the_permission_back() {
    let (output, is_held) = each(Node::StaysUp, "", "-- shh root@{} reboot");
    output.assert_error("cannot run shh");
    assert!(!is_held);
}

#[test]
fn a_command_that_fails_keeps_the_permission_and_says_how_to_end_it() {
    let (output, is_held) = each(Node::StaysUp, "exit 100", "-- ssh root@{} apt");
    assert!(is_held && output.stderr.contains("maintenance end --in prod -n pve"), "{output:?}");
}

#[test]
fn the_address_is_the_one_that_the_name_resolves_to_on_the_node() {
    let (output, _) =
        each(Node::StaysUp, "echo got $*", "--nodes n1 -- ssh root@{address} {} ${address}");
    assert!(output.success().contains("got root@10.1.0.1 n1 ${address}\n"));
}

#[test]
fn nothing_runs_if_the_address_of_a_later_node_is_unknown() {
    let (output, is_held) = each(Node::StaysUp, "exit 1", "-- ssh root@{address} reboot");
    output.assert_error("the address of n2 is unknown");
    assert!(!is_held && output.stdout.is_empty(), "{output:?}");
}

#[test]
fn a_dry_run_shows_each_command_and_the_running_guests() {
    let (output, is_held) = each(Node::StaysUp, "exit 1", "--dry-run -- ssh root@{} reboot");
    assert_eq!((output.code, is_held), (Some(0), false), "{output:?}");
    let rows = "n1 ssh root@n1 reboot 100, 101 n2 ssh root@n2 reboot unknown";
    assert!(output.words().contains(rows), "{output:?}");
    let effects = "n1: a reboot shuts down guests 100, 101 n1: guest 101 would stay off";
    assert!(output.words().contains(effects), "{output:?}");
    assert!(output.words().contains("n2: it is unknown which guests"), "{output:?}");
}

#[test]
fn the_plan_names_the_guests_that_a_disarmed_ha_would_not_start() {
    let plan = |node| each(node, "exit 1", "--dry-run -- ssh {} reboot").0.words();
    let warning = "n1: HA is disarmed, so it neither moves nor starts guest 100";
    let disarmed = plan(Node::StaysUpWithDisarmedHa);
    assert!(disarmed.contains(warning), "{disarmed}");
    assert!(!plan(Node::StaysUp).contains("disarmed"));
}

#[test]
fn the_plan_of_a_drain_names_the_guests_that_may_not_leave() {
    let advises = |flags: &str| {
        let arguments = format!("--dry-run {flags} --drain true -- ssh {{}} reboot");
        each(Node::StaysUp, "exit 1", &arguments).0.words().contains("undo the drain of guest 100")
    };
    assert!(advises("") && !advises("--ha"));
    let (output, _) = each(Node::StaysUp, "exit 1", "--dry-run --drain true -- ssh {} reboot");
    let local = "the drain may leave guest 101, because a disk is on the local storage thin";
    assert!(output.words().contains(local), "{output:?}");
}

#[test]
fn a_terminal_is_asked_before_the_first_node() {
    let declines = |plugin: &Plugin, line: &str| plugin.run_in_terminal(line, "n");
    let agrees = |plugin: &Plugin, line: &str| plugin.run_in_terminal(line, "y");
    let command = "--nodes n1 -- ssh root@{address} reboot";
    let (output, is_held) = each_by(declines, Node::StaysUp, "echo rebooted", command);
    assert_eq!((output.code, is_held), (Some(1), false), "{output:?}");
    assert!(output.words().contains("ssh root@10.1.0.1 reboot 100, 101"), "{output:?}");
    assert!(!output.stdout.contains("rebooted"), "{output:?}");
    assert!(
        each_by(agrees, Node::StaysUp, "echo rebooted", command).0.success().contains("rebooted")
    );
    let (output, _) =
        each_by(declines, Node::StaysUp, "echo rebooted", &format!("--yes {command}"));
    assert!(output.success().contains("rebooted"));
}

#[test]
fn a_drain_that_fails_or_leaves_a_guest_keeps_the_command_from_running() {
    for (ssh, why) in [("exit 3", "drain command has failed"), ("", "still runs guest 101")] {
        let arguments = "--nodes n1 --timeout 1s --drain ssh -- /bin/echo rebooted";
        let (output, is_held) = each(Node::StaysUp, ssh, arguments);
        assert!(is_held && output.stderr.contains(why), "{output:?}");
        assert!(output.code == Some(1) && !output.stdout.contains("rebooted"), "{output:?}");
    }
}

#[test]
fn a_stopped_run_is_resumed_with_its_own_command_line_and_no_further_step() {
    fn resume(plugin: &Plugin, line: &str, flags: &str) -> Output {
        assert!(plugin.run(line).stderr.contains("--resume after `each`"));
        plugin.install("ssh", "echo rebooted");
        plugin.run(&line.replace("each", &format!("each {flags}")))
    }
    let arguments = "--nodes n1 -- ssh {} reboot";
    let same = |plugin: &Plugin, line: &str| resume(plugin, line, "--resume");
    let (output, is_held) = each_by(same, Node::StaysUp, "exit 1", arguments);
    assert!(!is_held && output.success().contains("rebooted"));
    let with_ha = |plugin: &Plugin, line: &str| resume(plugin, line, "--resume --ha");
    let (output, is_held) = each_by(with_ha, Node::StaysUp, "exit 1", arguments);
    assert!(is_held && output.stderr.contains("has begun without --ha"), "{output:?}");
}

#[test]
fn noout_is_requested_only_after_its_own_question_or_with_its_flag() {
    let requests = |run: fn(&Plugin, &str) -> Output, flags: &str| {
        let arguments = format!("--nodes n1 {flags} -- ssh {{}} reboot");
        let (output, annotations) = each_with(run, Node::StaysUpWithOsd, "exit 1", &arguments);
        assert_eq!(annotations[NODE_ANNOTATION], "n1", "{output:?}");
        annotations[NOOUT_ANNOTATION] == "true"
    };
    assert!(requests(|plugin, line| plugin.run_in_terminal(line, "y\ny"), ""));
    assert!(!requests(|plugin, line| plugin.run_in_terminal(line, "n\ny"), ""));
    assert!(!requests(|plugin, line| plugin.run_in_terminal(line, "y"), "--yes"));
    assert!(!requests(Plugin::run, "") && requests(Plugin::run, "--noout"));
}
