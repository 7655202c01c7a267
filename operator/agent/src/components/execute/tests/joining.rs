//! Joining a cluster, refusing to join, and rolling a join back.

use super::*;

#[test]
fn joins_with_the_received_authkey_and_rolls_back() {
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

/// After the commit, the host imports its guests into the database that the join may yet replace.
#[test]
fn a_join_is_not_reported_as_done_while_its_job_runs() {
    let fake = FakeHost::fresh();
    fake.world().disk.insert(DiskFile::Authkey, b"secret".to_vec());
    let mut stage = stage(Course::Start);
    std::mem::swap(&mut stage.group, &mut stage.joining);
    stage.group.insert(NodeId::try_from(2).unwrap(), "n2".parse().unwrap());
    let mut single = SingleMemberGroup::begin(fake, Arc::default(), stage);
    let mut phase_after_next_event = |is_delivered: bool, held: &mut Option<Event>| {
        let event = held.take().unwrap_or_else(|| single.answers.blocking_recv().unwrap().1);
        if is_delivered {
            single.run.on(event, &mut single.ledger_file).unwrap();
        } else {
            *held = Some(event);
        }
        let observed = observe(&single.fake.host());
        single.run.look(&observed, &[].into(), &mut single.ledger_file).unwrap();
        single.ledger_file.ledger().pending.clone().unwrap().record.unwrap().phase
    };
    let mut held = None;
    assert_eq!(phase_after_next_event(true, &mut held), Phase::Going);
    assert_eq!(phase_after_next_event(false, &mut held), Phase::Going);
    assert!(matches!(held, Some(Event::Acted(Ok(())))), "{held:?}");
    assert_ne!(phase_after_next_event(true, &mut held), Phase::Going);
}

/// The operator misses the guests if pmxcfs is down, and joining would discard them with the
/// database.
#[test]
fn a_host_that_has_guests_does_not_join() {
    let fake = FakeHost::fresh();
    fake.world().disk.insert(DiskFile::Authkey, b"secret".to_vec());
    may_join(&fake.host(), &stage(Course::Start)).unwrap();
    fake.world().guests = [100].into();
    let why = may_join(&fake.host(), &stage(Course::Start)).unwrap_err().to_string();
    assert!(why.contains("guest 100 is configured on this host"), "{why}");
}

/// A half-joined host could never join again.
#[test]
fn join_rollback_is_retried_when_a_daemon_hangs() {
    let fake = FakeHost::fresh();
    let attempt = pending(&fake, stage(Course::Start), None).attempt;
    fake.world().inject(Fault::CorosyncDoesNotStop);
    let begun = fake.now().millis;
    assert_eq!(
        block_on(roll_back_join(&fake.host(), attempt)).unwrap_err().to_string(),
        "corosync does not end"
    );
    assert_eq!(fake.now().millis - begun, 4_000, "two retries, each after a pause");
}

#[test]
fn join_fails_early_when_corosync_exits() {
    let fake = FakeHost::fresh();
    fake.world().inject(Fault::CorosyncExits);
    let pending = pending(&fake, stage(Course::Start), None);
    with_task(&fake, &pending, |task| {
        let deadline_ms = task.deadline_ms + 60_000;
        let why =
            block_on(join(&fake.host(), &Task { deadline_ms, ..*task })).unwrap_err().to_string();
        assert_eq!(why, "corosync exited after it was started");
    });
    assert!(fake.now().millis < 10_000);
}

#[test]
fn pmxcfs_starts_while_the_links_connect() {
    let fake = FakeHost::fresh();
    fake.world().votes = Some(Votes { expected: 4, total: 1, needed: 3 });
    with_task(&fake, &pending(&fake, stage(Course::Start), None), |task| {
        let why = block_on(join(&fake.host(), task)).unwrap_err().to_string();
        assert_eq!(why, "this host has no quorum");
    });
    assert!(fake.world().pmxcfs_runs && fake.world().database_aside.is_some());
}

/// pmxcfs imports the local corosync.conf into an empty database, and looks writable as soon as it
/// has quorum. `pvecm updatecerts` would find no CA there.
#[test]
fn a_join_is_not_done_before_the_database_has_arrived() {
    let fake = FakeHost::fresh();
    fake.world().inject(Fault::DatabaseDoesNotArrive);
    with_task(&fake, &pending(&fake, stage(Course::Start), None), |task| {
        let why = block_on(join(&fake.host(), task)).unwrap_err().to_string();
        assert!(why.starts_with("pmxcfs has not received"), "{why}");
    });
}

#[test]
fn join_stops_waiting_for_quorum_when_the_rollback_begins() {
    let fake = FakeHost::fresh();
    fake.world().votes = Some(Votes { expected: 4, total: 1, needed: 3 });
    let lock = DaemonLock::default();
    let pending = pending(&fake, stage(Course::Start), None);
    let turn = lock.next();
    let _rollback = lock.next();
    with_task(&fake, &pending, |task| {
        let task = Task { turn: Some(&turn), ..*task };
        assert_eq!(
            block_on(join(&fake.host(), &task)).unwrap_err().to_string(),
            "this host has no quorum"
        );
        assert!(fake.now().millis < task.deadline_ms);
    });
    assert!(!fake.world().pmxcfs_runs, "pmxcfs would sync the cluster's database");
}

/// A running pmxcfs would keep the cluster's database open, and /etc/pve would stay read-only.
#[test]
fn join_rollback_stops_daemons_that_were_started_in_between() {
    let fake = FakeHost::fresh();
    let attempt = pending(&fake, stage(Course::Start), None).attempt;
    fake.world().inject(Fault::DaemonsStartedOnce);
    block_on(roll_back_join(&fake.host(), attempt)).unwrap();
    assert!(!fake.world().corosync_runs && fake.world().pmxcfs_runs);
}
