//! One test per rule of the full restart, on the state machine of one host out of three.

use super::harness::{Harness, recovered, setup, undo, view};
use crate::change::Course;
use crate::protocol::{Effect, Event, Outcome, Phase, Record, Setup, WhichConfig};

const READY: Phase = Phase::Prepared { writable: true };
const NEW: Effect = Effect::StartWith(WhichConfig::New);
const BACK: Effect = Effect::StartWith(WhichConfig::Back);
const WRITE_BACK: Effect = Effect::WriteBack { over_parent: true };
/// The stage's deadline plus the time that the others wait for the host that leads rollbacks.
const LATE: u64 = 30_000 + 2_000;
/// How long host 2 tries one configuration.
const TURN: u64 = 60_000 + 2 * 5_000;

fn outage(me: u32) -> Setup {
    Setup { course: Course::Outage, ..setup(me, 3) }
}

/// All hosts are prepared, and the agents in `voted` have voted to start the stage.
fn started(me: u32, voted: &[u32]) -> Harness {
    let mut harness = Harness::start(outage(me));
    harness.on(Event::Checks(Ok(())));
    (1..=3).for_each(|from| harness.deliver(from, READY));
    for from in voted {
        harness.deliver(*from, Phase::Going);
    }
    harness
}

/// This host has stopped corosync and sees no peers.
fn stopped(me: u32) -> Harness {
    let mut harness = started(me, &[1, 2, 3]);
    harness.on(Event::View(view([], false)));
    harness.on(Event::Runs(WhichConfig::Other));
    harness
}

/// All hosts run the new configuration, which is not in /etc/pve yet.
fn back_again(me: u32) -> Harness {
    let mut harness = stopped(me);
    harness.on(Event::Started(Ok(())));
    harness.on(Event::Runs(WhichConfig::New));
    harness.on(Event::View(view([1, 2, 3], true)));
    harness.forget();
    harness
}

fn after_a_restart(me: u32, phase: Phase, runs: WhichConfig) -> Setup {
    let Setup { recovered, .. } = recovered(me, 3, phase);
    let recovered = recovered.map(|record| Record { stopped: true, ..record });
    Setup { runs, recovered, ..outage(me) }
}

#[test]
fn stops_only_after_all_voted_to_start() {
    let mut harness = started(2, &[1, 2]);
    assert!(!harness.did(&NEW));
    harness.deliver(3, Phase::Going);
    let persisted = |e: &Effect| matches!(e, Effect::Persist(record) if record.stopped);
    let at = harness.done.iter().position(persisted).expect("the stop should be persisted");
    assert!(harness.done[at..].contains(&NEW), "the restart should follow the ledger write");
}

#[test]
fn does_not_stop_after_a_manual_edit() {
    let mut harness = started(2, &[1, 2]);
    harness.on(Event::InForce(WhichConfig::Other));
    harness.deliver(3, Phase::Going);
    assert!(!harness.did(&NEW) && matches!(harness.phase(), Phase::RollingBack { .. }));
}

#[test]
fn does_not_stop_after_the_deadline() {
    let mut harness = started(2, &[1, 2]);
    harness.now = LATE - 1_000;
    harness.deliver(3, Phase::Going);
    assert!(!harness.did(&NEW));
}

#[test]
fn stopping_peers_do_not_count_as_lost() {
    let mut harness = started(1, &[1, 2, 3]);
    harness.on(Event::View(view([1, 2], true)));
    harness.on(Event::View(view([1], false)));
    harness.tick_at(LATE - 1);
    assert_eq!(harness.phase(), Phase::Going);
}

#[test]
fn writes_etc_pve_once_all_run_the_config_and_then_verifies() {
    let mut harness = back_again(1);
    assert!(!harness.did(&Effect::Write), "no probe has run yet");
    harness.on(Event::Probes(Err("node 3 has not joined yet".to_owned())));
    assert!(!harness.did(&Effect::Write));
    harness.on(Event::Probes(Ok(())));
    assert!(harness.did(&Effect::Write));
    assert!(!harness.done.iter().any(|e| matches!(e, Effect::Persist(_))), "not in /etc/pve yet");
    harness.on(Event::Written(Ok(())));
    harness.on(Event::Probes(Ok(())));
    assert_eq!(harness.phase(), Phase::Holds);
}

#[test]
fn host_without_quorum_rolls_back_after_its_deadline() {
    let mut harness = stopped(2);
    harness.on(Event::Started(Ok(())));
    harness.on(Event::Runs(WhichConfig::New));
    harness.tick_at(LATE - 1);
    assert!(!harness.did(&BACK));
    harness.tick_at(LATE);
    assert!(matches!(harness.phase(), Phase::RollingBack { .. }));
    let restored = |e: &Effect| matches!(e, Effect::Persist(record) if record.restored);
    let at = harness.done.iter().position(restored).expect("the restore should be persisted");
    assert!(harness.done[at..].contains(&BACK), "the restart should follow the ledger write");
}

#[test]
fn a_host_that_never_stopped_leaves_its_daemon_alone() {
    let mut harness = started(2, &[1, 2]);
    harness.on(Event::View(view([2], false)));
    harness.tick_at(LATE);
    assert!(matches!(harness.phase(), Phase::RollingBack { .. }));
    assert!(!harness.did(&BACK));
    harness.on(Event::Runs(WhichConfig::Other));
    assert!(harness.did(&BACK), "a stopped corosync should be started");
}

