//! One test per protocol rule, on the state machine of one host.

use std::collections::BTreeSet;

use super::harness::{Harness, id, ids, recovered, setup, undo, view, without_agents};
use crate::change::Course;
use crate::protocol::{Effect, Event, Outcome, Phase, Setup, WhichConfig};

const OVER_BOTH: Effect = Effect::WriteBack { over_parent: true };
const OVER_NEW: Effect = Effect::WriteBack { over_parent: false };

fn written(hosts: u32) -> Harness {
    let mut harness = Harness::started(1, hosts);
    harness.on(Event::Written(Ok(())));
    harness.forget();
    harness
}

#[test]
fn aborts_when_a_host_is_not_prepared_in_ten_seconds() {
    let mut harness = Harness::start(setup(1, 3));
    harness.on(Event::Checks(Ok(())));
    harness.deliver(1, Phase::Prepared { writable: true });
    harness.deliver(2, Phase::Prepared { writable: true });
    harness.tick_at(9_999);
    assert_eq!(harness.phase(), Phase::Prepared { writable: true });
    harness.tick_at(10_000);
    let sentence = "host 3 was not prepared in time".to_owned();
    assert_eq!(harness.phase(), Phase::GaveUp { sentence: sentence.clone() });
    harness.deliver_own();
    assert_eq!(harness.outcome(), None, "one vote of three decides nothing");
    harness.deliver(2, Phase::GaveUp { sentence: sentence.clone() });
    assert_eq!(harness.outcome(), Some(Outcome::Refused(sentence)));
}

#[test]
fn follows_a_won_start_vote_after_voting_to_abort() {
    let mut harness = Harness::start(setup(3, 3));
    harness.on(Event::Checks(Ok(())));
    harness.tick_at(10_000);
    assert!(matches!(harness.phase(), Phase::GaveUp { .. }));
    harness.deliver(1, Phase::Going);
    assert!(matches!(harness.phase(), Phase::GaveUp { .. }), "its vote stands");
    harness.deliver(2, Phase::Going);
    assert_eq!(harness.phase(), Phase::Going);
}

#[test]
fn timeout_names_the_host_that_was_waited_for() {
    let mut harness = written(3);
    harness.on(Event::Probes(Ok(())));
    harness.deliver_own();
    harness.deliver(2, Phase::Holds);
    harness.tick_at(30_000);
    let sentence = "timed out waiting for the probes on host 3".to_owned();
    assert_eq!(harness.phase(), Phase::RollingBack { sentence });
}

#[test]
fn timeout_quotes_another_hosts_probe_failure() {
    let mut other = Harness::start(setup(2, 3));
    other.on(Event::Checks(Ok(())));
    other.on(Event::Probes(Err("link 1 is down".to_owned())));
    other.tick_at(2_000);
    let mut harness = written(3);
    harness.on(Event::Probes(Ok(())));
    harness.deliver_own();
    harness.on(Event::Delivered(other.last_message()));
    harness.tick_at(30_000);
    let sentence = "host 2: timed out: link 1 is down".to_owned();
    assert_eq!(harness.phase(), Phase::RollingBack { sentence });
}

#[test]
fn failed_checks_on_one_host_end_the_stage_for_all() {
    let mut harness = Harness::start(setup(2, 3));
    harness.on(Event::Checks(Err("no such address".to_owned())));
    let refused = Outcome::Refused("host 2: no such address".to_owned());
    assert_eq!(harness.outcome(), Some(refused));

    let mut other = Harness::start(setup(1, 3));
    other.on(Event::Checks(Ok(())));
    other.deliver(2, Phase::Unwritten { sentence: "host 2: no such address".to_owned() });
    assert!(matches!(other.outcome(), Some(Outcome::Refused(_))));
    assert!(!other.did(&Effect::Write));
}

#[test]
fn only_the_lowest_writable_host_writes_after_the_start_vote() {
    let mut harness = Harness::start(setup(1, 3));
    harness.on(Event::Checks(Ok(())));
    (1..=3).for_each(|from| harness.deliver(from, Phase::Prepared { writable: true }));
    harness.deliver(1, Phase::Going);
    assert!(!harness.did(&Effect::Write));
    harness.deliver(2, Phase::Going);
    assert!(harness.did(&Effect::Write));
    assert!(!Harness::started(2, 3).did(&Effect::Write));
}

