//! The managed lines of datacenter.cfg.

use pvecm_core::pve::datacenter::{DatacenterView, TransferWish};
use pvecm_crds::host::HostDatacenter;

use super::*;

#[test]
fn every_migration_setting_is_converted() {
    let convert = |migration: Value| {
        let spec = json!({ "nodes": [{ "name": "n1" }], "migration": migration });
        desired(&cluster(&spec)).map(|wanted| wanted.datacenter[&Traffic::Migration])
    };
    let network = Some("10.2.0.7/24".parse().expect("a network"));
    let line = |network| TransferWish::Line(Transfer { kind: TransferType::Secure, network });
    assert_eq!(convert(json!({"type": "Default"})), Ok(TransferWish::NoLine));
    assert_eq!(convert(json!({"type": "Secure"})), Ok(TransferWish::Type(TransferType::Secure)));
    assert_eq!(convert(json!({"type": "Secure", "network": "None"})), Ok(line(None)));
    assert_eq!(convert(json!({"type": "Secure", "network": "10.2.0.7/24"})), Ok(line(network)));
    let refused = |migration| convert(migration).expect_err("a reason").to_string();
    let reported = refused(json!({"type": "Insecure"}));
    assert_eq!(reported, "spec.migration: `type` Insecure needs `unencryptedTraffic: Accepted`");
    assert!(refused(json!({"type": "Default", "network": "None"})).contains("needs `type` Secure"));
    assert!(refused(json!({"type": "Secure", "network": "0.0.0.0/0"})).contains("8 bits"));
    let none = json!({ "nodes": [{ "name": "n1" }] });
    assert!(desired(&cluster(&none)).expect("a spec").datacenter.is_empty());
}

#[test]
fn the_reported_lines_survive_a_round_trip() {
    let view =
        DatacenterView::of(b"migration: insecure,network=10.2.0.7/24\nreplication: unsafe\n");
    let reported = serde_json::to_value(HostDatacenter::from(&view)).expect("JSON");
    assert_eq!(reported["migration"], json!({"type": "Insecure", "network": "10.2.0.7/24"}));
    let status = json!({ "datacenter": reported });
    let read = host_view(&reporting(&status), (true, NOW), "u1", None).expect("a view");
    assert_eq!(read.datacenter, Some(view));
}

#[test]
fn only_successful_changes_leave_datacenter_lines() {
    let change = |number: i64, uid: &str, line: Value, outcome: &str| -> PveChange {
        let mut change = ended(number, uid, &["a"], outcome, 1);
        let action = json!({"writeDatacenterConfig": {
            "parent": Digest::of(b"").to_string(), "migration": line,
        }});
        let stage = &mut change.spec.plan.stages[0];
        stage.course = Course::Datacenter;
        stage.actions =
            serde_json::from_value(json!([{"host": "n1", "actions": [action]}])).expect("actions");
        change
    };
    let secure = json!({"type": "Secure"});
    let insecure = json!({"type": "Insecure"});
    let first = change(1, "u1", secure.clone(), "Succeeded");
    let left = |last: &PveChange| {
        let view = observed([], &[&first, last], ("u1", NOW)).expect("a view");
        view.left_datacenter[&Traffic::Migration].map(|line| line.kind)
    };
    assert_eq!(left(&change(2, "u1", insecure.clone(), "Succeeded")), Some(TransferType::Insecure));
    assert_eq!(left(&change(2, "u1", insecure.clone(), "RolledBack")), Some(TransferType::Secure));
    assert_eq!(left(&change(2, "u2", insecure, "Succeeded")), Some(TransferType::Secure));
    assert_eq!(left(&change(2, "u1", json!({"type": "Default"}), "Succeeded")), None);
}

#[test]
fn an_edit_of_other_fields_keeps_what_the_cluster_has_matched() {
    let matched = json!({"nodes": [{"name": "n1"}], "migration": {"type": "Secure"}});
    let after = |field: &str, value: Value| {
        let mut spec = matched.clone();
        spec[field] = value;
        let mut cluster = cluster(&spec);
        let met =
            json!({"generation": 1, "configDigest": "0".repeat(64), "spec": matched.to_string()});
        cluster.status = serde_json::from_value(json!({"met": met})).expect("a status");
        let objects = pvecm_crds::convert::ClusterObjects {
            namespace: "pve",
            cluster: Some(&cluster),
            hosts: Vec::new(),
            witnesses: Vec::new(),
            changes: Vec::new(),
            other_clusters: Vec::new(),
            secret: None,
            now: NOW,
            outcome_age: std::time::Duration::ZERO,
            awaits_heartbeats: false,
        };
        let view = objects.observed();
        (view.met.map(|met| met.generation), view.met_datacenter.get(&Traffic::Migration).copied())
    };
    let secure = Some(TransferWish::Type(TransferType::Secure));
    assert_eq!(after("rollout", json!({"drift": "Report"})), (Some(4), secure));
    assert_eq!(after("totem", json!({"tokenMillis": 5000})), (Some(1), secure));
}
