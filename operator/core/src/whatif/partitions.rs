//! Enumerates the splits of a cluster into two partitions.

use std::collections::{BTreeMap, BTreeSet};

use super::event::{Event, Side};
use super::vote_model::VoteModel;
use crate::ids::NodeId;

/// Up to this number of nodes, every split is listed.
const EXHAUSTIVE_NODES: usize = 8;
/// The limit on the number of splits, which bounds the run time.
const MAX_SPLITS: usize = 1 << 15;

/// The splits into two partitions; `None` if there are too many.
///
/// In a large cluster, splits that differ only by interchangeable nodes are listed once.
pub(super) fn two_way_splits(model: &VoteModel) -> Option<impl Iterator<Item = Event>> {
    let groups = interchangeable_nodes(model);
    let count = groups.iter().try_fold(1_usize, |count, group| count.checked_mul(group.len() + 1));
    let count = count.filter(|count| *count <= MAX_SPLITS)?;
    let all = model.ids();
    Some((1..count).map(move |number| {
        let first = partition(&groups, number);
        let second = &all - &first;
        let parts = [first, second].map(|members| Side { members, reaches_witness: true });
        Event { parts: parts.into(), ..Event::default() }
    }))
}

/// Groups the nodes that no quorum rule distinguishes. The node with the highest ID is left out: it
/// is always in the second partition, so that no split is listed twice.
fn interchangeable_nodes(model: &VoteModel) -> Vec<Vec<NodeId>> {
    let nodes = model.nodes();
    let decisive: BTreeSet<NodeId> = model.decisive_nodes().collect();
    let mut groups: BTreeMap<(Option<NodeId>, u64), Vec<NodeId>> = BTreeMap::new();
    for node in &nodes[..nodes.len() - 1] {
        let is_distinct = nodes.len() <= EXHAUSTIVE_NODES || decisive.contains(&node.id);
        groups.entry((is_distinct.then_some(node.id), node.votes)).or_default().push(node.id);
    }
    groups.into_values().collect()
}

/// Decodes `number` into a partition. It has one digit per group of interchangeable nodes, which
/// says how many of them are in the partition.
fn partition(groups: &[Vec<NodeId>], mut number: usize) -> BTreeSet<NodeId> {
    let mut members = BTreeSet::new();
    for group in groups {
        let base = group.len() + 1;
        members.extend(&group[..number % base]);
        number /= base;
    }
    members
}
