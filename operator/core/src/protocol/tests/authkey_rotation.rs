//! One test per rule of the authkey rotation, on the state machine of one host out of three.

use super::harness::{Harness, keys, recovered, setup, undo, view};
use crate::ids::Fingerprint;
use crate::protocol::{AuthkeyState, Effect, Event, Key, Keys, Outcome, Phase, Setup, WhichConfig};

const READY: Phase = Phase::Prepared { writable: true };
const WRITE_BACK: Effect = Effect::WriteBack { over_parent: true };

fn key_state(lies: Key, asks: Option<Key>) -> AuthkeyState {
    let Keys { old, new, lies } = keys(lies);
    AuthkeyState { old, new, lies, asks }
}

fn exchange(me: u32) -> Setup {
    Setup { keys: Some(keys(Key::Old)), ..setup(me, 3) }
}

/// All hosts are prepared.
fn prepared(me: u32) -> Harness {
    let mut harness = Harness::start(exchange(me));
    harness.on(Event::Checks(Ok(())));
    (1..=3).for_each(|from| harness.deliver_with_key(from, READY, key_state(Key::Old, None)));
    harness
}

/// All agents voted to start the stage, and host 1, which writes corosync.conf, asks all to install
/// the new key.
fn started(me: u32) -> Harness {
    let mut harness = prepared(me);
    if me == 1 {
        harness.on(Event::Locked(Ok(())));
    }
    harness.deliver_with_key(1, Phase::Going, key_state(Key::Old, Some(Key::New)));
    (2..=3)
        .for_each(|from| harness.deliver_with_key(from, Phase::Going, key_state(Key::Old, None)));
    harness
}

/// All hosts have installed the new key, and the write is in flight.
fn writing() -> Harness {
    let mut harness = started(1);
    harness.on(Event::Laid(Ok(Key::New)));
    harness.deliver_own();
    (2..=3)
        .for_each(|from| harness.deliver_with_key(from, Phase::Going, key_state(Key::New, None)));
    assert!(harness.did(&Effect::Write));
    harness.forget();
    harness
}

/// The write is being rolled back. `others` lists the hosts that voted for that, with their
/// installed keys.
fn rolling_back(others: &[(u32, Key)]) -> Harness {
    let mut harness = writing();
    harness.on(Event::Written(Ok(())));
    harness.on(Event::View(view([1, 2], true)));
    harness.on(Event::View(view([1, 2, 3], true)));
    harness.deliver_own();
    for (from, lies) in others {
        harness.deliver_with_key(*from, undo(), key_state(*lies, None));
    }
    harness
}

#[test]
fn the_writer_begins_only_with_the_lock() {
    let mut harness = prepared(1);
    assert!(harness.did(&Effect::Lock));
    assert_eq!(harness.phase(), READY);
    harness.on(Event::Locked(Ok(())));
    assert_eq!(harness.phase(), Phase::Going);
    assert!(!prepared(2).did(&Effect::Lock), "host 1 writes");
}

#[test]
fn aborts_without_installing_a_key_when_the_lock_is_busy() {
    let mut harness = prepared(1);
    harness.on(Event::Locked(Err("held".to_owned())));
    let sentence = "host 1 could not lock corosync.conf: held".to_owned();
    assert_eq!(harness.phase(), Phase::GaveUp { sentence });
    assert!(!harness.did(&Effect::Lay(Key::New)));
}

#[test]
fn aborts_when_the_hosts_keys_differ() {
    let other = Fingerprint::of(b"other");
    let plain = key_state(Key::Old, None);
    let pairs = [
        (AuthkeyState { old: other, ..plain }, "a different authkey"),
        (AuthkeyState { new: other, ..plain }, "a different new authkey"),
    ];
    for (unexpected, what) in pairs {
        for me in 1..=3 {
            let mut harness = Harness::start(exchange(me));
            harness.on(Event::Checks(Ok(())));
            harness.deliver_with_key(3, READY, unexpected);
            (1..=2)
                .for_each(|from| harness.deliver_with_key(from, READY, key_state(Key::Old, None)));
            let sentence = format!("host 3 has {what} than host 1");
            assert_eq!(harness.phase(), Phase::GaveUp { sentence });
            assert!(!harness.did(&Effect::Lock));
        }
    }
}

#[test]
fn installs_the_new_key_only_after_all_voted_to_start() {
    let mut harness = prepared(2);
    harness.deliver_with_key(1, Phase::Going, key_state(Key::Old, Some(Key::New)));
    harness.deliver_own();
    assert!(!harness.did(&Effect::Lay(Key::New)));
    harness.deliver_with_key(3, Phase::Going, key_state(Key::Old, None));
    assert!(harness.did(&Effect::Lay(Key::New)));
}

