//! A restore of a guest that exists takes back settings, and leaves its volumes where they are.

use pvecm_core::pve::history::loss::Conflict;

use super::guests::ON_N2;
use super::{answer, run};
use crate::history::tests::{GUEST, Node, file, ids};
use crate::ports::Content;
use crate::testing::qm::Machine;

const NET: &str = "virtio=BC:24:11:00:00:01,bridge=vmbr0,tag=10";
const DATA: &str = "nas:vm-100-disk-1,cache=none,size=1G";

/// A virtual machine with these keys changed. An empty value removes a key.
pub(super) fn web(changes: &[(&str, &str)]) -> String {
    let own = [
        ("boot", "order=scsi0"),
        ("memory", "512"),
        ("name", "web"),
        ("net0", NET),
        ("scsi0", "local:vm-100-disk-0,size=4G"),
        ("smbios1", "uuid=a"),
        ("vmgenid", "1a"),
    ];
    let mut machine = Machine::default();
    for (key, value) in own.iter().chain(changes) {
        machine.current.insert((*key).to_owned(), (*value).to_owned());
    }
    machine.current.retain(|_, value| !value.is_empty());
    machine.text()
}

pub(super) const MOVED: [(&str, &str); 2] =
    [("scsi0", "nas:vm-100-disk-0,size=4G"), ("unused0", "local:vm-100-disk-0")];

/// A node that has seen these versions of guest 100, and the time of the first one.
pub(super) fn after(versions: &[&str]) -> (Node, String) {
    let mut node = Node::new();
    let then = node.save(GUEST, versions[0]);
    for text in &versions[1..] {
        node.save(GUEST, text);
    }
    (node, then)
}

fn start(node: &Node) {
    node.fake.world().processes.here.insert(100);
}

fn hot_plugged(node: &Node) -> Vec<String> {
    node.fake.world().processes.hot_plugged.iter().map(|(_, key)| key.clone()).collect()
}

#[test]
fn a_moved_disk_stays_in_its_slot() {
    let edited = [("onboot", "1"), MOVED[0], MOVED[1]];
    for has_edit in [false, true] {
        for point in ["", " --at THEN"] {
            let before = web(&edited[..usize::from(has_edit)]);
            let moved = web(&edited[usize::from(!has_edit)..]);
            let (node, then) = after(&[&web(&[]), &before, &moved]);
            start(&node);
            let output = run(&node, &format!("restore 100{}", point.replace("THEN", &then)));
            assert_eq!(node.read(GUEST), file(&web(&MOVED)), "{output}");
            assert!(output.contains("scsi0 keeps the volume nas:vm-100-disk-0"), "{output}");
        }
    }
}

#[test]
fn a_deleted_file_returns_with_the_last_volumes_and_the_earlier_settings() {
    let (node, then) = after(&[&web(&[]), &web(&[("memory", "64"), MOVED[0], MOVED[1]])]);
    node.delete(GUEST);
    let output = run(&node, &format!("restore 100 --at {then}"));
    assert_eq!(node.read(GUEST), file(&web(&MOVED)), "{output}");
}

#[test]
fn the_whole_file_is_written_only_on_request_and_for_a_guest_that_is_off() {
    let (node, then) = after(&[&web(&[]), &web(&MOVED)]);
    let command = format!("restore 100 --at {then} --whole-file");
    start(&node);
    assert!(run(&node, &command).contains("runs on n1"));
    assert_eq!(node.read(GUEST), file(&web(&MOVED)));
    node.fake.world().processes.here.clear();
    let output = run(&node, &command);
    assert!(output.contains("scsi0 goes back to local:vm-100-disk-0"), "{output}");
    assert_eq!(node.read(GUEST), file(&web(&[])));
    super::follow(&node, &output);
    assert_eq!(node.read(GUEST), file(&web(&MOVED)));
}

/// The guest has not answered, so the unplug has stopped after QEMU had dropped the disk.
#[test]
fn a_withdrawn_unplug_is_in_effect_only_if_the_process_has_the_drive() {
    let attached = web(&[("scsi1", DATA)]);
    let restore_with = |drives: &[&str]| {
        let (node, _) = after(&[&attached, &format!("{attached}\n[PENDING]\ndelete: scsi1\n")]);
        start(&node);
        node.fake.world().processes.drives = drives.iter().map(ToString::to_string).collect();
        let output = run(&node, "restore 100");
        assert_eq!(node.read(GUEST), file(&attached));
        output
    };
    let output = restore_with(&["scsi0"]);
    assert!(!output.contains("In effect now"), "{output}");
    assert!(
        output.contains("Not confirmed by its process, but certain from its next start: scsi1.")
    );
    assert!(restore_with(&["scsi0", "scsi1"]).contains("In effect now: scsi1."));
}

