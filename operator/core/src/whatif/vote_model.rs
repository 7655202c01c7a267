//! The votes and quorum options of a cluster.

use std::collections::BTreeSet;

use super::qdevice::{Device, Preferred};
use super::unclear::{Unclear, has};
use crate::conf::lint::{Effect, Finding, Reader, lint};
use crate::conf::overview::{NodeView, QuorumView, Row};
use crate::conf::quorum::{expected_in_force, needed_by};
use crate::conf::{Document, Overview};
use crate::ids::{LinkNumber, NodeId};

/// One node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Voter {
    /// `nodeid`.
    pub id: NodeId,
    /// `name`.
    pub name: String,
    /// `quorum_votes`, 1 by default.
    pub votes: u64,
}

/// The half that keeps quorum after an even split, without a QDevice.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TieBreaker {
    /// The half with the lowest node ID.
    Lowest,
    /// The half with the highest node ID.
    Highest,
    /// The half with the first of these IDs that is in the nodelist.
    List(Vec<u32>),
}

/// The votes and rules of a corosync.conf that all its nodes run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VoteModel {
    /// Sorted by ID. Never empty.
    pub(super) nodes: Vec<Voter>,
    /// The links that the nodes have addresses on.
    pub(super) links: BTreeSet<LinkNumber>,
    /// The expected votes after all nodes have joined once.
    pub(super) expected: u64,
    /// The QDevice.
    pub(super) device: Option<Device>,
    /// `two_node`, unless corosync disables it.
    pub(super) two_node: bool,
    /// `wait_for_all`, either explicit or implied by `two_node`.
    pub(super) wait_for_all: bool,
    /// The window of `last_man_standing` in milliseconds, unless corosync disables it.
    pub(super) last_man_standing: Option<u64>,
    /// `auto_tie_breaker`, unless corosync disables it.
    pub(super) tie_breaker: Option<TieBreaker>,
    /// The member that also runs QNetd.
    pub(super) qnetd_member: Option<NodeId>,
    /// `expected_votes` is so low that partitions which start separately can both be quorate.
    splits_at_start: bool,
    /// Messages about settings that do not work as the file suggests.
    notes: Vec<String>,
}

impl VoteModel {
    /// Reads a file of corosync 3.
    pub fn of(document: &Document) -> Result<Self, Unclear> {
        let findings = lint(document, &[Reader::Corosync3]);
        if let Some(refused) = findings.iter().find(|found| found.effect == Effect::Refuses) {
            let line = refused.line.map(|line| format!("line {line}: ")).unwrap_or_default();
            return Err(Unclear::Refused(format!("{line}{}", refused.message)));
        }
        let overview = Overview::of(document);
        if let Some(Row { key, value, line, .. }) = overview.unreadable.first() {
            let key = key.clone();
            let value = value.clone();
            let line = line.unwrap_or_default();
            return Err(Unclear::NoNumber { line, key, value });
        }
        let model = Self::read(&overview, &findings)?;
        model.is_quorate_as_a_whole()?;
        Ok(model)
    }

    fn read(overview: &Overview, findings: &[Finding]) -> Result<Self, Unclear> {
        let quorum = &overview.quorum;
        if quorum.provider.as_deref() != Some("corosync_votequorum") {
            return Err(Unclear::NoProvider);
        }
        reject_stateful_options(overview)?;
        let nodes = voters(&overview.nodes)?;
        let device = Device::of(quorum, findings)?;
        let total = quorum.votes.node_votes + device.as_ref().map_or(0, |device| device.votes);
        let written = tie_breaker(overview);
        Ok(Self {
            links: links(overview),
            expected: expected_in_force(quorum.votes.expected.value, total),
            device,
            // In `votequorum_readconfig`, the tie breaker disables `two_node` before it is disabled
            // itself.
            two_node: quorum.two_node && written.is_none(),
            wait_for_all: quorum.wait_for_all.value,
            last_man_standing: last_man_standing(overview, &nodes),
            tie_breaker: written.filter(|_| !has(findings, "tie-breaker-off")),
            qnetd_member: qnetd_member(overview),
            splits_at_start: has(findings, "expected-votes-too-low"),
            notes: notes(findings),
            nodes,
        })
    }

    /// Returns the nodes, sorted by ID.
    pub fn nodes(&self) -> &[Voter] {
        &self.nodes
    }

    /// Returns the QDevice, if there is one.
    pub fn device(&self) -> Option<&Device> {
        self.device.as_ref()
    }

    /// Returns messages about settings that do not work as the file suggests.
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    /// Whether two partitions can be quorate if corosync starts while they are separated.
    ///
    /// [`super::Outcome`] does not cover this, because it starts from a complete running cluster.
    pub const fn splits_at_start(&self) -> bool {
        self.splits_at_start
    }

    /// The votes of these nodes.
    pub(super) fn votes(&self, ids: &BTreeSet<NodeId>) -> u64 {
        self.nodes.iter().filter(|node| ids.contains(&node.id)).map(|node| node.votes).sum()
    }

    pub(super) fn ids(&self) -> BTreeSet<NodeId> {
        self.nodes.iter().map(|node| node.id).collect()
    }

