//! Shows that the health checks produce every problem code. Each case gives a healthy host or
//! cluster one fault, and expects exactly one problem.
//!
//! The test is in this crate because some codes come from the conversion of a PveCluster.

#![cfg(test)]

mod cluster;
mod cluster_cases;
mod evidence;
mod host;
mod host_cases;
mod leftovers;

use std::collections::BTreeSet;

use pvecm_core::change::{Departure, Tombstone};
use pvecm_core::health::{Code, Problem};
use pvecm_core::ids::{LinkNumber, NodeId};
use pvecm_core::rollout::ManagedCluster;
use pvecm_core::situation::observed::ObservedCluster;
use pvecm_crds::PveCluster;
use pvecm_crds::convert::Claims;
use serde_json::json;

/// The expected code, a part of the expected text, and the fault.
type Case<T> = (Code, &'static str, fn(&mut T));

/// What the checks have made of one fault.
struct Outcome {
    code: Code,
    text: &'static str,
    found: Vec<Problem>,
}

impl Outcome {
    fn is_expected(&self) -> bool {
        let [problem] = self.found.as_slice() else { return false };
        let is_explained = !problem.evidence.is_empty() && !problem.next.is_empty();
        problem.code == self.code && is_explained && problem.to_string().contains(self.text)
    }
}

fn id(number: u32) -> NodeId {
    number.try_into().unwrap()
}

fn link(number: u32) -> LinkNumber {
    number.try_into().unwrap()
}

/// The corosync.conf of the nodes n1, n2 ... with the links 0 and 1.
fn corosync_conf(nodes: u32) -> String {
    let mut nodelist = String::new();
    for n in 1..=nodes {
        nodelist += &format!(
            "node {{\nname: n{n}\nnodeid: {n}\nring0_addr: 10.0.0.{n}\nring1_addr: 10.0.1.{n}\n}}\n"
        );
    }
    format!(
        "nodelist {{\n{nodelist}}}\nquorum {{\nprovider: corosync_votequorum\n}}\n\
         totem {{\ncluster_name: prod\nconfig_version: 7\nsecauth: on\nversion: 2\n}}\n"
    )
}

/// The problems that the operator passes to the agents if the condition `Ready` has this reason.
fn passed_to_agents(reason: &str) -> Vec<Problem> {
    let ready = json!({
        "type": "Ready", "status": "False", "reason": reason, "message": "Add link 1",
        "lastTransitionTime": "2026-01-01T00:00:00Z",
    });
    let cluster = json!({
        "metadata": {"name": "prod", "namespace": "pve"},
        "spec": {
            "nodes": [{"name": "n1"}],
            "links": [{"number": 0, "network": "10.0.0.0/24"}],
            "notifications": {"enabled": true},
        },
        "status": {
            "change": {"name": "prod-7", "sentence": "Add link 1", "stage": 0, "stages": 1},
            "conditions": [ready],
        },
    });
    let cluster: PveCluster = serde_json::from_value(cluster).unwrap();
    let observed = ObservedCluster::default();
    let claims = Claims::new(&cluster, std::iter::empty(), &observed, None);
    let notifications = claims.of(&"n1".parse().unwrap()).notifications.unwrap();
    notifications.problems.iter().map(Problem::from).collect()
}

/// The problems of a cluster in which n1 has had the permission to go down for some minutes.
fn after_maintenance_of(minutes: i64) -> Vec<Problem> {
    let maintenance = json!({"node": "n1", "state": "Granted", "since": "1970-01-01T00:00:00Z"});
    let cluster = json!({
        "metadata": {"name": "prod", "namespace": "pve"},
        "spec": {"nodes": [{"name": "n1"}]},
        "status": {"maintenance": maintenance},
    });
    let cluster: PveCluster = serde_json::from_value(cluster).unwrap();
    Vec::from_iter(cluster.maintenance_problem(jiff::Timestamp::from_second(minutes * 60).unwrap()))
}

/// The problems of a cluster whose upgrade waits for the administrator.
fn after_stopped_run() -> Vec<Problem> {
    let run = json!({"request": {"generation": 1, "kind": "Upgrade"}, "state": "Stopped",
        "step": "Reboot", "message": "n1 is not back from its reboot", "token": 1, "sinceSeconds": 1});
    let cluster = json!({
        "metadata": {"name": "prod", "namespace": "pve"},
        "spec": {"nodes": [{"name": "n1"}]},
        "status": {"maintenanceRun": run},
    });
    Vec::from_iter(serde_json::from_value::<PveCluster>(cluster).unwrap().stopped_run_problem())
}

/// The problems of three nodes after a removal of n4 that n4 has not confirmed.
fn after_unconfirmed_removal() -> Vec<Problem> {
    let mut cluster = cluster::Cluster::running(3);
    let removed = Tombstone::new("n4".parse().unwrap(), id(4), None, Departure::Removed);
    cluster.host(1).tombstones.extend([removed]);
    let mut state = ManagedCluster { observed: cluster.observed, ..ManagedCluster::default() };
    state.unconfirmed_removals.insert(cluster::host_name(4), "n4".to_owned());
    state.removal_problems()
}

fn run_all_cases() -> Vec<Outcome> {
    let mut outcomes = Vec::new();
    for (code, text, fault) in host_cases::TABLES.concat() {
        let mut host = host::Host::healthy();
        fault(&mut host);
        outcomes.push(Outcome { code, text, found: host.problems() });
    }
    for (code, text, fault) in cluster_cases::TABLES.concat() {
        let mut cluster = cluster::Cluster::running(3);
        fault(&mut cluster);
        outcomes.push(Outcome { code, text, found: cluster.problems() });
    }
    let found = passed_to_agents("WaitingForApproval");
    outcomes.push(Outcome { code: Code::ChangeWaiting, text: "prod-7 waits for approval", found });
    let found = after_maintenance_of(60);
    outcomes.push(Outcome { code: Code::MaintenanceTooLong, text: "n1 has been in", found });
    let found = after_stopped_run();
    outcomes.push(Outcome { code: Code::MaintenanceStopped, text: "maintenance resume", found });
    let text = "set `spec.rollout.removedSettings: Revert`";
    let found = leftovers::of_token();
    outcomes.push(Outcome { code: Code::SettingLeftover, text, found });
    let text = r#"set `spec.migration: {"type":"Default"}`"#;
    let found = leftovers::of_insecure_migration();
    outcomes.push(Outcome { code: Code::InsecureLeftover, text, found });
    let found = after_unconfirmed_removal();
    outcomes.push(Outcome { code: Code::RemovalUnfinished, text: "removal of n4", found });
    outcomes
}

#[test]
fn there_is_no_problem_without_a_fault() {
    assert_eq!(host::Host::healthy().problems(), []);
    assert_eq!(cluster::Cluster::running(3).problems(), []);
    assert_eq!(cluster::Cluster::with_qdevice().problems(), []);
    assert_eq!(passed_to_agents("Progressing"), []);
    assert_eq!(after_maintenance_of(59), []);
}

#[test]
fn each_fault_is_reported_as_its_problem_alone() {
    let mut failures = Vec::new();
    for outcome in run_all_cases().into_iter().filter(|outcome| !outcome.is_expected()) {
        let Outcome { code, text, found } = outcome;
        failures.push(format!("expected {code:?} with `{text}`, but found {found:?}"));
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn every_problem_code_is_produced() {
    let problems = run_all_cases().into_iter().flat_map(|outcome| outcome.found);
    let produced: BTreeSet<_> = problems.map(|problem| problem.code).collect();
    let missing: Vec<_> = Code::ALL.iter().filter(|code| !produced.contains(code)).collect();
    assert!(missing.is_empty(), "add a case for {missing:?} beside {}", file!());
}
