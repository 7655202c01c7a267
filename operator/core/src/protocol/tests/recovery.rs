//! Tests of an agent that restarts and resumes from its state file (ledger).

use super::harness::{Harness, ids, keys, recovered, setup, undo, view, without_agents};
use crate::change::Course;
use crate::protocol::{Effect, Event, Key, Outcome, Phase, Record, Setup, WhichConfig};

#[test]
fn an_agent_with_nothing_persisted_runs_the_checks() {
    assert!(Harness::start(setup(1, 3)).did(&Effect::RunChecks));
}

#[test]
fn prepared_host_follows_a_start_that_it_missed() {
    let mut harness = Harness::start(recovered(2, 3, Phase::Prepared { writable: true }));
    assert!(!harness.did(&Effect::RunChecks));
    harness.deliver(1, Phase::Going);
    assert_eq!(harness.phase(), Phase::Going);
    assert!(harness.did(&Effect::StartProbing));
}

#[test]
fn prepared_host_starts_when_it_finds_the_new_config() {
    let before = recovered(2, 3, Phase::Prepared { writable: true });
    let harness = Harness::start(Setup { in_force: WhichConfig::New, ..before });
    assert_eq!(harness.phase(), Phase::Going);
}

#[test]
fn a_host_that_gave_up_still_learns_that_the_stage_never_began() {
    let gave_up = Phase::GaveUp { sentence: "late".to_owned() };
    let mut harness = Harness::start(recovered(2, 3, gave_up.clone()));
    harness.deliver_own();
    harness.deliver(3, gave_up);
    assert_eq!(harness.outcome(), Some(Outcome::Refused("late".to_owned())));
}

#[test]
fn restarted_writer_writes_again_and_rolls_back_over_the_parent() {
    let mut harness = Harness::start(recovered(1, 3, Phase::Going));
    harness.deliver_own();
    harness.deliver(2, Phase::Going);
    assert!(harness.did(&Effect::Write));
    harness.on(Event::Written(Err("refused".to_owned())));
    harness.on(Event::View(without_agents(3)));
    harness.deliver_own();
    harness.deliver(2, undo());
    assert!(harness.did(&Effect::WriteBack { over_parent: true }));
}

/// The host missed several changes, so the current file is unknown to its stage.
#[test]
fn late_host_adopts_the_outcome_and_writes_nothing() {
    let late = |asked: fn(&mut Harness)| {
        let before = recovered(2, 3, Phase::Going);
        let mut harness = Harness::start(Setup { in_force: WhichConfig::Other, ..before });
        asked(&mut harness);
        assert!(!harness.done.iter().any(|done| matches!(done, Effect::WriteBack { .. })));
        harness.outcome()
    };
    let rolled_back_late =
        late(|harness| harness.deliver(3, Phase::RolledBack { sentence: "late".to_owned() }));
    assert_eq!(rolled_back_late, Some(Outcome::RolledBack("late".to_owned())));
    assert_eq!(late(|harness| harness.deliver(3, Phase::Confirmed)), Some(Outcome::Confirmed));
}

#[test]
fn deadline_survives_a_restart() {
    let mut harness = Harness::start(recovered(1, 1, Phase::Holds));
    harness.forget();
    harness.tick_at(19_999);
    assert!(!harness.done.iter().any(|effect| matches!(effect, Effect::Persist(_))));
    harness.tick_at(20_000);
    assert!(matches!(harness.phase(), Phase::RollingBack { .. }));
}

#[test]
fn agent_restarted_mid_stage_still_confirms() {
    for me in 1..=3 {
        let before = recovered(me, 3, Phase::Going);
        let mut harness = Harness::start(Setup { in_force: WhichConfig::New, ..before });
        harness.on(Event::Probes(Ok(())));
        assert_eq!(harness.phase(), Phase::Holds);
        (1..=3).for_each(|from| harness.deliver(from, Phase::Holds));
        (1..=3).for_each(|from| harness.deliver(from, Phase::Sealed));
        assert_eq!(harness.outcome(), Some(Outcome::Confirmed));
    }
}

#[test]
fn passed_probes_survive_a_restart() {
    let mut harness = Harness::start(recovered(2, 3, Phase::Holds));
    (1..=3).for_each(|from| harness.deliver(from, Phase::Holds));
    assert_eq!(harness.phase(), Phase::Sealed);
}

#[test]
fn commit_vote_survives_a_restart() {
    let mut harness = Harness::start(recovered(2, 3, Phase::Sealed));
    harness.deliver_own();
    harness.deliver(3, undo());
    harness.tick_at(100_000);
    assert_eq!(harness.outcome(), None);
    harness.deliver(1, Phase::Sealed);
    assert_eq!(harness.outcome(), Some(Outcome::Confirmed));
}

#[test]
fn repeats_the_local_restore_after_a_restart() {
    let mut before = recovered(2, 3, undo());
    before.recovered.as_mut().unwrap().restored = true;
    assert!(Harness::start(before).did(&Effect::RestoreOwnDisk));
}

#[test]
fn restarted_leader_writes_the_rollback_once_it_is_decided() {
    let before = recovered(1, 3, undo());
    let mut harness = Harness::start(Setup { in_force: WhichConfig::New, ..before });
    assert!(!harness.did(&Effect::WriteBack { over_parent: true }));
    harness.deliver_own();
    harness.deliver(2, undo());
    assert!(harness.did(&Effect::WriteBack { over_parent: true }));
}

