//! Forming a cluster: a two-phase commit that the first node coordinates (ADR 21).
//!
//! The first node is the only voter, and commits once every host has reported `Holds`. Any host may
//! therefore roll back on its own until it has reported that. A joiner that has reported it must
//! learn the outcome.

use super::state::{Formation, FormationStep};
use super::{ALONE_MS, LEADER_SILENT_MS, Machine};
use crate::protocol::event::Effect;
use crate::protocol::message::Phase;
use crate::protocol::outcome::{Learned, learn_in_formation};
use crate::protocol::vote::{Cast, Role, Vote};

impl Machine {
    /// Continues after a restart of the agent.
    pub(super) fn resume_formation(&mut self) {
        let Some(formation) = &mut self.formation else { return };
        formation.joiners_may_wait =
            matches!(self.phase, Some(Phase::Holds | Phase::RollingBack { .. }));
        match self.phase.clone() {
            None => self.out.push(Effect::RunChecks),
            // A joiner's empty database must not stay unattended, and a new try takes seconds.
            Some(Phase::Going) => {
                self.abort_formation(format!("the agent on {} was restarted", self.me()));
            }
            Some(phase) if phase.is_outcome() => self.conclude(&phase),
            Some(_) => {}
        }
    }

    /// Handles the end of [`Effect::Act`] or [`Effect::FetchDatabase`].
    pub(super) fn on_formation_step(&mut self, failure: Option<String>) {
        let is_going = self.phase == Some(Phase::Going);
        let Some(formation) = self.formation.as_mut().filter(|_| is_going) else { return };
        formation.step = match (failure, self.role, formation.step) {
            (Some(why), ..) => return self.abort_formation(format!("{}: {why}", self.me())),
            (None, Role::Joiner, FormationStep::Starting) => FormationStep::AwaitsFirstNode,
            (None, ..) => FormationStep::Done,
        };
    }

    /// Whether this host's probes count. Before its actions have ended, they may describe a pmxcfs
    /// that runs standalone or on an empty database.
    pub(super) fn has_formed(&self) -> bool {
        self.formation.as_ref().is_none_or(|formation| formation.step == FormationStep::Done)
    }

    pub(super) fn step_formation(&mut self) {
        match (self.phase.clone(), self.role) {
            (Some(Phase::Going | Phase::Holds), Role::Voter) => self.step_first_node(),
            (Some(Phase::Going | Phase::Holds), _) => self.step_forming_joiner(),
            (Some(Phase::Sealed), _) => self.finish(&Phase::Confirmed),
            (Some(Phase::RollingBack { .. }), _) if self.may_stop_daemons() => self.undo(),
            _ => {}
        }
    }

    fn step_first_node(&mut self) {
        let holds = self.phase == Some(Phase::Holds);
        if let Some(formation) = &mut self.formation {
            formation.joiners_may_wait = holds;
        }
        if let Some(why) = self.rollback_elsewhere() {
            self.abort_formation(why);
        } else if self.next_vote(false) == Some(Cast::Commit) {
            self.enter(Phase::Sealed);
        } else if self.fault.is_some() || self.past(0) {
            self.abort_formation(self.loss_or_deadline());
        }
    }

    fn step_forming_joiner(&mut self) {
        if learn_in_formation(&self.tally.votes, self.role) == Some(Learned::Committed) {
            self.finish(&Phase::Confirmed);
        } else if let Some(why) = self.rollback_elsewhere().or_else(|| self.own_reason_to_abort()) {
            self.abort_formation(why);
        } else if self.first_node_is_ready()
            && let Some(formation) = &mut self.formation
            && formation.step == FormationStep::AwaitsFirstNode
        {
            formation.step = FormationStep::FetchesDatabase;
            self.out.push(Effect::FetchDatabase);
        }
    }

    /// Whether the first node's pmxcfs serves its database to this host's ring. An empty database
    /// that starts now is replaced before it can accept a write.
    fn first_node_is_ready(&self) -> bool {
        self.tally.votes.any(|vote| vote == Vote::Holds) && self.sees_first_node()
    }

    fn sees_first_node(&self) -> bool {
        self.view.quorate && self.setup.group.is_subset(&self.view.members)
    }

    /// Returns why another host rolls back.
    fn rollback_elsewhere(&self) -> Option<String> {
        let reason = |role| self.tally.reason(role, Vote::is_against);
        let heard = learn_in_formation(&self.tally.votes, self.role) == Some(Learned::RollBack);
        if heard {
            reason(Role::Voter).or_else(|| reason(Role::Joiner))
        } else {
            self.relayed.clone()
        }
    }

    /// Returns why a joiner rolls back without hearing from the others.
    fn own_reason_to_abort(&self) -> Option<String> {
        if self.phase == Some(Phase::Holds) {
            let is_abandoned = self.past(ALONE_MS) && !self.sees_first_node();
            return self.given_up.clone().filter(|_| is_abandoned);
        }
        let runs_pmxcfs = self.formation.as_ref().is_some_and(|formation| {
            matches!(formation.step, FormationStep::FetchesDatabase | FormationStep::Done)
        });
        if runs_pmxcfs && !self.sees_first_node() {
            return Some(format!("{} lost contact with the first node", self.me()));
        }
        // The first node times out first, because it knows which host is missing.
        let waits = !runs_pmxcfs && !self.first_node_is_ready();
        let first = self.setup.group.first().filter(|_| waits).map(|id| self.setup.name(*id));
        self.past(LEADER_SILENT_MS).then(|| match first {
            Some(first) => format!("{}: timed out waiting for the first node, {first}", self.me()),
            None => self.loss_or_deadline(),
        })
    }

    fn abort_formation(&mut self, sentence: String) {
        self.enter(Phase::RollingBack { sentence });
    }

    /// The first node keeps corosync running for a while, until the joiners have learned of the
    /// rollback. One that has reported `Holds` would otherwise need the operator to tell it.
    fn may_stop_daemons(&mut self) -> bool {
        let is_first = self.role == Role::Voter;
        let Some(Formation { joiners_may_wait, announces_until, .. }) =
            self.formation.as_mut().filter(|_| is_first)
        else {
            return true;
        };
        let patience = if *joiners_may_wait { ALONE_MS } else { LEADER_SILENT_MS };
        let until = *announces_until.get_or_insert(self.now + patience);
        let joiners = self.setup.joining.iter();
        let mut listeners = joiners.filter(|id| *joiners_may_wait || self.view.agents.contains(id));
        self.now >= until || listeners.all(|id| self.tally.has_turned_back(*id))
    }
}
