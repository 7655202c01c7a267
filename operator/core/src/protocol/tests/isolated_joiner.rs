//! A joiner that held, was cut off, and cannot hear any more what became of the stage.

use super::harness::{Harness, ids, recovered, setup, undo, view};
use crate::change::Course;
use crate::protocol::{Effect, Event, Outcome, Phase, Setup, WhichConfig};

const WHY: &str = "host 3 left the membership";

/// Host 3 of a stage that starts it, which held and has lost the others since.
fn cut_off(course: Course) -> Harness {
    let setup = Setup { course, joining: ids([3]), in_force: WhichConfig::New, ..setup(3, 2) };
    let mut bench = Harness::start(setup);
    bench.on(Event::View(view(1..=3, true)));
    bench.on(Event::Checks(Ok(())));
    (1..=2).for_each(|from| bench.hear(from, Phase::Prepared { writable: true }));
    (1..=2).for_each(|from| bench.hear(from, Phase::Going));
    bench.on(Event::Probes(Ok(())));
    assert_eq!(bench.phase(), Phase::Holds);
    bench.on(Event::View(view([3], false)));
    bench
}

fn told() -> Event {
    Event::Told(WHY.to_owned())
}

fn given_up() -> Event {
    Event::GivenUp(WHY.to_owned())
}

/// Listed by nobody, it would be waited for without end.
#[test]
fn a_joiner_that_the_members_took_off_their_list_gives_up_when_it_is_told() {
    for word in [told(), given_up()] {
        let mut bench = cut_off(Course::Start);
        bench.tick_at(100_000);
        assert!(!bench.did(&Effect::Undo), "they may have kept it");
        bench.on(word);
        assert_eq!(bench.phase(), Phase::RollingBack { sentence: WHY.to_owned() });
        assert!(bench.did(&Effect::Undo));
        bench.on(Event::Undone(Ok(())));
        assert_eq!(bench.outcome(), Some(Outcome::RolledBack(WHY.to_owned())));
    }
}

/// Declared dead as it restarted, and switched on again: nobody answers it, and nothing else begins on it.
#[test]
fn a_member_that_was_to_restart_has_failed_when_the_others_went_on_without_it() {
    for phase in [Phase::Prepared { writable: true }, Phase::Going, Phase::Holds] {
        let recovered = recovered(3, 2, phase.clone()).recovered;
        let setup = Setup { course: Course::Restart, joining: ids([3]), recovered, ..setup(3, 2) };
        let mut bench = Harness::start(setup);
        bench.on(Event::View(view([3], false)));
        bench.on(given_up());
        bench.tick_at(60_000);
        if bench.did(&Effect::Undo) {
            bench.on(Event::Undone(Err(WHY.to_owned())));
        }
        assert_eq!(bench.outcome(), Some(Outcome::Failed(WHY.to_owned())), "{phase:?}");
    }
}

#[test]
fn it_gives_up_ten_seconds_after_the_deadline_if_it_is_told_before() {
    let mut bench = cut_off(Course::Start);
    bench.on(told());
    bench.tick_at(39_999);
    assert_eq!(bench.phase(), Phase::Holds);
    bench.tick_at(40_000);
    assert!(bench.did(&Effect::Undo));
}

/// A member that left at somebody's word would take its guests out of the cluster.
#[test]
fn a_joiner_with_quorum_leaves_at_no_word_but_the_members_own() {
    let mut bench = cut_off(Course::Start);
    bench.on(Event::View(view(1..=3, true)));
    bench.on(told());
    bench.tick_at(100_000);
    assert!(!bench.did(&Effect::Undo));
    (1..=2).for_each(|from| bench.hear(from, Phase::Sealed));
    assert_eq!(bench.outcome(), Some(Outcome::Confirmed));
}

#[test]
fn what_it_is_told_after_the_outcome_moves_nothing() {
    let mut bench = cut_off(Course::Start);
    (1..=2).for_each(|from| bench.hear(from, Phase::Sealed));
    assert_eq!(bench.outcome(), Some(Outcome::Confirmed));
    bench.on(told());
    bench.tick_at(100_000);
    assert!(!bench.did(&Effect::Undo));
}

/// They list it, whatever became of the stage, and tell it themselves: with one file everywhere.
#[test]
fn a_member_that_restarted_and_one_of_the_group_wait_for_the_group() {
    let mut restarted = cut_off(Course::Restart);
    let mut member = Harness::start(recovered(2, 3, Phase::Sealed));
    member.on(Event::View(view([2], false)));
    for bench in [&mut restarted, &mut member] {
        bench.forget();
        bench.on(told());
        bench.tick_at(100_000);
        assert!(!bench.did(&Effect::Undo) && bench.outcome().is_none());
    }
    restarted.hear(1, undo());
    assert!(restarted.did(&Effect::Undo));
}

/// Two of three died in the stage: a vote is never decided any more, whatever this one voted.
#[test]
fn the_last_one_of_a_group_gives_up_when_the_change_has_ended_and_takes_the_clusters_file() {
    for phase in [Phase::Prepared { writable: true }, Phase::Going, undo(), Phase::Sealed] {
        let mut bench = Harness::start(recovered(1, 3, phase.clone()));
        bench.on(given_up());
        bench.tick_at(60_000);
        assert_eq!(
            bench.outcome(),
            None,
            "{phase:?}: with quorum there is somebody to decide with"
        );
        bench.on(Event::View(view([1], false)));
        assert_eq!(bench.outcome(), Some(Outcome::Failed(WHY.to_owned())), "{phase:?}");
    }
    let mut restored = Harness::gone(2, 3);
    restored.on(Event::View(view([2], false)));
    restored.tick_at(50_000);
    assert!(restored.did(&Effect::RestoreOwnDisk));
    restored.on(given_up());
    assert!(restored.did(&Effect::TakeClusterFile), "a recovery starts from one text");
}

/// It has three of corosync's five votes, and one of the three that decide a stage.
#[test]
fn the_last_one_gives_up_as_well_where_it_has_kept_quorum() {
    let mut bench = Harness::start(recovered(1, 3, undo()));
    bench.on(Event::View(view([1], true)));
    bench.tick_at(60_000);
    assert_eq!(bench.outcome(), None, "the others may come back");
    bench.on(given_up());
    assert_eq!(bench.outcome(), Some(Outcome::Failed(WHY.to_owned())));
}

/// Host 1 receives the same messages whether the other two keep the stage or roll it back. If both die, no outcome that
/// it could report is right in both cases, and waiting would block the recovery. `Failed` therefore means "unknown" here.
#[test]
fn the_survivor_of_a_dead_majority_cannot_know_whether_the_stage_was_kept() {
    let verified = |me: u32| {
        let mut bench = Harness::gone(me, 3);
        bench.on(Event::Written(Ok(())));
        bench.on(Event::Probes(Ok(())));
        (2..=3).for_each(|from| bench.hear(from, Phase::Holds));
        bench
    };
    let mut survivor = verified(1);
    survivor.hear(1, Phase::Holds);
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
    kept.hear(1, Phase::Holds);
    (2..=3).for_each(|from| kept.hear(from, Phase::Sealed));
    assert_eq!(kept.outcome(), Some(Outcome::Confirmed));

    let mut rolled_back = verified(2);
    rolled_back.on(Event::View(view([2, 3], true)));
    rolled_back.hear_itself();
    rolled_back.hear(3, undo());
    assert!(rolled_back.done.iter().any(writes));
}
