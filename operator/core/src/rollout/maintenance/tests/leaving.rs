//! A node that is emptied for its removal, and one whose guests the others take over.

use super::site::Site;
use crate::pve::references::ReferenceKind;
use crate::rollout::maintenance::Options;

fn leaving() -> Options {
    Options { is_leaving: true, no_ha: true, ..Options::default() }
}

fn site() -> Site {
    let mut site = Site::new(&[(100, "n3", "scsi0: local:100/a.raw"), (101, "n3", "onboot: 1")]);
    site.guests.get_mut(&101).unwrap().runs = false;
    site
}

#[test]
fn all_guests_leave_between_the_two_edits_and_none_returns() {
    let mut site = site();
    site.minute_with(Some("n3"), leaving());
    site.minute_with(None, Options::default());
    let steps: Vec<_> = site.log.iter().map(|line| line.split(" from ").next().unwrap()).collect();
    let expected = [
        "the edit of the HA rules that name n3",
        "the migration of guest 100",
        "the migration of guest 101",
        "the edit of the storages and jobs that name n3",
    ];
    assert_eq!(steps, expected);
    assert!(site.guests.values().all(|guest| guest.node != "n3"));
    assert_eq!(site.case.maintenance.permission, None);
}

#[test]
fn a_failed_migration_keeps_the_storages_and_its_withdrawal_brings_the_guests_home() {
    let mut site = site();
    site.failing = Some("the migration of guest 100");
    site.minute_with(Some("n3"), leaving());
    assert!(site.case.maintenance.permission.as_ref().unwrap().is_stuck);
    site.minute_with(None, Options::default());
    assert!(!site.log.iter().any(|line| line.contains("storages")), "{:?}", site.log);
    assert!(site.guests.values().all(|guest| guest.node == "n3"));
    assert_eq!((site.places().as_str(), &site.case.maintenance.permission), ("100@n3", &None));
}

#[test]
fn every_guest_that_cannot_leave_is_named_before_the_first_edit() {
    let mut site = Site::new(&[(100, "n3", "usb0: host=1-2"), (200, "n3", "")]);
    site.minute_with(Some("n3"), leaving());
    let message = &site.case.maintenance.permission.as_ref().unwrap().message;
    assert!(message.contains("guest 100 cannot leave n3, because the setting `usb0`"), "{message}");
    assert!(message.contains("--allow-restart") && site.log.is_empty(), "{message}");
}

#[test]
fn a_guest_of_a_lost_node_goes_where_its_disks_are() {
    let mut site = Site::new(&[
        (100, "n3", "scsi0: nas:100/a.raw"),
        (101, "n3", "scsi0: tank:vm-101-disk-0"),
        (102, "n3", "scsi0: local:102/a.raw"),
        (103, "n3", "hostpci0: 0000:01:00.0"),
    ]);
    let references = &mut site.files.references;
    references
        .entry(ReferenceKind::Storage)
        .or_default()
        .push_str("\nzfspool: tank\n\tpool tank\n");
    references.insert(ReferenceKind::ReplicationJob, "local: 101-0\n\ttarget n1\n".to_owned());
    site.minute_with(None, Options::default());
    let table = &site.case.maintenance.comeback.table;
    let takeovers = table.takeovers("n3", &["n1", "n2"]);
    let lines: Vec<_> =
        takeovers.iter().map(|(takeover, ids)| takeover.describe(table, ids)).collect();
    let expected = [
        "recover guest 100 on n1",
        "recover guest 101 on n1, without the writes since the last replication",
        "move guest 103 to n2 without a start, because n2 may lack",
        "give up guest 102, because a disk is on the local storage local",
    ];
    assert_eq!(lines.len(), expected.len(), "{lines:?}");
    assert!(lines.iter().zip(expected).all(|(line, start)| line.starts_with(start)), "{lines:?}");
}
