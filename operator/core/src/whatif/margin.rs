//! How many further nodes may fail, from where a cluster stands now.

use std::collections::BTreeSet;

use super::event::Event;
use super::outcome::Outcome;
use super::vote_model::VoteModel;
use crate::ids::NodeId;

/// Where a cluster stands, as its quorate part counts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Standing {
    /// The nodes that are there.
    pub members: BTreeSet<NodeId>,
    /// The device's votes are counted.
    pub has_device: bool,
    /// The votes that are there.
    pub present: u64,
    /// The votes that there would be with everybody there.
    pub expected: u64,
    /// The votes that are needed.
    pub needed: u64,
}

/// How many further nodes may fail, the worst first, before somebody who is left loses quorum.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Margin {
    /// With the device as it is now.
    pub nodes: usize,
    /// When the device's votes are gone as well; `None`: there is no device.
    pub without_device: Option<usize>,
}

impl Margin {
    /// Foretells it. `None` where the cluster does not stand as its file says it should: somebody told the daemons
    /// something else, and the file foretells nothing.
    #[must_use]
    pub fn of(electorate: &VoteModel, now: &Standing) -> Option<Self> {
        let is_lost = !now.has_device;
        if !stands(electorate, now) {
            return None;
        }
        let without_device = electorate.device().map(|_| survived(electorate, now, true));
        Some(Self { nodes: survived(electorate, now, is_lost), without_device })
    }
}

/// Whether the model has the votes that are counted.
fn stands(electorate: &VoteModel, now: &Standing) -> bool {
    let event = lost(electorate, now, &[], !now.has_device);
    let Ok(outcome) = Outcome::of(electorate, &event) else { return false };
    let same = |part: &super::Part| {
        let present = part.members.iter().all(|member| member.present == now.present);
        present && part.expected == now.expected && part.needed == now.needed
    };
    matches!(&outcome.parts[..], [part] if same(part))
}

/// So many nodes as may be lost whichever they are.
fn survived(electorate: &VoteModel, now: &Standing, witness_lost: bool) -> usize {
    let holds = |gone: &[NodeId]| {
        let event = lost(electorate, now, gone, witness_lost);
        Outcome::of(electorate, &event).is_ok_and(|outcome| outcome.is_survived())
    };
    let all = |several: usize| choices(electorate, now, several).iter().all(|gone| holds(gone));
    (0..now.members.len()).take_while(|several| all(*several)).count().saturating_sub(1)
}

/// The worst choices of so many that are there: those with the most votes, as they are and with each node that breaks a
/// tie. Nothing else tells nodes apart, and to go through all choices of sixteen takes a tenth of a second.
fn choices(electorate: &VoteModel, now: &Standing, several: usize) -> Vec<Vec<NodeId>> {
    let there = electorate.nodes.iter().filter(|node| now.members.contains(&node.id));
    let mut there: Vec<_> = there.map(|node| (node.votes, node.id)).collect();
    there.sort_unstable_by(|one, other| other.cmp(one));
    let with = |first: Option<NodeId>| {
        let others = there.iter().map(|(_, id)| *id).filter(|id| Some(*id) != first);
        first.into_iter().chain(others).take(several).collect()
    };
    let decisive = electorate.decisive_nodes().filter(|id| now.members.contains(id)).map(Some);
    decisive.chain([None]).map(with).collect()
}

fn lost(electorate: &VoteModel, now: &Standing, gone: &[NodeId], witness_lost: bool) -> Event {
    let absent = electorate.ids().into_iter().filter(|id| !now.members.contains(id));
    let lost = absent.chain(gone.iter().copied()).collect();
    Event { lost, witness_lost, ..Event::default() }
}