#[test]
fn rollback_after_a_failed_write_overwrites_the_parent() {
    let mut harness = Harness::started(1, 3);
    harness.on(Event::Written(Err("io".to_owned())));
    assert!(matches!(harness.phase(), Phase::RollingBack { .. }));
    harness.deliver_own();
    harness.on(Event::View(without_agents(3)));
    assert!(!harness.did(&OVER_BOTH), "one vote of three decides nothing");
    harness.deliver(2, undo());
    assert!(harness.did(&OVER_BOTH));
    assert_eq!(harness.outcome(), None, "the failed write may still have renamed the file");
    harness.on(Event::WrittenBack(Ok(WhichConfig::Back)));
    assert!(matches!(harness.outcome(), Some(Outcome::RolledBack(_))));
}

#[test]
fn writer_votes_to_roll_back_only_with_no_write_in_flight() {
    let mut harness = Harness::started(1, 3);
    harness.on(Event::View(view([1, 2], true)));
    assert_eq!(harness.phase(), Phase::Going);
    harness.on(Event::Written(Ok(())));
    assert!(matches!(harness.phase(), Phase::RollingBack { .. }));
}

#[test]
fn leader_rolls_back_at_once_when_a_member_is_lost() {
    let mut harness = written(3);
    harness.on(Event::View(view([1, 2], true)));
    let sentence = "host 3 left the membership".to_owned();
    assert_eq!(harness.phase(), Phase::RollingBack { sentence });
}

#[test]
fn follower_rolls_back_only_after_the_leader_times_out() {
    let mut harness = Harness::started(2, 3);
    harness.on(Event::View(view([1, 2], true)));
    harness.tick_at(31_999);
    assert_eq!(harness.phase(), Phase::Going);
    harness.tick_at(32_000);
    assert!(matches!(harness.phase(), Phase::RollingBack { .. }));
}

#[test]
fn a_host_without_quorum_restores_its_own_disk_ten_seconds_after_the_deadline() {
    let mut harness = Harness::started(2, 3);
    harness.on(Event::InForce(WhichConfig::New));
    harness.on(Event::View(view([2], false)));
    harness.tick_at(39_999);
    assert_eq!(harness.phase(), Phase::Going);
    assert!(!harness.did(&Effect::RestoreOwnDisk));
    harness.tick_at(40_000);
    assert!(matches!(harness.phase(), Phase::RollingBack { .. }));
    assert!(harness.did(&Effect::RestoreOwnDisk));
    assert!(!harness.did(&OVER_NEW) && !harness.did(&OVER_BOTH));
}

#[test]
fn never_restores_its_disk_after_voting_to_commit() {
    let mut harness = Harness::started(2, 3);
    harness.on(Event::Probes(Ok(())));
    (1..=3).for_each(|from| harness.deliver(from, Phase::Holds));
    assert_eq!(harness.phase(), Phase::Sealed);
    harness.on(Event::View(view([2], false)));
    harness.tick_at(100_000);
    assert!(!harness.did(&Effect::RestoreOwnDisk));
    assert_eq!(harness.phase(), Phase::Sealed);
}

#[test]
fn isolated_host_takes_the_cluster_file_when_the_others_committed() {
    let mut harness = Harness::started(3, 3);
    harness.on(Event::InForce(WhichConfig::New));
    harness.on(Event::View(view([3], false)));
    harness.tick_at(40_000);
    harness.deliver(1, Phase::Sealed);
    harness.deliver(2, Phase::Sealed);
    assert_eq!(harness.outcome(), Some(Outcome::Confirmed));
    assert!(harness.did(&Effect::TakeClusterFile));
}

#[test]
fn fails_when_a_manual_edit_precedes_the_rollback() {
    let mut harness = written(3);
    harness.on(Event::View(view([1, 2], true)));
    harness.deliver_own();
    harness.deliver(2, undo());
    assert!(harness.did(&OVER_BOTH));
    harness.on(Event::WrittenBack(Ok(WhichConfig::Other)));
    assert!(matches!(harness.outcome(), Some(Outcome::Failed(_))));

    let mut other = Harness::started(2, 3);
    other.deliver(1, harness.phase());
    assert!(matches!(other.outcome(), Some(Outcome::Failed(_))));
}

