//! Tests that call the loop's steps directly.

mod isolation;

use pvecm_core::change::Stage;
use pvecm_core::ids::{ChangeNumber, Digest};
use pvecm_core::node::ledger::{AskedBy, Ledger, Pending, StageStart};
use pvecm_core::node::state::HostState;
use pvecm_core::protocol::{Phase, Record};

use super::*;
use crate::observe::observe;
use crate::ports::{DiskFile, InterfaceAddress};
use crate::testing::{FakeHost, MemoryStore};

#[test]
fn ignores_a_message_with_a_forged_sender() {
    let node = |id: u32| NodeId::try_from(id).unwrap();
    let ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
    let key = SealingKey::open(&MemoryStore::default()).unwrap();
    let own = (Identity::default(), key);
    let mut agent = Agent::new(FakeHost::fresh().host(), "n1".parse().unwrap(), own, ledger_file);
    let attempt = Attempt { change: ChangeNumber(1), stage: 1, attempt: 1 };
    let message = Message::bare(attempt, node(2), Phase::Going);
    let bytes = serde_json::to_vec(&message).unwrap();
    agent.corosync(CorosyncEvent::Message { from: node(3), bytes: bytes.clone() }).unwrap();
    assert!(agent.early.is_empty());
    agent.corosync(CorosyncEvent::Message { from: node(2), bytes }).unwrap();
    assert_eq!(agent.early, vec![(node(2), message)]);
}

/// An unfinished stage with this saved progress.
pub(crate) fn pending(
    fake: &FakeHost,
    (attempt, stage): (Attempt, Stage),
    record: Record,
) -> Pending {
    Pending {
        attempt,
        stage,
        expects: None,
        parent: None,
        datacenter: None,
        daemon: None,
        had_authkey: true,
        claim: pvecm_core::node::ledger::ClaimFacts::default(),
        keys: None,
        record: Some(record),
        recorded_at: fake.host().clock.now(),
    }
}

/// By the time an offline host returns, the other agents may have restarted and run further stages.
#[test]
fn a_restarted_agent_answers_a_late_peer() {
    assert_answers_late_peer(|_ledger| ());
    assert_answers_late_peer(|ledger| {
        let pending = ledger.ended.clone().unwrap();
        let (digest, cluster_uid) = (Digest::of(b""), String::new());
        let asked_by = AskedBy { cluster_uid, generation: 1 };
        let next =
            StageStart { pending, digest, asked_by, disarmed: false, all_know_last_outcome: false };
        ledger.begin_stage(&"n1".parse().unwrap(), next);
        assert!(ledger.ended.is_none());
        ledger.pending = None;
    });
}

fn assert_answers_late_peer(meanwhile: impl FnOnce(&mut Ledger)) {
    let node = |id: u32| NodeId::try_from(id).unwrap();
    let attempt = Attempt { change: ChangeNumber(1), stage: 1, attempt: 1 };
    let (phase, remaining_ms) = (Phase::RolledBack { sentence: "late".to_owned() }, Some(0));
    let record = Record { phase, remaining_ms, writer: None, restored: false, stopped: false };
    let (fake, store) = (FakeHost::member("totem {\n}\n"), Arc::new(MemoryStore::default()));
    let stage = serde_json::from_value(serde_json::json!({
        "summary": "", "risk": "Live", "course": "Write", "group": {"1": "n1", "2": "n2"},
        "joining": {}, "config": {"version": 2, "digest": Digest::of(b""), "text": ""},
        "back": null, "actions": {}, "probes": [], "confirmTimeoutSecs": 30,
    }));
    let pending = pending(&fake, (attempt, stage.unwrap()), record);
    let mut before = LedgerFile::open(store.clone()).unwrap();
    before
        .change(|ledger| {
            ledger.ended = Some(pending);
            meanwhile(ledger);
        })
        .unwrap();

    let key = SealingKey::open(&MemoryStore::default()).unwrap();
    let (own, ledger_file) = ((Identity::default(), key), LedgerFile::open(store).unwrap());
    let mut agent = Agent::new(fake.host(), "n1".parse().unwrap(), own, ledger_file);
    agent.look().unwrap();
    agent.recover().unwrap();
    assert!(!agent.busy());
    let from = node(2);
    let asks = Message::bare(attempt, from, Phase::Going);
    let bytes = serde_json::to_vec(&asks).unwrap();
    agent.corosync(CorosyncEvent::Message { from, bytes }).unwrap();
    let sent_messages: Vec<Message> =
        fake.world().sent.iter().map(|bytes| serde_json::from_slice(bytes).unwrap()).collect();
    let answers = |sent_messages: &Message| {
        matches!(sent_messages.phase, Phase::RolledBack { .. }) && sent_messages.from == node(1)
    };
    assert!(sent_messages.last().is_some_and(answers), "{sent_messages:?}");
}

