//! What the tasks of Proxmox VE do to a configuration is named, and not undone by default.

use super::settings::{after, web};
use super::{answer, run};
use crate::history::tests::{GUEST, Node, file, ids};
use crate::ports::{Clock as _, Content};

const UNPACKING: &str = "memory: 128\n";
const HIBERNATED: [(&str, &str); 2] = [("lock", "suspended"), ("vmstate", "nas:vm-100-state")];

#[test]
fn a_restore_from_a_backup_is_not_undone_and_its_first_step_is_never_a_result() {
    let from_backup = web(&[("memory", "64"), ("vmgenid", "2b")]);
    for is_seen in [true, false] {
        let (mut node, _) = after(&[&web(&[("cores", "2")]), &web(&[])]);
        let meanwhile = is_seen.then(|| node.save(GUEST, UNPACKING));
        node.save(GUEST, &from_backup);
        let output = run(&node, "restore 100");
        assert_eq!(node.read(GUEST), file(&from_backup), "{output}");
        assert!(output.contains("was restored from a backup"), "{output}");
        if let Some(time) = meanwhile {
            run(&node, &format!("restore 100 --at {time}"));
            assert_eq!(node.read(GUEST), file(&web(&[("vmgenid", "2b")])));
        }
    }
}

#[test]
fn a_history_that_begins_with_a_fragment_never_restores_it() {
    let (node, then) = after(&[UNPACKING, &web(&[])]);
    let output = run(&node, &format!("restore 100 --at {then}"));
    assert_eq!(node.read(GUEST), file(&web(&[])), "{output}");
}

#[test]
fn a_damaged_file_gets_the_last_complete_one() {
    for damaged in ["", "boot: order=scsi0\nmem", UNPACKING] {
        let (node, _) = after(&[&web(&[("cores", "2")]), &web(&[]), damaged]);
        node.fake.world().processes.here.extend((damaged != UNPACKING).then_some(100));
        let output = run(&node, "restore 100");
        assert_eq!(node.read(GUEST), file(&web(&[])), "{output}");
        assert_eq!(output.contains("from a backup"), damaged == UNPACKING, "{output}");
        assert!(!output.contains("To undo"), "{output}");
    }
}

#[test]
fn a_rollback_is_not_undone_by_default() {
    let snapshot = format!("\n[s]\n{}", web(&[]));
    let with = |changes: &[_]| web(&[changes, &[("parent", "s")]].concat()) + &snapshot;
    let rolled_back = with(&[("vmgenid", "2b")]);
    let (node, _) = after(&[&with(&[]), &with(&[("memory", "64")]), &rolled_back]);
    let output = run(&node, "restore 100");
    assert_eq!(node.read(GUEST), file(&rolled_back), "{output}");
    assert!(output.contains("was rolled back to a snapshot"), "{output}");
    let offer = output.split("`pvecmctl files ").nth(1).unwrap().split('`').next().unwrap();
    run(&node, offer);
    assert_eq!(node.read(GUEST), file(&with(&[("memory", "64"), ("vmgenid", "2b")])));
}

#[test]
fn a_hibernated_guest_is_called_so_and_keeps_its_saved_memory() {
    let hibernated = web(&HIBERNATED);
    for first in [web(&[]), web(&[("memory", "64")])] {
        let (node, then) = after(&[&first, &web(&[]), &hibernated]);
        for command in ["restore 100".to_owned(), format!("restore 100 --at {then}")] {
            let output = run(&node, &command);
            assert!(output.contains("is hibernated") && !output.contains("unlock"), "{output}");
            assert_eq!(node.read(GUEST), file(&hibernated));
        }
        node.delete(GUEST);
        let output = run(&node, &format!("restore 100 --at {then}"));
        assert_eq!(node.read(GUEST), file(&hibernated), "{output}");
    }
}

#[test]
fn a_successor_with_the_same_id_is_another_guest_however_soon_and_alike() {
    let container = |name: &str, mac: u8, more: &str| {
        format!("hostname: {name}\nnet0: name=eth0,hwaddr=BC:24:11:00:00:0{mac}\n{more}")
    };
    let old = container("a", 1, "");
    let path = "nodes/n1/lxc/100.conf";
    let copied = web(&[("name", "copy")]);
    for (path, old, between, new) in [
        (path, &old, None, container("a", 2, "unprivileged: 1\n")),
        (path, &old, None, container("b", 2, "")),
        (path, &old, Some("lock: create\n"), container("a", 2, "")),
        (GUEST, &web(&[]), Some(""), copied),
        (GUEST, &web(&[("meta", "ctime=1")]), None, web(&[("meta", "ctime=2"), ("cores", "2")])),
    ] {
        let mut node = Node::new();
        let then = node.save(path, old);
        match between {
            Some("") => node.delete(path),
            Some(text) => node.write(path, text),
            None => {}
        }
        node.poll();
        node.save(path, &new);
        let output = run(&node, &format!("restore 100 --at {then}"));
        assert_eq!(node.read(path), file(&new), "{output}");
        assert!(output.contains("is another guest"), "{output}");
    }
}

