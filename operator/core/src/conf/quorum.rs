//! Votequorum arithmetic: how many votes a partition needs, and which vote changes can never make
//! two partitions quorate.
//!
//! This module only handles numbers. The planner and the guards refuse a cluster whose `quorum`
//! section has more than the provider and a QDevice. [`crate::whatif`] models the other options.

use std::collections::BTreeMap;

use crate::ids::NodeId;

/// Votes per node, as a nodelist gives them.
pub type Votes = BTreeMap<NodeId, u32>;

/// The total votes of a nodelist. This is corosync's `expected_votes` unless that key is set.
pub fn expected(votes: &Votes) -> u64 {
    votes.values().copied().map(u64::from).sum()
}

/// The minimum number of votes that makes a partition quorate.
pub const fn needed(expected: u64) -> u64 {
    expected / 2 + 1
}

/// The effective expected votes once all nodes have been online. corosync raises a lower configured
/// value to the votes that it sees, including those of a QDevice that does not currently vote
/// (pve.md 5.3).
pub fn expected_in_force(configured: u64, seen_votes: u64) -> u64 {
    configured.max(seen_votes)
}

/// The minimum number of votes that makes a partition of `nodes` nodes quorate. With `two_node`,
/// one vote is enough for a partition of at most two nodes, in a cluster of any size.
pub const fn needed_by(nodes: usize, expected: u64, two_node: bool) -> u64 {
    if two_node && nodes <= 2 { 1 } else { needed(expected) }
}

/// Whether `present` of `expected` votes are quorate.
pub const fn is_quorate(present: u64, expected: u64) -> bool {
    present >= needed(expected)
}

/// Whether the nodes in both nodelists have quorum under the new one on their own. An added node
/// does not run yet, and a removed node no longer runs.
pub fn staying_are_quorate(old: &Votes, new: &Votes) -> bool {
    let staying = new.iter().filter(|(id, _)| old.contains_key(id));
    let present = staying.map(|(_, votes)| u64::from(*votes)).sum();
    is_quorate(present, expected(new))
}

/// The number of single votes by which two nodelists differ. An unlisted node has 0 votes.
pub fn distance(old: &Votes, new: &Votes) -> u64 {
    let of = |list: &Votes, id: &NodeId| u64::from(list.get(id).copied().unwrap_or(0));
    let gone = old.keys().filter(|id| !new.contains_key(id));
    new.keys().chain(gone).map(|id| of(old, id).abs_diff(of(new, id))).sum()
}

/// Whether every majority of the old list shares a node with every majority of the new one.
///
/// While a new configuration propagates, some hosts use the old nodelist and some the new one.
/// Lists that differ by at most one vote are safe, because two disjoint majorities would need more
/// votes than exist. The tests check this exhaustively.
pub fn majorities_meet(old: &Votes, new: &Votes) -> bool {
    distance(old, new) <= 1
}

