//! API objects as earlier versions stored them.

use std::collections::BTreeSet;

use jiff::Timestamp;
use kube::core::cel::validate_cel;
use pvecm_compat::{PREVIOUS, RELEASES, VERSIONS, listed, names, stored};
use pvecm_core::change::Stage;
use pvecm_crds::convert::{Holder, desired, host_view, plan_stages, stage_from_core, witness_view};
use pvecm_crds::host::Role;
use pvecm_crds::{PveChange, PveCluster, PveHost, cases};
use serde_json::Value;

use crate::{assert_whole, read_whole};

fn objects(version: &str) -> Vec<Value> {
    cases::listed(&stored(version, "objects.yaml")).unwrap()
}

/// The stored objects of one Kubernetes kind, from all earlier releases.
fn of_kind(kind: &str) -> Vec<Value> {
    let mut objects: Vec<Value> = VERSIONS.into_iter().flat_map(objects).collect();
    objects.retain(|object| object["kind"] == kind);
    assert!(!objects.is_empty(), "no {kind} is stored");
    objects
}

/// An object of a release.
pub fn named(release: &str, name: &str) -> Value {
    objects(release).into_iter().find(|object| object["metadata"]["name"] == name).unwrap()
}

#[test]
fn changes_round_trip_and_keep_their_digest() {
    for object in of_kind("PveChange") {
        let change: PveChange = read_whole(&object);
        validate_cel(&change).unwrap();
        plan_stages(&change.spec.plan).unwrap();
        let known = &object["metadata"]["annotations"]["digest"];
        assert_eq!(known, &change.spec.plan.digest().to_string(), "{}", object["metadata"]["name"]);
    }
}

#[test]
fn hosts_round_trip_and_convert() {
    for object in of_kind("PveHost") {
        let host: PveHost = read_whole(&object);
        validate_cel(&host).unwrap();
        let now = (true, Timestamp::UNIX_EPOCH);
        host_view(&host, now, "uid", None).unwrap();
        if host.spec.role == Role::Witness {
            witness_view(&host, now, (|_: &_| Holder::Own, &BTreeSet::new())).unwrap();
        }
    }
}

#[test]
fn clusters_round_trip_and_convert() {
    for object in of_kind("PveCluster") {
        let cluster: PveCluster = read_whole(&object);
        validate_cel(&cluster).unwrap();
        desired(&cluster).unwrap();
    }
}

/// A stage is serialised differently in a `PveChange` and in the agent's state file (ledger).
/// `stages.json` has the stages of the change `prod-7` in the ledger's format.
#[test]
fn every_action_probe_and_stage_type_keeps_both_formats() {
    for release in RELEASES {
        let in_ledger: Value = serde_json::from_str(&stored(release, "stages.json")).unwrap();
        let stages: Vec<Stage> = read_whole(&in_ledger);
        let object = named(release, "prod-7");
        let change: PveChange = read_whole(&object);
        assert_eq!(plan_stages(&change.spec.plan).unwrap().1, stages);
        let in_change: Vec<_> =
            stages.iter().map(|stage| stage_from_core(stage).unwrap()).collect();
        assert_whole(&object["spec"]["plan"]["stages"], &in_change);
    }
}

#[test]
fn the_stored_objects_set_every_field_of_the_crds() {
    let keys = |object: &Value| names::keys(object["kind"].as_str().unwrap(), object);
    let set: BTreeSet<String> = objects(PREVIOUS).iter().flat_map(keys).collect();
    let is_field =
        |name: &String| name.contains('.') && !name.contains(' ') && !name.ends_with("[]");
    let fields = listed("crds").into_iter().filter(is_field);
    let unset: Vec<String> = fields.filter(|field| !set.contains(field)).collect();
    assert!(unset.is_empty(), "no object of {PREVIOUS} sets:\n{}", unset.join("\n"));
}
