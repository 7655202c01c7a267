//! The forward path: start, write, verify, commit. Each step follows from the received messages.

use super::state::ForwardWrite;
use super::{ALONE_MS, LEADER_SILENT_MS, Machine, PREPARE_MS};
use crate::protocol::event::Effect;
use crate::protocol::message::Phase;
use crate::protocol::outcome::{Learned, learn};
use crate::protocol::setup::WhichConfig;
use crate::protocol::vote::{Cast, Local, Role, Vote};

impl Machine {
    /// Takes steps until the phase is stable. This terminates because phases only advance.
    pub(super) fn settle_all(&mut self) {
        loop {
            let before = self.phase.clone();
            if self.unfinished() {
                match self.role {
                    _ if self.formation.is_some() => self.step_formation(),
                    Role::Voter => self.step(),
                    Role::Joiner | Role::Restarter => self.step_joining(),
                }
            }
            if self.phase == before {
                break;
            }
        }
        self.control_daemon();
    }

    pub(super) fn unfinished(&self) -> bool {
        !self.phase.as_ref().is_some_and(Phase::is_outcome)
    }

    pub(super) fn vote(&self) -> Option<Vote> {
        self.phase.as_ref().map(Phase::vote)
    }

    fn step(&mut self) {
        if self.adopt() || self.give_up() {
            return;
        }
        let is_acting = matches!(self.vote(), Some(Vote::Going | Vote::Holds));
        if is_acting {
            self.notice_late_keys();
            self.stop_if_all_voted();
        }
        if self.cast(self.reason_to_undo()) {
            return;
        }
        match self.vote() {
            Some(Vote::RollingBack) => self.step_rollback(),
            Some(Vote::Sealed) => self.try_keys(),
            _ if is_acting && self.new_key_is_on_disk() => self.write_if_ready(),
            _ => {}
        }
    }

    /// Follows the agents' joint decision on the stage. Returns whether there is one to follow.
    pub(super) fn adopt(&mut self) -> bool {
        let Some(learned) = learn(&self.tally.votes, self.role, self.vote(), self.is_writing())
        else {
            return false;
        };
        let reason = |matches: fn(Vote) -> bool| self.tally.reason(Role::Voter, matches);
        let outcome = match learned {
            Learned::Committed => Phase::Confirmed,
            Learned::Aborted => {
                let refusal = || self.tally.reason(Role::Restarter, |vote| vote == Vote::Unwritten);
                Phase::Unwritten {
                    sentence: reason(Vote::has_aborted).or_else(refusal).unwrap_or_default(),
                }
            }
            Learned::RolledBack => {
                Phase::RolledBack { sentence: reason(Vote::is_against).unwrap_or_default() }
            }
            Learned::Failed => {
                Phase::Failed { sentence: reason(|vote| vote == Vote::Failed).unwrap_or_default() }
            }
            Learned::RollBack => {
                self.follow_rollback();
                return true;
            }
        };
        self.finish(&outcome);
        true
    }

    /// Casts the vote that is due, and returns whether one is. `failure` is this host's own reason
    /// to roll back.
    pub(super) fn cast(&mut self, failure: Option<String>) -> bool {
        let Some(cast) = self.next_vote(failure.is_some()) else { return false };
        match cast {
            Cast::First => self.begin(),
            Cast::Start => self.go(),
            Cast::Abort => {
                let late = |id| format!("{} was not prepared in time", self.setup.name(id));
                let sentence = self.tally.votes.unprepared().map(late);
                let sentence = sentence.unwrap_or_else(|| {
                    format!("{}: no host was able to write to /etc/pve", self.me())
                });
                self.enter(Phase::GaveUp { sentence });
            }
            Cast::AbortToo => {
                let sentence = self.tally.reason(Role::Voter, |vote| vote == Vote::GaveUp);
                self.enter(Phase::GaveUp { sentence: sentence.unwrap_or_default() });
            }
            Cast::Commit => self.enter(Phase::Sealed),
            Cast::RollBack => self.vote_rollback(failure.unwrap_or_default()),
            Cast::RollBackToo => self.follow_rollback(),
        }
        true
    }

