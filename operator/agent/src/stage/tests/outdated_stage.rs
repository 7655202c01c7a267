//! A host that was off, and comes back with a stage of long ago in its ledger.

use pvecm_core::boot_check::Held;
use pvecm_core::protocol::WhichConfig;

use super::*;
use crate::stage::write::{take_cluster_file, write_back};

/// It is listed no more, and corosync is held with the very file that lies there.
#[test]
fn the_file_with_which_corosync_is_held_stays_on_the_disk() {
    let fake = FakeHost::member(&text(2));
    let because = "version 9 does not list n1".to_owned();
    let held = Held { version: ConfigVersion(9), because };
    (fake.world().corosync_runs, fake.world().idle) = (false, Some(Idle::Held(held)));
    fake.world().pmxcfs_conf = Some(text(1).into());
    let refused = block_on(restore_own_disk(&fake.host(), &stage(Course::Write), None));
    assert_eq!(refused, Err("corosync is held: version 9 does not list n1".to_owned()));
    assert!(take_cluster_file(&fake.host(), &stage(Course::Write)).is_err());
    let started =
        block_on(start_with(&fake.host(), &stage(Course::Outage), None, WhichConfig::Back));
    assert_eq!(started, refused);
    assert!(!fake.world().corosync_runs);
    assert_eq!(on_disk(&fake), text(2));
}

/// The gate took it from the others, who have long gone on.
#[test]
fn a_newer_file_on_the_disk_ends_the_undoing_of_an_older_stage() {
    let written = |on_disk: u64| {
        let fake = FakeHost::member(&text(2));
        fake.world().disk.insert(DiskFile::Conf, text(on_disk).into());
        let stage = stage(Course::Write);
        let parent = text(1);
        let done = block_on(write_back(&fake.host(), &stage, Some(&parent), (false, None)));
        (done, fake.world().pmxcfs_conf.clone())
    };
    assert_eq!(written(9), (Ok(WhichConfig::Other), Some(text(2).into())));
    assert_eq!(written(2), (Ok(WhichConfig::Back), Some(text(3).into())));
}

/// Once they have moved a link it would run alone with that text, and never learn that it is behind.
#[test]
fn corosync_is_not_started_with_a_back_text_that_the_others_are_past() {
    let fake = FakeHost::member(&text(2));
    let outrun = Idle::Outrun { theirs: 4, mine: 2 };
    (fake.world().corosync_runs, fake.world().idle) = (false, Some(outrun));
    assert!(block_on(restore_own_disk(&fake.host(), &stage(Course::Write), None)).is_err());
    assert!(!fake.world().corosync_runs);
    assert_eq!(on_disk(&fake), text(2));
}

/// With the file of its own /etc/pve it would look for the others where they were before they moved.
#[test]
fn what_the_gate_fetched_gives_way_to_no_older_file() {
    let left = |(in_pmxcfs, before): (u64, u64)| {
        let fake = FakeHost::member(&text(in_pmxcfs));
        fake.world().disk.insert(DiskFile::Conf, text(before).into());
        assert_eq!(take_cluster_file(&fake.host(), &stage(Course::Write)), Ok(()));
        assert_eq!(fake.world().reloads, 1, "the daemon may have another authkey than the disk");
        on_disk(&fake)
    };
    assert_eq!(left((2, 9)), text(9));
    assert_eq!(left((2, 3)), text(2), "this host alone had gone back");
    assert_eq!(left((9, 9)), text(9));
    assert_eq!(left((10, 9)), text(10));
}

/// The boot check fetched the rollback configuration just before the cluster began its next change.
#[test]
fn a_rollback_configuration_that_is_on_the_disk_already_is_reloaded_and_not_written_again() {
    let fake = FakeHost::member(&text(2));
    fake.world().disk.insert(DiskFile::Conf, text(3).into());
    // Any write fails.
    fake.world().disk_is_full = true;
    assert_eq!(block_on(restore_own_disk(&fake.host(), &stage(Course::Write), None)), Ok(()));
    assert_eq!(fake.world().running, Some(text(3)));
}