#[test]
fn installs_the_new_key_only_when_the_lock_holder_asks() {
    let mut harness = prepared(2);
    (1..=3)
        .for_each(|from| harness.deliver_with_key(from, Phase::Going, key_state(Key::Old, None)));
    assert!(!harness.did(&Effect::Lay(Key::New)));
    harness.deliver_with_key(1, Phase::Going, key_state(Key::New, Some(Key::New)));
    assert!(harness.did(&Effect::Lay(Key::New)));
}

#[test]
fn writes_only_when_every_host_has_the_new_key() {
    let mut harness = started(1);
    harness.on(Event::Laid(Ok(Key::New)));
    harness.deliver_own();
    harness.deliver_with_key(2, Phase::Going, key_state(Key::New, None));
    assert!(!harness.did(&Effect::Write));
    harness.deliver_with_key(3, Phase::Going, key_state(Key::New, None));
    assert!(harness.did(&Effect::Write));
    assert!(!harness.did(&Effect::Unlock));
    harness.on(Event::Written(Ok(())));
    assert!(harness.did(&Effect::Unlock));
}

#[test]
fn rolls_back_when_a_host_installs_no_key_in_three_seconds() {
    let mut harness = started(1);
    harness.on(Event::Laid(Ok(Key::New)));
    harness.deliver_own();
    harness.deliver_with_key(2, Phase::Going, key_state(Key::New, None));
    harness.tick_at(2_999);
    assert_eq!(harness.phase(), Phase::Going);
    harness.tick_at(3_000);
    let sentence = "host 3 did not install the new authkey in time".to_owned();
    assert_eq!(harness.phase(), Phase::RollingBack { sentence });
}

#[test]
fn rolls_back_when_installing_the_key_fails() {
    let mut harness = started(2);
    harness.on(Event::Laid(Err("disk full".to_owned())));
    let sentence = "host 2 could not install the authkey: disk full".to_owned();
    assert_eq!(harness.phase(), Phase::RollingBack { sentence });
}

#[test]
fn reports_no_key_while_installing_or_after_a_failure() {
    let says = |harness: &Harness| {
        harness.done.iter().rev().find_map(|effect| match effect {
            Effect::Send(message) => message.key,
            _other => None,
        })
    };
    let mut harness = started(2);
    assert_eq!(says(&harness).unwrap().lies, None);
    harness.on(Event::Laid(Err("disk full".to_owned())));
    assert_eq!(says(&harness).unwrap().lies, None);
    harness.deliver_own();
    harness.deliver_with_key(1, undo(), key_state(Key::Old, None));
    assert!(!harness.did(&Effect::Lay(Key::Old)), "the retry should be delayed");
    harness.tick_at(2_000);
    assert!(harness.did(&Effect::Lay(Key::Old)));
    harness.on(Event::Laid(Ok(Key::Old)));
    assert_eq!(says(&harness).unwrap().lies, Some(Key::Old));
}

#[test]
fn restores_the_old_key_at_once_if_nothing_was_written() {
    let mut harness = started(1);
    harness.on(Event::Laid(Ok(Key::New)));
    harness.tick_at(3_000);
    harness.deliver_own();
    assert!(!harness.did(&Effect::Lay(Key::Old)), "one vote of three decides nothing");
    harness.deliver_with_key(2, undo(), key_state(Key::New, None));
    assert!(harness.did(&Effect::Lay(Key::Old)));
    assert_eq!(harness.outcome(), None);
    harness.on(Event::Laid(Ok(Key::Old)));
    harness.deliver_with_key(2, undo(), key_state(Key::Old, None));
    assert!(!harness.did(&Effect::Unlock), "host 3 still has the new key");
    harness.deliver_with_key(3, undo(), key_state(Key::Old, None));
    assert!(matches!(harness.outcome(), Some(Outcome::RolledBack(_))));
    assert!(harness.did(&Effect::KeepKey(Key::Old)) && harness.did(&Effect::Unlock));
    assert!(!harness.did(&WRITE_BACK));
}