/// An agent whose observation is up to date.
fn settled(fake: &FakeHost) -> Agent {
    let ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
    let key = SealingKey::open(&MemoryStore::default()).unwrap();
    let own = (Identity::default(), key);
    let mut agent = Agent::new(fake.host(), "n1".parse().unwrap(), own, ledger_file);
    agent.look().unwrap();
    agent.timer().unwrap();
    assert!(!agent.timer().unwrap(), "nothing differs");
    agent
}

#[test]
fn the_timer_notices_a_new_interface_address() {
    let fake = FakeHost::member("totem {\n  config_version: 1\n}\n");
    let mut agent = settled(&fake);
    let (interface, cidr) = ("net0".to_owned(), "10.50.0.202/24".to_owned());
    fake.world().nics.push(InterfaceAddress { interface, cidr });
    assert!(agent.timer().unwrap());
}

#[test]
fn notices_and_reports_a_stopped_sshd() {
    let fake = FakeHost::member("totem {\n  config_version: 1\n}\n");
    let mut agent = settled(&fake);
    let reported = || crate::observe::status(&observe(&fake.host()), &Identity::default(), None);
    assert!(!reported().lacks_ssh);
    fake.world().lacks_ssh = true;
    assert!(agent.timer().unwrap());
    assert!(reported().lacks_ssh);
}

#[test]
fn a_refused_root_login_is_noticed_by_the_timer_and_reaches_the_planner() {
    let fake = FakeHost::fresh();
    let mut agent = settled(&fake);
    agent.wanted(ApiUpdate::Host(Box::new(PveHost::new("n1", PveHostSpec::default()))));
    let refusal = pvecm_core::join_requirements::root_login_refusal("permitrootlogin no\n");
    fake.world().root_login_refusal.clone_from(&refusal);
    assert!(agent.timer().unwrap());
    agent.look().unwrap();
    let (out, published) = watch::channel(None);
    agent.publish(&out, None);
    let mut host = PveHost::new("n1", PveHostSpec::default());
    host.status.clone_from(&published.borrow());
    let view = pvecm_crds::convert::host_view(&host, (true, jiff::Timestamp::UNIX_EPOCH), "", None);
    assert_eq!(view.unwrap().fitness.root_login_refusal, refusal);
}

/// A name that two hosts resolve differently is reported. A name that does not resolve is harmless.
#[test]
fn notices_and_reports_a_mismatched_node_name() {
    let fake = FakeHost::member("totem {\n  config_version: 1\n}\n");
    let nodes = [("n1", "10.0.0.1"), ("n2", "10.0.0.2"), ("n3", "10.0.0.3")];
    let nodes = nodes.map(|(name, own)| (name.to_owned(), own.parse().unwrap()));
    fake.world().node_addresses = nodes.into();
    let mut agent = settled(&fake);
    let resolved = [("n1", &["10.0.0.9"][..]), ("n2", &["10.0.0.9"]), ("n3", &[])];
    let resolved = resolved.map(|(name, reported)| {
        (name.to_owned(), reported.iter().map(|address| address.parse().unwrap()).collect())
    });
    fake.world().resolved = resolved.into();
    assert!(agent.timer().unwrap());
    let reported = crate::observe::status(&observe(&fake.host()), &Identity::default(), None);
    let stray: Vec<_> = reported.stray_names.iter().map(|stray| stray.name.as_str()).collect();
    assert_eq!(stray, ["n2"]);
    assert_eq!(reported.name_addresses, Some(vec!["10.0.0.9".to_owned()]));
}

#[test]
fn repeats_a_missed_reload_unless_it_affects_other_inquorate_members() {
    let old = "totem {\n  config_version: 1\n}\n";
    let fake = FakeHost::member("totem {\n  config_version: 2\n}\n");
    fake.world().running = Some(old.to_owned());
    let mut seen = observe(&fake.host());
    assert!(seen.missed_a_reload());
    let lose = |seen: &mut HostState, members: &[u32]| {
        let corosync = seen.corosync.as_mut().unwrap();
        corosync.quorate = false;
        corosync.members = members.iter().map(|id| NodeId::try_from(*id).unwrap()).collect();
    };
    lose(&mut seen, &[1]);
    assert!(seen.missed_a_reload(), "alone, perhaps because of its keys");
    lose(&mut seen, &[1, 2]);
    assert!(!seen.missed_a_reload());
    let others = Arc::make_mut(&mut seen.corosync.as_mut().unwrap().values);
    others.insert("runtime.members.2.config_version".to_owned(), "2".to_owned());
    assert!(seen.missed_a_reload(), "quorum may be lost by the old file alone");
    let edited = "totem {\n  config_version: 3\n}\n";
    fake.world().disk.insert(DiskFile::Conf, edited.into());
    assert!(!observe(&fake.host()).missed_a_reload(), "the disk has a different file");
}

