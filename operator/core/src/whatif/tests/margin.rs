use std::collections::BTreeSet;

use super::super::{Event, Margin, Outcome, Standing};
use super::{FFSPLIT, LMS, ONES, model};

/// Returns the state that the daemons report when only the first `online` nodes are up.
fn standing(votes: &[u64], quorum: &str, online: usize, has_device: bool) -> Standing {
    let all = model(votes, quorum);
    let members: BTreeSet<_> = all.nodes().iter().take(online).map(|node| node.id).collect();
    let device = all.device().map_or(0, |device| device.votes);
    let present = votes[..online].iter().sum::<u64>() + if has_device { device } else { 0 };
    let expected = votes.iter().sum::<u64>() + device;
    Standing { members, has_device, present, expected, needed: expected / 2 + 1 }
}

/// Returns how many more nodes may fail, with and without the QDevice.
fn margin(votes: &[u64], quorum: &str, online: usize, has_device: bool) -> (usize, Option<usize>) {
    let now = standing(votes, quorum, online, has_device);
    let margin = Margin::of(&model(votes, quorum), &now).unwrap();
    (margin.nodes, margin.without_device)
}

#[test]
fn a_qdevice_raises_the_margin_while_it_votes() {
    let all = |nodes: usize, quorum| margin(&ONES[..nodes], quorum, nodes, !quorum.is_empty());
    assert_eq!([1, 2, 3, 4, 5].map(|nodes| all(nodes, "").0), [0, 0, 1, 1, 2]);
    assert_eq!(all(3, "").1, None);
    assert_eq!(
        [2, 4, 6].map(|nodes| all(nodes, FFSPLIT)),
        [(1, Some(0)), (2, Some(1)), (3, Some(2))]
    );
    assert_eq!([2, 3, 5].map(|nodes| all(nodes, LMS)), [(1, Some(0)), (2, Some(0)), (4, Some(0))]);
}

#[test]
fn counts_offline_nodes_and_a_non_voting_qdevice_as_failed() {
    assert_eq!(margin(&ONES[..4], FFSPLIT, 3, true), (1, Some(0)));
    assert_eq!(margin(&ONES[..4], FFSPLIT, 4, false), (1, Some(1)));
    assert_eq!(margin(&ONES[..5], "", 3, false), (0, None));
}

/// An administrator may expect to survive two failures, but that depends on which nodes fail.
#[test]
fn the_margin_assumes_the_worst_failures() {
    assert_eq!(margin(&ONES[..4], "auto_tie_breaker: 1;", 4, false), (1, None));
    assert_eq!(margin(&[3, 1, 1], "", 3, false), (0, None));
}

/// Whether the remaining nodes keep quorum after any `several` nodes fail.
fn survives_any(several: u32, votes: &[u64], quorum: &str) -> bool {
    let all = model(votes, quorum);
    let ids: Vec<_> = all.nodes().iter().map(|node| node.id).collect();
    (0..1_u32 << ids.len()).filter(|mask| mask.count_ones() == several).all(|mask| {
        let failed = ids.iter().zip(0..).filter(|(_, at)| mask >> at & 1 == 1);
        let lost = failed.map(|(id, _)| *id).collect();
        Outcome::of(&all, &Event { lost, ..Event::default() }).unwrap().is_survived()
    })
}

#[test]
fn the_margin_matches_an_exhaustive_search() {
    let rules = [
        "",
        "last_man_standing: 1;",
        "auto_tie_breaker: 1;",
        "auto_tie_breaker: 1;auto_tie_breaker_node: highest;",
        "auto_tie_breaker: 1;auto_tie_breaker_node: 3 2;",
        "auto_tie_breaker: 1;last_man_standing: 1;wait_for_all: 1;",
        FFSPLIT,
        LMS,
    ];
    let clusters: [&[u64]; 8] = [
        &[1, 1],
        &[1, 1, 1],
        &[1, 1, 1, 1],
        &[1, 1, 1, 1, 1, 1, 1],
        &[2, 1, 1],
        &[1, 1, 2, 1, 2],
        &[1, 3, 1, 2, 1],
        &[1, 1, 1, 1, 2, 2],
    ];
    for (votes, quorum) in clusters.iter().flat_map(|votes| rules.map(|rule| (*votes, rule))) {
        // With unequal votes, a QDevice needs a different configuration.
        if quorum.contains("device") && votes.iter().any(|votes| *votes != 1) {
            continue;
        }
        let (predicted, _) = margin(votes, quorum, votes.len(), quorum.contains("device"));
        let count = u32::try_from(votes.len()).unwrap();
        let actual = (1..count).take_while(|several| survives_any(*several, votes, quorum)).count();
        assert_eq!(predicted, actual, "{votes:?} {quorum}");
    }
}

#[test]
fn nodes_with_the_most_votes_fail_first_in_large_clusters() {
    assert_eq!(margin(&[1; 17], "", 17, false), (8, None));
    assert_eq!(margin(&[&[5; 1][..], &[1; 16]].concat(), "", 17, false), (6, None));
    assert_eq!(margin(&[1; 16], FFSPLIT, 16, true), (8, Some(7)));
}

/// `pvecm expected` sets a number that is not in the file.
#[test]
fn predicts_nothing_if_running_votes_differ_from_the_file() {
    let predicted = |edit: fn(&mut Standing)| {
        let mut now = standing(&ONES[..3], "", 3, false);
        edit(&mut now);
        Margin::of(&model(&ONES[..3], ""), &now)
    };
    assert!(predicted(|_| {}).is_some());
    assert_eq!(predicted(|now| now.expected = 1), None);
    assert_eq!(predicted(|now| now.present = 2), None);
    assert_eq!(predicted(|now| now.needed = 1), None);
}
