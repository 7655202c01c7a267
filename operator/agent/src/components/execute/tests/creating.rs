//! Tests of creating a cluster.

use super::*;
use crate::kinds::form::{prepare, roll_back_form};

#[test]
fn creating_a_cluster_is_idempotent() {
    let fake = FakeHost::fresh();
    form(&fake).unwrap();
    let key = fake.world().disk[&DiskFile::Authkey].clone();
    assert_eq!(key.len(), 256);
    assert_eq!(fake.world().pmxcfs_conf.as_deref(), Some(text(2).as_bytes()));
    form(&fake).unwrap();
    assert_eq!(fake.world().disk[&DiskFile::Authkey], key);
}

/// In local mode pmxcfs copies no file to the disk, so every later change would be rolled back.
#[test]
fn pmxcfs_leaves_local_mode_after_a_crash_that_followed_the_start_of_corosync() {
    let fake = FakeHost::fresh();
    form(&fake).unwrap();
    fake.world().pmxcfs_in_cluster = false;
    form(&fake).unwrap();
    assert!(fake.world().pmxcfs_in_cluster);
}

#[test]
fn failed_cluster_creation_is_rolled_back() {
    for fails in [
        |world: &mut World| world.inject(Fault::CorosyncDoesNotStart),
        |world: &mut World| world.inject(Fault::CorosyncExits),
        |world: &mut World| world.inject(Fault::ConfigRejected),
        |world: &mut World| world.inject(Fault::LockHeld),
    ] {
        let fake = FakeHost::fresh();
        fails(&mut fake.world());
        assert!(matches!(form(&fake), Err(ActionError::RolledBack(_))));
        assert_eq!(fake.world().pmxcfs_conf, None);
        assert!(fake.world().disk.is_empty(), "the generated authkey must be removed too");
        assert!(fake.world().pmxcfs_runs && !fake.world().corosync_runs);
    }
}

#[test]
fn keeps_a_cluster_that_is_created_manually_at_the_same_time() {
    let fake = FakeHost::fresh();
    fake.world().meanwhile = Some(text(7).into());
    assert!(matches!(form(&fake), Err(ActionError::Failed(_))));
    assert_eq!(fake.world().pmxcfs_conf.as_deref(), Some(text(7).as_bytes()));
}

/// The guests' configurations are in /etc/pve.
#[test]
fn restarts_pmxcfs_after_a_crash_during_cluster_creation() {
    let fake = FakeHost::fresh();
    fake.world().pmxcfs_runs = false;
    form(&fake).unwrap();
    let fake = FakeHost::fresh();
    (fake.world().pmxcfs_runs, fake.world().local_runs) = (false, true);
    fake.world().inject(Fault::CorosyncDoesNotStart);
    assert!(matches!(form(&fake), Err(ActionError::RolledBack(_))));
    let world = fake.world();
    assert!(world.pmxcfs_runs && !world.local_runs && world.pmxcfs_conf.is_none());
}

/// In a cluster, the LRM lock of the standalone host is not renewed, so the watchdog would reset
/// the host.
#[test]
fn refuses_to_create_a_cluster_while_the_watchdog_runs() {
    let fake = FakeHost::fresh();
    fake.world().ha.lrm_status = Some("{\"state\": \"active\", \"mode\": \"active\"}".to_owned());
    let Err(ActionError::NotStarted(why)) = form(&fake) else { panic!("the cluster was created") };
    let why = why.to_string();
    assert!(why.contains("watchdog"), "{why}");
}

#[test]
fn failed_cluster_creation_keeps_an_existing_authkey() {
    let fake = FakeHost::fresh();
    fake.world().disk.insert(DiskFile::Authkey, b"old".to_vec());
    fake.world().inject(Fault::CorosyncDoesNotStart);
    assert!(matches!(form(&fake), Err(ActionError::RolledBack(_))));
    assert_eq!(fake.world().disk[&DiskFile::Authkey], b"old");
}

#[test]
fn refuses_to_create_a_cluster_on_a_member() {
    let fake = FakeHost::member(&text(9));
    assert!(matches!(form(&fake), Err(ActionError::NotStarted(_))));
    assert_eq!(fake.world().pmxcfs_conf.as_deref(), Some(text(9).as_bytes()));
}

#[test]
fn the_first_node_restores_its_backup_only_if_another_database_has_won() {
    for has_won in [false, true] {
        let fake = FakeHost::fresh();
        let actions = BTreeMap::from([("n1".parse().unwrap(), vec![Action::FormCluster {}])]);
        let pending = pending(&fake, Stage { actions, back: None, ..stage(Course::Start) }, None);
        fake.world().pmxcfs_conf = Some(text(2).into());
        fake.world().database_copy = Some((pending.attempt, Some(text(2).into())));
        if !has_won {
            fake.create_node_directory("n1").unwrap();
        }
        block_on(roll_back_form(&fake.host(), &pending)).unwrap();
        let world = fake.world();
        assert_eq!(world.database_copy.is_none(), has_won);
        assert!(world.pmxcfs_conf.is_none() && world.pmxcfs_runs && !world.local_runs);
    }
}

#[test]
fn the_first_node_removes_a_damaged_file_unless_it_names_another_cluster() {
    for (file, is_kept) in
        [("nodelist {\n node {", false), ("totem {\n cluster_name: other\n}\n", true)]
    {
        let fake = FakeHost::fresh();
        let actions = BTreeMap::from([("n1".parse().unwrap(), vec![Action::FormCluster {}])]);
        let pending = pending(&fake, Stage { actions, back: None, ..stage(Course::Start) }, None);
        fake.create_node_directory("n1").unwrap();
        fake.world().disk.insert(DiskFile::Conf, file.into());
        assert_eq!(block_on(roll_back_form(&fake.host(), &pending)).is_err(), is_kept);
        assert_eq!(fake.world().disk.contains_key(&DiskFile::Conf), is_kept);
    }
}

#[test]
fn a_member_does_not_send_its_authkey_for_a_new_cluster() {
    let fake = FakeHost::member(&text(1));
    let seal = [Action::SealAuthkey { to: "n2".parse().unwrap(), recipient: String::new() }];
    let refused = prepare(&fake.host(), &stage(Course::Local), &seal).unwrap_err();
    assert_eq!(refused.to_string(), "this host already has a different corosync.conf");
}

/// A corosync without a corosync.conf would block the next attempt.
#[test]
fn the_rollback_stops_a_corosync_that_was_started_in_between() {
    let fake = FakeHost::fresh();
    let pending = pending(&fake, stage(Course::Local), None);
    fake.world().inject(Fault::DaemonsStartedOnce);
    block_on(roll_back_form(&fake.host(), &pending)).unwrap();
    assert!(!fake.world().corosync_runs);
}
