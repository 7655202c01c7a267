//! The page shows the cluster's history, and not that of a host that has yet to join.

use std::ops::Range;

use serde_json::{Value, json};

use super::{Setup, assert_has, fixture};

/// One change for each guest, the newest first. A guest's ID is also the time of its change.
fn changes(guests: Range<i64>, name: &str) -> Vec<Value> {
    let change = |guest: i64| {
        let time = jiff::Timestamp::from_second(1_700_000_000 + 60 * guest).unwrap();
        json!({"guest": guest, "name": name, "node": "n1", "kind": "Deleted", "time": time})
    };
    guests.rev().map(change).collect()
}

/// A cluster whose nodes have these histories.
fn cluster(histories: &[Vec<Value>]) -> Setup {
    let mut objects = fixture::objects(histories.len().try_into().unwrap(), 1);
    for (host, changes) in objects[2..].iter_mut().zip(histories) {
        host["status"]["health"] = json!({"guestChanges": changes});
    }
    Setup::new(objects)
}

#[track_caller]
fn assert_shows_only_the_cluster(setup: &Setup) {
    let text = setup.ui.get("guests?cluster=pve/prod").text();
    assert_has(&text, "200 (ours)");
    assert!(!text.contains("(theirs)"), "{text}");
}

#[test]
fn a_host_that_has_yet_to_join_has_no_history_of_the_cluster() {
    let setup = cluster(&[changes(100..120, "theirs"), changes(200..201, "ours")]);
    setup.edit("prod", |cluster| cluster["status"]["nodes"][0]["nodeId"] = Value::Null);
    assert_shows_only_the_cluster(&setup);
}

#[test]
fn a_reinstalled_node_does_not_shorten_the_history() {
    assert_shows_only_the_cluster(&cluster(&[
        changes(202..203, "ours"),
        changes(200..203, "ours"),
    ]));
}
