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

#[test]
fn a_file_that_is_cut_off_among_its_snapshots_returns_whole() {
    let own = vm("web", 1024);
    let whole =
        format!("{own}parent: c\n\n[a]\n{own}\n[b]\n{own}parent: a\n\n[c]\n{own}parent: b\n");
    let second = whole.find("[b]").unwrap();
    for lengths in [&[second][..], &[second + 9], &[whole.len() - 20], &[second, 0]] {
        let mut node = Node::new();
        node.save(GUEST, &whole);
        for length in lengths {
            node.save(GUEST, &whole[..*length]);
        }
        let output = run(&node, "restore 100");
        assert_eq!(node.read(GUEST), file(&whole), "{lengths:?}: {output}");
    }
}