#[test]
fn retries_a_failed_rollback_write_after_two_seconds() {
    let mut harness = written(1);
    harness.tick_at(30_000);
    harness.deliver_own();
    assert!(harness.did(&OVER_BOTH));
    harness.on(Event::WrittenBack(Err("locked".to_owned())));
    harness.forget();
    harness.tick_at(31_999);
    assert!(!harness.did(&OVER_BOTH));
    harness.tick_at(32_000);
    assert!(harness.did(&OVER_BOTH));
}

/// After a full disk, pmxcfs rejects all writes while /etc/pve still looks writable.
#[test]
fn leaves_the_rollback_to_others_after_a_failed_write() {
    let mut harness = written(3);
    harness.on(Event::View(view([1, 2], true)));
    harness.deliver_own();
    harness.deliver(2, undo());
    assert!(harness.did(&OVER_BOTH));
    harness.on(Event::WrittenBack(Err("input/output error".to_owned())));
    let says = |effect: &Effect| matches!(effect, Effect::Send(sent) if !sent.writable);
    assert!(harness.done.last().is_some_and(says), "{:?}", harness.done);
    harness.forget();
    harness.tick_at(3_000);
    assert!(!harness.did(&OVER_BOTH), "host 2 should write instead");
    harness.on(Event::View(view([1], true)));
    harness.tick_at(6_000);
    assert!(harness.did(&OVER_BOTH), "no other host is left to write");
}

fn start_stage(me: u32) -> Setup {
    let joining = ids([3]);
    let in_force = WhichConfig::New;
    Setup { course: Course::Start, joining, in_force, ..setup(me, 2) }
}

#[test]
fn rolls_back_when_the_joiner_never_arrives() {
    let mut harness = Harness::start(start_stage(1));
    harness.on(Event::Checks(Ok(())));
    (1..=2).for_each(|from| harness.deliver(from, Phase::Prepared { writable: true }));
    (1..=2).for_each(|from| harness.deliver(from, Phase::Holds));
    harness.on(Event::Probes(Ok(())));
    assert_eq!(harness.phase(), Phase::Holds);
    harness.tick_at(30_000);
    assert!(matches!(harness.phase(), Phase::RollingBack { .. }));
    harness.deliver_own();
    assert!(harness.did(&OVER_NEW) || harness.did(&OVER_BOTH));
}

#[test]
fn confirms_when_the_joiner_arrives() {
    let mut harness = Harness::start(start_stage(1));
    harness.on(Event::Checks(Ok(())));
    (1..=2).for_each(|from| harness.deliver(from, Phase::Prepared { writable: true }));
    (1..=3).for_each(|from| harness.deliver(from, Phase::Holds));
    harness.on(Event::Probes(Ok(())));
    assert_eq!(harness.phase(), Phase::Sealed);
    harness.deliver_own();
    assert_eq!(harness.outcome(), None);
    harness.deliver(2, Phase::Sealed);
    assert_eq!(harness.outcome(), Some(Outcome::Confirmed));
}

#[test]
fn joiner_starts_at_once_and_rolls_back_on_timeout() {
    let mut harness = Harness::start(start_stage(3));
    harness.on(Event::View(view([], false)));
    harness.on(Event::Checks(Ok(())));
    assert!(harness.did(&Effect::Act));
    harness.tick_at(30_000);
    assert!(harness.did(&Effect::Undo));
    harness.on(Event::Undone(Ok(())));
    assert!(matches!(harness.outcome(), Some(Outcome::RolledBack(_))));
}

#[test]
fn joiner_rolls_back_at_once_when_its_start_fails() {
    let mut harness = Harness::start(start_stage(3));
    harness.on(Event::View(view([], false)));
    harness.on(Event::Checks(Ok(())));
    harness.on(Event::Acted(Err("corosync: failed".to_owned())));
    assert!(harness.did(&Effect::Undo));
    harness.on(Event::Undone(Ok(())));
    let why = "host 3: corosync: failed".to_owned();
    assert_eq!(harness.outcome(), Some(Outcome::RolledBack(why)));
}

#[test]
fn verified_joiner_ignores_a_late_start_error() {
    let mut harness = Harness::start(start_stage(3));
    harness.on(Event::Checks(Ok(())));
    harness.on(Event::View(view(1..=3, true)));
    harness.on(Event::Probes(Ok(())));
    harness.on(Event::Acted(Err("too slow".to_owned())));
    assert_eq!(harness.phase(), Phase::Holds);
    assert!(!harness.did(&Effect::Undo));
}

