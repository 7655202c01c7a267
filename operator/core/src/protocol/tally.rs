//! The latest message from each host, and the decisions that follow from the agents' votes to
//! start, commit or roll back a stage.

use std::collections::{BTreeMap, BTreeSet};

use super::message::{AuthkeyState, Key, Message, Phase};
use super::setup::Setup;
use crate::change::Course;
use crate::ids::NodeId;

/// The state that one host last reported.
#[derive(Debug, Clone)]
struct PeerState {
    phase: Phase,
    writable: bool,
    over_parent: bool,
    prepared_writable: Option<bool>,
    held: bool,
    unheld: Option<String>,
    key: Option<AuthkeyState>,
}

/// The messages received in one attempt.
#[derive(Debug, Clone)]
pub(super) struct Tally {
    group: BTreeSet<NodeId>,
    joining: BTreeSet<NodeId>,
    /// The hosts in `joining` that are already members. They prepare with the group.
    restarting: BTreeSet<NodeId>,
    peers: BTreeMap<NodeId, PeerState>,
}

impl Tally {
    pub(super) fn new(setup: &Setup) -> Self {
        let (group, joining) = (setup.group.clone(), setup.joining.clone());
        let restarts = setup.course == Course::Restart;
        let restarting = if restarts { joining.clone() } else { BTreeSet::new() };
        Self { group, joining, restarting, peers: BTreeMap::new() }
    }

    /// Records a message. Hosts outside the stage are ignored.
    pub(super) fn record(&mut self, message: Message) {
        let Message { attempt: _, from, phase, writable, writer: _, over_parent, key, unheld } =
            message;
        if !self.group.contains(&from) && !self.joining.contains(&from) {
            return;
        }
        let before = self.peers.get(&from);
        let prepared_writable = match &phase {
            Phase::Prepared { writable } => Some(*writable),
            _other => before.and_then(|peer| peer.prepared_writable),
        };
        let held = matches!(phase, Phase::Holds | Phase::Sealed | Phase::Confirmed)
            || before.is_some_and(|peer| peer.held);
        let peer = PeerState { phase, writable, over_parent, prepared_writable, held, unheld, key };
        self.peers.insert(from, peer);
    }

    fn voters(&self) -> impl Iterator<Item = (NodeId, &PeerState)> {
        self.peers.iter().filter(|(id, _)| self.group.contains(id)).map(|(id, s)| (*id, s))
    }

    fn votes(&self, vote: fn(&Phase) -> bool) -> usize {
        self.voters().filter(|(_, peer)| vote(&peer.phase)).count()
    }

    /// Returns the reason given by the first member whose reported phase matches.
    pub(super) fn reason(&self, matches_phase: fn(&Phase) -> bool) -> Option<&str> {
        self.voters().find(|(_, s)| matches_phase(&s.phase)).map(|(_, s)| s.phase.sentence())
    }

    /// Whether the reported phase of any member that votes on the stage matches.
    pub(super) fn any(&self, matches_phase: fn(&Phase) -> bool) -> bool {
        self.voters().any(|(_, peer)| matches_phase(&peer.phase))
    }

    /// Whether a majority of the agents has voted to start the stage.
    pub(super) fn begins(&self) -> bool {
        2 * self.votes(has_gone) > self.group.len()
    }

    /// Whether the stage is aborted before its start.
    pub(super) fn never_begins(&self) -> bool {
        let gave_up = self.votes(|phase| matches!(phase, Phase::GaveUp { .. }));
        2 * gave_up >= self.group.len()
            || self.any(|p| matches!(p, Phase::Unwritten { .. }))
            || self.stays_up().is_some()
    }

    /// Returns why a host refuses its restart. No host has started then, because all wait for it to
    /// prepare.
    pub(super) fn stays_up(&self) -> Option<&str> {
        let phases = self.restarting.iter().filter_map(|id| self.peers.get(id)).map(|s| &s.phase);
        phases.into_iter().find(|p| matches!(p, Phase::Unwritten { .. })).map(Phase::sentence)
    }

    /// Whether the stage is committed.
    pub(super) fn stays(&self) -> bool {
        2 * self.votes(|phase| matches!(phase, Phase::Sealed)) > self.group.len()
            || self.any(|phase| matches!(phase, Phase::Confirmed))
    }

    /// Whether the rollback is decided.
    pub(super) fn rolls_back(&self) -> bool {
        2 * self.votes(is_against) >= self.group.len()
            || self.any(|p| matches!(p, Phase::RolledBack { .. } | Phase::Failed { .. }))
    }

    /// Returns why a joiner is rolling back. The group then stops waiting for it.
    pub(super) fn joiner_against(&self) -> Option<&str> {
        let joiners = self.peers.iter().filter(|(id, _)| self.joining.contains(id));
        joiners.map(|(_, s)| &s.phase).find(|phase| is_against(phase)).map(Phase::sentence)
    }

