//! Describes a failure and the partitions that it causes.

use std::collections::BTreeSet;
use std::fmt;

use super::vote_model::VoteModel;
use crate::ids::{LinkNumber, NodeId};

/// The name by which a query refers to the QNetd host.
const WITNESS: &str = "witness";

/// A what-if query, as given on the command line.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Asked {
    /// The nodes that fail, by name. `witness` stands for the QNetd host.
    pub lose: Vec<String>,
    /// The links that fail, as `link:N`.
    pub cut: Vec<String>,
    /// A network partition such as `n1/n2,n3`, with slashes between the partitions. If one of them
    /// lists `witness`, only that one reaches the witness.
    pub partition: Option<String>,
}

/// The reason why a query is invalid for a cluster.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Misasked {
    /// There is no such node.
    #[error("there is no node `{0}`: the nodes are {1}")]
    NoNode(String, String),
    /// A node is named `witness`, and the cluster has a QDevice.
    #[error("`witness` is ambiguous: it names both a node and the QDevice's host")]
    TwoWitnesses,
    /// The query names the QNetd host (`witness`), but there is no QDevice.
    #[error("there is no witness: the file has no QDevice")]
    NoWitness,
    /// There is no such link.
    #[error("`{0}` is not a link of this cluster, which has {1}; write `link:0`, for example")]
    NoLink(String, String),
    /// The query loses every node.
    #[error("every node would be lost; leave at least one node running")]
    NobodyLeft,
    /// The split has fewer than two partitions.
    #[error("a split needs at least two partitions; write `n1/n2,n3`, for example")]
    OnePart,
    /// A name is listed twice in the split.
    #[error("{0} is listed more than once in the partitions")]
    InTwoParts(String),
    /// A lost node is also listed in a partition.
    #[error("{0} is both lost and in a partition; remove it from the partition")]
    LostInPart(String),
    /// A running node is in no partition.
    #[error("no partition contains {0}; list every node that is not lost")]
    InNoPart(String),
}

/// A set of simultaneous failures.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Event {
    pub lost: BTreeSet<NodeId>,
    /// Whether the QNetd host is lost.
    pub witness_lost: bool,
    /// The links that are down between all nodes.
    pub cut: BTreeSet<LinkNumber>,
    /// The partitions of the remaining nodes. If empty, the nodes stay connected as long as a link
    /// is up.
    pub parts: Vec<Side>,
}

/// A partition: nodes that reach each other and no other node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Side {
    /// Never empty.
    pub members: BTreeSet<NodeId>,
    /// Whether these nodes reach the QNetd host.
    pub reaches_witness: bool,
}

impl Event {
    /// Parses and validates a query.
    pub fn read(model: &VoteModel, asked: &Asked) -> Result<Self, Misasked> {
        let mut event = Self::default();
        for name in &asked.lose {
            match find(model, name)? {
                Some(id) => _ = event.lost.insert(id),
                None => event.witness_lost = true,
            }
        }
        if event.lost.len() == model.nodes.len() {
            return Err(Misasked::NobodyLeft);
        }
        for link in &asked.cut {
            event.cut.insert(link_of(model, link)?);
        }
        if let Some(partition) = &asked.partition {
            event.parts = parts(model, &event, partition)?;
        }
        Ok(event)
    }

    /// Creates an event in which these nodes are lost.
    fn lost(lost: impl IntoIterator<Item = NodeId>) -> Self {
        Self { lost: lost.into_iter().collect(), ..Self::default() }
    }

    /// Returns the partitions after the event.
    pub(super) fn sides(&self, model: &VoteModel) -> Vec<Side> {
        let left: BTreeSet<_> = model.ids().difference(&self.lost).copied().collect();
        let all = Side { members: left, reaches_witness: true };
        let parts = if self.parts.is_empty() { vec![all] } else { self.parts.clone() };
        // knet uses any remaining link, regardless of link mode or priority (corosync.md 6.3).
        let is_cut_off = !self.cut.is_empty() && model.links.is_subset(&self.cut);
        let reach = |side: Side| {
            let reaches_witness = side.reaches_witness && !self.witness_lost;
            let alone = is_cut_off.then(|| side.members.iter().map(|id| BTreeSet::from([*id])));
            match alone {
                Some(alone) => alone.map(|members| Side { members, reaches_witness }).collect(),
                None => vec![Side { reaches_witness, ..side }],
            }
        };
        let mut sides: Vec<Side> = parts.into_iter().flat_map(reach).collect();
        if let Some(member) = model.qnetd_member {
            for side in &mut sides {
                side.reaches_witness &= side.members.contains(&member);
            }
        }
        sides
    }

    /// Returns a short label, such as `n1 lost` or `link 0 cut`.
    pub fn called<'a>(&'a self, model: &'a VoteModel) -> impl fmt::Display + 'a {
        Called(self, model)
    }
}

struct Called<'a>(&'a Event, &'a VoteModel);

