//! A stopped guest that has vanished with an older database or with the directories of all nodes.

use super::{GUEST, Node, file, found, ids};
use crate::history::recorder::Recorder;
use crate::ports::{Content, FileHistory as _};
use crate::testing::Database;

const OF_N2: &str = "nodes/n2/qemu-server/200.conf";
const DIRECTORIES: [&str; 4] =
    ["nodes/n1/qemu-server", "nodes/n1", "nodes/n2/qemu-server", "nodes/n2"];

/// A member with two guests, and a backup of its database from before guest 100.
fn with_backup() -> (Node, Database) {
    let mut node = Node::new();
    create_directories(&node);
    node.write("nodes/n1/pve-ssl.key", "key");
    node.write(OF_N2, "theirs");
    node.write("user.cfg", "");
    node.write("nodes/n1/lrm_status", "");
    let backup = node.database();
    node.write(GUEST, "own");
    node.write("firewall/100.fw", "rules");
    node.write("nodes/n1/lrm_status", "");
    node.poll();
    (node, backup)
}

fn create_directories(node: &Node) {
    for path in DIRECTORIES {
        node.fake.write_path(path, &Content::Directory).unwrap();
    }
}

fn leave(node: &mut Node) {
    node.fake.world().corosync_runs = false;
    node.delete("corosync.conf");
    node.poll();
}

fn assert_comes_back(node: &mut Node, headline: &str) {
    let problems = node.problems();
    assert!(problems.starts_with(headline), "{problems}");
    assert!(problems.contains("the configuration of guest 100."), "{problems}");
    assert!(problems.ends_with("files restore --lost` on n1"), "{problems}");
    let report = node.poll();
    assert_eq!(found(&report), [("guest 100".to_owned(), None)]);
    node.fake.world().corosync_runs = true;
    node.repair(&ids(&report), &[].into()).unwrap();
    assert_eq!(node.read(GUEST), file("own"));
    assert_eq!(node.problems(), "");
}

#[test]
fn a_guest_that_an_older_database_on_all_nodes_lacks_is_reported() {
    for (file_name, later_writes) in [("", 0), ("copy", 0), ("", 20)] {
        let (mut node, backup) = with_backup();
        node.set_database(backup.in_file(file_name));
        (0..later_writes).for_each(|_| node.write("nodes/n2/lrm_status", ""));
        node.recorder = Recorder::default();
        node.set_peer(true);
        assert_comes_back(&mut node, "/etc/pve has gone back to an older state");
        assert_eq!(node.read("firewall/100.fw"), file("rules"));
    }
}

#[test]
fn a_guest_that_an_older_database_of_a_standalone_host_lacks_is_reported() {
    let (mut node, mut backup) = with_backup();
    leave(&mut node);
    backup.write("corosync.conf", Content::Absent, 0, 0);
    node.set_database(backup);
    assert_comes_back(&mut node, "/etc/pve has gone back to an older state");
}

#[test]
fn a_host_that_leaves_and_deletes_all_nodes_is_offered_only_its_own_guests() {
    for recreates in [false, true] {
        let (mut node, _) = with_backup();
        leave(&mut node);
        for path in [GUEST, OF_N2, "nodes/n1/pve-ssl.key"].into_iter().chain(DIRECTORIES) {
            node.delete(path);
        }
        // `pvecm updatecerts` may follow before the next look.
        if recreates {
            create_directories(&node);
        }
        assert_comes_back(&mut node, "/etc/pve/nodes/n1");
    }
}

#[test]
fn a_destroyed_guest_is_not_reported() {
    let (mut node, backup) = with_backup();
    let mut destroyed_by_the_winner = with_backup().0;
    let report = destroyed_by_the_winner.lose(|node| node.write("storage.cfg", ""), &[(GUEST, "")]);
    assert_eq!(found(&report), [("/etc/pve/storage.cfg".to_owned(), None)]);

    node.delete(GUEST);
    node.poll();
    node.write("nodes/n1/lrm_status", "");
    node.set_database(backup);
    node.delete(OF_N2);
    node.write("nodes/n1/pve-ssl.key", "new");
    assert_eq!(node.set_peer(true).lost, []);
}

#[test]
fn a_separation_and_a_destruction_after_it_are_not_reported() {
    let (mut node, _) = with_backup();
    leave(&mut node);
    for path in [OF_N2, "nodes/n2/qemu-server", "nodes/n2", GUEST] {
        node.delete(path);
    }
    assert_eq!(node.problems(), "");
}

#[test]
fn the_database_of_a_removal_a_rebuild_or_a_failed_join_is_no_older_state() {
    let (_, backup) = with_backup();
    let mut before_the_join = backup.in_file("other");
    before_the_join.write("corosync.conf", Content::Absent, 0, 0);
    let mut rebuilt = Database::default().in_file("other");
    rebuilt.write("storage.cfg", file("new"), 0, 0);
    let emptied = rebuilt.clone();
    rebuilt.write("corosync.conf", file(super::CONF), 0, 0);
    for database in [before_the_join, emptied, rebuilt] {
        let (mut node, _) = with_backup();
        node.set_database(database);
        assert_eq!(node.set_peer(true).lost, []);
    }
}

#[test]
fn a_member_that_was_replaced_during_an_absence_is_not_reported() {
    let (mut node, _) = with_backup();
    node.fake.world().millis += super::DAY_MS;
    node.delete(OF_N2);
    create_directories(&node);
    assert_eq!(node.poll().lost, []);
}

#[test]
fn a_write_whose_number_an_older_database_uses_again_is_not_lost_in_a_later_split() {
    let (mut node, _) = with_backup();
    let backup = node.database();
    // After a pause of the agent, each of these writes may have come with a merge.
    node.fake.world().millis += 20_000;
    for text in ["first", "second"] {
        node.write("user.cfg", text);
        node.poll();
    }
    node.set_peer(true);
    node.set_database(backup);
    assert_eq!(node.set_peer(true).lost, []);
    let apart = r#"{"after": 0, "last": 1000, "writers": [2]}"#;
    node.heard.spans = vec![serde_json::from_str(apart).unwrap()];
    assert_eq!(node.poll().lost, []);
}
