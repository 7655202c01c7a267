//! Votes that an interrupted change lent.

use super::*;

/// Who lent is asked, since a spec that leaves votes out never asks for them back.
#[test]
fn votes_that_were_lent_are_known_until_a_change_has_taken_them_back() {
    let text = |version: u64, votes: u32| {
        format!(
            "quorum {{\n  provider: corosync_votequorum\n}}\ntotem {{\n  version: 2\n  cluster_name: prod\n  \
             config_version: {version}\n}}\nnodelist {{\n  node {{\n    \
             name: n1\n    nodeid: 1\n    quorum_votes: {votes}\n    ring0_addr: 10.0.0.1\n  }}\n}}\n"
        )
    };
    let lent = |ends: &[(&[u32], &str, i64)]| {
        let change = |(number, (votes, outcome, released)): (i64, &(&[u32], &str, i64))| {
            let texts: Vec<String> = votes.iter().map(|votes| text(7, *votes)).collect();
            let texts: Vec<&str> = texts.iter().map(String::as_str).collect();
            ended(number, "u1", &texts, (outcome, *released))
        };
        let changes: Vec<PveChange> = (1..).zip(ends).map(change).collect();
        let in_force = text(7, 2);
        let report = reporting(&json!({
            "cluster": { "name": "prod", "uid": "u1" },
            "files": { "pmxcfs": { "version": 7, "digest": Digest::of(in_force.as_bytes()).to_string(), "text": in_force } },
            "quorum": { "quorate": true, "expectedVotes": 1, "totalVotes": 1, "quorumVotes": 1 },
        }));
        let changes: Vec<&PveChange> = changes.iter().collect();
        let view = observed([(&host("n1"), &report, true)], &changes, ("u1", NOW)).expect("a view");
        view.lent.get(&node(1)).copied().unwrap_or(0)
    };
    let (whole, broken) = ((&[2, 1][..], "Succeeded", 2), (&[2, 1][..], "Superseded", 1));
    assert_eq!(lent(&[whole]), 0);
    assert_eq!(lent(&[broken]), 1);
    assert_eq!(lent(&[(&[1, 2, 1], "Failed", 2)]), 1, "its text has stayed");
    assert_eq!(lent(&[broken, (&[2], "Succeeded", 1)]), 1, "a change of something else");
    assert_eq!(lent(&[broken, (&[1], "Superseded", 0)]), 1, "one that was not begun");
    assert_eq!(lent(&[broken, (&[1], "Succeeded", 1)]), 0);
    assert_eq!(lent(&[(&[2], "Succeeded", 1)]), 0, "wanted");
}
