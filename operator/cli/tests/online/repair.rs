//! The changes that `repair --yes` approves, and the networks to which it moves a link.

use pvecm_core::ids::Digest;
use serde_json::{Value, json};

use crate::plugin::{Output, Plugin};
use crate::server::Server;
use crate::ui::fixture;

/// Three nodes on the links 10.0.0.0/24 and 10.1.0.0/24. pvestatd is stopped on n1.
struct Case {
    cluster: Value,
    change: Value,
    hosts: Vec<Value>,
}

impl Case {
    /// The change prod-7, which sets the token timeout, waits for approval.
    fn new() -> Self {
        let mut objects = fixture::objects(3, 2);
        let mut cluster = objects.remove(0);
        let change = objects.remove(0);
        cluster["spec"]["repairs"] = json!({"enabled": true});
        cluster["status"]["problems"] = json!([{"code": "DaemonStopped", "severity": "Warning",
            "node": "n1", "headline": "pvestatd is stopped on n1"}]);
        Self { cluster, change, hosts: objects }
    }

    /// No change is open, and each node is also in the storage network 10.9.0.0/24.
    fn with_storage() -> Self {
        let mut case = Self::new();
        case.change["status"]["outcome"] = json!("Succeeded");
        for (id, host) in (1..).zip(&mut case.hosts) {
            let storage = json!({"interface": "eth9", "cidr": format!("10.9.0.{id}/24")});
            host["status"]["addresses"].as_array_mut().unwrap().push(storage);
        }
        case
    }

    /// The waiting change is this action on n3.
    fn with_action(action: &Value) -> Self {
        let mut case = Self::new();
        let stage = &mut case.change["spec"]["plan"]["stages"][0];
        (stage["course"], stage["group"]) = (json!("Local"), json!([]));
        stage["actions"] = json!([{"host": "n3", "actions": [action]}]);
        case
    }

    /// The waiting change turns one corosync.conf into another. Both are edits of the usual one.
    fn with_files(before: fn(&str) -> String, after: fn(&str) -> String) -> Self {
        let mut case = Self::new();
        let usual = case.hosts[0]["status"]["files"]["pmxcfs"]["text"].as_str().unwrap();
        let [before, after] = [before(usual), after(usual)].map(|text| {
            json!({"version": 7, "digest": Digest::of(text.as_bytes()).to_string(), "text": text})
        });
        for host in &mut case.hosts {
            host["status"]["files"] = json!({"pmxcfs": before, "disk": before});
        }
        case.change["spec"]["plan"]["stages"][0]["config"] = after;
        case
    }

    /// A node loses its address on link 0, and perhaps gets a new one.
    fn lose_address(&mut self, id: usize, successor: Option<&str>) {
        let status = &mut self.hosts[id - 1]["status"];
        let addresses = status["addresses"].as_array_mut().unwrap();
        addresses.remove(0);
        addresses
            .extend(successor.map(|ip| json!({"interface": "eth0", "cidr": format!("{ip}/24")})));
        let problem = json!({"code": "AddressMissing", "severity": "Warning", "link": 0,
            "node": format!("n{id}"), "component": successor, "headline": "An address is missing"});
        status["health"] = json!({"findings": [problem]});
        self.cluster["status"]["problems"].as_array_mut().unwrap().push(problem);
    }

    /// The output, and the specs that the command has sent.
    fn repair(&self, flags: &str) -> (Output, Vec<Value>) {
        let objects = [&self.cluster, &self.change].into_iter().chain(&self.hosts);
        let server = Server::with(objects.cloned().collect());
        let output = Plugin::new(&server.url()).run(&format!("repair --yes --timeout 1s {flags}"));
        assert!(output.stdout.contains("pvestatd is stopped"), "{output:?}");
        let requests = server.take_requests();
        let bodies = requests
            .iter()
            .filter_map(|request| serde_json::from_slice::<Value>(&request.body).ok());
        (output, bodies.filter_map(|body| body.get("spec").cloned()).collect())
    }

    /// A change that is not approved must be named.
    fn is_approved(&self) -> bool {
        let (output, specs) = self.repair("");
        let is_approved = specs.contains(&json!({"approved": true}));
        let is_named = output.stderr.contains("prod-7 waits for approval, but is not a repair");
        assert!(is_approved != is_named && output.code == Some(1), "{output:?}");
        is_approved
    }