#[test]
fn stops_waiting_for_a_host_that_never_restores_the_old_key() {
    let mut harness = started(1);
    harness.on(Event::Laid(Ok(Key::New)));
    harness.tick_at(3_000);
    harness.deliver_own();
    harness.deliver_with_key(2, undo(), key_state(Key::New, None));
    harness.on(Event::Laid(Ok(Key::Old)));
    harness.tick_at(12_999);
    assert_eq!(harness.outcome(), None);
    harness.tick_at(13_000);
    assert!(matches!(harness.outcome(), Some(Outcome::RolledBack(_))));
}

#[test]
fn after_a_write_the_old_key_needs_all_votes_and_the_lock() {
    let mut harness = rolling_back(&[(2, Key::New)]);
    assert!(!harness.did(&Effect::Lock), "host 3 may still write or install a key");
    harness.deliver_with_key(3, undo(), key_state(Key::New, None));
    assert!(harness.did(&Effect::Lock) && !harness.did(&Effect::Lay(Key::Old)));
    harness.on(Event::Locked(Ok(())));
    harness.deliver_own();
    assert!(harness.did(&Effect::Lay(Key::Old)));
}

#[test]
fn a_member_that_is_gone_is_not_waited_for() {
    let mut harness = rolling_back(&[(2, Key::New)]);
    harness.on(Event::View(view([1, 2], true)));
    assert!(harness.did(&Effect::Lock));
}

#[test]
fn writes_the_rollback_only_when_every_member_has_the_old_key() {
    let mut harness = rolling_back(&[(2, Key::New), (3, Key::New)]);
    harness.on(Event::Locked(Ok(())));
    harness.deliver_own();
    harness.on(Event::Laid(Ok(Key::Old)));
    harness.deliver_own();
    harness.deliver_with_key(2, undo(), key_state(Key::Old, None));
    assert!(!harness.did(&WRITE_BACK));
    harness.deliver_with_key(3, undo(), key_state(Key::Old, None));
    assert!(harness.did(&WRITE_BACK));
    harness.on(Event::InForce(WhichConfig::Back));
    assert_eq!(harness.outcome(), None, "its own write could still land in the next change");
    harness.on(Event::WrittenBack(Ok(WhichConfig::Back)));
    assert!(matches!(harness.outcome(), Some(Outcome::RolledBack(_))));
    assert!(harness.did(&Effect::KeepKey(Key::Old)) && harness.did(&Effect::Unlock));
}

#[test]
fn follower_installs_the_old_key_when_the_leader_asks_or_has_it() {
    for leader_state in [key_state(Key::New, Some(Key::Old)), key_state(Key::Old, None)] {
        let mut harness = started(2);
        harness.on(Event::Laid(Ok(Key::New)));
        harness.on(Event::InForce(WhichConfig::New));
        harness.deliver_with_key(1, undo(), key_state(Key::New, None));
        harness.deliver_with_key(3, undo(), key_state(Key::New, None));
        harness.deliver_own();
        assert!(!harness.did(&Effect::Lay(Key::Old)) && !harness.did(&Effect::Lock));
        harness.deliver_with_key(1, undo(), leader_state);
        assert!(harness.did(&Effect::Lay(Key::Old)));
    }
}

#[test]
fn late_host_installs_the_key_of_the_outcome() {
    let back = Phase::RolledBack { sentence: "late".to_owned() };
    let before = Setup { keys: Some(keys(Key::New)), ..recovered(3, 3, Phase::Going) };
    let mut harness = Harness::start(Setup { in_force: WhichConfig::Back, ..before });
    harness.deliver_with_key(1, back, key_state(Key::Old, None));
    assert!(harness.did(&Effect::Lay(Key::Old)));
    harness.on(Event::Laid(Ok(Key::Old)));
    assert!(matches!(harness.outcome(), Some(Outcome::RolledBack(_))));

    assert!(!harness.did(&Effect::TakeClusterFile), "the key of member 2 is still unknown");
    harness.deliver_with_key(2, undo(), key_state(Key::Old, None));
    assert!(harness.did(&Effect::TakeClusterFile), "its daemon has yet to read the key");

    let mut harness = Harness::start(Setup { in_force: WhichConfig::New, ..exchange(3) });
    harness.deliver_with_key(1, Phase::Confirmed, key_state(Key::New, None));
    assert!(harness.did(&Effect::KeepKey(Key::New)));
}

