//! A database that has not got the cluster's files yet has deleted nothing.

use super::{CONF, GUEST, Node, file, found};
use crate::history::recorder::Recorder;
use crate::history::store::Kind;
use crate::ports::Content;
use crate::testing::Database;

const OWN_FILES: [&str; 3] = [GUEST, "storage.cfg", "priv/pve-root-ca.key"];

/// What pmxcfs creates from /etc/corosync/corosync.conf, in three writes.
fn empty_database() -> Database {
    let mut database = Database::default().in_file("joined");
    (0..3).for_each(|_| database.write("corosync.conf", file(CONF), 0, 0));
    database
}

/// Its first rows have numbers that every other database has used too.
fn database_of_the_cluster() -> Database {
    let mut database = Database::default().in_file("joined");
    for path in OWN_FILES {
        database.write(path, file("theirs"), 2, 0);
    }
    database.write("corosync.conf", file(CONF), 2, 0);
    (0..50).for_each(|_| database.write("nodes/n2/lrm_status", file(""), 2, 0));
    database
}

/// A host that has left its cluster, and has files of its own.
fn standalone() -> Node {
    let mut node = Node::new();
    node.set_peer(false);
    node.delete("corosync.conf");
    for path in OWN_FILES {
        node.write(path, "own");
    }
    node.poll();
    node
}

#[test]
fn a_joining_database_that_stays_empty_has_deleted_nothing() {
    for (polls, restarts) in [(1, false), (8, false), (8, true)] {
        let mut node = standalone();
        node.set_database(empty_database());
        (0..polls).for_each(|_| drop(node.poll()));
        if restarts {
            node.recorder = Recorder::default();
        }
        node.set_database(database_of_the_cluster());
        assert_eq!(node.set_peer(true).lost, []);
        let versions = node.store().versions("storage.cfg").unwrap();
        assert!(versions.iter().all(|it| it.kind == Kind::File), "{versions:?}");
    }
}

#[test]
fn a_new_database_with_forced_quorum_loses_only_what_was_written_to_it() {
    for is_member in [false, true] {
        let mut node = standalone();
        if is_member {
            node.write("corosync.conf", CONF);
            node.poll();
        }
        node.set_database(empty_database());
        (0..20).for_each(|_| node.write("nodes/n1/lrm_status", ""));
        node.set_peer(false);
        node.write("nodes/n1/lxc/101.conf", "new");
        node.poll();
        node.set_database(database_of_the_cluster());
        assert_eq!(found(&node.set_peer(true)), [("guest 101".to_owned(), None)], "{is_member}");
    }
}

#[test]
fn a_file_that_one_merge_drops_and_the_next_brings_back_is_no_lost_deletion() {
    let mut node = Node::new();
    let mut own = None;
    let write = |node: &Node| {
        node.write("jobs.cfg", "own");
        own = Some(node.database());
    };
    assert_eq!(node.lose(write, &[]).lost.len(), 1);
    let mut third = own.unwrap();
    third.write("jobs.cfg", file("edited"), 3, 0);
    (0..99).for_each(|_| third.write("nodes/n3/lrm_status", file(""), 3, 0));
    node.fake.world().others = [3.try_into().unwrap()].into();
    node.set_database(third);
    node.poll();
    let losses = node.store().losses().unwrap();
    let mut lost = losses.iter().flat_map(|loss| &loss.versions);
    assert!(lost.all(|version| version.kind == Kind::File), "{losses:?}");
}

/// Release 85b297fa recorded the empty database, with its last write as the stamp of each deletion.
#[test]
fn the_false_lost_writes_that_a_release_stored_at_a_join_end() {
    let mut node = standalone();
    node.set_database(Database::default().in_file("joined"));
    node.poll();
    node.set_database(database_of_the_cluster());
    node.set_peer(true);
    let as_released = "UPDATE version SET number = 3, writer = 0 WHERE kind = 'deleted';
        INSERT INTO loss SELECT id, path, NULL FROM version WHERE kind = 'deleted'";
    node.store().0.execute_batch(as_released).unwrap();
    assert_eq!(Recorder::read_report(&node.fake.host()).lost, []);
    node.recorder = Recorder::default();
    assert_eq!(node.poll().lost, []);
    assert_ne!(node.read("storage.cfg"), Content::Absent);

    node.fake.world().millis += 31 * super::DAY_MS;
    (0..2).for_each(|_| drop(node.poll()));
    assert_eq!(node.store().versions("priv/pve-root-ca.key").unwrap().len(), 1, "they expire");
}