    fn new_network(&self, flags: &str) -> Option<String> {
        let (_, specs) = self.repair(flags);
        Some(specs.first()?["links"][0]["network"].as_str().unwrap().to_owned())
    }
}

fn without_link_1(text: &str) -> String {
    text.split_inclusive('\n').filter(|line| !line.contains("ring1_addr")).collect()
}

#[test]
fn a_change_that_the_administrator_has_begun_is_named_and_not_approved() {
    let removal = json!({"removeAddresses": {"addresses": ["10.0.0.3"]}});
    for action in [
        json!({"editHost": {"edit": removal, "onlyChecks": false}}),
        json!({"leaveCluster": {}}),
        json!({"startDevice": {}}),
        json!({"repair": {"detach": {"withAll": false}}}),
    ] {
        assert!(!Case::with_action(&action).is_approved(), "{action}");
    }
    assert!(!Case::new().is_approved());
}

#[test]
fn a_cluster_without_quorum_is_not_healthy_before_its_problem_is_listed() {
    for (quorate, timeout, code) in [("True", "1m", 0), ("False", "3s", 1), ("Unknown", "3s", 1)] {
        let mut case = Case::with_storage();
        let status = &mut case.cluster["status"];
        status["problems"] = json!([]);
        status["conditions"][0]["status"] = json!(quorate);
        status["conditions"][1]["type"] = json!("Healthy");
        status["conditions"][1]["status"] = json!("True");
        let server =
            Server::with([case.cluster, case.change].into_iter().chain(case.hosts).collect());
        let output = Plugin::new(&server.url()).run(&format!("repair --yes --timeout {timeout}"));
        assert_eq!(
            (output.code, output.stdout.contains("Healthy")),
            (Some(code), code == 0),
            "{output:?}"
        );
    }
}

#[test]
fn a_repair_is_approved() {
    assert!(Case::with_action(&json!({"repair": {"restartPmxcfs": {}}})).is_approved());
}

#[test]
fn a_waiting_repair_needs_no_edit_of_a_spec_that_another_tool_manages() {
    let mut case = Case::with_action(&json!({"repair": {"restartPmxcfs": {}}}));
    case.cluster["spec"]["repairs"] = json!({"enabled": false});
    case.cluster["metadata"]["managedFields"] = json!([{"manager": "kustomize-controller",
        "operation": "Apply", "apiVersion": case.cluster["apiVersion"], "fieldsType": "FieldsV1",
        "fieldsV1": {"f:spec": {"f:nodes": {}}}}]);
    assert!(case.is_approved());
    case.change["status"]["outcome"] = json!("Succeeded");
    assert!(case.repair("").0.stderr.contains("kustomize-controller manages the spec"));
}

#[test]
fn the_correction_of_a_drifted_file_is_approved() {
    let mut case = Case::with_action(&json!({"refreshStaleConfig": {}}));
    let n3 = &mut case.hosts[2]["status"];
    n3["files"]["disk"]["digest"] = json!("0".repeat(64));
    n3["drift"] = json!([{"key": "totem.token", "disk": "9000"}]);
    assert!(case.is_approved());
    case.change["spec"]["plan"]["stages"][0]["actions"][0]["host"] = json!("n2");
    assert!(!case.is_approved(), "the waiting change is not the one that is due");
}

#[test]
fn a_node_becomes_standalone_only_if_it_is_named() {
    let mut case = Case::with_action(&json!({"repair": {"detach": {"withAll": false}}}));
    case.cluster["spec"]["nodes"] = json!([{"name": "n1"}]);
    let approves = |flags| case.repair(flags).1.contains(&json!({"approved": true}));
    assert_eq!(["--standalone n2", "--standalone n3"].map(approves), [false, true]);
}

