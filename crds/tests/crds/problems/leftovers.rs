//! Settings that have left the spec: what is remembered, what is reverted, and the advice.

use pvecm_core::change::ConfText;
use pvecm_core::health::Problem;
use pvecm_core::ids::ConfigVersion;
use pvecm_core::pve::datacenter::DatacenterView;
use pvecm_core::rollout::ManagedCluster;
use pvecm_crds::PveCluster;
use pvecm_crds::convert::ChangedSettings;
use serde_json::{Value, json};

use super::cluster::Cluster;

/// Three running nodes with this line in `totem` and this datacenter.cfg.
fn hosts(totem: &str, datacenter: &str) -> ManagedCluster {
    let mut cluster = Cluster::running(3);
    cluster.replace("secauth: on", &format!("secauth: on\n{totem}"));
    for view in cluster.observed.hosts.values_mut() {
        view.datacenter = Some(DatacenterView::of(datacenter.as_bytes()));
    }
    ManagedCluster { observed: cluster.observed, ..ManagedCluster::default() }
}

fn object(mut spec: Value, status: &Value) -> PveCluster {
    spec["nodes"] = json!([{"name": "n1"}, {"name": "n2"}, {"name": "n3"}]);
    let metadata = json!({"name": "prod", "namespace": "pve", "generation": 2});
    serde_json::from_value(json!({"metadata": metadata, "spec": spec, "status": status})).unwrap()
}

fn problems(spec: Value, remembered: &Value, state: &ManagedCluster) -> Vec<Problem> {
    let cluster = object(spec, &json!({"changedSettings": remembered}));
    ChangedSettings::of(&cluster, state).problems(&cluster, false)
}

fn stored(spec: Value, status: &Value, state: &ManagedCluster) -> Value {
    json!(ChangedSettings::of(&object(spec, status), state).to_store(false))
}

pub fn of_token() -> Vec<Problem> {
    problems(json!({}), &json!([{"field": "spec.totem.tokenMillis"}]), &hosts("token: 5000", ""))
}

pub fn of_insecure_migration() -> Vec<Problem> {
    let remembered = json!([{"field": "spec.migration.type", "before": "Default"}]);
    problems(json!({}), &remembered, &hosts("", "migration: insecure\n"))
}

#[test]
fn the_advice_is_an_edit_that_the_api_server_accepts_and_that_removes_nothing_else() {
    let state = hosts("", "migration: secure,network=10.0.1.0/24\n");
    let advice = |field: &str, before: &str| {
        problems(json!({}), &json!([{"field": field, "before": before}]), &state).remove(0).next
    };
    let network = advice("spec.migration.network", "None");
    assert!(network.contains(r#""type":"Secure""#) && network.contains(r#""network":"None""#));
    let port = advice("spec.links[1].port", "5500");
    assert!(port.starts_with("list all links in `spec.links`, and set"), "{port}");
}

#[test]
fn the_addresses_in_a_network_are_no_leftover_while_the_spec_uses_it() {
    let mut state = hosts("", "migration: secure\n");
    for (number, view) in (1..).zip(state.observed.hosts.values_mut()) {
        view.addresses.extend([format!("10.7.0.{number}/24").parse::<ipnet::IpNet>().unwrap()]);
    }
    let remembered = json!([{"field": "spec.networks[10.7.0.0/24]"}]);
    let count = |spec| problems(spec, &remembered, &state).len();
    assert_eq!(count(json!({"links": [{"number": 0, "network": "10.0.0.0/24"}]})), 1);
    assert_eq!(count(json!({"links": [{"number": 1, "network": "10.7.0.0/24"}]})), 0);
    assert_eq!(count(json!({"migration": {"type": "Secure", "network": "10.7.0.0/24"}})), 0);
}

#[test]
fn a_revert_never_switches_encryption_off() {
    let state = hosts("", "migration: secure\n");
    for (field, before) in [
        ("spec.migration.type", "Insecure"),
        ("spec.totem.transport", "Udpu"),
        ("spec.totem.crypto", r#"{"cipher":"None","hash":"None"}"#),
    ] {
        let spec = json!({"rollout": {"removedSettings": "Revert"}});
        let cluster =
            object(spec, &json!({"changedSettings": [{"field": field, "before": before}]}));
        let settings = ChangedSettings::of(&cluster, &state);
        assert_eq!(settings.pending_reverts(), [""; 0]);
        let next = &settings.problems(&cluster, false)[0].next;
        assert!(next.starts_with("put it back into the spec"), "{next}");
    }
}

#[test]
fn drift_is_not_remembered_as_the_earlier_value() {
    let spec = json!({"totem": {"tokenMillis": 5000}});
    let state = hosts("token: 7000", "");
    let met = |token: u32| {
        let spec = json!({"nodes": [{"name": "n1"}], "totem": {"tokenMillis": token}}).to_string();
        json!({"met": {"generation": 1, "configDigest": "0".repeat(64), "spec": spec}})
    };
    assert_eq!(stored(spec.clone(), &met(5000), &state), json!([]));
    let remembered =
        json!([{"field": "spec.totem.tokenMillis", "before": "7000", "revertsByDefault": true}]);
    assert_eq!(stored(spec, &met(7000), &state), remembered);
}

#[test]
fn a_second_edit_keeps_the_first_value() {
    let remembered =
        json!([{"field": "spec.totem.tokenMillis", "before": "4000", "revertsByDefault": true}]);
    let spec = json!({"totem": {"tokenMillis": 6000}});
    let state = hosts("token: 5000", "");
    assert_eq!(stored(spec, &json!({"changedSettings": remembered}), &state), remembered);
}

#[test]
fn a_leftover_that_is_edited_by_hand_is_forgotten() {
    let remembered = json!([{"field": "spec.totem.tokenMillis"}]);
    let mut state = hosts("token: 5000", "");
    let text = state.observed.file_in_force().unwrap().text.clone().unwrap();
    for (left, expected) in
        [("token: 5000\nnetmtu: 1400", &remembered), ("token: 6000", &json!([]))]
    {
        state.observed.left =
            Some(ConfText::new(ConfigVersion(6), text.replace("token: 5000", left)));
        assert_eq!(&stored(json!({}), &json!({"changedSettings": remembered}), &state), expected);
    }
}

#[test]
fn nothing_is_forgotten_or_named_while_no_host_reports() {
    let remembered = json!([{"field": "spec.totem.tokenMillis", "before": "4000"}]);
    let mut state = hosts("token: 5000", "");
    state.observed.hosts.values_mut().for_each(|view| view.connected = false);
    assert_eq!(stored(json!({}), &json!({"changedSettings": remembered}), &state), remembered);
    assert_eq!(problems(json!({}), &remembered, &state), []);
}
