use serde_json::json;

use super::*;
use crate::change::Course;
use crate::change::Stage;
use crate::protocol::Record;

const CHANGE: ChangeNumber = ChangeNumber(7);

fn me() -> HostName {
    "n1".parse().unwrap()
}

fn at(boot: &str, millis: u64) -> BootTime {
    BootTime { boot_id: boot.to_owned(), millis }
}

fn tombstone(name: &str, node_id: u32) -> Tombstone {
    serde_json::from_value(json!({"name": name, "nodeId": node_id})).unwrap()
}

fn record(phase: Phase) -> Record {
    Record {
        phase,
        remaining_ms: Some(10_000),
        writer: None,
        restored: false,
        stopped: false,
        postponed: false,
    }
}

/// The start of a stage whose only member performs `action`.
fn start(course: Course, action: Action) -> StageStart {
    let stage = serde_json::from_value(json!({
        "summary": "", "risk": "Live", "course": course, "group": {"1": "n1"},
        "config": {"version": 1, "digest": Digest::of(b""), "text": ""},
        "confirmTimeoutSecs": 30,
    }));
    let pending = Pending {
        attempt: Attempt { change: CHANGE, stage: 1, attempt: 1 },
        stage: Stage { actions: [(me(), vec![action])].into(), ..stage.unwrap() },
        expects: None,
        parent: None,
        datacenter: None,
        daemon: None,
        had_authkey: false,
        claim: ClaimFacts::default(),
        keys: None,
        record: None,
        recorded_at: at("a", 1000),
    };
    StageStart {
        pending,
        digest: Digest::of(b"plan"),
        asked_by: AskedBy { cluster_uid: "uid".to_owned(), generation: 1 },
        disarmed: false,
        all_know_last_outcome: false,
    }
}

fn end(result: StageResult) -> StageEnd {
    let digest = Digest::of(b"plan");
    let last =
        Last { change: CHANGE, digest, stage: 1, result, message: String::new(), code: None };
    StageEnd { last, at: at("a", 2000), new_config_is_installed: false, sealed: BTreeMap::new() }
}

/// A ledger in which a single-host stage with `action` has begun.
fn begun(action: Action) -> Ledger {
    let mut ledger = Ledger::default();
    ledger.begin_stage(&me(), start(Course::Local, action));
    ledger
}

fn run(ledger: &mut Ledger, course: Course, action: Action, end: StageEnd) {
    ledger.begin_stage(&me(), start(course, action));
    ledger.end_stage(&me(), end);
}

fn removed(ledger: &Ledger) -> Vec<u32> {
    ledger.tombstones.iter().map(|tombstone| tombstone.node_id).map(NodeId::get).collect()
}

#[test]
fn a_change_is_judged_by_its_number_and_digest() {
    let ledger = begun(Action::Reload {});
    let admit = |number, plan: &[u8]| ledger.admit(ChangeNumber(number), Digest::of(plan));
    assert_eq!(admit(8, b"other"), Admission::New);
    assert_eq!(admit(7, b"plan"), Admission::Known);
    assert_eq!(admit(7, b"other"), Admission::Rewritten);
    assert_eq!(admit(6, b"plan"), Admission::Older);
}

/// The host's first join was rolled back, and it was reinstalled before the second.
#[test]
fn pins_the_sealing_key_of_the_last_confirmed_join() {
    let mut ledger = Ledger::default();
    let mut seals = |recipient: &str, result| {
        let action = json!({"sealAuthkey": {"to": "n4", "recipient": recipient}});
        run(&mut ledger, Course::Local, serde_json::from_value(action).unwrap(), end(result));
        ledger.pinned[&"n4".parse::<HostName>().unwrap()].clone()
    };
    assert_eq!(seals("age1old", StageResult::Confirmed), "age1old");
    assert_eq!(seals("age1other", StageResult::Refused), "age1old");
    assert_eq!(seals("age1new", StageResult::Confirmed), "age1new");
}