impl fmt::Display for Called<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(Event { lost, witness_lost, cut, parts }, model) = self;
        let mut clauses = Vec::new();
        let mut failed: Vec<String> = names(model, lost);
        failed.extend(witness_lost.then(|| format!("the {WITNESS}")));
        if !failed.is_empty() {
            clauses.push(format!("{} lost", failed.join(", ")));
        }
        if !cut.is_empty() {
            let links: Vec<String> = cut.iter().map(|link| format!("link {link}")).collect();
            clauses.push(format!("{} cut", links.join(", ")));
        }
        if !parts.is_empty() {
            let all_reach_witness = parts.iter().all(|side| side.reaches_witness);
            let part = |side: &Side| {
                let mut names = names(model, &side.members);
                names.extend(
                    (side.reaches_witness && !all_reach_witness).then(|| WITNESS.to_owned()),
                );
                names.join(",")
            };
            clauses
                .push(format!("{} apart", parts.iter().map(part).collect::<Vec<_>>().join(" / ")));
        }
        f.pad(&clauses.join(", "))
    }
}

/// Returns every single failure: each node, each link, and the QNetd host.
pub fn singles(model: &VoteModel) -> Vec<Event> {
    let nodes = model.nodes.iter().filter(|_| model.nodes.len() > 1);
    let nodes = nodes.map(|node| Event::lost([node.id]));
    let link = |link: &LinkNumber| Event { cut: BTreeSet::from([*link]), ..Event::default() };
    let witness = model.device.iter().map(|_| Event { witness_lost: true, ..Event::default() });
    nodes.chain(model.links.iter().map(link)).chain(witness).collect()
}

/// Returns the loss of each pair of nodes, if at least one node remains.
pub fn pairs(model: &VoteModel) -> Vec<Event> {
    let nodes = &model.nodes;
    let first = nodes.iter().enumerate().filter(|_| nodes.len() > 2);
    let pair = |(at, one): (usize, &super::Voter)| {
        let one = one.id;
        nodes[at + 1..].iter().map(move |other| Event::lost([one, other.id]))
    };
    first.flat_map(pair).collect()
}

/// Returns the names of these nodes, sorted by ID.
pub(super) fn names(model: &VoteModel, ids: &BTreeSet<NodeId>) -> Vec<String> {
    let named = model.nodes.iter().filter(|node| ids.contains(&node.id));
    named.map(|node| node.name.clone()).collect()
}

/// Returns the ID of the node with this name, or `None` for the QNetd host (`witness`).
fn find(model: &VoteModel, name: &str) -> Result<Option<NodeId>, Misasked> {
    let node = model.nodes.iter().find(|node| node.name == name);
    match (node, name == WITNESS) {
        (Some(_), true) if model.device.is_some() => Err(Misasked::TwoWitnesses),
        (Some(node), _) => Ok(Some(node.id)),
        (None, true) if model.device.is_some() => Ok(None),
        (None, true) => Err(Misasked::NoWitness),
        (None, false) => {
            let all = names(model, &model.ids()).join(", ");
            Err(Misasked::NoNode(name.to_owned(), all))
        }
    }
}

fn link_of(model: &VoteModel, text: &str) -> Result<LinkNumber, Misasked> {
    let number = text.strip_prefix("link:").and_then(|number| number.parse::<u32>().ok());
    let link = number.and_then(|number| LinkNumber::try_from(number).ok());
    let known = || {
        let all: Vec<String> = model.links.iter().map(|link| format!("link {link}")).collect();
        Misasked::NoLink(text.to_owned(), all.join(", "))
    };
    link.filter(|link| model.links.contains(link)).ok_or_else(known)
}

fn parts(model: &VoteModel, event: &Event, text: &str) -> Result<Vec<Side>, Misasked> {
    let mut sides = Vec::new();
    let mut seen = BTreeSet::new();
    let mut witness = None;
    for (at, part) in text.split('/').enumerate() {
        let mut members = BTreeSet::new();
        for name in part.split(',').map(str::trim).filter(|name| !name.is_empty()) {
            let is_first = match find(model, name)? {
                Some(id) if event.lost.contains(&id) => {
                    return Err(Misasked::LostInPart(name.to_owned()));
                }
                Some(id) => members.insert(id) && seen.insert(id),
                None => witness.replace(at).is_none(),
            };
            if !is_first {
                return Err(Misasked::InTwoParts(name.to_owned()));
            }
        }
        sides.push(Side { members, reaches_witness: true });
    }
    for (at, side) in sides.iter_mut().enumerate() {
        side.reaches_witness = witness.is_none_or(|only| only == at);
    }
    sides.retain(|side| !side.members.is_empty());
    if sides.len() < 2 {
        return Err(Misasked::OnePart);
    }
    let left: BTreeSet<_> = model.ids().difference(&event.lost).copied().collect();
    let missing: BTreeSet<_> = left.difference(&seen).copied().collect();
    if missing.is_empty() {
        return Ok(sides);
    }
    Err(Misasked::InNoPart(names(model, &missing).join(", ")))
}