    /// An administrator who gives slow hosts a long time to confirm gives them longer to prepare too.
    fn prepare_deadline(&self) -> u64 {
        self.prepared_at + PREPARE_MS.max(self.setup.confirm_timeout_ms / 4)
    }

    pub(super) fn next_vote(&self, has_failed: bool) -> Option<Cast> {
        let local = Local {
            is_quorate: self.view.quorate,
            was_written: self.setup.writes_file()
                && !self.is_outage()
                && self.setup.in_force == WhichConfig::New,
            is_late: self.now >= self.prepare_deadline(),
            has_failed,
        };
        self.tally.votes.next(self.role, self.vote()?, local)
    }

    /// Fails the stage after the operator ended the change without this host. Either the other
    /// hosts of the stage are dead, or this host was declared dead.
    ///
    /// Applies only if too few agents are reachable to decide the stage, and only some time after
    /// the deadline, so that a host that has just booted can find them. It counts hosts as well as
    /// corosync quorum. With extra quorum votes or a QDevice, a few hosts can be quorate and still
    /// too few to decide. Half of the members can be quorate with a joining host, and may wait for
    /// the other half.
    pub(super) fn give_up(&mut self) -> bool {
        let deadline = self.deadline.unwrap_or(self.prepare_deadline());
        let group = &self.setup.group;
        let present = || 2 * group.intersection(&self.view.members).count();
        let are_few = || present() < group.len() + usize::from(self.setup.starts_hosts());
        let is_alone = self.now >= deadline + ALONE_MS && (!self.view.quorate || are_few());
        let why = self.given_up.clone().filter(|_| is_alone && !self.is_writing());
        let Some(sentence) = why else { return false };
        self.finish(&Phase::Failed { sentence });
        true
    }

    /// Casts this agent's vote on starting the stage, once all hosts are prepared.
    fn begin(&mut self) {
        if let Some(sentence) = self.keys_differ() {
            self.enter(Phase::GaveUp { sentence });
        } else if self.may_begin() && self.has_lock() {
            self.go();
        }
    }

    pub(super) fn is_writing(&self) -> bool {
        self.write == ForwardWrite::InFlight
    }

    fn may_begin(&self) -> bool {
        self.writer == Some(self.setup.me) && self.view.quorate && self.view.writable
    }

    /// Returns a reason for this agent to vote for a rollback. Only the host that leads rollbacks
    /// reacts at once to failures that all hosts see, so that the agents' votes do not split.
    fn reason_to_undo(&self) -> Option<String> {
        if !self.view.quorate {
            return self.alone_too_long().then(|| self.loss_or_deadline());
        }
        let leads = self.leads();
        let lost = self.fault.as_ref().is_some_and(|fault| leads || fault.local_only);
        let late = self.past(if leads { 0 } else { LEADER_SILENT_MS });
        (lost || late).then(|| self.loss_or_deadline())
    }

    pub(super) fn loss_or_deadline(&self) -> String {
        let late = || match (&self.unheld, self.tally.votes.unheld()) {
            (Some(why), _) => format!("{}: timed out: {why}", self.me()),
            (None, Some(id)) => match self.tally.of(id).and_then(|message| message.unheld.as_ref())
            {
                Some(why) => format!("{}: timed out: {why}", self.setup.name(id)),
                None => format!("timed out waiting for the probes on {}", self.setup.name(id)),
            },
            (None, None) => format!("{}: timed out before the stage was confirmed", self.me()),
        };
        self.fault.as_ref().map_or_else(late, |fault| fault.what.clone())
    }

    fn write_if_ready(&mut self) {
        let ready = self.setup.writes_file()
            && self.may_write_file()
            && !self.write.has_started()
            && self.setup.in_force == WhichConfig::Parent
            && self.tally.votes.begins()
            && self.may_begin();
        if ready {
            self.write = ForwardWrite::InFlight;
            self.out.push(Effect::Write);
        }
    }
}
