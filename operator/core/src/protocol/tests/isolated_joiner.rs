//! Tests of hosts that are cut off and cannot learn the outcome from their peers.

use super::harness::{Harness, ids, recovered, setup, undo, view};
use crate::change::Course;
use crate::protocol::{Effect, Event, Outcome, Phase, Setup, WhichConfig};

const WHY: &str = "host 3 left the membership";

/// Returns the starting host 3, which passed the stage's checks and then lost the other hosts.
fn cut_off(course: Course) -> Harness {
    let setup = Setup { course, joining: ids([3]), in_force: WhichConfig::New, ..setup(3, 2) };
    let mut harness = Harness::start(setup);
    harness.on(Event::View(view(1..=3, true)));
    harness.on(Event::Checks(Ok(())));
    (1..=2).for_each(|from| harness.deliver(from, Phase::Prepared { writable: true }));
    (1..=2).for_each(|from| harness.deliver(from, Phase::Going));
    harness.on(Event::Probes(Ok(())));
    assert_eq!(harness.phase(), Phase::Holds);
    harness.on(Event::View(view([3], false)));
    harness
}

fn relayed_rollback() -> Event {
    Event::Told(WHY.to_owned())
}

fn given_up() -> Event {
    Event::GivenUp(WHY.to_owned())
}

/// No member lists the joiner, so it would otherwise wait forever.
#[test]
fn unlisted_joiner_rolls_back_when_the_outcome_is_relayed() {
    for event in [relayed_rollback(), given_up()] {
        let mut harness = cut_off(Course::Start);
        harness.tick_at(100_000);
        assert!(!harness.did(&Effect::Undo), "the members may have committed");
        harness.on(event);
        assert_eq!(harness.phase(), Phase::RollingBack { sentence: WHY.to_owned() });
        assert!(harness.did(&Effect::Undo));
        harness.on(Event::Undone(Ok(())));
        assert_eq!(harness.outcome(), Some(Outcome::RolledBack(WHY.to_owned())));
    }
}

/// The member was declared dead during its restart and boots again. No peer answers it, and the
/// open stage blocks all others.
#[test]
fn restarting_member_fails_when_the_change_ended_without_it() {
    for phase in [Phase::Prepared { writable: true }, Phase::Going, Phase::Holds] {
        let recovered = recovered(3, 2, phase.clone()).recovered;
        let setup = Setup { course: Course::Restart, joining: ids([3]), recovered, ..setup(3, 2) };
        let mut harness = Harness::start(setup);
        harness.on(Event::View(view([3], false)));
        harness.on(given_up());
        harness.tick_at(60_000);
        let why = if harness.did(&Effect::Undo) {
            harness.on(Event::Undone(Err("corosync did not start".to_owned())));
            "host 3: corosync did not start"
        } else {
            WHY
        };
        assert_eq!(harness.outcome(), Some(Outcome::Failed(why.to_owned())), "{phase:?}");
    }
}

#[test]
fn joiner_waits_ten_seconds_past_the_deadline_despite_a_relay() {
    let mut harness = cut_off(Course::Start);
    harness.on(relayed_rollback());
    harness.tick_at(39_999);
    assert_eq!(harness.phase(), Phase::Holds);
    harness.tick_at(40_000);
    assert!(harness.did(&Effect::Undo));
}

/// A joining host with quorum is already a member. If it left because the operator relayed a
/// rollback, it would take its guests out of the cluster.
#[test]
fn quorate_joiner_ignores_a_relayed_rollback() {
    let mut harness = cut_off(Course::Start);
    harness.on(Event::View(view(1..=3, true)));
    harness.on(relayed_rollback());
    harness.tick_at(100_000);
    assert!(!harness.did(&Effect::Undo));
    (1..=2).for_each(|from| harness.deliver(from, Phase::Sealed));
    assert_eq!(harness.outcome(), Some(Outcome::Confirmed));
}

