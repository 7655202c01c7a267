//! The agent and the boot check with objects that have extreme or unreadable values.

use pvecm_crds::PveChange;
use pvecm_crds::cases::extreme;
use pvecm_crds::decode::{self, Decode, Decoded};

use super::*;
use crate::api::left_for;

const LAST_DAY: &str = "9999-12-31T23:59:59Z";

/// The host n1, and a change with a stage that the operator has released for n1 to run.
fn objects() -> [Value; 2] {
    let stored = pvecm_compat::stored(pvecm_compat::PREVIOUS, "objects.yaml");
    let objects = extreme::cluster_objects(&stored).unwrap();
    let host = objects.into_iter().find(|object| object["metadata"]["name"] == "n1").unwrap();
    let stage = json!({
        "summary": "", "risk": "Live", "course": "Local", "confirmTimeoutSeconds": 5,
        "config": {"version": 1, "digest": Digest::of(b""), "text": ""},
        "actions": [{"host": "n1", "actions": [{"reload": {}}]}],
    });
    let change = json!({
        "kind": "PveChange", "metadata": {"name": "prod-1"}, "status": {"releasedStage": 1},
        "spec": {"clusterRef": {"name": "prod", "uid": host["status"]["cluster"]["uid"]},
                 "number": 1, "approved": true,
                 "plan": {"generation": 1, "summary": "", "risk": "Live", "stages": [stage]}},
    });
    [host, change]
}

fn decoded<K: Decode>(object: &Value) -> K {
    serde_json::from_value::<Decoded<K>>(object.clone()).unwrap().or_partial()
}

/// Gives the agent these objects, and returns the status that it publishes.
fn receive(agent: &mut Agent, [host, change]: &[Value; 2]) -> PveHostStatus {
    agent.on_api(ApiUpdate::Host(Box::new(decoded(host))));
    agent.on_api(ApiUpdate::Changes([("prod-1".to_owned(), Arc::new(decoded(change)))].into()));
    agent.step().unwrap();
    published(agent)
}

fn member() -> Agent {
    let fake = FakeHost::member(SINGLE);
    let mut agent = settled(&fake);
    // A stage with an extreme timeout must not hold up the test.
    agent.env.host.workers = fake.host().workers;
    agent
}

#[test]
fn extreme_values_never_stop_the_agent_and_an_unreadable_object_is_named() {
    let valid = objects();
    let mut unreadable = 0;
    let mut started = 0;
    for seed in extreme::seeds(200) {
        let mut objects = valid.clone();
        extreme::mutate_one(&mut objects, seed);
        let mut agent = member();
        let status = receive(&mut agent, &objects);
        assert!(status.hostname.is_some(), "seed {seed}: no status");
        let is_started = agent.ledger_file.ledger().pending.is_some();
        started += u32::from(is_started);
        let host = decoded::<PveHost>(&objects[0]);
        let change = decoded::<PveChange>(&objects[1]);
        let answers = left_for(&host, vec![&change]);
        if let Err(error) = decode::check(&host).and(decode::check(&change)) {
            assert!(!is_started && answers.is_empty(), "seed {seed}: {error}");
            let is_named = status.conditions.iter().any(|c| c.message == error.to_string());
            let is_running = objects[1]["spec"]["clusterRef"] == valid[1]["spec"]["clusterRef"]
                && change.outcome().is_none()
                && change.status.is_some_and(|status| status.released_stage > 0);
            assert!(is_named || !is_running, "seed {seed}: {error}");
            unreadable += 1;
        }
    }
    assert!(unreadable > 5 && started > 50, "{unreadable} unreadable, {started} started");
}

#[test]
fn a_stage_starts_when_the_host_is_readable_again() {
    let mut agent = member();
    let mut bad = objects();
    bad[0]["status"]["tokenExpiry"] = json!(LAST_DAY);
    receive(&mut agent, &bad);
    assert_eq!(agent.ledger_file.ledger().pending, None);
    assert_eq!(condition(&mut agent, kind::APPLIED).unwrap().reason, "ChangeRefused");
    receive(&mut agent, &objects());
    assert!(agent.ledger_file.ledger().pending.is_some());
    assert_eq!(condition(&mut agent, kind::APPLIED).unwrap().reason, "ChangeInProgress");
}

#[test]
fn the_boot_check_ignores_only_the_cluster_of_an_unreadable_change() {
    let [mut host, mut finished] = objects();
    host["status"]["cluster"] = Value::Null;
    finished["status"]["outcome"] = json!("Succeeded");
    let mut bad = finished.clone();
    bad["spec"]["number"] = json!(2);
    bad["status"]["joinDeadline"] = json!(LAST_DAY);
    let answers = |bad: &Value| left_for(&decoded(&host), vec![&decoded(&finished), &decoded(bad)]);
    assert!(answers(&bad).is_empty());
    bad["spec"]["clusterRef"] = json!({"name": "other", "uid": "u-2"});
    assert_eq!(answers(&bad).len(), 1);
}

#[test]
fn every_guest_id_that_pmxcfs_accepts_is_reported() {
    let guests = crate::components::status::build::guest_ids(&[50, u32::MAX].into());
    let status = PveHostStatus { guests, ..PveHostStatus::default() };
    assert_eq!(pvecm_crds::bounds::host_status(&status).json["guests"], json!([50, i32::MAX]));
}