#[test]
fn isolated_host_alternates_between_both_keys() {
    let sealed = {
        let mut harness = started(2);
        harness.on(Event::Laid(Ok(Key::New)));
        harness.on(Event::Probes(Ok(())));
        (1..=3).for_each(|from| {
            harness.deliver_with_key(from, Phase::Holds, key_state(Key::New, None));
        });
        assert_eq!(harness.phase(), Phase::Sealed);
        harness
    };
    let verified = {
        let mut harness = started(2);
        harness.on(Event::Laid(Ok(Key::New)));
        harness.on(Event::Probes(Ok(())));
        harness
    };
    for mut harness in [sealed, verified] {
        harness.on(Event::View(view([2], false)));
        for (now, key) in [(40_000, Key::Old), (70_000, Key::New), (100_000, Key::Old)] {
            harness.forget();
            harness.tick_at(now - 1);
            assert!(!harness.did(&Effect::TryKey(key)), "{now}");
            harness.tick_at(now);
            assert!(harness.did(&Effect::TryKey(key)), "{now}");
            harness.on(Event::Laid(Ok(key)));
        }
        harness.forget();
        harness.on(Event::View(view([1, 2, 3], true)));
        harness.tick_at(130_000);
        assert!(!harness.did(&Effect::TryKey(Key::New)), "the host has reconnected");
    }
}

#[test]
fn restarted_writer_locks_again_before_installing_a_key() {
    let before = Setup { keys: Some(keys(Key::Old)), ..recovered(1, 3, Phase::Going) };
    let mut harness = Harness::start(before);
    harness.deliver_own();
    (2..=3)
        .for_each(|from| harness.deliver_with_key(from, Phase::Going, key_state(Key::New, None)));
    assert!(harness.did(&Effect::Lock) && !harness.did(&Effect::Lay(Key::New)));
    harness.on(Event::Locked(Ok(())));
    harness.deliver_own();
    assert!(harness.did(&Effect::Lay(Key::New)));
    harness.on(Event::Laid(Ok(Key::New)));
    harness.deliver_own();
    assert!(harness.did(&Effect::Write));
}

#[test]
fn reloads_the_new_key_when_the_others_committed_after_all() {
    let mut harness = started(2);
    harness.on(Event::Laid(Ok(Key::New)));
    harness.on(Event::InForce(WhichConfig::New));
    harness.on(Event::Probes(Ok(())));
    (1..=3)
        .for_each(|from| harness.deliver_with_key(from, Phase::Holds, key_state(Key::New, None)));
    harness.on(Event::View(view([2], false)));
    harness.tick_at(40_000);
    harness.on(Event::Laid(Ok(Key::Old)));
    harness.on(Event::View(view([1, 2, 3], true)));
    harness.deliver_with_key(3, Phase::Sealed, key_state(Key::Old, None));
    harness.deliver_with_key(1, Phase::Confirmed, key_state(Key::Old, None));
    harness.deliver_own();
    assert_eq!(harness.outcome(), Some(Outcome::Confirmed));
    assert!(harness.did(&Effect::KeepKey(Key::New)));
    harness.deliver_with_key(1, Phase::Confirmed, key_state(Key::New, None));
    harness.on(Event::Laid(Ok(Key::New)));
    assert!(!harness.did(&Effect::TakeClusterFile), "host 3 would read the old key");
    harness.deliver_with_key(3, Phase::Confirmed, key_state(Key::New, None));
    assert!(harness.did(&Effect::TakeClusterFile));
}

#[test]
fn replaces_an_unknown_key_before_writing_the_rollback() {
    let unexpected = Keys { lies: None, ..keys(Key::Old) };
    let before = Setup { keys: Some(unexpected), ..recovered(1, 3, undo()) };
    let mut harness = Harness::start(Setup { in_force: WhichConfig::New, ..before });
    harness.deliver_own();
    (2..=3).for_each(|from| harness.deliver_with_key(from, undo(), key_state(Key::Old, None)));
    assert!(harness.did(&Effect::Lay(Key::Old)) && !harness.did(&WRITE_BACK));
}

/// The other hosts have also installed the old key and boot with it, so they could never reach this
/// host.
#[test]
fn reloads_the_old_key_when_the_stage_ends_before_the_rollback_write() {
    for (in_force, reloads) in [(WhichConfig::New, true), (WhichConfig::Parent, false)] {
        let before = Setup { keys: Some(keys(Key::Old)), ..recovered(2, 3, undo()) };
        let mut harness = Harness::start(Setup { in_force, ..before });
        harness.on(Event::View(view([2], false)));
        harness.on(Event::GivenUp("host 3 is dead".to_owned()));
        harness.tick_at(60_000);
        assert!(matches!(harness.outcome(), Some(Outcome::Failed(_))));
        assert_eq!(harness.did(&Effect::TakeClusterFile), reloads, "{in_force:?}");
    }
}