#[test]
fn a_running_guest_is_changed_through_qm_and_the_rest_is_pending() {
    let wrong_tag = NET.replace("tag=10", "tag=20");
    let wrong =
        web(&[("memory", "64"), ("net0", &wrong_tag), ("net1", "virtio=BC:24:11:00:00:02")]);
    for path in [GUEST, ON_N2] {
        let mut node = Node::new();
        node.save(path, &web(&[]));
        node.save(path, &wrong);
        if path == GUEST {
            start(&node);
        } else {
            node.start_on_n2();
        }
        let output = run(&node, "restore 100");
        let expected = web(&[("memory", "64")]) + "\n[PENDING]\nmemory: 512\n";
        assert_eq!(node.read(path), file(&expected), "{output}");
        assert_eq!(hot_plugged(&node), ["net0", "net1"]);
        for part in [
            &format!("  - net0: {wrong_tag}\n  + net0: {NET}\n"),
            "In effect now: net0, net1.",
            "Waiting for its next start: memory.",
        ] {
            assert!(output.contains(part), "{output}");
        }
    }
}

#[test]
fn a_change_that_qm_refuses_stays_pending_and_is_an_error() {
    let (node, _) = after(&[&web(&[]), &web(&[("net0", "")])]);
    start(&node);
    node.fake.world().processes.refuses_changes = true;
    let output = run(&node, "restore 100");
    let expected = web(&[("net0", "")]) + &format!("\n[PENDING]\nnet0: {NET}\n");
    assert_eq!(node.read(GUEST), file(&expected), "{output}");
    assert!(output.contains("error: ") && output.contains("`qm set 100 --net0="), "{output}");
}

#[test]
fn a_guest_that_starts_while_the_question_is_open_is_not_edited_as_a_stopped_one() {
    let (node, _) = after(&[&web(&[]), &web(&[("memory", "64")])]);
    let output = super::run_asking(&node, "restore 100", &mut |_| {
        start(&node);
        Ok(true)
    });
    assert_eq!(node.read(GUEST), file(&web(&[("memory", "64")])), "{output}");
}

#[test]
fn a_hot_plugged_disk_stays_and_a_detached_one_is_attached_again() {
    let attached = web(&[("scsi1", DATA)]);
    let (node, _) = after(&[&web(&[]), &attached]);
    start(&node);
    let output = run(&node, "restore 100");
    assert_eq!(node.read(GUEST), file(&attached), "{output}");

    let grown = web(&[("scsi1", &DATA.replace("1G", "2G"))]);
    let (node, then) = after(&[&attached, &grown, &web(&[("unused0", "nas:vm-100-disk-1")])]);
    start(&node);
    let output = run(&node, &format!("restore 100 --at {then}"));
    assert_eq!(node.read(GUEST), file(&grown), "{output}");
    assert_eq!(hot_plugged(&node), ["scsi1"]);
}

#[test]
fn a_volume_that_is_gone_outdated_or_another_one_is_not_attached() {
    let unused = web(&[("unused0", "nas:vm-100-disk-1")]);
    let moved = web(&[("scsi1", "ssd:vm-100-disk-1"), ("unused0", "nas:vm-100-disk-1")]);
    let both_unused = web(&[("unused0", "nas:vm-100-disk-1"), ("unused1", "ssd:vm-100-disk-1")]);
    for later in [
        vec![&unused, &web(&[])],
        vec![&unused, &web(&[]), &unused],
        vec![&moved, &both_unused],
        vec![&both_unused],
        vec![&web(&[("scsi2", DATA)])],
    ] {
        let (mut node, then) = after(&[&web(&[("scsi1", DATA)])]);
        for text in &later {
            node.save(GUEST, text);
        }
        let output = run(&node, &format!("restore 100 --at {then}"));
        assert_eq!(node.read(GUEST), file(later.last().unwrap()), "{output}");
        assert!(output.contains("scsi1 does not get nas:vm-100-disk-1 back"), "{output}");
    }
}

#[test]
fn options_of_a_disk_and_an_iso_image_are_settings() {
    let iso = ("ide2", "local:iso/a.iso,media=cdrom");
    let now = [("ide2", "none,media=cdrom"), ("scsi0", "local:vm-100-disk-0,backup=0,size=8G")];
    let (node, _) = after(&[&web(&[iso]), &web(&now)]);
    let output = run(&node, "restore 100");
    let expected = web(&[iso, ("scsi0", "local:vm-100-disk-0,size=8G")]);
    assert_eq!(node.read(GUEST), file(&expected), "{output}");
}

#[test]
fn a_setting_that_is_not_known_to_be_safe_stays_and_is_named() {
    let in_other_slot = [("boot", "order=sata0"), ("sata0", "local:vm-100-disk-0"), ("scsi0", "")];
    for (changes, named) in [
        (&[("template", "1")][..], "template"),
        (&[("args", "-drive file=/x")], "args"),
        (&[("ide0", "nas:vm-100-cloudinit,media=cdrom")], "ide0"),
        (&in_other_slot, "boot"),
    ] {
        let (node, _) = after(&[&web(&[]), &web(changes)]);
        let output = run(&node, "restore 100");
        assert_eq!(node.read(GUEST), file(&web(changes)), "{output}");
        assert!(output.contains(&format!("Left alone: guest 100 (web): {named} ")), "{output}");
    }
}