#[test]
fn reports_and_sends_the_outcome_again_after_a_restart() {
    let rolled_back = Phase::RolledBack { sentence: "late".to_owned() };
    let outcomes = [
        (Phase::Unwritten { sentence: "late".to_owned() }, Outcome::Refused("late".to_owned())),
        (Phase::Confirmed, Outcome::Confirmed),
        (rolled_back, Outcome::RolledBack("late".to_owned())),
        (Phase::Failed { sentence: "late".to_owned() }, Outcome::Failed("late".to_owned())),
    ];
    for (phase, outcome) in outcomes {
        let mut harness = Harness::start(recovered(1, 3, phase.clone()));
        assert_eq!(harness.outcome(), Some(outcome));
        harness.forget();
        harness.on(Event::View(view([1, 2], true)));
        let says = |e: &Effect| matches!(e, Effect::Send(message) if message.phase == phase);
        assert!(harness.done.iter().any(says));
    }
}

#[test]
fn a_host_without_outcome_asks_every_two_seconds_and_one_with_an_outcome_answers() {
    let says =
        |harness: &Harness| harness.done.iter().filter(|e| matches!(e, Effect::Send(_))).count();
    let mut waiting = Harness::start(recovered(2, 3, Phase::Holds));
    waiting.forget();
    waiting.tick_at(1_999);
    assert_eq!(says(&waiting), 0);
    waiting.tick_at(2_000);
    assert_eq!(says(&waiting), 1);

    let mut ended = Harness::start(recovered(1, 3, Phase::Confirmed));
    ended.forget();
    ended.tick_at(60_000);
    ended.deliver(3, Phase::Confirmed);
    assert_eq!(says(&ended), 0);
    ended.deliver(2, Phase::Holds);
    assert_eq!(says(&ended), 1);
}

#[test]
fn restored_host_takes_the_cluster_file_after_a_crash() {
    let record = Record {
        phase: Phase::Confirmed,
        remaining_ms: Some(0),
        writer: None,
        restored: true,
        stopped: false,
        postponed: false,
    };
    let setup = Setup { in_force: WhichConfig::New, recovered: Some(record), ..setup(3, 3) };
    assert!(Harness::start(setup).did(&Effect::TakeClusterFile));
}

/// All other agents may have restarted since the outcome while a late host still waits for it.
#[test]
fn finished_machine_only_answers_late_hosts() {
    let outcomes = [
        Phase::Confirmed,
        Phase::RolledBack { sentence: String::new() },
        Phase::Failed { sentence: String::new() },
        Phase::Unwritten { sentence: String::new() },
    ];
    for (outcome, course) in outcomes.iter().flat_map(|o| [(o, Course::Write), (o, Course::Outage)])
    {
        let before = recovered(2, 3, outcome.clone());
        let record = before.recovered.map(|r| Record { restored: true, stopped: true, ..r });
        let keys = (course == Course::Write).then(|| keys(Key::New));
        let in_force = WhichConfig::Other;
        let recovered = record;
        let mut harness = Harness::over(Setup {
            course,
            keys,
            in_force,
            recovered,
            runs: WhichConfig::Other,
            ..setup(2, 3)
        });
        let only_speaks = harness.done.iter().all(|effect| matches!(effect, Effect::Send(_)));
        assert!(only_speaks, "{:?}", harness.done);
        harness.forget();
        harness.deliver(3, undo());
        let [Effect::Send(sent)] = harness.done.as_slice() else { panic!("{:?}", harness.done) };
        assert_eq!((&sent.phase, sent.over_parent), (outcome, true));
        harness.forget();
        harness.tick_at(100_000);
        assert!(harness.done.is_empty(), "{:?}", harness.done);
    }
}

#[test]
fn joiner_restarted_after_the_deadline_only_rolls_back() {
    let joins = |remaining_ms| {
        let before = recovered(3, 2, Phase::Going);
        let record = before.recovered.map(|record| Record { remaining_ms, ..record });
        let course = Course::Start;
        let joining = ids([3]);
        Harness::start(Setup { course, joining, recovered: record, ..setup(3, 2) })
    };
    assert!(joins(Some(5_000)).did(&Effect::Act));
    let late = joins(Some(0));
    assert!(!late.did(&Effect::Act) && late.did(&Effect::Undo));
}

/// A restart of corosync resets the lowered expected votes. /etc/pve then stays read-only until a
/// new change lowers them again, and no change is planned while this one is open.
#[test]
fn a_quorum_recovery_that_loses_quorum_again_fails_once_the_rollback_is_decided() {
    let mut harness = Harness::started(2, 3).recovering_quorum();
    harness.on(Event::InForce(WhichConfig::New));
    harness.on(Event::View(view([2], false)));
    harness.tick_at(40_000);
    harness.deliver_own();
    assert_eq!(harness.outcome(), None, "the others may still commit");
    harness.on(Event::View(view(1..=3, false)));
    harness.deliver(1, undo());
    assert!(matches!(harness.outcome(), Some(Outcome::Failed(_))), "{:?}", harness.done);
    assert!(!harness.did(&Effect::RestoreOwnDisk));
}
