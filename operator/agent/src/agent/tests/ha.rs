//! Re-arming high availability, and the status files of removed nodes.

use pvecm_core::change::StageResult;
use pvecm_core::node::ledger::{BootTime, Disarmed};

use super::*;
use crate::ports::Clock as _;

const DISARMED: &str = r#"{"disarm":{"mode":"freeze","state":"disarmed"}}"#;

/// The only member of a cluster with HA disarmed for change 3, whose stage just ended with
/// `result`.
fn disarmed(result: StageResult) -> (FakeHost, Agent) {
    let fake = FakeHost::member("totem {\n  config_version: 1\n}\n");
    fake.world().ha.manager_status = Some(DISARMED.to_owned());
    fake.world().ha.lrm_status =
        Some(r#"{"state":"wait_for_agent_lock","mode":"disarm"}"#.to_owned());
    let mut ledger_file = empty_ledger();
    let change = ChangeNumber(3);
    ledger_file
        .change(|ledger| {
            let overdue = result != StageResult::Confirmed;
            ledger.disarmed = Some(Disarmed { change, since: fake.now(), seen: false, overdue });
        })
        .unwrap();
    let agent = agent_on(&fake, "n1", ledger_file);
    (fake, agent.arming_after(Duration::from_secs(60)))
}

fn asked(fake: &FakeHost) -> bool {
    fake.world().ha_commands == ["arm-ha"]
}

#[test]
fn rearms_after_the_grace_period_without_the_operator() {
    let (fake, mut agent) = disarmed(StageResult::Confirmed);
    step(&mut agent);
    fake.world().millis = 59_000;
    step(&mut agent);
    assert!(fake.world().ha_commands.is_empty());
    fake.world().millis = 61_000;
    step(&mut agent);
    assert!(asked(&fake));
    step(&mut agent);
    assert_eq!(agent.ledger_file.ledger().disarmed, None);
}

#[test]
fn rearms_once_and_immediately_after_a_failed_stage() {
    let (fake, mut agent) = disarmed(StageResult::RolledBack);
    fake.world().inject(Fault::CrmDown);
    for _ in 0..4 {
        step(&mut agent);
    }
    assert!(asked(&fake));
    for _ in 0..4 {
        step(&mut agent);
    }
    assert_eq!(fake.world().ha_commands.len(), 1);
    assert!(agent.ledger_file.ledger().disarmed.is_some(), "not armed yet");
}

/// Adds change 3 of a cluster, with this outcome.
fn known(agent: &mut Agent, uid: &str, outcome: Option<&str>) {
    let object = serde_json::from_value(json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost", "metadata": {"name": "n1"},
        "spec": {}, "status": {"cluster": {"name": "prod", "uid": "own"}},
    }));
    agent.on_api(ApiUpdate::Host(Box::new(object.unwrap())));
    let change = serde_json::from_value(json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange", "metadata": {"name": uid},
        "spec": {"clusterRef": {"name": "prod", "uid": uid}, "number": 3,
            "plan": {"generation": 1, "summary": "", "risk": "NodeRestart", "stages": []}},
        "status": {"releasedStage": 0, "outcome": outcome},
    }));
    let mut changes = agent.env.api.changes().clone();
    changes.insert(uid.to_owned(), Arc::new(change.unwrap()));
    agent.on_api(ApiUpdate::Changes(changes));
}

#[test]
fn rearms_when_the_change_of_its_own_cluster_ends() {
    let (fake, mut agent) = disarmed(StageResult::Confirmed);
    known(&mut agent, "other", Some("Succeeded"));
    known(&mut agent, "own", None);
    for _ in 0..3 {
        step(&mut agent);
    }
    assert!(fake.world().ha_commands.is_empty());
    known(&mut agent, "own", Some("Superseded"));
    step(&mut agent);
    assert!(asked(&fake));
}

#[test]
fn without_quorum_it_stays_disarmed_until_there_is_quorum_again() {
    let (fake, mut agent) = disarmed(StageResult::Failed);
    fake.world().corosync_runs = false;
    for _ in 0..3 {
        step(&mut agent);
    }
    assert!(fake.world().ha_commands.is_empty());
    fake.world().corosync_runs = true;
    step(&mut agent);
    assert!(asked(&fake));
}

#[test]
fn a_host_that_has_left_the_cluster_no_longer_has_to_arm() {
    let (fake, mut agent) = disarmed(StageResult::Confirmed);
    fake.world().corosync_runs = false;
    fake.world().pmxcfs_conf = None;
    fake.world().disk.clear();
    step(&mut agent);
    assert_eq!(agent.ledger_file.ledger().disarmed, None);
}

#[test]
fn the_lrm_status_of_a_removed_node_stays_until_the_crm_has_forgotten_the_node() {
    let (fake, mut agent) = disarmed(StageResult::Confirmed);
    let removed = json!({"name": "n3", "nodeId": 3});
    let removed: pvecm_core::change::Tombstone = serde_json::from_value(removed).unwrap();
    fake.world().ha.manager_status = Some(r#"{"node_status":{"n3":"gone"}}"#.to_owned());
    crate::kinds::ha::keep_lrm_status(&fake.host(), &removed.name);
    agent.ledger_file.change(|ledger| ledger.tombstones.extend([removed])).unwrap();
    step(&mut agent);
    assert_eq!(fake.world().kept_lrm_statuses.len(), 1);
    fake.world().ha.manager_status = None;
    step(&mut agent);
    assert_eq!(fake.world().kept_lrm_statuses.len(), 1, "the CRM is replacing its file");
    fake.world().ha.manager_status = Some(r#"{"node_status":{}}"#.to_owned());
    step(&mut agent);
    assert!(fake.world().kept_lrm_statuses.is_empty());
}

#[test]
fn the_disarm_record_survives_a_restart() {
    let store = Arc::new(MemoryStore::default());
    let mut ledger_file = LedgerFile::open(store.clone()).unwrap();
    let now = BootTime { boot_id: "boot".to_owned(), millis: 5 };
    let note = Disarmed { change: ChangeNumber(3), since: now, seen: false, overdue: false };
    ledger_file.change(|ledger| ledger.disarmed = Some(note)).unwrap();
    let again = LedgerFile::open(store).unwrap();
    assert_eq!(again.ledger().disarmed, ledger_file.ledger().disarmed);
    assert!(again.ledger().disarmed.is_some());
}