#[test]
fn the_group_does_not_wait_for_a_joiner_that_gave_up() {
    let mut harness = Harness::start(start_stage(1));
    harness.on(Event::Checks(Ok(())));
    (1..=2).for_each(|from| harness.deliver(from, Phase::Prepared { writable: true }));
    let sentence = "host 3: pmxcfs: failed".to_owned();
    harness.deliver(3, Phase::RollingBack { sentence: sentence.clone() });
    assert_eq!(harness.phase(), Phase::RollingBack { sentence });
}

#[test]
fn verified_joiner_is_confirmed_by_the_groups_votes() {
    let mut harness = Harness::start(start_stage(3));
    harness.on(Event::Checks(Ok(())));
    harness.on(Event::View(view(1..=3, true)));
    harness.on(Event::Probes(Ok(())));
    assert_eq!(harness.phase(), Phase::Holds);
    harness.deliver(1, Phase::Sealed);
    harness.deliver(2, Phase::Sealed);
    assert_eq!(harness.outcome(), Some(Outcome::Confirmed));
    assert!(!harness.did(&Effect::Undo));
}

fn restart_stage(me: u32) -> Setup {
    Setup { course: Course::Restart, ..start_stage(me) }
}

#[test]
fn member_restarts_only_after_the_start_vote() {
    let mut harness = Harness::start(restart_stage(3));
    harness.on(Event::View(view(1..=3, true)));
    harness.on(Event::Checks(Ok(())));
    assert_eq!(harness.phase(), Phase::Prepared { writable: true });
    (1..=2).for_each(|from| harness.deliver(from, Phase::Prepared { writable: true }));
    harness.deliver(1, Phase::Going);
    assert!(!harness.did(&Effect::Act), "one vote of two decides nothing");
    harness.deliver(2, Phase::Going);
    assert!(harness.did(&Effect::Act));
    assert_eq!(harness.phase(), Phase::Going);
}

#[test]
fn group_waits_for_the_restarting_member_to_prepare() {
    let mut harness = Harness::start(restart_stage(1));
    harness.on(Event::Checks(Ok(())));
    (1..=2).for_each(|from| harness.deliver(from, Phase::Prepared { writable: true }));
    assert_eq!(harness.phase(), Phase::Prepared { writable: true });
    harness.deliver(3, Phase::Prepared { writable: true });
    assert_eq!(harness.phase(), Phase::Going);
}

#[test]
fn member_that_cannot_restart_aborts_the_stage() {
    let mut harness = Harness::start(restart_stage(1));
    harness.on(Event::Checks(Ok(())));
    (1..=2).for_each(|from| harness.deliver(from, Phase::Prepared { writable: true }));
    let sentence = "host 3: another file".to_owned();
    harness.deliver(3, Phase::Unwritten { sentence: sentence.clone() });
    assert_eq!(harness.outcome(), Some(Outcome::Refused(sentence)));
}

#[test]
fn only_the_restarting_member_may_leave_the_membership() {
    let mut harness = Harness::start(restart_stage(1));
    harness.on(Event::View(view(1..=3, true)));
    harness.on(Event::Checks(Ok(())));
    (1..=3).for_each(|from| harness.deliver(from, Phase::Prepared { writable: true }));
    harness.on(Event::View(view(1..=2, true)));
    assert_eq!(harness.phase(), Phase::Going);
    harness.on(Event::View(view([1, 3], true)));
    assert!(matches!(harness.phase(), Phase::RollingBack { .. }));
}

#[test]
fn member_does_not_restart_after_an_abort_or_rollback() {
    for no in [Phase::GaveUp { sentence: "late".to_owned() }, undo()] {
        let mut harness = Harness::start(restart_stage(3));
        harness.on(Event::View(view(1..=3, true)));
        harness.on(Event::Checks(Ok(())));
        harness.deliver(1, no.clone());
        harness.deliver(2, no);
        assert!(harness.outcome().is_some());
        assert!(!harness.did(&Effect::Act) && !harness.did(&Effect::Undo));
    }
}

