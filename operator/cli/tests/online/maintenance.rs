//! `maintenance each` with stand-ins for ssh and for the operator.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use pvecm_crds::maintenance::{HA_ANNOTATION, NODE_ANNOTATION, NOOUT_ANNOTATION};
use serde_json::{Value, json};

use crate::plugin::{Output, Plugin};
use crate::server::{Request, Server, look_up};
use crate::ui::fixture;

const CLUSTER: usize = 0;
const N1: usize = 2;
/// The number of requests that a shutdown outlasts.
const SHUTDOWN_REQUESTS: u32 = 8;
/// More requests than a turn makes until its command has ended.
const REQUESTS_TO_REBOOT: u32 = 30;

/// The behaviour of n1 after its command.
#[derive(Clone, Copy, PartialEq)]
enum Node {
    StaysUp,
    /// Like the next one, it runs guest 100 under HA, and guest 101.
    StaysUpWithGuests,
    StaysUpWithDisarmedHa,
    StaysUpUnhealthy,
    Reboots,
    /// It reboots only after its command has returned, and some requests later.
    RebootsLater,
}

/// A stand-in for the operator and the agent. It grants each request at once.
struct Operator {
    objects: Vec<Value>,
    node: Node,
    requests_since_return: u32,
    requests_since_grant: u32,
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
            self.requests_since_grant += 1;
            if self.node == Node::RebootsLater && self.requests_since_grant > REQUESTS_TO_REBOOT {
                self.objects[N1]["status"]["bootId"] = json!("second");
            }
            return Some("Granted");
        }
        self.objects[CLUSTER]["status"]["maintenance"].as_object()?;
        self.requests_since_return += 1;
        let host = &mut self.objects[N1]["status"];
        let answer = match self.node {
            Node::StaysUp
            | Node::StaysUpWithGuests
            | Node::StaysUpWithDisarmedHa
            | Node::RebootsLater => None,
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

/// Runs `maintenance each --yes` with this script as ssh. Also returns whether n1 keeps the permission.
fn each(node: Node, ssh: &str, arguments: &str) -> (Output, bool) {
    each_by(Plugin::run, node, ssh, &format!("--yes {arguments}"))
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
    for host in &mut objects[N1..] {
        host["status"]["health"] = json!({"runningGuests": []});
    }
    if matches!(node, Node::StaysUpWithGuests | Node::StaysUpWithDisarmedHa) {
        objects[N1]["status"]["ha"] = json!({"state": "Active", "canDisarm": true});
        objects[N1]["status"]["health"] = json!({"runningGuests": [100, 101],
            "guestTable": {"nodes": [{"name": "n1", "guests": [100, 101], "startedByHa": [100],
                "needs": [{"kind": "LocalDisk", "name": "thin", "guests": [101]}]}]}});
        objects[N1 + 1]["status"]["health"] = json!({});
    }
    if node == Node::StaysUpWithDisarmedHa {
        objects[N1]["status"]["ha"] = json!({"state": "Disarmed", "canDisarm": true});
    }
    let operator = Operator { objects, node, requests_since_return: 0, requests_since_grant: 0 };
    let operator = Arc::new(Mutex::new(operator));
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
    let (output, _) = each(
        Node::StaysUp,
        "echo got $*",
        "--nodes n1 --no-reboot -- ssh root@{address} {} ${address}",
    );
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
    let arguments = "--dry-run --allow-shutdown -- ssh root@{} reboot";
    let (output, is_held) = each(Node::StaysUpWithGuests, "exit 1", arguments);
    assert_eq!((output.code, is_held), (Some(0), false), "{output:?}");
    let rows = "n1 ssh root@n1 reboot 100, 101 n2 ssh root@n2 reboot unknown";
    assert!(output.words().contains(rows), "{output:?}");
    let effects = "n1: a reboot shuts down guest 101 until the node is back";
    assert!(output.words().contains(effects), "{output:?}");
    assert!(output.words().contains("n2: it is unknown which guests"), "{output:?}");
}

#[test]
fn no_command_runs_while_a_reboot_would_shut_a_guest_down() {
    let (output, is_held) =
        each(Node::StaysUpWithGuests, "echo rebooted", "--nodes n1,n3,n2 -- ssh {} reboot");
    assert!(!output.stdout.contains("rebooted"), "{output:?}");
    assert_eq!((output.code, is_held), (Some(1), false), "{output:?}");
    for phrase in ["n1 runs guest 101,", "n2 does not report its guests", "--allow-shutdown"] {
        assert!(output.stderr.contains(phrase), "{output:?}");
    }
}

#[test]
fn no_option_lets_a_reboot_kill_the_guests_of_a_disarmed_ha() {
    for flags in ["", "--allow-shutdown", "--drain true"] {
        let arguments = format!("--nodes n1 {flags} -- ssh {{}} reboot");
        let (output, is_held) = each(Node::StaysUpWithDisarmedHa, "echo rebooted", &arguments);
        assert_eq!((output.code, is_held), (Some(1), false), "{output:?}");
        assert!(output.stderr.contains("would kill guest 100"), "{output:?}");
    }
}

#[test]
fn a_node_keeps_the_permission_until_it_has_rebooted() {
    let arguments = "--nodes n1 --timeout 2s -- ssh {} reboot-later";
    let (output, is_held) = each(Node::StaysUp, "", arguments);
    assert!(is_held && output.stderr.contains("n1 has not rebooted"), "{output:?}");
    assert!(output.stderr.contains("--no-reboot"), "{output:?}");
    let (output, is_held) = each(Node::RebootsLater, "", "--nodes n1 -- ssh {} reboot-later");
    assert!(!is_held && output.success().contains("all nodes are done"));
}

#[test]
fn without_a_terminal_nothing_runs_unless_yes_is_given() {
    let (output, is_held) =
        each_by(Plugin::run, Node::StaysUp, "echo rebooted", "--nodes n1 -- ssh {} reboot");
    assert!(!is_held && output.stderr.contains("pass --yes"), "{output:?}");
    assert!(!output.stdout.contains("rebooted"), "{output:?}");
}

#[test]
fn the_plan_of_a_drain_names_the_guests_that_may_not_leave() {
    let plan = |flags: &str| {
        let arguments = format!("--dry-run {flags} --drain true -- ssh {{}} reboot");
        each(Node::StaysUpWithGuests, "exit 1", &arguments).0.words()
    };
    let undoes = "undo the drain of guest 100";
    assert!(plan("--no-ha").contains(undoes) && !plan("").contains(undoes));
    let local = "the drain may leave guest 101, because a disk is on the local storage thin";
    assert!(plan("").contains(local), "{}", plan(""));
}

#[test]
fn a_terminal_is_asked_before_the_first_node() {
    let declines = |plugin: &Plugin, line: &str| plugin.run_in_terminal(line, "n");
    let agrees = |plugin: &Plugin, line: &str| plugin.run_in_terminal(line, "y");
    let command = "--nodes n1 --no-reboot -- ssh root@{address} reboot";
    let (output, is_held) = each_by(declines, Node::StaysUp, "echo rebooted", command);
    assert_eq!((output.code, is_held), (Some(1), false), "{output:?}");
    assert!(output.words().contains("ssh root@10.1.0.1 reboot"), "{output:?}");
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
        let (output, is_held) = each(Node::StaysUpWithGuests, ssh, arguments);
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
    let arguments = "--yes --nodes n1 --no-reboot -- ssh {} reboot";
    let same = |plugin: &Plugin, line: &str| resume(plugin, line, "--resume");
    let (output, is_held) = each_by(same, Node::StaysUp, "exit 1", arguments);
    assert!(!is_held && output.success().contains("rebooted"));
}

#[test]
fn a_run_is_not_resumed_with_another_command_and_can_be_aborted() {
    let run = |plugin: &Plugin, line: &str| {
        assert_eq!(plugin.run(line).code, Some(1), "n2 gets no permission");
        assert!(plugin.run("status prod").stdout.contains("remaining: n2"));
        let other = plugin.run("maintenance each --resume --yes --no-reboot -- ssh {} other");
        assert!(other.stderr.contains("have run another command"), "{other:?}");
        plugin.run("maintenance abort")
    };
    let arguments = "--yes --nodes n1,n2 --timeout 1s --no-reboot -- ssh {} upgrade";
    let (output, annotations) = each_with(run, Node::StaysUp, "", arguments);
    assert!(output.success().contains("was aborted"));
    assert_eq!(annotations, json!({}));
}

#[test]
fn only_an_option_switches_the_maintenance_mode_or_noout_off() {
    let requested = |flags: &str| {
        let arguments = format!("--yes --nodes n1 {flags} -- ssh {{}} reboot");
        let (output, annotations) = each_with(Plugin::run, Node::StaysUp, "exit 1", &arguments);
        assert_eq!(annotations[NODE_ANNOTATION], "n1", "{output:?}");
        json!([annotations[HA_ANNOTATION], annotations[NOOUT_ANNOTATION]])
    };
    assert_eq!(requested(""), json!([null, null]));
    assert_eq!(requested("--ha --noout"), json!([null, null]));
    assert_eq!(requested("--no-ha --no-noout"), json!(["false", "false"]));
}
