//! A history says what it does not know.

use super::guests::vm;
use super::run;
use crate::history::recorder::Recorder;
use crate::history::tests::{DAY_MS, GUEST, Node, file};
use crate::ports::Content;

#[test]
fn a_version_that_has_expired_is_not_taken_for_a_missing_file() {
    for (path, target) in [("storage.cfg", "storage.cfg"), (GUEST, "100"), (GUEST, "/etc/pve")] {
        let mut node = Node::new();
        node.save(path, &vm("web", 1));
        node.save(path, &vm("web", 2));
        node.fake.world().millis += 31 * DAY_MS;
        node.poll();
        let output = run(&node, &format!("restore {target} --delete"));
        assert!(output.contains("has expired") && output.contains("error"), "{output}");
        assert_eq!(node.read(path), file(&vm("web", 2)));
    }
}

#[test]
fn a_history_with_a_gap_names_a_node_that_has_none() {
    let mut node = Node::new();
    node.save(GUEST, &vm("web", 1));
    for memory in [2, 3] {
        node.fake.world().millis += 20_000;
        node.write(GUEST, &vm("web", memory));
    }
    node.delete(GUEST);
    node.poll();
    let output = run(&node, "restore 100");
    assert!(output.contains("has a gap") && output.contains("restore 100` on n2"), "{output}");
    assert_eq!(node.read(GUEST), Content::Absent);
    assert!(run(&node, "status").contains("Gap "));
    node.fake.world().processes.elsewhere.clear();
    let output = run(&node, "restore 100");
    let offer = output.split("`pvecmctl files ").nth(1).unwrap().split('`').next().unwrap();
    assert!(run(&node, offer).contains("may run on n2"), "{output}");
    node.fake.world().processes.elsewhere.insert("n2".to_owned(), [].into());
    run(&node, offer);
    assert_eq!(node.read(GUEST), file(&vm("web", 1)));
}

/// Boots the node after an idle minute. Its agent has one look before the guest is deleted.
fn restore_right_after_a_boot(node: &mut Node) -> String {
    node.fake.world().millis += 60_000;
    node.fake.world().processes.notes.clear();
    node.recorder = Recorder::default();
    node.poll();
    node.delete(GUEST);
    run(node, "restore 100")
}

#[test]
fn a_new_history_has_no_gap() {
    let mut node = Node::new();
    node.save(GUEST, &vm("web", 1));
    node.fake.world().history.directory = None;
    let output = restore_right_after_a_boot(&mut node);
    assert_eq!(node.read(GUEST), file(&vm("web", 1)), "{output}");
}

#[test]
fn a_host_in_no_cluster_has_no_gap_after_its_first_look() {
    let mut node = Node::new();
    node.delete("corosync.conf");
    node.save(GUEST, &vm("web", 1));
    let output = restore_right_after_a_boot(&mut node);
    assert_eq!(node.read(GUEST), file(&vm("web", 1)), "{output}");
}

#[test]
fn a_member_has_a_gap_until_it_has_got_the_database_of_the_others() {
    let mut node = Node::new();
    node.save(GUEST, &vm("web", 1));
    let output = restore_right_after_a_boot(&mut node);
    assert!(output.contains("has a gap"), "{output}");
}