    /// The nodes that can matter beyond their votes: possible tie breakers, and the host of QNetd.
    pub(super) fn decisive_nodes(&self) -> impl Iterator<Item = NodeId> {
        let listed = |id: NodeId| match &self.tie_breaker {
            Some(TieBreaker::List(list)) => list.contains(&id.get()),
            Some(TieBreaker::Lowest | TieBreaker::Highest) | None => false,
        };
        let preferred = self.device.as_ref().map(|device| device.preferred);
        let is_named = move |id: NodeId| {
            listed(id)
                || preferred == Some(Preferred::Node(id.get()))
                || self.qnetd_member == Some(id)
        };
        let last = self.nodes.len() - 1;
        let ids = self.nodes.iter().map(|node| node.id).enumerate();
        ids.filter(move |(at, id)| *at == 0 || *at == last || is_named(*id)).map(|(_, id)| id)
    }

    /// Returns the quorum for a partition of this size, before `last_man_standing` lowers it.
    pub(super) fn needed_by(&self, nodes: usize) -> u64 {
        needed_by(nodes, self.expected, self.two_node)
    }

    fn is_quorate_as_a_whole(&self) -> Result<(), Unclear> {
        let cast = self.device.as_ref().filter(|device| device.never_votes.is_none());
        let present = self.votes(&self.ids()) + cast.map_or(0, |device| device.votes);
        // In `are_we_quorate`, `wait_for_all` requires all expected votes after a start.
        let all = if self.wait_for_all { self.expected } else { 0 };
        let needed = self.needed_by(self.nodes.len()).max(all);
        if present < needed { Err(Unclear::NeverQuorate { present, needed }) } else { Ok(()) }
    }
}

/// Rejects the options that read `expected_votes` from a file on each host, which stores the
/// highest value seen.
fn reject_stateful_options(overview: &Overview) -> Result<(), Unclear> {
    for key in ["quorum.allow_downscale", "quorum.expected_votes_tracking"] {
        let is_on = written(overview, key).is_some_and(|value| value != "0");
        if is_on {
            let why = "the expected votes then depend on what each host has stored in \
                       /var/lib/corosync/ev_tracking";
            return Err(Unclear::NotForetold { key: key.to_owned(), why });
        }
    }
    Ok(())
}

fn written<'a>(overview: &'a Overview, key: &str) -> Option<&'a str> {
    overview.rest.iter().find(|row| row.key == key).map(|row| row.value.as_str())
}

fn voters(nodes: &[NodeView]) -> Result<Vec<Voter>, Unclear> {
    let voter = |(at, node): (usize, &NodeView)| {
        let id = node.id.and_then(|id| NodeId::try_from(id).ok());
        let (Some(id), Some(name)) = (id, node.name.clone()) else {
            return Err(Unclear::Nameless(at + 1));
        };
        Ok(Voter { id, name, votes: node.votes.value })
    };
    let mut voters = nodes.iter().enumerate().map(voter).collect::<Result<Vec<_>, _>>()?;
    voters.sort_by_key(|voter| voter.id);
    if voters.is_empty() { Err(Unclear::NoNodes) } else { Ok(voters) }
}

fn qnetd_member(overview: &Overview) -> Option<NodeId> {
    let mut rows = overview.quorum.device.iter().filter(|row| row.line.is_some());
    let host = &rows.find(|row| row.key == "quorum.device.net.host")?.value;
    let is_host = |node: &&NodeView| {
        node.addresses.values().chain(&node.name).any(|own| own.eq_ignore_ascii_case(host))
    };
    NodeId::try_from(overview.nodes.iter().find(is_host)?.id?).ok()
}

fn links(overview: &Overview) -> BTreeSet<LinkNumber> {
    let used = overview.links.iter().filter(|link| link.nodes > 0);
    used.filter_map(|link| LinkNumber::try_from(link.number).ok()).collect()
}

/// Returns the window of `last_man_standing`. votequorum disables the option if any node has more
/// than one vote.
fn last_man_standing(overview: &Overview, nodes: &[Voter]) -> Option<u64> {
    const WINDOW_MILLIS: u64 = 10_000;
    let QuorumView { last_man_standing, .. } = &overview.quorum;
    let is_on = *last_man_standing && nodes.iter().all(|node| node.votes <= 1);
    let window = written(overview, "quorum.last_man_standing_window");
    is_on.then(|| window.and_then(|window| window.parse().ok()).unwrap_or(WINDOW_MILLIS))
}

/// Returns the configured tie breaker. Any value other than `lowest`, `highest` or a list that
/// starts with an ID disables it (`parse_atb_string`).
fn tie_breaker(overview: &Overview) -> Option<TieBreaker> {
    if !overview.quorum.auto_tie_breaker {
        return None;
    }
    match written(overview, "quorum.auto_tie_breaker_node") {
        None | Some("lowest") => Some(TieBreaker::Lowest),
        Some("highest") => Some(TieBreaker::Highest),
        Some(list) => {
            let ids = list.split_ascii_whitespace().map_while(|id| id.parse().ok());
            let ids: Vec<u32> = ids.take_while(|id| *id > 0).collect();
            (!ids.is_empty()).then_some(TieBreaker::List(ids))
        }
    }
}

/// Returns the lint messages about votes that explain an unexpected outcome.
fn notes(findings: &[Finding]) -> Vec<String> {
    const CODES: [&str; 10] = [
        "tie-breaker-off",
        "two-node-ignored",
        "two-node-splits",
        "device-without-model",
        "device-without-host",
        "ffsplit-votes",
        "ffsplit-node-votes",
        "expected-votes-too-high",
        "expected-votes-too-low",
        "device-on-member",
    ];
    let relevant = findings.iter().filter(|found| CODES.contains(&found.code.name));
    relevant.map(|found| found.message.clone()).collect()
}
