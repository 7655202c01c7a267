//! Computes how many more nodes may fail in a cluster's current state.

use std::collections::BTreeSet;

use super::event::Event;
use super::outcome::Outcome;
use super::vote_model::VoteModel;
use crate::ids::NodeId;

/// The current state of a cluster, as its quorate partition reports it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Standing {
    /// The current members.
    pub members: BTreeSet<NodeId>,
    /// Whether the QDevice's votes are counted.
    pub has_device: bool,
    /// The total votes.
    pub present: u64,
    /// The expected votes.
    pub expected: u64,
    /// The votes needed for quorum.
    pub needed: u64,
}

/// The number of further nodes that may fail, in the worst case, while all remaining nodes keep
/// quorum.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Margin {
    /// The number of nodes that may fail with the QDevice in its current state.
    pub nodes: usize,
    /// The number of nodes that may fail if the QDevice's votes are also lost. `None` if there is
    /// no QDevice.
    pub without_device: Option<usize>,
}

impl Margin {
    /// Predicts how many more nodes may fail. Returns `None` if the running vote counts do not
    /// match the file, for example after `pvecm expected`.
    pub fn of(model: &VoteModel, now: &Standing) -> Option<Self> {
        let is_lost = !now.has_device;
        if !matches_model(model, now) {
            return None;
        }
        let without_device = model.device().map(|_| survived(model, now, true));
        Some(Self { nodes: survived(model, now, is_lost), without_device })
    }
}

/// Whether the model's vote counts match the running ones.
fn matches_model(model: &VoteModel, now: &Standing) -> bool {
    let event = lost(model, now, &[], !now.has_device);
    let Ok(outcome) = Outcome::of(model, &event) else { return false };
    let same = |part: &super::Part| {
        let present = part.members.iter().all(|member| member.present == now.present);
        present && part.expected == now.expected && part.needed == now.needed
    };
    matches!(&outcome.parts[..], [part] if same(part))
}

/// Returns the largest number of nodes that may fail, whichever nodes they are.
fn survived(model: &VoteModel, now: &Standing, witness_lost: bool) -> usize {
    let survives = |failed: &[NodeId]| {
        let event = lost(model, now, failed, witness_lost);
        Outcome::of(model, &event).is_ok_and(|outcome| outcome.is_survived())
    };
    let all = |count: usize| choices(model, now, count).iter().all(|failed| survives(failed));
    (0..now.members.len()).take_while(|count| all(*count)).count().saturating_sub(1)
}

/// Returns the worst sets of `count` members to lose: those with the most votes, plus a variant
/// with each tie-breaking node.
/// No other property distinguishes nodes, and trying all subsets of 16 nodes would take 0.1 s.
fn choices(model: &VoteModel, now: &Standing, count: usize) -> Vec<Vec<NodeId>> {
    let online = model.nodes.iter().filter(|node| now.members.contains(&node.id));
    let mut online: Vec<_> = online.map(|node| (node.votes, node.id)).collect();
    online.sort_unstable_by(|one, other| other.cmp(one));
    let with = |first: Option<NodeId>| {
        let others = online.iter().map(|(_, id)| *id).filter(|id| Some(*id) != first);
        first.into_iter().chain(others).take(count).collect()
    };
    let decisive = model.decisive_nodes().filter(|id| now.members.contains(id)).map(Some);
    decisive.chain([None]).map(with).collect()
}

fn lost(model: &VoteModel, now: &Standing, failed: &[NodeId], witness_lost: bool) -> Event {
    let absent = model.ids().into_iter().filter(|id| !now.members.contains(id));
    let lost = absent.chain(failed.iter().copied()).collect();
    Event { lost, witness_lost, ..Event::default() }
}
