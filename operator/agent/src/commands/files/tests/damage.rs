//! A configuration or the history's own file is damaged.

use std::fs;

use super::guests::vm;
use super::run;
use crate::history::recorder::Recorder;
use crate::history::tests::{GUEST, Node, file};

#[test]
fn a_version_that_the_disk_has_altered_is_named_and_never_restored() {
    for (path, target) in [("storage.cfg", "storage.cfg"), (GUEST, "100")] {
        let mut node = Node::new();
        for memory in [1111, 2222, 3333] {
            node.save(path, &vm("web", memory));
        }
        let mut bytes = fs::read(node.path()).unwrap();
        let at = bytes.windows(12).position(|it| it == b"memory: 2222").unwrap();
        bytes[at + 8] = b'9';
        fs::write(node.path(), bytes).unwrap();
        node.recorder = Recorder::default();
        assert_eq!(node.poll().failure, None);

        let refused = run(&node, &format!("restore {target}"));
        assert!(refused.contains("is damaged on this node's disk"), "{refused}");
        assert_eq!(node.read(path), file(&vm("web", 3333)));
        assert!(run(&node, &format!("log {target}")).contains("(damaged)"));
        let intact = node.store().newest_id().unwrap() - 2;
        run(&node, &format!("restore {target} --version {intact}"));
        assert_eq!(node.read(path), file(&vm("web", 1111)));
    }
}

#[test]
fn an_empty_file_is_a_lost_history_and_no_new_one() {
    let mut node = Node::new();
    assert_eq!(node.problems(), "");
    fs::write(node.path(), "").unwrap();
    node.save("storage.cfg", "dir: other\n");
    assert!(node.problems().contains("Its file was empty at"));
    assert!(run(&node, "status").contains("history.db was empty at"));
    assert!(run(&node, "log storage.cfg").contains("present"));
}

/// A guest's file in the order in which Proxmox VE writes it.
fn with_snapshots(memory: u32, snapshots: &[&str]) -> String {
    let section = |parent: Option<&&str>| {
        let parent = parent.map(|name| format!("parent: {name}\n")).unwrap_or_default();
        format!(
            "memory: {memory}\nmeta: ctime=17\n{parent}scsi0: nas:vm-100-disk-0\nsmbios1: uuid=ab\nvmgenid: cd\n"
        )
    };
    let mut text = section(snapshots.last());
    for (at, name) in snapshots.iter().enumerate() {
        text.extend([format!("\n[{name}]\n"), section(snapshots[..at].last())]);
    }
    text
}

#[test]
fn a_file_that_is_cut_off_anywhere_returns_whole_and_with_its_last_edit() {
    let whole = with_snapshots(128, &["a", "b"]);
    for length in 0..whole.len() - 1 {
        let mut node = Node::new();
        for text in [&with_snapshots(32, &["a", "b"]), &whole, &whole[..length]] {
            node.write(GUEST, text);
            node.poll();
        }
        let output = run(&node, "restore 100");
        assert_eq!(node.read(GUEST), file(&whole), "{}: {output}", &whole[..length]);
    }
}

#[test]
fn a_file_that_is_cut_in_its_last_line_and_then_emptied_returns_whole() {
    let whole = with_snapshots(128, &[]);
    for lengths in [&[whole.len() - 2][..], &[whole.len() - 2, 0]] {
        let mut node = Node::new();
        node.save(GUEST, &whole);
        for length in lengths {
            node.save(GUEST, &whole[..*length]);
        }
        let output = run(&node, "restore 100");
        assert_eq!(node.read(GUEST), file(&whole), "{lengths:?}: {output}");
    }
}
