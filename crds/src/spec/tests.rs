use std::collections::{BTreeMap, BTreeSet};

use kube::CustomResourceExt as _;
use pvecm_core::ids::Digest;
use pvecm_core::pve::datacenter::DatacenterView;
use pvecm_core::pve::datacenter::Traffic;
use pvecm_core::rollout::ManagedCluster;
use serde_json::{Value, json};

use super::fields::{self, FIELDS, Home, Reset, Unset};
use super::{Coverage, Description, overlay, values, way_back};
use crate::cases::{full_spec, leaves, lost_outside_of_corosync};
use crate::cluster::{Transfer, TransferType};
use crate::convert::{self, ChangedSettings};
use crate::{PveCluster, PveClusterSpec};

/// The paths of the values that a schema allows.
fn paths(path: &str, schema: &Value) -> BTreeSet<String> {
    if let Some(section) = schema["properties"].as_object() {
        section.iter().flat_map(|(name, inner)| paths(&format!("{path}.{name}"), inner)).collect()
    } else if schema["items"]["properties"].is_object() {
        paths(&format!("{path}[]"), &schema["items"])
    } else {
        [path.to_owned()].into()
    }
}

fn fields_of_the_schema() -> BTreeSet<String> {
    let crd = json!(PveCluster::crd());
    paths("spec", &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"])
}

fn spec(value: Value) -> PveClusterSpec {
    serde_json::from_value(value).unwrap()
}

#[test]
fn every_field_of_the_schema_has_a_row() {
    let in_schema = fields_of_the_schema();
    let without_row: Vec<_> = in_schema.iter().filter(|it| fields::row(it).is_none()).collect();
    assert_eq!(without_row, [""; 0], "add a row to FIELDS");
    for row in FIELDS {
        let is_section = |field: &String| field.starts_with(&format!("{}.", row.path));
        assert!(in_schema.contains(row.path) || in_schema.iter().any(is_section), "{}", row.path);
        assert_eq!(FIELDS.iter().filter(|other| other.path == row.path).count(), 1, "{}", row.path);
    }
}

#[test]
fn the_full_spec_sets_every_field() {
    let set = leaves(&json!(full_spec())).into_keys().map(|field| fields::shape(&field));
    assert_eq!(set.collect::<BTreeSet<_>>(), fields_of_the_schema());
}

/// `Revert` removes such a key, and `undo` writes the default.
#[test]
fn a_key_that_can_be_removed_has_a_default_or_the_reason_why_not() {
    for row in FIELDS {
        let is_key = matches!(row.reset, Some(Reset::ValueOrKey(_) | Reset::ValueOrLinkKey(_)));
        assert_eq!(is_key, row.unset != Unset::Never, "{}", row.path);
    }
}

fn other_file() -> Description {
    Description::of_file(spec(json!({
        "nodes": [{"name": "n1"}, {"name": "n2", "votes": 3}, {"name": "n4"}],
        "links": [{"number": 0, "network": "10.7.0.0/24", "priority": 3}],
        "totem": {"tokenMillis": 4000},
        "quorum": {"device": {"type": "External", "address": "10.0.0.9"}},
    })))
}

fn with_home(spec: &PveClusterSpec, homes: &[Home]) -> BTreeMap<String, Value> {
    let mut values = leaves(&json!(spec));
    values.retain(|field, _| homes.contains(&fields::row(field).unwrap().home));
    values
}

#[test]
fn a_file_replaces_the_fields_that_live_in_it_and_no_others() {
    let result = overlay(&full_spec(), &other_file(), Coverage::All).unwrap();
    assert_eq!(lost_outside_of_corosync(&json!(result)), [""; 0]);
    let homes = [Home::Corosync, Home::Nodelist];
    assert_eq!(with_home(&result, &homes), with_home(other_file().spec(), &homes));
}

#[test]
fn keeping_a_manual_edit_changes_only_the_stated_settings() {
    let result = overlay(&full_spec(), &other_file(), Coverage::Stated).unwrap();
    assert_eq!(lost_outside_of_corosync(&json!(result)), [""; 0]);
    assert_eq!(with_home(&result, &[Home::Nodelist]), with_home(&full_spec(), &[Home::Nodelist]));
    let expected = json!({"spec.links[0].priority": 3, "spec.nodes[n1].votes": 1, "spec.totem.tokenMillis": 4000});
    assert_eq!(json!(with_home(&result, &[Home::Corosync])), expected);
}

#[test]
fn only_what_the_hosts_contradict_leaves_the_spec() {
    let lost = |address: &str| {
        let mut description = other_file();
        description.addresses.insert("n1".to_owned(), address.parse().unwrap());
        lost_outside_of_corosync(&json!(
            overlay(&full_spec(), &description, Coverage::All).unwrap()
        ))
    };
    assert_eq!(lost("10.0.0.1/24"), [""; 0]);
    assert_eq!(lost("10.0.0.7/24"), ["spec.nodes[n1].managementAddress"]);
    assert_eq!(
        lost("10.6.0.1/24"),
        ["spec.management.gateway", "spec.management.network", "spec.nodes[n1].managementAddress"]
    );
}

#[test]
fn a_known_line_of_datacenter_cfg_replaces_the_stated_one() {
    let mut description = other_file();
    let no_line = Transfer::of_type(TransferType::Default, None);
    description.lines.insert(Traffic::Migration, no_line.clone());
    for coverage in [Coverage::All, Coverage::Stated] {
        let result = overlay(&full_spec(), &description, coverage).unwrap();
        assert_eq!(result.migration.as_ref(), Some(&no_line));
        assert_eq!(result.replication, full_spec().replication);
    }
}

#[test]
fn a_node_whose_rename_has_not_run_keeps_its_interfaces() {
    let file = Description::of_file(spec(json!({"nodes": [{"name": "old1"}]})));
    let result = overlay(&full_spec(), &file, Coverage::All).unwrap();
    assert_eq!(result.nodes[0].interfaces, full_spec().nodes[0].interfaces);
    assert_eq!(result.nodes[0].previous_name, None);
}

/// A quorate node whose files have none of the optional settings.
fn plain_cluster() -> ManagedCluster {
    let text = "nodelist {\nnode {\nname: n1\nnodeid: 1\nquorum_votes: 1\nring0_addr: 10.6.0.1\n}\n}\n\
        quorum {\nprovider: corosync_votequorum\n}\n\
        totem {\ncluster_name: grown\nconfig_version: 7\nsecauth: on\nversion: 2\n}\n";
    let file =
        json!({"version": 7, "digest": Digest::of(text.as_bytes()).to_string(), "text": text});
    let status = json!({
        "hostname": "n1", "addresses": [{"interface": "eth0", "cidr": "10.6.0.1/24"}],
        "files": {"pmxcfs": file, "disk": file}, "running": {"configVersion": 7},
        "membership": {"ringId": "1.5", "members": [1], "localNodeId": 1},
        "quorum": {"quorate": true, "expectedVotes": 1, "totalVotes": 1, "quorumVotes": 1},
        "pmxcfs": {"mounted": true, "writable": true},
    });
    let host = json!({"metadata": {"name": "n1"}, "spec": {}, "status": status});
    let host = serde_json::from_value(host).unwrap();
    let name = "n1".parse().unwrap();
    let mut state = ManagedCluster::default();
    let now = jiff::Timestamp::UNIX_EPOCH;
    state.observed = convert::observed([(&name, &host, true)], &[], ("u-1", now)).unwrap();
    for view in state.observed.hosts.values_mut() {
        view.datacenter = Some(DatacenterView::of(b""));
        view.fitness.name_addresses = Some(["10.6.0.1".parse().unwrap()].into());
    }
    state
}

#[test]
fn undo_and_revert_lead_to_the_same_values_or_the_row_says_why_not() {
    let state = plain_cluster();
    let before = spec(
        json!({"nodes": [{"name": "n1"}], "links": [{"number": 0, "network": "10.6.0.0/24"}]}),
    );
    let mut after = full_spec();
    after.totem.as_mut().unwrap().transport = Some(crate::cluster::Transport::Udpu);
    let undo = way_back(&before, &after, &state).unwrap();
    let mut undone = PveCluster::new("grown", undo.clone());
    convert::desired(&undone).unwrap();
    let undo = values::stated(&undo);

    undone.spec = after;
    undone.metadata.generation = Some(2);
    let mut compared = BTreeSet::new();
    for remembered in ChangedSettings::of(&undone, &state).to_store(false) {
        let row = fields::row(&remembered.field).unwrap();
        if matches!(row.reset, Some(Reset::Manual)) {
            continue;
        }
        let reverted = match (remembered.before, row.unset) {
            (Some(value), _) => Some(value),
            (None, Unset::Default(value)) => Some(value.to_owned()),
            (None, Unset::Derived) => None,
            (None, Unset::Never) => panic!("{} has no value", row.path),
        };
        assert_eq!(undo.get(&remembered.field).cloned().flatten(), reverted, "{}", row.path);
        compared.insert(row.path);
    }
    let revertible = FIELDS.iter().filter(|row| !matches!(row.reset, None | Some(Reset::Manual)));
    assert_eq!(compared, revertible.map(|row| row.path).collect());
    assert_eq!(undo["spec.management.network"].as_deref(), Some("10.6.0.0/24"));
}

#[test]
fn the_way_back_from_a_new_link_lists_the_links_without_it() {
    let before =
        spec(json!({"nodes": [{"name": "n1", "addresses": [{"link": 0, "address": "10.6.0.1"}]}]}));
    let mut after = before.clone();
    after.set_link_network(1, "10.7.0.0/24".parse().unwrap());
    let undo = way_back(&before, &after, &plain_cluster()).unwrap();
    assert_eq!(json!(undo.links), json!([{"number": 0}]));
}
