//! Removing unused authkeys.

use pvecm_crds::PveChange;

use super::*;

fn change(outcome: Option<&str>) -> ApiUpdate {
    let change: PveChange = serde_json::from_value(json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange", "metadata": {"name": "prod-7"},
        "spec": {"clusterRef": {"name": "prod", "uid": "1"}, "number": 7,
            "plan": {"generation": 1, "summary": "", "risk": "NodeRestart", "stages": []}},
        "status": {"releasedStage": 1, "outcome": outcome},
    }))
    .unwrap();
    ApiUpdate::Changes(BTreeMap::from([("prod-7".to_owned(), Arc::new(change))]))
}

/// An agent whose persistent state (ledger) was edited by `note`.
fn agent(fake: &FakeHost, note: impl FnOnce(&mut Ledger)) -> Agent {
    let mut ledger_file = empty_ledger();
    ledger_file.change(note).unwrap();
    agent_on(fake, "n1", ledger_file)
}

#[test]
fn removes_a_staged_key_only_after_its_change_has_ended() {
    let fake = FakeHost::member("totem {\n  config_version: 1\n}\n");
    fake.world().disk.insert(DiskFile::NewAuthkey, b"new".to_vec());
    let mut agent = agent(&fake, |ledger| ledger.laid = Some(ChangeNumber(7)));
    let mut is_left = |wanted: Option<ApiUpdate>| {
        if let Some(wanted) = wanted {
            agent.on_api(wanted);
        }
        agent.step().unwrap();
        (fake.world().disk.contains_key(&DiskFile::NewAuthkey), agent.ledger_file.ledger().laid)
    };
    let kept = (true, Some(ChangeNumber(7)));
    assert_eq!(is_left(None), kept, "the state of the change is still unknown");
    assert_eq!(is_left(Some(change(None))), kept);
    assert_eq!(is_left(Some(change(Some("RolledBack")))), (false, None));
}

#[test]
fn removes_a_received_key_if_the_host_did_not_join() {
    let left = |fake: &FakeHost, outcome: Option<&str>| {
        fake.world().disk.insert(DiskFile::Authkey, b"key".to_vec());
        let mut agent = agent(fake, |ledger| ledger.received = Some(ChangeNumber(7)));
        agent.step().unwrap();
        assert!(fake.world().disk.contains_key(&DiskFile::Authkey), "the changes are unknown");
        agent.on_api(change(outcome));
        agent.step().unwrap();
        let has_key = fake.world().disk.contains_key(&DiskFile::Authkey);
        (has_key, agent.ledger_file.ledger().received)
    };
    let fresh = FakeHost::fresh();
    assert_eq!(left(&fresh, None), (true, Some(ChangeNumber(7))), "it may still be listed");
    for outcome in ["Failed", "RolledBack", "Superseded"] {
        assert_eq!(left(&fresh, Some(outcome)), (false, None));
    }
    let member = FakeHost::member("totem {\n  config_version: 1\n}\n");
    assert_eq!(left(&member, Some("Succeeded")), (true, None));
}