#[test]
fn ignores_messages_from_outsiders_and_other_attempts() {
    let mut harness =
        Harness::start(Setup { group: BTreeSet::from([id(1), id(2)]), ..setup(1, 2) });
    harness.on(Event::Checks(Ok(())));
    harness.deliver(9, Phase::Confirmed);
    assert_eq!(harness.outcome(), None);
    let mut later = recovered(1, 2, Phase::Holds);
    later.attempt.attempt = 2;
    let mut later = Harness::start(later);
    later.deliver(2, Phase::Confirmed);
    assert_eq!(later.outcome(), None);
}

/// Returns host `me` of three in a datacenter.cfg stage, after all agents have voted to start it.
fn datacenter(me: u32) -> Harness {
    let mut harness = Harness::start(Setup { course: Course::Datacenter, ..setup(me, 3) });
    harness.on(Event::Checks(Ok(())));
    (1..=3).for_each(|from| harness.deliver(from, Phase::Prepared { writable: true }));
    (1..=3).for_each(|from| harness.deliver(from, Phase::Going));
    harness
}

#[test]
fn datacenter_cfg_is_written_by_the_lowest_host_and_confirmed_by_all() {
    let mut harness = datacenter(1);
    assert!(harness.did(&Effect::Write) && !datacenter(2).did(&Effect::Write));
    harness.on(Event::Written(Ok(())));
    harness.on(Event::Probes(Ok(())));
    assert_eq!(harness.phase(), Phase::Holds);
    (1..=3).for_each(|from| harness.deliver(from, Phase::Holds));
    assert_eq!(harness.phase(), Phase::Sealed);
    (1..=2).for_each(|from| harness.deliver(from, Phase::Sealed));
    assert_eq!(harness.outcome(), Some(Outcome::Confirmed));
}

/// The rollback writes the old bytes, so to the other hosts the file looks as if it had never
/// changed.
#[test]
fn leader_rolls_back_datacenter_cfg_and_the_others_notice() {
    let mut leader = datacenter(1);
    leader.on(Event::Written(Ok(())));
    leader.tick_at(30_000);
    assert!(matches!(leader.phase(), Phase::RollingBack { .. }));
    leader.deliver_own();
    leader.deliver(2, undo());
    assert!(leader.did(&OVER_BOTH));
    leader.on(Event::InForce(WhichConfig::Parent));
    leader.on(Event::WrittenBack(Ok(WhichConfig::Back)));
    assert!(matches!(leader.outcome(), Some(Outcome::RolledBack(_))));

    let mut other = datacenter(2);
    other.on(Event::InForce(WhichConfig::New));
    other.deliver(1, undo());
    other.deliver_own();
    assert_eq!(other.outcome(), None);
    other.on(Event::InForce(WhichConfig::Parent));
    assert!(matches!(other.outcome(), Some(Outcome::RolledBack(_))));
}

/// datacenter.cfg has no local copy. A local restore would only install an older corosync.conf.
#[test]
fn a_host_without_quorum_restores_no_disk_for_datacenter_cfg() {
    let mut harness = datacenter(2);
    harness.on(Event::InForce(WhichConfig::New));
    harness.on(Event::View(view([2], false)));
    harness.tick_at(60_000);
    assert!(matches!(harness.phase(), Phase::RollingBack { .. }));
    assert!(!harness.did(&Effect::RestoreOwnDisk) && !harness.did(&Effect::TakeClusterFile));
}

#[test]
fn does_not_overwrite_a_manual_edit_of_datacenter_cfg() {
    let mut harness = datacenter(1);
    harness.on(Event::Written(Err("edited manually".to_owned())));
    harness.deliver_own();
    harness.deliver(2, undo());
    harness.on(Event::WrittenBack(Ok(WhichConfig::Other)));
    assert!(matches!(harness.outcome(), Some(Outcome::Failed(_))));
}

#[test]
fn fails_without_writing_when_a_rollback_would_cost_quorum() {
    let mut harness = written(3);
    (2..=3).for_each(|from| harness.deliver(from, undo()));
    harness.forget();
    harness.on(Event::MustStay);
    harness.tick_at(100_000);
    assert!(
        matches!(harness.outcome(), Some(Outcome::Failed(why)) if why.ends_with("cost quorum"))
    );
    assert!(!harness.did(&OVER_BOTH) && !harness.did(&OVER_NEW));
}
