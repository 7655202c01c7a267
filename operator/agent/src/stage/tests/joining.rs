//! A host joins, or is kept from it, and is put back.

use super::*;

#[test]
fn a_host_joins_with_the_key_that_was_sealed_for_it_and_leaves_again_when_undone() {
    let fake = FakeHost::fresh();
    let pending = pending(&fake, stage(Course::Start), None);
    assert!(may_join(&fake.host(), &pending.stage).is_err(), "it has no authkey yet");
    with_task(&fake, &pending, |task| {
        block_on(run_actions(&fake.host(), task, &[Action::ReceiveAuthkey { generation: 0 }]))
            .unwrap();
        assert_eq!(fake.world().disk[&DiskFile::Authkey], b"secret");
        may_join(&fake.host(), &pending.stage).unwrap();
        block_on(join(&fake.host(), task)).unwrap();
    });
    assert_eq!(fake.world().pmxcfs_conf.as_deref(), Some(text(2).as_bytes()));
    block_on(roll_back_join(&fake.host(), pending.attempt)).unwrap();
    assert_eq!(fake.world().pmxcfs_conf, None);
    assert!(fake.world().disk.is_empty());
    assert!(!fake.world().corosync_runs && fake.world().pmxcfs_runs);
}

/// The outage: pmxcfs was down while the operator looked, and the host's own database goes with the guests in it.
#[test]
fn a_host_that_has_guests_does_not_join() {
    let fake = FakeHost::fresh();
    fake.world().disk.insert(DiskFile::Authkey, b"secret".to_vec());
    may_join(&fake.host(), &stage(Course::Start)).unwrap();
    fake.world().guests = [100].into();
    let why = may_join(&fake.host(), &stage(Course::Start)).unwrap_err();
    assert!(why.contains("the guest 100 is configured on this host"), "{why}");
}

/// The outage: half of a cluster on a host keeps it from every other try.
#[test]
fn a_join_is_undone_again_where_a_daemon_does_not_end_in_time() {
    let fake = FakeHost::fresh();
    let attempt = pending(&fake, stage(Course::Start), None).attempt;
    fake.world().corosync_hangs = true;
    let begun = fake.now().millis;
    assert_eq!(
        block_on(roll_back_join(&fake.host(), attempt)).unwrap_err(),
        "corosync does not end"
    );
    assert_eq!(fake.now().millis - begun, 4_000, "twice more, with a pause before each");
}

#[test]
fn a_join_ends_with_a_sentence_when_corosync_ends_long_before_the_deadline() {
    let fake = FakeHost::fresh();
    fake.world().corosync_ends = true;
    let pending = pending(&fake, stage(Course::Start), None);
    with_task(&fake, &pending, |task| {
        let deadline_ms = task.deadline_ms + 60_000;
        let why = block_on(join(&fake.host(), &Task { deadline_ms, ..*task })).unwrap_err();
        assert_eq!(why, "corosync ended after it was started");
    });
    assert!(fake.now().millis < 10_000);
}

#[test]
fn a_join_that_waits_for_quorum_gives_way_to_its_undoing() {
    let fake = FakeHost::fresh();
    fake.world().votes = Some(Votes { expected: 4, total: 1, needed: 3 });
    let (turns, pending) = (DaemonLock::default(), pending(&fake, stage(Course::Start), None));
    let turn = turns.next();
    let _undoing = turns.next();
    with_task(&fake, &pending, |task| {
        let task = Task { turn: Some(&turn), ..*task };
        assert_eq!(block_on(join(&fake.host(), &task)).unwrap_err(), "this host has no quorum");
        assert!(fake.now().millis < task.deadline_ms);
    });
    assert!(!fake.world().pmxcfs_runs, "it would take the cluster's database");
}
