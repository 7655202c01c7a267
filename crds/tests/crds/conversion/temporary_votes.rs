//! Temporary extra votes that an interrupted change left behind.

use super::*;

/// The extra votes must be found in the earlier changes, because a spec without `votes` would never
/// remove them.
#[test]
fn temporary_votes_are_tracked_until_a_change_removes_them() {
    let text = |version: u64, votes: u32| {
        format!(
            "quorum {{\n  provider: corosync_votequorum\n}}\ntotem {{\n  version: 2\n  \
             cluster_name: prod\n  config_version: {version}\n}}\nnodelist {{\n  node {{\n    \
             name: n1\n    nodeid: 1\n    quorum_votes: {votes}\n    ring0_addr: 10.0.0.1\n  \
             }}\n}}\n"
        )
    };
    let lent = |ends: &[(&[u32], &str, i64)]| {
        let change = |(number, (votes, outcome, released)): (i64, &(&[u32], &str, i64))| {
            let texts: Vec<String> = votes.iter().map(|votes| text(7, *votes)).collect();
            let texts: Vec<&str> = texts.iter().map(String::as_str).collect();
            ended(number, "u1", &texts, outcome, *released)
        };
        let changes: Vec<PveChange> = (1..).zip(ends).map(change).collect();
        let current = text(7, 2);
        let report = reporting(&json!({
            "hostname": "n1",
            "cluster": { "name": "prod", "uid": "u1" },
            "files": { "pmxcfs": { "version": 7, "text": current,
                "digest": Digest::of(current.as_bytes()).to_string() } },
            "quorum": { "quorate": true, "expectedVotes": 1, "totalVotes": 1, "quorumVotes": 1 },
        }));
        let changes: Vec<&PveChange> = changes.iter().collect();
        let view = observed([(&host("n1"), &report, true)], &changes, ("u1", NOW)).expect("a view");
        view.lent.get(&node(1)).copied().unwrap_or(0)
    };
    let whole = (&[2, 1][..], "Succeeded", 2);
    let broken = (&[2, 1][..], "Superseded", 1);
    assert_eq!(lent(&[whole]), 0);
    assert_eq!(lent(&[broken]), 1);
    assert_eq!(lent(&[(&[1, 2, 1], "Failed", 2)]), 1, "its configuration is still active");
    assert_eq!(lent(&[broken, (&[2], "Succeeded", 1)]), 1, "an unrelated change");
    assert_eq!(lent(&[broken, (&[1], "Superseded", 0)]), 1, "a change that never started");
    assert_eq!(lent(&[broken, (&[1], "Succeeded", 1)]), 0);
    assert_eq!(lent(&[(&[2], "Succeeded", 1)]), 0, "the spec requested them");
}

/// With its two votes, the loss of n1 would cost a cluster of three its quorum.
#[test]
fn the_last_node_of_two_still_owes_its_vote_when_another_is_added_by_hand() {
    let text = |nodes: &[u32]| {
        let entry = |id: &u32| {
            let votes = if *id == 1 { 2 } else { 1 };
            format!(
                "node {{\nname: n{id}\nnodeid: {id}\nquorum_votes: {votes}\nring0_addr: 10.0.0.{id}\n}}\n"
            )
        };
        format!(
            "quorum {{\nprovider: corosync_votequorum\n}}\ntotem {{\nversion: 2\ncluster_name: prod\n\
             config_version: 7\n}}\nnodelist {{\n{}}}\n",
            nodes.iter().map(entry).collect::<String>()
        )
    };
    let removal = ended(1, "u1", &[&text(&[1, 2]), &text(&[1])], "Succeeded", 2);
    let current = text(&[1, 3]);
    let report = reporting(&json!({
        "hostname": "n1",
        "cluster": { "name": "prod", "uid": "u1" },
        "files": { "pmxcfs": { "version": 7, "text": current,
            "digest": Digest::of(current.as_bytes()).to_string() } },
        "quorum": { "quorate": true, "expectedVotes": 3, "totalVotes": 3, "quorumVotes": 2 },
    }));
    let view = observed([(&host("n1"), &report, true)], &[&removal], ("u1", NOW)).expect("a view");
    assert_eq!(view.lent, [(node(1), 1)].into());
}