    /// Whether a host has reported that it rolls back or has rolled back.
    pub(super) fn has_turned_back(&self, id: NodeId) -> bool {
        self.peers.get(&id).is_some_and(|peer| is_against(&peer.phase))
    }

    /// Whether every host has reported an outcome.
    pub(super) fn all_know(&self) -> bool {
        let knows = |id| self.peers.get(id).is_some_and(|peer| peer.phase.is_outcome());
        self.group.iter().chain(&self.joining).all(knows)
    }

    /// Returns the first member or joining host that has never reported passing the stage's checks
    /// (probes).
    pub(super) fn unheld(&self) -> Option<NodeId> {
        let held = |id: &NodeId| self.peers.get(id).is_some_and(|peer| peer.held);
        self.group.iter().chain(&self.joining).copied().find(|id| !held(id))
    }

    /// Returns a host's last probe failure.
    pub(super) fn missed_by(&self, id: NodeId) -> Option<&str> {
        self.peers.get(&id)?.unheld.as_deref()
    }

    /// Returns the first member, including one that is to restart, that is not known to be
    /// prepared.
    pub(super) fn unprepared(&self) -> Option<NodeId> {
        let prepared =
            |id: &NodeId| self.peers.get(id).is_some_and(|s| s.prepared_writable.is_some());
        self.group.iter().chain(&self.restarting).copied().find(|id| !prepared(id))
    }

    /// Returns the host that writes the new file: the lowest ID whose /etc/pve was writable when it
    /// prepared. Valid once all hosts are prepared.
    pub(super) fn first_writable(&self) -> Option<NodeId> {
        self.voters().find(|(_, s)| s.prepared_writable == Some(true)).map(|(id, _)| id)
    }

    /// Whether every member's agent has voted to start the stage.
    pub(super) fn all_voted_to_start(&self) -> bool {
        self.votes(has_gone) == self.group.len()
    }

    /// Returns each member's authkey state, and whether it is rolling back or has aborted.
    pub(super) fn keys(&self) -> impl Iterator<Item = (NodeId, AuthkeyState, bool)> {
        let is_back = |p: &Phase| is_against(p) || matches!(p, Phase::Unwritten { .. });
        self.voters().filter_map(move |(id, s)| Some((id, s.key?, is_back(&s.phase))))
    }

    /// Returns the first member that does not report this authkey as installed.
    pub(super) fn without(&self, key: Key) -> Option<NodeId> {
        let lies = |id: &NodeId| {
            let state = self.peers.get(id).and_then(|peer| peer.key);
            state.is_some_and(|state| state.lies == Some(key))
        };
        self.group.iter().copied().find(|id| !lies(id))
    }

    /// Whether a member asks all hosts to install this authkey.
    pub(super) fn asks_for(&self, key: Key) -> bool {
        self.voters().any(|(_, s)| s.key.and_then(|state| state.asks) == Some(key))
    }

    /// Whether a host last reported a writable /etc/pve and has no outcome yet.
    pub(super) fn can_lead(&self, id: NodeId) -> bool {
        self.peers.get(&id).is_some_and(|s| s.writable && !s.phase.is_outcome())
    }

    /// Whether a rollback must write even if the file is still the one from before the stage. Until
    /// the host that writes the new file has voted to roll back, its write may still land after all
    /// hosts have looked.
    pub(super) fn over_parent(&self, writer: Option<NodeId>) -> bool {
        let quiet = writer.and_then(|id| self.peers.get(&id)).is_some_and(|s| is_against(&s.phase));
        !quiet || self.voters().any(|(_, peer)| peer.over_parent)
    }
}

/// Whether an agent in this phase has voted to start the stage, or is past that vote.
pub(super) fn has_gone(phase: &Phase) -> bool {
    match phase {
        Phase::Prepared { .. } | Phase::GaveUp { .. } | Phase::Unwritten { .. } => false,
        Phase::Going
        | Phase::Holds
        | Phase::Sealed
        | Phase::RollingBack { .. }
        | Phase::Confirmed
        | Phase::RolledBack { .. }
        | Phase::Failed { .. } => true,
    }
}

/// Whether an agent in this phase has voted against starting the stage.
pub(super) fn has_aborted(phase: &Phase) -> bool {
    matches!(phase, Phase::GaveUp { .. } | Phase::Unwritten { .. })
}

/// Whether a host in this phase has voted to roll back, or is past that vote.
pub(super) fn is_against(phase: &Phase) -> bool {
    matches!(phase, Phase::RollingBack { .. } | Phase::RolledBack { .. } | Phase::Failed { .. })
}