#[test]
fn time_goes_on_while_the_agent_is_down_and_none_is_left_after_a_reboot() {
    let pending = start(Course::Write, Action::Reload {}).pending;
    let pending = Pending { record: Some(record(Phase::Going)), ..pending };
    let left = |now: BootTime| pending.record_at(&now).unwrap().remaining_ms;
    assert_eq!(left(at("a", 4000)), Some(7000));
    assert_eq!(left(at("b", 2000)), Some(0));
}

#[test]
fn records_lowered_votes_before_the_stage() {
    let noted = |action| begun(action).lowered.map(|note| (note.change, note.overdue));
    let dead = [NodeId::try_from(2_u32).unwrap()].into();
    assert_eq!(noted(Action::SetExpectedVotes { votes: 1, dead }), Some((CHANGE, false)));
    assert_eq!(noted(Action::Reload {}), None);
}

#[test]
fn records_a_staged_or_received_key_before_the_stage() {
    let noted = |action| {
        let ledger = begun(action);
        (ledger.laid, ledger.received)
    };
    assert_eq!(noted(Action::LayAuthkey {}), (Some(CHANGE), None));
    assert_eq!(noted(Action::ReceiveAuthkey { generation: 0 }), (None, Some(CHANGE)));
    assert_eq!(noted(Action::Reload {}), (None, None));
}

#[test]
fn an_unconfirmed_stage_ends_the_wait_to_rearm_ha_and_to_restore_the_votes() {
    use StageResult::{Confirmed, Failed, Refused, RolledBack};
    for result in [Confirmed, Refused, RolledBack, Failed] {
        let mut ledger = Ledger::default();
        let lowers = Action::SetExpectedVotes { votes: 1, dead: [].into() };
        ledger.begin_stage(&me(), StageStart { disarmed: true, ..start(Course::Local, lowers) });
        ledger.end_stage(&me(), end(result));
        let since = at("a", 2000);
        let overdue = result != Confirmed;
        let disarmed = Disarmed { change: CHANGE, since: since.clone(), seen: false, overdue };
        assert_eq!(ledger.disarmed, Some(disarmed));
        assert_eq!(ledger.lowered, Some(Lowered { change: CHANGE, since, overdue }));
    }
}

#[test]
fn tombstones_are_recorded_when_applied_and_cleared_on_leaving() {
    use StageResult::{Confirmed, Failed, RolledBack};
    let mut ledger = Ledger::default();
    let mut noted = |course, action, result, new_config_is_installed| {
        run(&mut ledger, course, action, StageEnd { new_config_is_installed, ..end(result) });
        removed(&ledger)
    };
    let bury = |name| Action::Bury(tombstone(name, 2));
    assert!(noted(Course::Write, bury("n2"), RolledBack, true).is_empty());
    assert!(noted(Course::Write, bury("n2"), Failed, false).is_empty());
    assert_eq!(noted(Course::Write, bury("n2"), Failed, true), [2], "the new nodelist is active");
    assert_eq!(noted(Course::Write, bury("n2"), Confirmed, false), [2]);
    // Proxmox VE reuses the lowest free node ID, and the API server accepts one entry per ID.
    assert_eq!(noted(Course::Write, bury("n5"), Confirmed, false), [2]);
    assert_eq!(noted(Course::Local, Action::LeaveCluster {}, Failed, true), [2]);
    assert!(noted(Course::Local, Action::LeaveCluster {}, Confirmed, false).is_empty());
    assert!(ledger.ended.is_none(), "a removed host must not answer late peers");
}

#[test]
fn joiner_replaces_its_tombstones_with_the_clusters() {
    let mut ledger = Ledger { tombstones: [tombstone("n9", 9)].into(), ..Ledger::default() };
    for (result, expected) in [(StageResult::RolledBack, 9), (StageResult::Confirmed, 7)] {
        let joins = Action::Join { tombstones: [tombstone("n7", 7)].into() };
        run(&mut ledger, Course::Start, joins, end(result));
        assert_eq!(removed(&ledger), [expected], "{result:?}");
    }
}

