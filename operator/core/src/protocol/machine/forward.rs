//! The forward path: start, write, verify, commit. Each step follows from the received messages.

use super::state::ForwardWrite;
use super::{ALONE_MS, LEADER_SILENT_MS, Machine, PREPARE_MS};
use crate::change::Course;
use crate::protocol::event::Effect;
use crate::protocol::message::Phase;
use crate::protocol::setup::{Role, WhichConfig};
use crate::protocol::tally::{has_aborted, has_gone, is_against};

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

    fn step(&mut self) {
        if self.adopt() || self.give_up() {
            return;
        }
        match self.phase {
            Some(Phase::Prepared { .. }) => self.step_prepared(),
            Some(Phase::GaveUp { .. }) if self.tally.begins() || self.was_written() => self.go(),
            Some(Phase::Going | Phase::Holds) => self.step_acting(),
            Some(Phase::RollingBack { .. }) => self.step_rollback(),
            Some(Phase::Sealed) => self.try_keys(),
            Some(_) | None => {}
        }
    }

    /// Follows the agents' joint decision on the stage, regardless of how this agent voted.
    fn adopt(&mut self) -> bool {
        if self.tally.never_begins() {
            let reason = self.tally.reason(has_aborted).or(self.tally.stays_up());
            let sentence = reason.unwrap_or_default().to_owned();
            self.finish(&Phase::Unwritten { sentence });
        } else if self.tally.stays() {
            self.finish(&Phase::Confirmed);
        } else if self.tally.any(|p| matches!(p, Phase::Failed { .. })) && !self.is_writing() {
            let failed = |p: &Phase| matches!(p, Phase::Failed { .. });
            let sentence = self.tally.reason(failed).unwrap_or_default().to_owned();
            self.finish(&Phase::Failed { sentence });
        } else if self.tally.rolls_back() && !self.phase.as_ref().is_some_and(is_against) {
            self.follow_rollback();
        } else {
            return false;
        }
        true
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
        let deadline = self.deadline.unwrap_or(self.prepared_at + PREPARE_MS);
        let group = &self.setup.group;
        let present = || 2 * group.intersection(&self.view.members).count();
        let are_few = || present() < group.len() + usize::from(self.setup.course == Course::Start);
        let is_alone = self.now >= deadline + ALONE_MS && (!self.view.quorate || are_few());
        let why = self.given_up.clone().filter(|_| is_alone && !self.is_writing());
        let Some(sentence) = why else { return false };
        self.finish(&Phase::Failed { sentence });
        true
    }

    fn step_prepared(&mut self) {
        if self.was_written() || self.tally.any(has_gone) {
            self.go();
        } else if self.tally.any(|p| matches!(p, Phase::GaveUp { .. })) {
            let gave_up = |p: &Phase| matches!(p, Phase::GaveUp { .. });
            let sentence = self.tally.reason(gave_up).unwrap_or_default().to_owned();
            self.enter(Phase::GaveUp { sentence });
        } else if self.now >= self.prepared_at + PREPARE_MS {
            let sentence = match self.tally.unprepared() {
                Some(id) => format!("{} was not prepared in time", self.setup.name(id)),
                None => "no host was able to write to /etc/pve".to_owned(),
            };
            self.enter(Phase::GaveUp { sentence });
        } else if self.tally.unprepared().is_none() {
            self.begin();
        }
    }

    /// Casts this agent's vote on starting the stage, once all hosts are prepared.
    fn begin(&mut self) {
        if let Some(sentence) = self.keys_differ() {
            self.enter(Phase::GaveUp { sentence });
        } else if self.may_begin() && self.has_lock() {
            self.go();
        }
    }

    /// Whether the new file is in place. If so, the agents agreed to start the stage, even if this
    /// host missed their messages.
    fn was_written(&self) -> bool {
        let writes = matches!(self.setup.course, Course::Write | Course::Datacenter);
        writes && self.setup.in_force == WhichConfig::New
    }

    /// Whether this stage writes a file to /etc/pve.
    pub(super) fn writes_file(&self) -> bool {
        matches!(self.setup.course, Course::Write | Course::Outage | Course::Datacenter)
    }

    pub(super) fn is_writing(&self) -> bool {
        self.write == ForwardWrite::InFlight
    }

    fn may_begin(&self) -> bool {
        self.writer == Some(self.setup.me) && self.view.quorate && self.view.writable
    }

    fn step_acting(&mut self) {
        self.notice_late_keys();
        self.stop_if_all_voted();
        if self.tally.any(is_against) {
            self.follow_rollback();
        } else if let Some(why) = self.reason_to_undo() {
            self.vote_rollback(why);
        } else if matches!(self.phase, Some(Phase::Holds))
            && self.view.quorate
            && self.tally.unheld().is_none()
        {
            self.enter(Phase::Sealed);
        } else if self.new_key_is_on_disk() {
            self.write_if_ready();
        }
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
        let late = || match (&self.unheld, self.tally.unheld()) {
            (Some(why), _) => format!("{}: timed out: {why}", self.me()),
            (None, Some(id)) => match self.tally.missed_by(id) {
                Some(why) => format!("{}: timed out: {why}", self.setup.name(id)),
                None => format!("timed out waiting for the probes on {}", self.setup.name(id)),
            },
            (None, None) => "timed out before the stage was confirmed".to_owned(),
        };
        self.fault.as_ref().map_or_else(late, |fault| fault.what.clone())
    }

    fn write_if_ready(&mut self) {
        let ready = self.writes_file()
            && self.may_write_file()
            && !self.write.has_started()
            && self.setup.in_force == WhichConfig::Parent
            && self.tally.begins()
            && self.may_begin();
        if ready {
            self.write = ForwardWrite::InFlight;
            self.out.push(Effect::Write);
        }
    }
}
