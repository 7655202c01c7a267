//! Decides which partition gets the votes of the QDevice.

use std::collections::BTreeSet;

use super::event::Side;
use super::qdevice::{Algorithm, Device, Preferred};
use super::unclear::Unclear;
use super::vote_model::VoteModel;
use crate::ids::NodeId;

impl Device {
    /// Returns the nodes that get the QDevice's votes, once all nodes that reach QNetd have
    /// reported to it.
    pub(super) fn counted_by(
        &self,
        model: &VoteModel,
        sides: &[Side],
    ) -> Result<BTreeSet<NodeId>, Unclear> {
        if self.never_votes.is_some() {
            return Ok(BTreeSet::new());
        }
        let connected: Vec<&Side> = sides.iter().filter(|side| side.reaches_witness).collect();
        match self.algorithm {
            Algorithm::FfSplit => self.ffsplit_winner(model, &connected),
            Algorithm::Lms => Ok(self.lms_winner(&connected)),
        }
    }

    /// Applies ffsplit (`qnetd_algo_ffsplit_partition_cmp`). The partition with more than half of
    /// the nodes wins, or else the preferred one of two equal halves. Heuristics are assumed to
    /// pass on all nodes.
    fn ffsplit_winner(
        &self,
        all: &VoteModel,
        connected: &[&Side],
    ) -> Result<BTreeSet<NodeId>, Unclear> {
        let nodes = all.nodes.len();
        let has_half = |side: &&&Side| side.members.len() * 2 >= nodes + nodes % 2;
        match connected.iter().filter(has_half).copied().collect::<Vec<_>>()[..] {
            [] => Ok(BTreeSet::new()),
            [one] => Ok(one.members.clone()),
            [first, second, ..] => {
                let preferred = match self.preferred {
                    Preferred::Lowest => all.nodes.first().map(|node| node.id.get()),
                    Preferred::Highest => all.nodes.last().map(|node| node.id.get()),
                    Preferred::Node(id) => Some(id),
                };
                let has_preferred =
                    |side: &Side| side.members.iter().any(|id| Some(id.get()) == preferred);
                match [first, second].into_iter().find(|side| has_preferred(side)) {
                    Some(side) => Ok(side.members.clone()),
                    None => Err(Unclear::NotForetold {
                        key: "quorum.device.net.tie_breaker".to_owned(),
                        why: "it names no node in the nodelist, so the half whose \
                              corosync-qdevice connected first wins",
                    }),
                }
            }
        }
    }

    /// Applies lms (`do_lms_algorithm`). The partition with the most nodes that reach QNetd wins.
    fn lms_winner(&self, connected: &[&Side]) -> BTreeSet<NodeId> {
        let most = connected.iter().map(|side| side.members.len()).max().unwrap_or_default();
        let largest: Vec<_> = connected.iter().filter(|side| side.members.len() == most).collect();
        if let [one] = largest[..] {
            return one.members.clone();
        }
        let ids = connected.iter().flat_map(|side| side.members.iter().copied());
        // The preferred node's partition wins, even if it is smaller than the tied ones.
        let part_of = |id: Option<NodeId>| {
            let side =
                connected.iter().find(|side| id.is_some_and(|id| side.members.contains(&id)));
            side.map(|side| side.members.clone()).unwrap_or_default()
        };
        match self.preferred {
            Preferred::Lowest => part_of(ids.min()),
            Preferred::Highest => part_of(ids.max()),
            // With a node ID as tie breaker, QNetd 3.0.3 votes only for that node and not for its
            // whole partition, unlike with `lowest` and `highest`.
            Preferred::Node(id) => ids.filter(|other| other.get() == id).collect(),
        }
    }
}
