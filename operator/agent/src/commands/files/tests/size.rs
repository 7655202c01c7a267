//! A history that has reached its bound, and a restore of many files.

use super::guests::vm;
use super::run;
use crate::history::tests::{DAY_MS, GUEST, Node, file};
use crate::ports::Content;

fn full() -> Node {
    let node = Node::new();
    node.configure(r#"{"maxSizeMiB": 1}"#);
    node
}

fn rewrite_often(node: &mut Node, path: &str, bytes: usize) {
    for round in 0..(2 << 20) / bytes {
        node.save(path, &format!("#{round:bytes$}\n{}", vm("busy", 1)));
    }
}

#[test]
fn a_busy_file_pushes_out_only_its_own_versions_and_the_history_says_so() {
    let mut node = full();
    node.save("storage.cfg", "dir: wrong\n");
    rewrite_often(&mut node, "busy", 50_000);
    run(&node, "restore storage.cfg");
    assert_eq!(node.read("storage.cfg"), file("dir: local\n"));
    assert!(node.problems().contains("/etc/pve/busy has lost its oldest versions"));
    assert!(run(&node, "status").contains("/etc/pve/busy goes back only to"));
    assert!(run(&node, "log busy").contains("lacks some versions"));
    let refused = run(&node, "restore /etc/pve --version 4 --delete");
    assert!(refused.contains("/etc/pve/busy has expired"), "{refused}");
    assert_ne!(node.read("busy"), Content::Absent);

    node.fake.world().millis += 31 * DAY_MS;
    assert_eq!(node.problems(), "");
}

#[test]
fn the_last_version_of_a_missing_guest_stays_although_it_is_the_largest() {
    let mut node = full();
    let large = format!("#{}\n{}", "x".repeat(600_000), vm("web", 1));
    node.save(GUEST, &large);
    node.delete(GUEST);
    rewrite_often(&mut node, "busy", 50_000);
    run(&node, "restore 100");
    assert!(node.read(GUEST) == file(&large));
}

#[test]
fn a_guest_whose_move_has_expired_is_not_taken_for_one_that_did_not_exist() {
    let mut node = full();
    let moved = "nodes/n2/qemu-server/100.conf";
    node.save(GUEST, &vm("busy", 1));
    node.delete(GUEST);
    node.save(moved, &vm("busy", 1));
    let after_move = node.store().newest_id().unwrap();
    rewrite_often(&mut node, moved, 50_000);
    let refused = run(&node, &format!("restore 100 --version {after_move} --delete"));
    assert!(refused.contains("has expired") && node.read(moved) != Content::Absent, "{refused}");
}

#[test]
fn a_restore_that_has_not_written_everything_is_completed_by_the_same_command() {
    let mut node = Node::new();
    let paths: Vec<_> = (100..110).map(|id| format!("nodes/n2/qemu-server/{id}.conf")).collect();
    for path in &paths {
        node.save(path, path);
    }
    for path in &paths {
        node.delete(path);
    }
    node.fake.world().history.refused.extend(paths[2..9].iter().cloned());
    let first = run(&node, "restore nodes/n2");
    assert!(first.contains("Restored 3 files") && first.contains("102.conf: refused"), "{first}");

    node.fake.world().history.refused.clear();
    let edited = format!("cores: 2\n{}", paths[0]);
    node.save(&paths[0], &edited);
    let second = run(&node, "restore nodes/n2");
    assert!(second.contains("This completes") && second.contains("Restored 7 files"), "{second}");
    assert!(paths[1..].iter().all(|path| node.read(path) == file(path)));
    assert_eq!(node.read(&paths[0]), file(&edited));
    assert!(!run(&node, "restore nodes/n2").contains("This completes"));
}