/// After a purge and reinstallation, change numbers restart, so an old backup may have this
/// attempt's name.
#[test]
fn starting_a_stage_renames_an_old_backup_with_the_same_name() {
    let fake = FakeHost::member("totem {\n  config_version: 1\n}\n");
    let attempt = Attempt { change: ChangeNumber(1), stage: 1, attempt: 1 };
    fake.world().database_copy = Some((attempt, None));
    let key = SealingKey::open(&MemoryStore::default()).unwrap();
    let ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
    let own = (Identity::default(), key);
    let mut agent = Agent::new(fake.host(), "n1".parse().unwrap(), own, ledger_file);
    let config =
        serde_json::json!({"version": 1, "digest": Digest::of(b"").to_string(), "text": ""});
    let change = serde_json::json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange", "metadata": {"name": "prod-1"},
        "spec": {"clusterRef": {"name": "prod", "uid": "1"}, "number": 1,
            "plan": {"generation": 1, "summary": "", "risk": "Live", "stages": [{
                "summary": "", "risk": "Live", "course": "Local", "confirmTimeoutSeconds": 5,
                "config": config,
                "actions": [{"host": "n1", "actions": [{"reload": {}}]}]}]}},
        "status": {"releasedStage": 1},
    });
    let host = serde_json::json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost", "metadata": {"name": "n1"},
        "spec": {}, "status": {"cluster": {"name": "prod", "uid": "1"}},
    });
    agent.wanted(ApiUpdate::Host(serde_json::from_value(host).unwrap()));
    let changes = [("prod-1".to_owned(), Arc::new(serde_json::from_value(change).unwrap()))];
    agent.wanted(ApiUpdate::Changes(changes.into()));
    agent.look().unwrap();
    agent.step().unwrap();
    assert_eq!(
        agent.ledger_file.ledger().pending.as_ref().map(|pending| pending.attempt),
        Some(attempt)
    );
    assert_eq!(fake.world().database_copy, None);
}

/// An empty n3 sees, `now_secs` after the epoch, that the operator has released the stage in which
/// n3 joins.
fn sees_its_join(now_secs: u64, join_deadline: Option<&str>) -> Agent {
    let stage = serde_json::json!({
        "summary": "", "risk": "Live", "course": "Start", "confirmTimeoutSeconds": 30,
        "group": [{"nodeId": 1, "host": "n1"}], "joining": [{"nodeId": 3, "host": "n3"}],
        "config": {"version": 4, "digest": Digest::of(b""), "text": ""},
    });
    let change = serde_json::from_value(serde_json::json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange", "metadata": {"name": "prod-2"},
        "spec": {"clusterRef": {"name": "prod", "uid": "1"}, "number": 2,
            "plan": {"generation": 1, "summary": "", "risk": "Live", "stages": [stage]}},
        "status": {"releasedStage": 1, "joinDeadline": join_deadline},
    }));
    let fake = FakeHost::fresh();
    fake.world().millis = now_secs * 1000;
    let ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
    let own = (Identity::default(), SealingKey::open(&MemoryStore::default()).unwrap());
    let mut agent = Agent::new(fake.host(), "n3".parse().unwrap(), own, ledger_file);
    let mut host = PveHost::new("n3", PveHostSpec::default());
    let claim = serde_json::json!({"cluster": {"name": "prod", "uid": "1"}});
    host.status = Some(serde_json::from_value(claim).unwrap());
    agent.wanted(ApiUpdate::Host(Box::new(host)));
    agent.wanted(ApiUpdate::Changes([("prod-2".to_owned(), Arc::new(change.unwrap()))].into()));
    agent.look().unwrap();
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
    let refusal = late.refusal.unwrap();
    assert!(refusal.contains("the deadline for its join was 1970-01-01T00:01:00Z"), "{refusal}");
    assert!(sees_its_join(59, deadline).ledger_file.ledger().pending.is_some());
    let with_older_operator = sees_its_join(140, None);
    assert!(with_older_operator.ledger_file.ledger().pending.is_some());
}