#[test]
fn separation_clears_the_pinned_key_and_the_hosts_tombstones() {
    let pinned = ["n1", "n2"].map(|host| (host.parse().unwrap(), "age1".to_owned()));
    let mut ledger = Ledger { pinned: pinned.into(), ..Ledger::default() };
    run(&mut ledger, Course::Write, Action::Bury(tombstone("n2", 2)), end(StageResult::Confirmed));
    assert_eq!(removed(&ledger), [2]);
    assert_eq!(ledger.pinned.keys().collect::<Vec<_>>(), [&me()]);
    let separates = Action::Separate { shared_storages: BTreeSet::new() };
    run(&mut ledger, Course::Local, separates, end(StageResult::Confirmed));
    assert!(ledger.tombstones.is_empty());
}

#[test]
fn records_pending_ssh_key_setup_until_the_host_leaves() {
    let mut ledger = Ledger::default();
    let mut noted = |action, result| {
        run(&mut ledger, Course::Local, action, end(result));
        ledger.unshared
    };
    let join = || Action::Join { tombstones: [].into() };
    assert_eq!(noted(join(), StageResult::RolledBack), None);
    assert_eq!(noted(join(), StageResult::Confirmed), Some(Arrival::Joined));
    assert_eq!(noted(Action::Reload {}, StageResult::Confirmed), Some(Arrival::Joined));
    assert_eq!(noted(Action::LeaveCluster {}, StageResult::Confirmed), None);
    assert_eq!(noted(Action::FormCluster {}, StageResult::Confirmed), Some(Arrival::Formed));
}

#[test]
fn answers_a_host_that_is_alone_in_a_stage_only_after_accepting_a_newer_change() {
    let StageStart { pending, digest, asked_by, .. } = start(Course::Write, Action::Reload {});
    let node = NodeId::try_from(2).unwrap();
    let asks = |phase, writer| Message { writer, ..Message::bare(pending.attempt, node, phase) };
    let answers = |ledger: &Ledger| {
        let gave_up = Phase::GaveUp { sentence: String::new() };
        [asks(gave_up, None), asks(Phase::Holds, None), asks(Phase::Holds, Some(node))]
            .map(|asked| ledger.answer_to(&asked, &me(), Some(node)).is_some())
    };
    let mut ledger = Ledger::default();
    assert_eq!(answers(&ledger), [false; 3]);
    ledger.accept(ChangeNumber(pending.attempt.change.0 + 1), digest, asked_by);
    assert_eq!(answers(&ledger), [true, true, false]);
}

#[test]
fn keeps_an_outcome_only_if_a_member_may_have_missed_it() {
    for (all_know_last_outcome, kept) in [(false, vec![Phase::Confirmed]), (true, vec![])] {
        let next = || start(Course::Write, Action::Reload {});
        let ended = Pending { record: Some(record(Phase::Confirmed)), ..next().pending };
        let mut ledger = Ledger { ended: Some(ended), ..Ledger::default() };
        ledger.begin_stage(&me(), StageStart { all_know_last_outcome, ..next() });
        assert!(ledger.ended.is_none());
        let phases: Vec<_> = ledger.answers.into_iter().map(|answer| answer.phase).collect();
        assert_eq!(phases, kept);
    }
}

#[test]
fn a_separation_is_unfinished_until_it_is_confirmed_without_an_error() {
    let mut ledger = Ledger::default();
    for (result, message) in [
        (StageResult::Failed, "full"),
        (StageResult::Confirmed, "denied"),
        (StageResult::Confirmed, ""),
    ] {
        let mut end = end(result);
        end.last.message = message.to_owned();
        run(&mut ledger, Course::Local, Action::Separate { shared_storages: BTreeSet::new() }, end);
        assert_eq!(ledger.separation_error.as_deref(), Some(message).filter(|it| !it.is_empty()));
    }
}

#[test]
fn a_removal_that_fails_halfway_is_left_to_the_agent() {
    let mut ledger = Ledger::default();
    let mut failed = end(StageResult::Failed);
    failed.last.message = "full".to_owned();
    run(&mut ledger, Course::Local, Action::LeaveCluster {}, failed);
    assert!(ledger.was_emptied && ledger.separation_error.is_some());
    let separate = Action::Separate { shared_storages: BTreeSet::new() };
    run(&mut ledger, Course::Local, separate, end(StageResult::Confirmed));
    assert!(!ledger.was_emptied);
}