#[test]
fn a_repeated_command_continues_a_dissolution() {
    let mut case = Case::with_action(&json!({"repair": {"detach": {"withAll": true}}}));
    case.cluster["spec"]["deletionPolicy"] = json!("Dissolve");
    case.cluster["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
    let (output, specs) = case.repair("--standalone n1,n2,n3");
    assert!(specs.contains(&json!({"approved": true})), "{}", output.stderr);
}

#[test]
fn the_move_of_a_link_is_approved_only_if_a_listed_address_is_gone() {
    let mut case = Case::with_files(str::to_owned, |text| text.replace("10.0.0.3", "10.0.0.33"));
    assert!(!case.is_approved());
    case.lose_address(3, Some("10.0.0.33"));
    assert!(case.is_approved());
}

#[test]
fn only_a_temporary_link_is_removed_and_none_is_added() {
    assert!(
        Case::with_files(|text| text.replace("10.1.0.", "10.0.0."), without_link_1).is_approved()
    );
    assert!(!Case::with_files(str::to_owned, without_link_1).is_approved());
    assert!(!Case::with_files(without_link_1, str::to_owned).is_approved());
}

#[test]
fn a_link_has_not_moved_while_other_nodes_are_in_its_network() {
    let mut case = Case::with_storage();
    case.lose_address(3, None);
    assert_eq!(case.new_network(""), None);
    assert!(!case.repair("").0.stderr.contains("10.9.0.0/24"));
}

#[test]
fn a_network_that_is_not_new_must_be_named() {
    let mut case = Case::with_storage();
    (1..=3).for_each(|id| case.lose_address(id, None));
    assert_eq!(case.new_network(""), None);
    assert_eq!(case.new_network("--network 10.9.0.0/24").unwrap(), "10.9.0.0/24");
}

#[test]
fn new_addresses_are_followed_unless_another_network_is_named() {
    let mut case = Case::with_storage();
    (1..=3).for_each(|id| case.lose_address(id, Some(&format!("10.60.0.{id}"))));
    assert_eq!(case.new_network("").unwrap(), "10.60.0.0/24");
    assert_eq!(case.new_network("--network 10.9.0.0/24").unwrap(), "10.9.0.0/24");
}

#[test]
fn a_lost_version_that_the_agent_has_refused_is_asked_about_again() {
    let mut case = Case::with_action(&json!({"repair": {"restoreFiles": {"overwrite": ["a1"]}}}));
    let refusal = "guest 106 runs on n2";
    case.change["status"] = json!({"outcome": "RolledBack", "message": refusal});
    case.cluster["spec"]["repairs"]["keepLost"] = json!(["a1"]);
    let write = json!({"id": "a1", "item": {"guest": 106}, "conflict": "BothChanged",
        "lost": {"time": "2026-01-01T00:00:00Z"}});
    case.hosts[2]["status"]["health"] = json!({"lostWrites": [write]});
    let (output, _) = case.repair("");
    let is_asked = output.stdout.contains("Both sides have changed guest 106");
    assert!(is_asked && output.stdout.contains(refusal), "{output:?}");
}

#[test]
fn the_command_for_the_other_files_is_printed_as_soon_as_the_guests_are_back() {
    let repair = |lost: &[Value]| {
        let mut case = Case::with_storage();
        case.cluster["status"]["problems"] = json!([{"code": "FilesDeleted", "severity": "Critical",
            "headline": "/etc/pve/nodes/n3 was deleted", "next": "run `pvecm-agent files restore`"}]);
        let write =
            |item| json!({"id": "a", "item": item, "lost": {"time": "2026-01-01T00:00:00Z"}});
        case.hosts[0]["status"]["health"] =
            json!({"lostWrites": lost.iter().map(write).collect::<Vec<_>>()});
        let objects = [case.cluster, case.change].into_iter().chain(case.hosts);
        let server = Server::with(objects.collect());
        let output = Plugin::new(&server.url()).run("repair --yes --timeout 1s");
        assert_eq!(output.code, Some(1), "{output:?}");
        output.stdout
    };
    let file = json!({"file": "nodes/n3/pve-ssl.pem"});
    let guest = json!({"guest": 100});
    let printed = repair(std::slice::from_ref(&file));
    assert!(printed.contains("Next: run `pvecm-agent files restore`"), "{printed}");
    assert!(!printed.contains("no further repair"), "{printed}");
    assert!(!repair(&[guest, file]).contains("Next:"), "the guest's repair is still to come");
}
