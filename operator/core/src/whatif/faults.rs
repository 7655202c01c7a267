//! The faults that a running cluster already has. A prediction for that cluster adds them to every
//! failure.

use std::collections::{BTreeMap, BTreeSet};

use super::event::{Event, Side, names};
use super::vote_model::VoteModel;
use crate::ids::{LinkNumber, NodeId};
use crate::situation::freshness::split_brain;
use crate::situation::observed::HostView;

/// Why a running cluster has no state to predict from.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NoBaseline {
    /// Quorum is lost.
    #[error("cannot predict failures: no host with a current report has quorum")]
    NoQuorum,
    /// Two partitions have quorum, as this message describes.
    #[error("{0}")]
    SplitBrain(String),
}

/// Picks the reports of the one quorate partition out of the current reports.
pub fn quorate_partition<'a>(current: &[&'a HostView]) -> Result<Vec<&'a HostView>, NoBaseline> {
    if let Some(message) = split_brain(current.iter().copied()) {
        return Err(NoBaseline::SplitBrain(message));
    }
    let quorate = current.iter().find(|host| host.quorate).ok_or(NoBaseline::NoQuorum)?;
    Ok(current.iter().copied().filter(|host| host.members == quorate.members).collect())
}

/// The current faults of a cluster. The default has none.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Faults {
    /// The nodes outside the quorate partition.
    offline: BTreeSet<NodeId>,
    /// The members that are not known to count the vote of the QDevice.
    without_device: BTreeSet<NodeId>,
    /// The links that are down between two members, with the lower node ID first.
    broken: BTreeSet<(LinkNumber, NodeId, NodeId)>,
}

impl Faults {
    /// Reads the faults from the reports of the [`quorate_partition`].
    pub fn of(model: &VoteModel, partition: &[&HostView]) -> Self {
        let is_member = |id: &NodeId| partition.iter().any(|host| host.members.contains(id));
        let mut faults = Self::default();
        for node in model.nodes() {
            if !is_member(&node.id) {
                faults.offline.insert(node.id);
                continue;
            }
            let report = partition.iter().find(|host| host.hostname == node.name);
            if model.device().is_some() && !report.is_some_and(|host| host.device.is_reliable()) {
                faults.without_device.insert(node.id);
            }
            let broken = report.iter().flat_map(|host| &host.link_faults);
            for (link, peer) in broken.filter(|(_, peer)| is_member(peer)) {
                faults.broken.insert((*link, node.id.min(*peer), node.id.max(*peer)));
            }
        }
        faults
    }

    /// Whether a simulated failure affects a node or the QNetd host that is already down.
    pub fn overlaps(&self, model: &VoteModel, event: &Event) -> bool {
        let lacks_device = self.without_device.len() + self.offline.len() == model.nodes.len();
        !event.lost.is_disjoint(&self.offline) || event.witness_lost && lacks_device
    }

    /// Combines a simulated failure with the existing faults. The QNetd host counts as lost if any
    /// remaining node lacks its vote.
    pub fn added_to(&self, model: &VoteModel, event: &Event) -> Event {
        let lost = &event.lost | &self.offline;
        let remaining = &model.ids() - &lost;
        let witness_lost = event.witness_lost || !self.without_device.is_disjoint(&remaining);
        let links = &model.links - &event.cut;
        let split = |side: Side| {
            let groups = self.connected_groups(&(&side.members & &remaining), &links);
            groups.map(move |members| Side { members, reaches_witness: side.reaches_witness })
        };
        let parts = event.sides(model).into_iter().flat_map(split).collect();
        Event { lost, witness_lost, cut: event.cut.clone(), parts }
    }

    /// Groups the nodes that reach exactly the same nodes over these links. A ring needs a link
    /// between every pair, so a node that reaches only some of the others is not counted with them.
    fn connected_groups(
        &self,
        nodes: &BTreeSet<NodeId>,
        links: &BTreeSet<LinkNumber>,
    ) -> impl Iterator<Item = BTreeSet<NodeId>> + use<> {
        let reaches = |a: NodeId, b: NodeId| {
            a == b || links.iter().any(|link| !self.broken.contains(&(*link, a.min(b), a.max(b))))
        };
        let mut groups: BTreeMap<Vec<NodeId>, BTreeSet<NodeId>> = BTreeMap::new();
        for node in nodes {
            let peers = nodes.iter().copied().filter(|other| reaches(*node, *other)).collect();
            groups.entry(peers).or_default().insert(*node);
        }
        groups.into_values()
    }

    /// Describes each fault.
    pub fn describe(&self, model: &VoteModel) -> Vec<String> {
        let offline = names(model, &self.offline).into_iter();
        let mut lines: Vec<_> = offline.map(|name| format!("{name} is offline")).collect();
        if !self.without_device.is_empty() {
            let nodes = names(model, &self.without_device).join(", ");
            lines.push(format!("the QDevice's vote is missing or unknown on {nodes}"));
        }
        let mut pairs: BTreeMap<LinkNumber, Vec<String>> = BTreeMap::new();
        for (link, a, b) in &self.broken {
            let pair = names(model, &BTreeSet::from([*a, *b])).join(" and ");
            pairs.entry(*link).or_default().push(pair);
        }
        for (link, pairs) in pairs {
            lines.push(format!("link {link} is down between {}", pairs.join(", ")));
        }
        lines
    }
}
