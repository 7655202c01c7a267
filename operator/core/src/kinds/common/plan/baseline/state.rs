//! A consistent cluster, and the state of each node in its nodelist.

use std::collections::{BTreeMap, BTreeSet};

use super::member::{Member, host_list};
use crate::change::ConfText;
use crate::conf::quorum::{expected, is_quorate};
use crate::conf::{Config, Document};
use crate::ids::{HostName, LinkNumber, NodeId};
use crate::reason::Cause;
use crate::reason::Obstacle;

/// The state of a node in the nodelist.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MemberState {
    /// It is in the spec, and its agent is connected.
    Running,
    /// It is in the spec but has no cluster state. Its join was interrupted, or its machine was
    /// reinstalled. At most one node is in this state.
    NotStarted,
    /// It is declared away and unreachable.
    Away,
    /// It is no longer in the spec, but corosync still runs there.
    Leaving,
    /// It is no longer in the spec, and corosync has stopped there.
    Stopped,
    /// It is declared dead, which also takes it out of the spec.
    Dead,
}

impl MemberState {
    /// Whether the node takes part in stages.
    pub const fn is_up(self) -> bool {
        matches!(self, Self::Running | Self::Leaving)
    }

    /// Whether the node is to be removed and its vote is already missing.
    pub const fn is_stopped(self) -> bool {
        matches!(self, Self::Stopped | Self::Dead)
    }
}

/// The places in which a member differs from /etc/pve.
#[derive(Debug, Clone, Copy)]
pub struct MemberDrift {
    /// The file on its disk differs.
    pub disk: bool,
    /// Its running corosync differs.
    pub daemon: bool,
}

/// A consistent cluster: its current configuration and its members.
#[derive(Debug)]
pub struct Baseline<'a> {
    pub conf: ConfText,
    pub document: Document,
    pub config: Config,
    /// The nodes in the nodelist.
    pub nodes: BTreeMap<NodeId, (Member<'a>, MemberState)>,
    /// The hosts that are no longer in the nodelist, and whose removal is unfinished.
    pub gone: Vec<Member<'a>>,
    /// The members that have differed from the current configuration for some time.
    pub drifted: BTreeMap<HostName, MemberDrift>,
}

/// Nodes in the order of their IDs.
pub trait Nodes<'b, 'a: 'b>: DoubleEndedIterator<Item = (&'b NodeId, &'b Member<'a>)> {}