#[test]
fn a_new_mac_address_alone_is_an_edit_of_a_container() {
    let path = "nodes/n1/lxc/100.conf";
    let with = |mac: u8| format!("hostname: a\nnet0: name=eth0,hwaddr=BC:24:11:00:00:0{mac}\n");
    let mut node = Node::new();
    node.save(path, &with(1));
    node.save(path, &with(2));
    run(&node, "restore 100");
    assert_eq!(node.read(path), file(&with(1)));
}

#[test]
fn the_disks_of_a_destroyed_guest_are_said_to_be_gone() {
    for (destroyed_ago, said) in [
        (Some(0), "was destroyed, which has deleted its disks"),
        (Some(3_600), "if the guest was destroyed"),
        (None, "if the guest was destroyed"),
    ] {
        let (node, _) = after(&[&web(&[])]);
        let now = node.fake.time().as_second();
        node.fake.world().processes.destroyed.extend(destroyed_ago.map(|ago| (100, now - ago)));
        node.delete(GUEST);
        let output = answer(&node, "restore 100", false);
        assert!(output.contains(said), "{output}");
    }
}

#[test]
fn a_new_guest_has_nothing_to_restore() {
    let (node, _) = after(&[&web(&[])]);
    node.fake.world().processes.here.insert(100);
    let output = run(&node, "restore 100");
    assert!(output.contains("has no earlier settings") && !output.contains("shutdown"), "{output}");
}

#[test]
fn the_default_looks_past_what_proxmox_writes_into_the_line_of_a_disk() {
    for line in [
        "local:vm-100-disk-0,format=raw,size=4G",
        "local:vm-100-disk-0,size=8G",
        "size=4G,local:vm-100-disk-0",
    ] {
        let edited = web(&[("onboot", "1")]);
        let (node, _) = after(&[&web(&[]), &edited, &web(&[("onboot", "1"), ("scsi0", line)])]);
        let output = run(&node, "restore 100");
        assert_eq!(node.read(GUEST), file(&web(&[("scsi0", line)])), "{output}");
    }
}

#[test]
fn a_guest_that_was_restored_is_not_called_new() {
    let (node, _) = after(&[&web(&[])]);
    node.delete(GUEST);
    run(&node, "restore 100");
    let output = run(&node, "restore 100");
    assert!(output.contains("files log 100") && !output.contains("is new"), "{output}");
}

#[test]
fn a_deleted_guest_does_not_return_to_the_volume_of_its_successor() {
    let (mut node, then) = after(&[&web(&[])]);
    node.destroy(GUEST);
    node.save(GUEST, &web(&[("smbios1", "uuid=b")]));
    node.delete(GUEST);
    let output = run(&node, &format!("restore 100 --at {then}"));
    assert_eq!(node.read(GUEST), Content::Absent, "{output}");
    assert!(output.contains("--as-id 101"), "{output}");
}

#[test]
fn a_guest_of_a_node_that_has_left_is_said_to_possibly_run_there() {
    let path = "nodes/n9/qemu-server/100.conf";
    let mut node = Node::new();
    node.save(path, &web(&[]));
    node.delete(path);
    assert!(answer(&node, "restore 100", false).contains("n9 is no member"));
}

#[test]
fn a_lost_resume_is_reported_and_its_restore_ends_the_hibernation() {
    for runs in [true, false] {
        let (mut node, _) = after(&[&web(&[]), &web(&HIBERNATED)]);
        let report = node.lose(|node| node.write(GUEST, &web(&[])), &[]);
        assert_eq!(report.lost.len(), 1);
        node.fake.world().processes.here.extend(runs.then_some(100));
        let output = run(&node, "restore 100 --lost");
        assert_eq!(node.read(GUEST), file(&web(&[])), "{output}");
        assert_eq!(node.poll().lost, []);
    }
}

#[test]
fn a_lost_hibernation_is_reported_but_its_saved_memory_is_not_brought_back() {
    let (mut node, _) = after(&[&web(&[])]);
    let report = node.lose(|node| node.write(GUEST, &web(&HIBERNATED)), &[]);
    assert!(report.lost[0].conflict.is_some());
    let refusal = node.repair(&[].into(), &ids(&report)).unwrap_err().to_string();
    for output in [refusal, run(&node, "restore --lost"), run(&node, "restore 100 --lost")] {
        assert!(output.contains("was hibernated on the lost side"), "{output}");
    }
    assert_eq!(node.read(GUEST), file(&web(&[])));
}
