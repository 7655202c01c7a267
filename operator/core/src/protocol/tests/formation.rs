//! Forming a cluster of three hosts. Host 1 is the first node.

use super::harness::{Harness, ids, recovered, setup, undo, view};
use crate::change::Course;
use crate::protocol::{Effect, Event, Outcome, Phase, Setup};

fn forming(setup: Setup) -> Harness {
    let group = ids([1]);
    let joining = ids([2, 3]);
    Harness::forming(Setup { course: Course::Start, group, joining, has_back: false, ..setup })
}

/// A host that has started its daemons and sees all others.
fn started(me: u32) -> Harness {
    let mut host = forming(setup(me, 1));
    host.on(Event::Checks(Ok(())));
    assert!(host.did(&Effect::Act));
    host.on(Event::View(view(1..=3, true)));
    host.on(Event::Acted(Ok(())));
    host
}

fn verified(me: u32) -> Harness {
    let mut host = started(me);
    if me != 1 {
        host.deliver(1, Phase::Holds);
        host.on(Event::Acted(Ok(())));
    }
    host.on(Event::Probes(Ok(())));
    assert_eq!(host.phase(), Phase::Holds);
    host.deliver_own();
    host
}

#[test]
fn a_joiner_starts_pmxcfs_only_in_the_ring_of_a_ready_first_node() {
    let mut host = started(2);
    host.deliver(1, Phase::Going);
    host.deliver(3, Phase::Going);
    host.on(Event::Probes(Ok(())));
    assert_eq!(host.phase(), Phase::Going, "it has no database yet");
    host.on(Event::View(view([2, 3], true)));
    host.deliver(1, Phase::Holds);
    assert!(!host.did(&Effect::FetchDatabase));
    host.on(Event::View(view(1..=3, true)));
    assert!(host.did(&Effect::FetchDatabase));
    host.on(Event::View(view([2, 3], true)));
    assert!(host.did(&Effect::Undo), "its empty database could be written");
}

#[test]
fn the_first_node_commits_when_all_have_its_database() {
    let mut host = verified(1);
    host.deliver(2, Phase::Holds);
    assert_eq!(host.outcome(), None);
    host.deliver(3, Phase::Holds);
    assert_eq!(host.outcome(), Some(Outcome::Confirmed));
}

#[test]
fn the_first_node_announces_a_rollback_before_it_stops_corosync() {
    let mut host = verified(1);
    host.deliver(2, undo());
    assert_eq!(host.phase(), undo());
    assert!(!host.did(&Effect::Undo));
    host.deliver(3, undo());
    assert!(host.did(&Effect::Undo));

    let mut host = verified(1);
    host.on(Event::View(view([1, 2], true)));
    host.tick_at(9_999);
    assert!(!host.did(&Effect::Undo));
    host.tick_at(10_000);
    assert!(host.did(&Effect::Undo));
}

#[test]
fn a_quorate_joiner_rolls_back_alone_until_it_has_verified_the_stage() {
    let mut host = started(2);
    host.tick_at(32_000);
    assert!(host.did(&Effect::Undo));

    let mut host = verified(2);
    host.on(Event::View(view([2], false)));
    host.tick_at(3_600_000);
    assert!(!host.did(&Effect::Undo), "the first node may have committed");
    host.on(Event::Told("n3 left".to_owned()));
    assert!(host.did(&Effect::Undo));
}

#[test]
fn a_restarted_agent_rolls_back_unless_it_had_verified_the_stage() {
    for me in [1, 2] {
        let host = forming(recovered(me, 1, Phase::Going));
        assert!(host.did(&Effect::Undo) && !host.did(&Effect::Act));
        assert!(!forming(recovered(me, 1, Phase::Holds)).did(&Effect::Undo));
    }
    assert_eq!(forming(recovered(1, 1, Phase::Sealed)).outcome(), Some(Outcome::Confirmed));
}