#[test]
fn isolated_host_alternates_between_both_configs() {
    for (phase, own, other) in [(undo(), BACK, NEW), (Phase::Sealed, NEW, BACK)] {
        let mut harness = Harness::start(after_a_restart(2, phase, WhichConfig::Other));
        harness.on(Event::View(view([2], false)));
        let deadline = 20_000 + 2_000;
        for (turn, expected) in [(0, &own), (1, &own), (2, &other), (3, &own)] {
            harness.forget();
            harness.on(Event::Started(Err("still alone".to_owned())));
            harness.tick_at(deadline + turn * TURN + 10_000);
            assert!(harness.did(expected), "turn {turn}: {:?}", harness.done);
        }
    }
}

#[test]
fn writes_the_rollback_to_etc_pve_once_the_leader_runs_it() {
    let mut harness = back_again(1);
    harness.deliver(1, undo());
    harness.deliver(2, undo());
    assert!(harness.did(&BACK) && !harness.did(&WRITE_BACK), "a write now would trigger a reload");
    harness.on(Event::Started(Ok(())));
    harness.on(Event::Runs(WhichConfig::Back));
    assert!(harness.did(&WRITE_BACK));
    harness.on(Event::WrittenBack(Ok(WhichConfig::Back)));
    assert!(matches!(harness.outcome(), Some(Outcome::RolledBack(_))));
}

#[test]
fn writes_the_rollback_so_that_no_local_version_is_higher() {
    let mut harness = Harness::start(after_a_restart(2, undo(), WhichConfig::Back));
    harness.deliver(2, undo());
    harness.deliver(1, Phase::RolledBack { sentence: String::new() });
    assert_eq!(harness.outcome(), None);
    harness.deliver(3, Phase::RolledBack { sentence: String::new() });
    assert!(harness.did(&WRITE_BACK), "the others are done, and it leads");
}

#[test]
fn reports_the_outcome_once_corosync_runs_the_matching_config() {
    let mut harness = Harness::start(after_a_restart(2, undo(), WhichConfig::Back));
    harness.on(Event::InForce(WhichConfig::New));
    harness.deliver(1, Phase::Confirmed);
    assert!(harness.did(&NEW) && harness.outcome().is_none());
    harness.on(Event::Started(Ok(())));
    harness.on(Event::Runs(WhichConfig::New));
    assert_eq!(harness.outcome(), Some(Outcome::Confirmed));
}

#[test]
fn leaves_corosync_alone_after_the_outcome() {
    for (phase, runs) in [(Phase::Confirmed, WhichConfig::New), (undo(), WhichConfig::Back)] {
        let mut harness = Harness::start(after_a_restart(2, phase, runs));
        harness.on(Event::InForce(runs));
        harness.deliver(1, undo());
        harness.deliver(2, undo());
        assert!(harness.outcome().is_some(), "{runs:?}");
        harness.forget();
        harness.on(Event::Runs(WhichConfig::Other));
        harness.tick_at(600_000);
        let acts = |e: &Effect| matches!(e, Effect::StartWith(_) | Effect::Persist(_));
        assert!(!harness.done.iter().any(acts), "{:?}", harness.done);
    }
}

/// An observation from before a start says nothing about what runs after it.
#[test]
fn defers_an_outcome_while_corosync_starts_with_another_config() {
    let mut harness = Harness::start(after_a_restart(2, undo(), WhichConfig::Back));
    harness.on(Event::View(view([2], false)));
    harness.tick_at(20_000 + 2_000 + 2 * TURN);
    assert!(harness.did(&NEW), "the third turn should try the other configuration");
    harness.on(Event::InForce(WhichConfig::Back));
    harness.deliver(1, Phase::RolledBack { sentence: String::new() });
    assert_eq!(harness.outcome(), None);
    harness.on(Event::Started(Ok(())));
    harness.on(Event::Runs(WhichConfig::New));
    assert!(harness.did(&BACK) && harness.outcome().is_none());
    harness.on(Event::Started(Ok(())));
    assert_eq!(harness.outcome(), None, "the running configuration was not observed yet");
    harness.on(Event::Runs(WhichConfig::Back));
    assert!(matches!(harness.outcome(), Some(Outcome::RolledBack(_))));
}

#[test]
fn host_that_started_alone_returns_to_the_parent() {
    let mut setup = after_a_restart(2, undo(), WhichConfig::Back);
    setup.recovered = setup.recovered.map(|record| Record { restored: true, ..record });
    let mut harness = Harness::start(setup);
    harness.deliver(1, Phase::Unwritten { sentence: "no".to_owned() });
    assert!(harness.did(&Effect::StartWith(WhichConfig::Parent)) && harness.outcome().is_none());
    harness.on(Event::Started(Ok(())));
    harness.on(Event::Runs(WhichConfig::Parent));
    assert_eq!(harness.outcome(), Some(Outcome::Refused("no".to_owned())));
}

#[test]
fn restarted_agent_resumes_the_stage() {
    let dead = Harness::start(after_a_restart(2, Phase::Going, WhichConfig::Other));
    assert!(dead.did(&NEW));
    let up = Harness::start(after_a_restart(2, Phase::Going, WhichConfig::New));
    assert!(!up.did(&NEW) && up.did(&Effect::StartProbing));
}

#[test]
fn after_a_reboot_there_is_no_time_left() {
    let mut setup = after_a_restart(2, Phase::Going, WhichConfig::New);
    setup.recovered = setup.recovered.map(|record| Record { remaining_ms: Some(0), ..record });
    let mut harness = Harness::start(setup);
    harness.on(Event::View(view([2], false)));
    harness.tick_at(2_000);
    assert!(harness.did(&BACK));
}

#[test]
fn retries_a_failed_start_after_five_seconds() {
    let mut harness = stopped(2);
    harness.forget();
    harness.on(Event::Started(Err("the port is taken".to_owned())));
    harness.tick_at(4_999);
    assert!(!harness.did(&NEW));
    harness.tick_at(5_000);
    assert!(harness.did(&NEW));
}
