//! A host that was powered off and boots with an outdated, unfinished stage in the agent's state
//! file (ledger).

use pvecm_core::node::boot_check::Held;
use pvecm_core::protocol::WhichConfig;

use super::*;
use crate::stage::conf_file::{take_cluster_file, write_back};

/// The host was removed. The boot check blocks corosync's start only for the current local
/// corosync.conf, so the stage must not replace that file.
#[test]
fn blocked_host_keeps_its_local_file() {
    let fake = FakeHost::member(&text(2));
    let because = "version 9 does not list n1".to_owned();
    let held = Held { version: ConfigVersion(9), because };
    (fake.world().corosync_runs, fake.world().idle) = (false, Some(Idle::Held(held)));
    fake.world().pmxcfs_conf = Some(text(1).into());
    let refused = block_on(restore_own_disk(&fake.host(), &stage(Course::Write), None));
    let refused = refused.unwrap_err().to_string();
    assert_eq!(refused, "the boot check blocks corosync: version 9 does not list n1");
    assert!(take_cluster_file(&fake.host(), &stage(Course::Write)).is_err());
    let started =
        block_on(start_with(&fake.host(), &stage(Course::Outage), None, WhichConfig::Back));
    assert_eq!(started.unwrap_err().to_string(), refused);
    assert!(!fake.world().corosync_runs);
    assert_eq!(on_disk(&fake), text(2));
}

/// The boot check fetched the file from members that are several changes ahead.
#[test]
fn newer_local_file_cancels_the_rollback_of_an_older_stage() {
    let written = |on_disk: u64| {
        let fake = FakeHost::member(&text(2));
        fake.world().disk.insert(DiskFile::Conf, text(on_disk).into());
        let stage = stage(Course::Write);
        let parent = text(1);
        let done = block_on(write_back(&fake.host(), &stage, Some(&parent), false, None));
        (done.unwrap(), fake.world().pmxcfs_conf.clone())
    };
    assert_eq!(written(9), (WhichConfig::Other, Some(text(2).into())));
    assert_eq!(written(2), (WhichConfig::Back, Some(text(3).into())));
}

/// If the others have moved a link, the host would run isolated and never learn that it is
/// outdated.
#[test]
fn corosync_is_not_started_with_an_outdated_rollback_configuration() {
    let fake = FakeHost::member(&text(2));
    let outdated = Idle::Outrun { theirs: 4, mine: 2 };
    (fake.world().corosync_runs, fake.world().idle) = (false, Some(outdated));
    assert!(block_on(restore_own_disk(&fake.host(), &stage(Course::Write), None)).is_err());
    assert!(!fake.world().corosync_runs);
    assert_eq!(on_disk(&fake), text(2));
}

/// The host's own /etc/pve may still have the other members' old addresses.
#[test]
fn fetched_file_is_not_replaced_by_an_older_one() {
    let left = |(in_pmxcfs, before): (u64, u64)| {
        let fake = FakeHost::member(&text(in_pmxcfs));
        fake.world().disk.insert(DiskFile::Conf, text(before).into());
        take_cluster_file(&fake.host(), &stage(Course::Write)).unwrap();
        assert_eq!(fake.world().reloads, 1, "the daemon may have another authkey than the disk");
        on_disk(&fake)
    };
    assert_eq!(left((2, 9)), text(9));
    assert_eq!(left((2, 3)), text(2), "only this host had rolled back");
    assert_eq!(left((9, 9)), text(9));
    assert_eq!(left((10, 9)), text(10));
}

/// The boot check fetched the rollback configuration just before the cluster began its next change.
#[test]
fn a_rollback_configuration_that_is_on_the_disk_already_is_reloaded_and_not_written_again() {
    let fake = FakeHost::member(&text(2));
    fake.world().disk.insert(DiskFile::Conf, text(3).into());
    // Any write fails.
    fake.world().inject(Fault::DiskFull);
    block_on(restore_own_disk(&fake.host(), &stage(Course::Write), None)).unwrap();
    assert_eq!(fake.world().running, Some(text(3)));
}
