//! Models the QDevice and the partition that QNetd votes for.

use std::collections::BTreeSet;

use super::event::Side;
use super::vote_model::{Unclear, VoteModel, has};
use crate::conf::lint::Finding;
use crate::conf::overview::QuorumView;
use crate::ids::NodeId;

/// A QDevice.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Device {
    /// The QDevice's votes. They are expected even if it does not provide them.
    pub votes: u64,
    /// The algorithm by which QNetd chooses a partition.
    pub algorithm: Algorithm,
    /// The tie breaker between equal partitions.
    pub preferred: Preferred,
    /// The reason why every corosync-qdevice exits at start and never votes, if it does.
    pub never_votes: Option<String>,
}

/// The algorithm by which QNetd chooses the partition that gets the vote.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Algorithm {
    /// The partition with more than half of the nodes, or one of two equal halves.
    FfSplit,
    /// The partition with the most nodes that reach QNetd.
    Lms,
}

/// The QDevice's `tie_breaker`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Preferred {
    /// The lowest id.
    Lowest,
    /// The highest id.
    Highest,
    /// This id.
    Node(u32),
}

impl Device {
    pub(super) fn of(quorum: &QuorumView, findings: &[Finding]) -> Result<Option<Self>, Unclear> {
        let Some(votes) = &quorum.votes.device_votes else { return Ok(None) };
        let value = |key: &str| {
            let row = quorum.device.iter().find(|row| row.key == format!("quorum.device.{key}"));
            // A row without a line number is not in the file. It only describes the default for
            // display.
            row.filter(|row| row.line.is_some()).map(|row| row.value.as_str())
        };
        let unpredictable = |key: &str, value: &str, why| {
            Err(Unclear::NotForetold { key: format!("quorum.device.{key}: {value}"), why })
        };
        match value("model") {
            Some("net") => {}
            other => {
                let why = "only the model net is supported";
                return unpredictable("model", other.unwrap_or_default(), why);
            }
        }
        let algorithm = match value("net.algorithm") {
            None | Some("ffsplit") => Algorithm::FfSplit,
            Some("lms") => Algorithm::Lms,
            Some(other) => {
                let why =
                    "only ffsplit and lms, the algorithms that Proxmox VE uses, are supported";
                return unpredictable("net.algorithm", other, why);
            }
        };
        let preferred = match value("net.tie_breaker") {
            None | Some("lowest") => Preferred::Lowest,
            Some("highest") => Preferred::Highest,
            Some(other) => {
                let Ok(id) = other.parse() else {
                    let why = "corosync-qdevice accepts only lowest, highest or a node ID";
                    return unpredictable("net.tie_breaker", other, why);
                };
                Preferred::Node(id)
            }
        };
        let fatal = ["ffsplit-votes", "ffsplit-node-votes", "device-without-host"];
        let fatal =
            findings.iter().find(|found| fatal.iter().any(|code| has(&[(*found).clone()], code)));
        let never_votes = fatal.map(|found| found.message.clone());
        Ok(Some(Self { votes: votes.value, algorithm, preferred, never_votes }))
    }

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