#[test]
fn ignores_a_relayed_rollback_after_the_outcome() {
    let mut harness = cut_off(Course::Start);
    (1..=2).for_each(|from| harness.deliver(from, Phase::Sealed));
    assert_eq!(harness.outcome(), Some(Outcome::Confirmed));
    harness.on(relayed_rollback());
    harness.tick_at(100_000);
    assert!(!harness.did(&Effect::Undo));
}

/// These hosts stay listed after either outcome, so they learn it from the group.
#[test]
fn members_ignore_a_relayed_rollback() {
    let mut restarted = cut_off(Course::Restart);
    let mut member = Harness::start(recovered(2, 3, Phase::Sealed));
    member.on(Event::View(view([2], false)));
    for harness in [&mut restarted, &mut member] {
        harness.forget();
        harness.on(relayed_rollback());
        harness.tick_at(100_000);
        assert!(!harness.did(&Effect::Undo) && harness.outcome().is_none());
    }
    restarted.deliver(1, undo());
    assert!(restarted.did(&Effect::Undo));
}

/// Two of three hosts died during the stage, so too few agents are left to commit or roll back.
#[test]
fn last_survivor_gives_up_and_takes_the_cluster_file() {
    for phase in [Phase::Prepared { writable: true }, Phase::Going, undo(), Phase::Sealed] {
        let mut harness = Harness::start(recovered(1, 3, phase.clone()));
        harness.on(given_up());
        harness.tick_at(60_000);
        assert_eq!(harness.outcome(), None, "{phase:?}: the other voters are still reachable");
        harness.on(Event::View(view([1], false)));
        assert_eq!(harness.outcome(), Some(Outcome::Failed(WHY.to_owned())), "{phase:?}");
    }
    let mut restored = Harness::started(2, 3);
    restored.on(Event::View(view([2], false)));
    restored.tick_at(50_000);
    assert!(restored.did(&Effect::RestoreOwnDisk));
    restored.on(given_up());
    assert!(
        restored.did(&Effect::TakeClusterFile),
        "a recovery needs the same configuration on all hosts"
    );
}

/// The survivor has three of corosync's five quorum votes, but is only one of the three agents that
/// decide the stage.
#[test]
fn last_survivor_gives_up_even_with_quorum() {
    let mut harness = Harness::start(recovered(1, 3, undo()));
    harness.on(Event::View(view([1], true)));
    harness.tick_at(60_000);
    assert_eq!(harness.outcome(), None, "the others may come back");
    harness.on(given_up());
    assert_eq!(harness.outcome(), Some(Outcome::Failed(WHY.to_owned())));
}

/// Host 1 receives the same messages whether the other two keep the stage or roll it back. If both
/// die, no outcome that it could report is right in both cases, and waiting would block the
/// recovery. `Failed` therefore means "unknown" here.
#[test]
fn the_survivor_of_a_dead_majority_cannot_know_whether_the_stage_was_kept() {
    let verified = |me: u32| {
        let mut harness = Harness::started(me, 3);
        harness.on(Event::Written(Ok(())));
        harness.on(Event::Probes(Ok(())));
        (2..=3).for_each(|from| harness.deliver(from, Phase::Holds));
        harness
    };
    let mut survivor = verified(1);
    survivor.deliver(1, Phase::Holds);
    assert_eq!(survivor.phase(), Phase::Sealed);
    survivor.on(Event::View(view([1], false)));
    survivor.on(given_up());
    survivor.forget();
    survivor.tick_at(60_000);
    assert_eq!(survivor.outcome(), Some(Outcome::Failed(WHY.to_owned())));
    let writes =
        |effect: &Effect| matches!(effect, Effect::WriteBack { .. } | Effect::RestoreOwnDisk);
    assert!(!survivor.done.iter().any(writes), "it must leave the file as it is");

    let mut kept = verified(2);
    kept.deliver(1, Phase::Holds);
    (2..=3).for_each(|from| kept.deliver(from, Phase::Sealed));
    assert_eq!(kept.outcome(), Some(Outcome::Confirmed));

    let mut rolled_back = verified(2);
    rolled_back.on(Event::View(view([2, 3], true)));
    rolled_back.deliver_own();
    rolled_back.deliver(3, undo());
    assert!(rolled_back.done.iter().any(writes));
}