/// Whether every partition that is quorate under the old nodelist with the QDevice's votes overlaps
/// every partition that is quorate under the new nodelist without them. `running` nodes are online,
/// and every node has one vote.
pub const fn parts_meet((old, of_device): (u64, u64), new: u64, running: u64) -> bool {
    let fewest = needed(old + of_device).saturating_sub(of_device);
    fewest + needed(new) > running
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(votes: &[u32]) -> Votes {
        (1..).zip(votes).map(|(id, votes)| (NodeId::try_from(id).unwrap(), *votes)).collect()
    }

    /// Every list of up to four nodes with zero to three votes each.
    fn lists() -> Vec<Vec<u32>> {
        let longer = |lists: Vec<Vec<u32>>| -> Vec<Vec<u32>> {
            let with = |l: &Vec<u32>, v| [l.clone(), vec![v]].concat();
            lists.iter().flat_map(|l| (0..=3).map(move |v| with(l, v))).collect()
        };
        let mut all = vec![vec![]];
        let mut last = all.clone();
        for _ in 0..4 {
            last = longer(last);
            all.extend(last.clone());
        }
        all
    }

    fn disjoint_majorities(old: &[u32], new: &[u32]) -> bool {
        let nodes = old.len().max(new.len());
        let votes_of = |votes: &[u32], part: usize| -> u64 {
            let inside = votes.iter().enumerate().filter(|(at, _)| part >> at & 1 == 1);
            inside.map(|(_, v)| u64::from(*v)).sum()
        };
        let all_nodes = (1 << nodes) - 1;
        (0..=all_nodes).any(|part| {
            is_quorate(votes_of(old, part), votes_of(old, all_nodes))
                && is_quorate(votes_of(new, all_nodes & !part), votes_of(new, all_nodes))
        })
    }

    #[test]
    fn the_needed_votes_are_more_than_half() {
        let needs = [(0, 1), (1, 1), (2, 2), (3, 2), (4, 3), (5, 3), (6, 4), (64, 33)];
        for (expected, votes) in needs {
            assert_eq!(needed(expected), votes, "of {expected}");
            assert!(is_quorate(votes, expected) && !is_quorate(votes - 1, expected));
        }
    }

    #[test]
    fn two_node_needs_one_vote_for_up_to_two_nodes_in_any_cluster() {
        assert_eq!([1, 2, 3].map(|nodes| needed_by(nodes, 4, true)), [1, 1, 3]);
        assert_eq!([1, 2, 3].map(|nodes| needed_by(nodes, 4, false)), [3, 3, 3]);
    }

    #[test]
    fn exactly_half_the_votes_are_not_quorate_for_any_even_number() {
        assert!((1..=1000).all(|half| !is_quorate(half, 2 * half)));
    }

    #[test]
    fn the_first_node_needs_two_votes_to_stay_quorate_when_a_second_is_added() {
        assert!(!staying_are_quorate(&list(&[1]), &list(&[1, 1])));
        assert!(staying_are_quorate(&list(&[2]), &list(&[2, 1])));
        assert!(staying_are_quorate(&list(&[1, 1]), &list(&[1, 1, 1])));
    }

    #[test]
    fn the_votes_of_a_removed_node_do_not_count() {
        assert!(!staying_are_quorate(&list(&[0, 1]), &list(&[0])));
        assert!(staying_are_quorate(&list(&[1, 1]), &list(&[1])));
    }

    #[test]
    fn the_distance_counts_single_votes_also_of_nodes_that_come_and_go() {
        assert_eq!(distance(&list(&[1, 1]), &list(&[1, 1])), 0);
        assert_eq!(distance(&list(&[1, 1]), &list(&[2, 1])), 1);
        assert_eq!(distance(&list(&[1, 2]), &list(&[2, 1])), 2);
        assert_eq!(distance(&list(&[1]), &list(&[1, 1])), 1);
        assert_eq!(distance(&list(&[1, 3]), &list(&[1])), 3);
    }

    #[test]
    fn lists_at_most_one_vote_apart_never_have_disjoint_majorities() {
        let mut checked = 0;
        for old in lists() {
            for new in lists() {
                if majorities_meet(&list(&old), &list(&new)) {
                    checked += 1;
                    assert!(!disjoint_majorities(&old, &new), "{old:?} -> {new:?}");
                }
            }
        }
        assert!(checked > 1000, "{checked}");
    }

    #[test]
    fn two_votes_at_once_can_give_both_halves_the_majority() {
        assert!(disjoint_majorities(&[1, 1, 1], &[1, 1, 3]));
        assert!(!majorities_meet(&list(&[1, 1, 1]), &list(&[1, 1, 3])));
    }

    /// While a configuration that removes a dead node and the QDevice propagates, one partition may
    /// still use the old one with the QDevice's votes, and another the new one.
    #[test]
    fn parts_meet_matches_an_exhaustive_search_for_split_brain() {
        let devices: [fn(u64) -> u64; 2] = [|_| 1, |nodes| nodes - 1];
        for (nodes, of_device) in (2..=9).flat_map(|n| devices.map(|device| (n, device(n)))) {
            for running in 1..nodes {
                let splits = |left: u64| {
                    let by_the_old = is_quorate(left + of_device, nodes + of_device);
                    by_the_old && is_quorate(running - left, nodes - 1)
                };
                let meet = parts_meet((nodes, of_device), nodes - 1, running);
                assert_eq!(meet, !(1..=running).any(splits), "{running} of {nodes}, {of_device}");
            }
        }
    }
}
