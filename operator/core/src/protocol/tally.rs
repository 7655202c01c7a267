//! The latest message from each host: its vote, and what it says besides.

use std::collections::BTreeMap;

use super::message::{AuthkeyState, Key, Message, Phase};
use super::setup::Setup;
use super::vote::{Ballots, Role, Vote};
use crate::ids::NodeId;

/// The messages received in one attempt.
#[derive(Debug, Clone)]
pub(super) struct Tally {
    pub votes: Ballots<NodeId>,
    /// The last message of each host of the stage.
    last: BTreeMap<NodeId, (Role, Option<Message>)>,
    /// The voter with the lowest ID whose /etc/pve was writable when it prepared. It writes the new
    /// file once all hosts are prepared.
    pub first_writable: Option<NodeId>,
}

impl Tally {
    pub fn new(setup: &Setup) -> Self {
        let hosts = setup.group.iter().chain(&setup.joining).map(|id| (*id, setup.role(*id)));
        let last = hosts.clone().map(|(id, role)| (id, (role, None))).collect();
        Self { votes: Ballots::new(hosts), last, first_writable: None }
    }

    /// Records a message. Hosts outside the stage are ignored.
    pub fn record(&mut self, message: Message) {
        let Some((role, last)) = self.last.get_mut(&message.from) else { return };
        self.votes.record(message.from, message.phase.vote());
        if *role == Role::Voter && message.phase == (Phase::Prepared { writable: true }) {
            self.first_writable = self.first_writable.into_iter().chain([message.from]).min();
        }
        *last = Some(message);
    }

    pub fn of(&self, id: NodeId) -> Option<&Message> {
        self.last.get(&id)?.1.as_ref()
    }

    fn voters(&self) -> impl Iterator<Item = (NodeId, Option<&Message>)> {
        let voters = self.last.iter().filter(|(_, (role, _))| *role == Role::Voter);
        voters.map(|(id, (_, message))| (*id, message.as_ref()))
    }

    /// The reason of the first host in this role whose vote matches.
    pub fn reason(&self, role: Role, matches: impl Fn(Vote) -> bool) -> Option<String> {
        Some(self.of(self.votes.find(role, matches)?)?.phase.sentence().to_owned())
    }

    /// Whether a host has reported that it rolls back or has rolled back.
    pub fn has_turned_back(&self, id: NodeId) -> bool {
        self.of(id).is_some_and(|message| message.phase.vote().is_against())
    }

    /// Returns each member's authkey state, and whether it is rolling back or has aborted.
    pub fn keys(&self) -> impl Iterator<Item = (NodeId, AuthkeyState, bool)> {
        self.voters().filter_map(|(id, message)| {
            let vote = message?.phase.vote();
            Some((id, message?.key?, vote.is_against() || vote == Vote::Unwritten))
        })
    }

    /// Returns the first member that does not report this authkey as installed.
    pub fn without(&self, key: Key) -> Option<NodeId> {
        let installed = |message: Option<&Message>| message?.key?.lies;
        self.voters().find(|(_, message)| installed(*message) != Some(key)).map(|(id, _)| id)
    }

    /// Whether a member asks all hosts to install this authkey.
    pub fn asks_for(&self, key: Key) -> bool {
        self.keys().any(|(_, state, _)| state.asks == Some(key))
    }

    /// Whether a host last reported a writable /etc/pve and has no outcome yet.
    pub fn can_lead(&self, id: NodeId) -> bool {
        self.of(id).is_some_and(|message| message.writable && !message.phase.is_outcome())
    }

    /// Whether a rollback must write even if the file is still the one from before the stage. Until
    /// the host that writes the new file has voted to roll back, its write may still land after all
    /// hosts have looked.
    pub fn over_parent(&self, writer: Option<NodeId>) -> bool {
        !writer.is_some_and(|id| self.has_turned_back(id))
            || self.voters().any(|(_, message)| message.is_some_and(|it| it.over_parent))
    }
}