#[test]
fn an_edit_and_its_later_application_are_one_change() {
    let pending = web(&[]) + "\n[PENDING]\nmemory: 64\n";
    let (node, _) = after(&[&web(&[]), &pending, &web(&[("memory", "64")])]);
    run(&node, "restore 100");
    assert_eq!(node.read(GUEST), file(&web(&[])));

    let user = |name| web(&[("ciuser", name)]);
    let not_in_image = user("wrong") + "\n[special:cloudinit]\nciuser: right\n";
    let (node, _) = after(&[&user("right"), &not_in_image, &user("wrong")]);
    run(&node, "restore 100");
    assert_eq!(node.read(GUEST), file(&user("right")));

    let (node, _) = after(&[&web(&[]), &pending]);
    start(&node);
    run(&node, "restore 100");
    assert_eq!(node.read(GUEST), file(&web(&[])));
}

#[test]
fn a_containers_pending_changes_have_a_section_of_their_own() {
    let path = "nodes/n2/lxc/100.conf";
    let mut node = Node::new();
    node.save(path, "features: nesting=1\nhostname: ct\n");
    node.save(path, "hostname: ct\n\n[snap]\nhostname: ct\n");
    node.fake.world().processes.elsewhere.clear();
    node.fake.world().processes.refuses_changes = true;
    let output = run(&node, "restore 100");
    let expected = "hostname: ct\n\n[pve:pending]\nfeatures: nesting=1\n\n[snap]\nhostname: ct\n";
    assert_eq!(node.read(path), file(expected), "{output}");
}

#[test]
fn a_lost_write_gives_back_settings_and_stays_open_while_its_volumes_differ() {
    let (mut node, _) = after(&[&web(&[])]);
    start(&node);
    let report = node.lose(|node| node.write(GUEST, &web(&[("memory", "64")])), &[]);
    node.repair(&ids(&report), &[].into()).unwrap();
    assert_eq!(node.read(GUEST), file(&(web(&[]) + "\n[PENDING]\nmemory: 64\n")));
    assert_eq!(node.poll().lost, []);

    let (mut node, _) = after(&[&web(&[])]);
    let report = node.lose(|node| node.write(GUEST, &web(&MOVED)), &[]);
    let refusal = node.repair(&[].into(), &ids(&report)).unwrap_err().to_string();
    assert!(refusal.contains("--whole-file"), "{refusal}");
    assert!(answer(&node, "restore --lost", false).contains("--whole-file"));
    assert_eq!(node.read(GUEST), file(&web(&[])));
    assert_eq!(node.poll().lost.len(), 1);
    run(&node, "restore 100 --lost --whole-file");
    assert_ne!(node.read(GUEST), Content::Absent);
    assert_eq!(node.poll().lost, []);
}

#[test]
fn a_lost_disk_move_waits_for_a_decision() {
    let (mut node, _) = after(&[&web(&[])]);
    let report = node.lose(|node| node.write(GUEST, &web(&[("cores", "2"), MOVED[0]])), &[]);
    assert_eq!(report.lost[0].conflict, Some(Conflict::BothChanged));
    let output = answer(&node, "restore 100 --lost --whole-file", false);
    assert!(!output.contains("lacks all that the guest has written"), "{output}");
}

#[test]
fn a_disk_that_stays_keeps_its_place_in_the_boot_order() {
    let detached = web(&[("boot", ""), ("scsi0", ""), ("unused0", "local:vm-100-disk-0")]);
    let attached = web(&[("boot", "order=sata0"), ("sata0", "local:vm-100-disk-0"), ("scsi0", "")]);
    let (node, _) = after(&[&web(&[]), &detached, &attached]);
    let output = run(&node, "restore 100");
    assert_eq!(node.read(GUEST), file(&attached), "{output}");
}

#[test]
fn a_configuration_returns_to_the_node_on_which_its_guest_runs_without_it() {
    let (mut node, on_n1) = after(&[&web(&[])]);
    node.migrate(GUEST, ON_N2, &web(&MOVED));
    let on_n2 = node.save("jobs.cfg", "");
    node.start_on_n2();
    node.delete(ON_N2);
    node.save(GUEST, &web(&[("cores", "2")]));
    let output = run(&node, &format!("restore 100 --at {on_n1}"));
    assert!(output.contains("runs on n2 without its configuration"), "{output}");
    let output = run(&node, &format!("restore 100 --at {on_n2}"));
    let files = [GUEST, ON_N2].map(|path| node.read(path));
    assert_eq!(files, [Content::Absent, file(&web(&MOVED))], "{output}");
}
