//! Beginning a stage.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};

use pvecm_crds::PveChange;

use super::*;
use crate::ports::LedgerStore;

fn begins_a_reload(fake: &FakeHost) -> Agent {
    sees_a_reload(fake, empty_ledger())
}

fn sees_a_reload(fake: &FakeHost, ledger_file: LedgerFile) -> Agent {
    let mut agent = agent_on(fake, "n1", ledger_file);
    let config = json!({"version": 1, "digest": Digest::of(b"").to_string(), "text": ""});
    let change = json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange", "metadata": {"name": "prod-1"},
        "spec": {"clusterRef": {"name": "prod", "uid": "1"}, "number": 1,
            "plan": {"generation": 1, "summary": "", "risk": "Live", "stages": [{
                "summary": "", "risk": "Live", "course": "Local", "confirmTimeoutSeconds": 5,
                "config": config,
                "actions": [{"host": "n1", "actions": [{"reload": {}}]}]}]}},
        "status": {"releasedStage": 1},
    });
    let host = json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost", "metadata": {"name": "n1"},
        "spec": {}, "status": {"cluster": {"name": "prod", "uid": "1"}},
    });
    agent.on_api(ApiUpdate::Host(serde_json::from_value(host).unwrap()));
    let changes = [("prod-1".to_owned(), Arc::new(serde_json::from_value(change).unwrap()))];
    agent.on_api(ApiUpdate::Changes(changes.into()));
    agent.observe().unwrap();
    agent.step().unwrap();
    agent
}

#[test]
fn an_agent_with_a_damaged_ledger_runs_no_stage_of_a_change_that_had_begun() {
    let store = Arc::new(MemoryStore(Some(Vec::new()).into()));
    let fake = FakeHost::member(SINGLE);
    let mut agent = sees_a_reload(&fake, LedgerFile::open_or_replace(store.clone()).unwrap());
    let ledger = agent.ledger_file.ledger();
    assert!(ledger.is_incomplete && ledger.pending.is_none());

    let running = agent.env.api.changes().clone();
    let mut ended = json!(*running["prod-1"]);
    ended["status"]["outcome"] = "Succeeded".into();
    let ended = [("prod-1".to_owned(), Arc::new(serde_json::from_value(ended).unwrap()))];
    agent.on_api(ApiUpdate::Changes(ended.into()));
    step(&mut agent);
    assert!(!LedgerFile::open(store).unwrap().ledger().is_incomplete);
    // A server from a backup releases the change again.
    agent.on_api(ApiUpdate::Changes(running));
    step(&mut agent);
    assert_eq!(agent.ledger_file.ledger().pending, None);
}

#[test]
fn a_full_disk_is_named_and_the_stage_begins_once_it_has_room() {
    #[derive(Default)]
    struct FullDisk(AtomicBool);
    impl LedgerStore for FullDisk {
        fn load(&self) -> io::Result<Option<Vec<u8>>> {
            Ok(None)
        }
        fn save(&self, _: &[u8]) -> io::Result<()> {
            let has_room = self.0.load(Ordering::Relaxed);
            if has_room { Ok(()) } else { Err(nix::Error::ENOSPC.into()) }
        }
    }
    let disk = Arc::new(FullDisk::default());
    let mut agent =
        sees_a_reload(&FakeHost::member(SINGLE), LedgerFile::open(disk.clone()).unwrap());
    let said = condition(&mut agent, kind::APPLIED).unwrap().message;
    assert!(said.contains("No space left on device"), "{said}");
    disk.0.store(true, Ordering::Relaxed);
    step(&mut agent);
    assert!(agent.ledger_file.ledger().pending.is_some());
}

/// The rollback of a new cluster deletes a key that the host did not have before.
#[test]
fn an_authkey_that_cannot_be_read_counts_as_the_hosts_own() {
    let fake = FakeHost::member("totem {\n  config_version: 1\n}\n");
    fake.world().inject(Fault::Unreadable(DiskFile::Authkey));
    assert!(begins_a_reload(&fake).ledger_file.ledger().pending.as_ref().unwrap().had_authkey);
}

/// After a purge and reinstallation, change numbers restart, so an old backup may have this
/// attempt's name.
#[test]
fn starting_a_stage_renames_an_old_backup_with_the_same_name() {
    let fake = FakeHost::member("totem {\n  config_version: 1\n}\n");
    let attempt = Attempt { change: ChangeNumber(1), stage: 1, attempt: 1 };
    fake.world().database_copy = Some((attempt, None));
    let agent = begins_a_reload(&fake);
    assert_eq!(
        agent.ledger_file.ledger().pending.as_ref().map(|pending| pending.attempt),
        Some(attempt)
    );
    assert_eq!(fake.world().database_copy, None);
}

/// An empty n3 sees, `now_secs` after the epoch, that the operator has released the stage in which
/// n3 joins.
fn sees_its_join(now_secs: u64, join_deadline: Option<&str>) -> Agent {
    let stage = json!({
        "summary": "", "risk": "Live", "course": "Start", "confirmTimeoutSeconds": 30,
        "group": [{"nodeId": 1, "host": "n1"}], "joining": [{"nodeId": 3, "host": "n3"}],
        "config": {"version": 4, "digest": Digest::of(b""), "text": ""},
    });
    let change: PveChange = serde_json::from_value(json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange", "metadata": {"name": "prod-2"},
        "spec": {"clusterRef": {"name": "prod", "uid": "1"}, "number": 2,
            "plan": {"generation": 1, "summary": "", "risk": "Live", "stages": [stage]}},
        "status": {"releasedStage": 1, "joinDeadline": join_deadline},
    }))
    .unwrap();
    // A newer change that has not started does not hide it.
    let mut waiting = PveChange { status: None, ..change.clone() };
    waiting.spec.number = 3;
    let named = |change: PveChange| (format!("prod-{}", change.spec.number), Arc::new(change));
    let fake = FakeHost::fresh();
    fake.world().millis = now_secs * 1000;
    let mut agent = agent_on(&fake, "n3", empty_ledger());
    let mut host = PveHost::new("n3", PveHostSpec::default());
    let claim = json!({"cluster": {"name": "prod", "uid": "1"}});
    host.status = Some(serde_json::from_value(claim).unwrap());
    agent.on_api(ApiUpdate::Host(Box::new(host)));
    agent.on_api(ApiUpdate::Changes([change, waiting].map(named).into()));
    agent.observe().unwrap();
    agent.step().unwrap();
    agent
}

/// The host was disconnected while the members rolled the stage back, and a restored API server
/// shows it as running.
#[test]
fn a_joining_host_does_not_begin_its_stage_after_the_deadline() {
    let deadline = Some("1970-01-01T00:01:00Z");
    let late = sees_its_join(140, deadline);
    assert_eq!(late.ledger_file.ledger().pending, None);
    let refusal = late.executor.refusal().unwrap();
    assert!(refusal.contains("the deadline for its join was 1970-01-01T00:01:00Z"), "{refusal}");
    assert!(sees_its_join(59, deadline).ledger_file.ledger().pending.is_some());
    let with_older_operator = sees_its_join(140, None);
    assert!(with_older_operator.ledger_file.ledger().pending.is_some());
}