impl<'b, 'a: 'b, I> Nodes<'b, 'a> for I where
    I: DoubleEndedIterator<Item = (&'b NodeId, &'b Member<'a>)>
{
}

impl<'a> Baseline<'a> {
    fn select(&self, is_selected: impl Fn(MemberState) -> bool) -> impl Nodes<'_, 'a> {
        let selected = self.nodes.iter().filter(move |(_, (_, state))| is_selected(*state));
        selected.map(|(id, (member, _))| (id, member))
    }

    /// The nodes in one state.
    pub fn in_state(&self, wanted: MemberState) -> impl Nodes<'_, 'a> {
        self.select(move |state| state == wanted)
    }

    /// All nodes that have joined, including those that leave.
    pub fn members(&self) -> impl Nodes<'_, 'a> {
        self.select(|state| state != MemberState::NotStarted)
    }

    /// The members that take part in stages.
    pub fn up(&self) -> impl Nodes<'_, 'a> {
        self.select(MemberState::is_up)
    }

    /// The members that are no longer in the spec, whether or not they still run.
    pub fn leaving(&self) -> impl Nodes<'_, 'a> {
        self.select(|state| state == MemberState::Leaving || state.is_stopped())
    }

    /// The leaving members that have stopped or are declared dead.
    pub fn stopped(&self) -> impl Nodes<'_, 'a> {
        self.select(MemberState::is_stopped)
    }

    /// The node that is in the nodelist but has not joined yet.
    pub fn not_started(&self) -> Option<(NodeId, Member<'a>)> {
        self.in_state(MemberState::NotStarted).next().map(|(id, member)| (*id, *member))
    }

    /// A node that has joined.
    pub fn member(&self, id: NodeId) -> Option<&Member<'a>> {
        let (member, state) = self.nodes.get(&id)?;
        (*state != MemberState::NotStarted).then_some(member)
    }

    /// The state of a node, if it is in the nodelist.
    pub fn state(&self, id: NodeId) -> Option<MemberState> {
        self.nodes.get(&id).map(|(_, state)| *state)
    }

    /// Whether any node is in this state.
    pub fn has(&self, state: MemberState) -> bool {
        self.in_state(state).next().is_some()
    }

    /// Lists the hosts that take part in stages, for a message.
    pub fn hosts_up(&self) -> String {
        host_list(self.up().map(|(_, member)| member.node))
    }

    /// Lists the hosts of all members, for a message.
    pub fn member_hosts(&self) -> String {
        host_list(self.members().map(|(_, member)| member.node))
    }

    /// The expected votes, including the QDevice's.
    pub fn expected_votes(&self) -> u64 {
        expected(&self.config.node_votes()) + self.config.qdevice_votes()
    }

    /// The total votes of the nodes that are not declared dead.
    pub fn surviving_votes(&self) -> u64 {
        let mut votes = self.config.node_votes();
        votes.retain(|id, _| self.state(*id) != Some(MemberState::Dead));
        expected(&votes)
    }

    /// Whether quorum can only be regained by removing dead nodes. The running members are not
    /// quorate, have too few votes together, and every node that has stopped is dead. Any other
    /// loss of quorum is fixed by starting the stopped nodes. A leaving node that is alive keeps
    /// its vote until then.
    pub fn needs_recovery(&self) -> bool {
        self.has(MemberState::Dead)
            && !self.has(MemberState::Stopped)
            && !self.has(MemberState::NotStarted)
            && !self.up().any(|(_, member)| member.view.quorate)
            && !is_quorate(self.surviving_votes(), self.expected_votes())
    }

    /// Describes the evidence that corosync runs on a node, as the running members report it.
    pub fn corosync_evidence(&self, id: NodeId) -> Option<String> {
        let links = self.config.links();
        // A host without a running corosync reports no link faults, which does not mean
        // "connected".
        let mut running = self.up().filter(|(_, member)| member.view.running_version.is_some());
        running.find_map(|(_, Member { node, view })| {
            if view.members.contains(&id) {
                return Some(format!("{} has it in the membership", node.host));
            }
            let link = links.iter().find(|link| !view.link_faults.contains(&(**link, id)))?;
            Some(format!("link {link} from {} to it is connected", node.host))
        })
    }

    /// Returns the current links that connect every pair of running nodes.
    pub fn connected_links(&self) -> BTreeSet<LinkNumber> {
        let mut links = self.config.links();
        links.retain(|link| self.link_fault(*link).is_none());
        links
    }

    /// Refuses if one of these links is not connected between some pair of running nodes.
    pub fn refuse_link_faults(&self, links: &BTreeSet<LinkNumber>) -> Result<(), Obstacle> {
        match links.iter().find_map(|link| self.link_fault(*link)) {
            Some(fault) => Obstacle::stop(Cause::LinkNotConnected, fault),
            None => Ok(()),
        }
    }

    /// Describes the first pair of running nodes that a link does not connect.
    pub fn link_fault(&self, link: LinkNumber) -> Option<String> {
        let counts = |(faulty, to): &&(LinkNumber, NodeId)| {
            *faulty == link && self.state(*to).is_none_or(MemberState::is_up)
        };
        self.up().find_map(|(_, Member { node, view })| {
            let (_, to) = view.link_faults.iter().find(counts)?;
            let name = self.member(*to).map_or_else(|| to.to_string(), |m| m.node.host.to_string());
            Some(format!("link {link} from {} to {name} is not connected", node.host))
        })
    }
}
