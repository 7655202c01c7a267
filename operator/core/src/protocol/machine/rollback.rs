//! The rollback path, and the steps of a joining or restarting host.

use super::state::RollbackWrite;
use super::{ALONE_MS, LEADER_SILENT_MS, Machine, RETRY_MS};
use crate::change::Risk;
use crate::conf::quorum::{Votes, expected, is_quorate};
use crate::protocol::event::Effect;
use crate::protocol::message::Phase;
use crate::protocol::setup::WhichConfig;
use crate::protocol::vote::{Role, Vote};

impl Machine {
    pub(super) fn follow_rollback(&mut self) {
        // A joining host also rolls back if the members have aborted the stage.
        let reason = |matches: fn(Vote) -> bool| self.tally.reason(Role::Voter, matches);
        let why = reason(Vote::is_against).or_else(|| reason(Vote::has_aborted));
        self.vote_rollback(why.unwrap_or_default());
    }

    /// Casts this agent's vote to roll back, unless it is still writing the new file. The others
    /// rely on that vote to mean that no write is in flight.
    pub(super) fn vote_rollback(&mut self, sentence: String) {
        if !self.is_writing() {
            // An agent that never voted to start the stage has no deadline, but the new
            // configuration can still cut its host off. Start the timer for restoring its local
            // disk now.
            self.deadline.get_or_insert(self.now);
            self.enter(Phase::RollingBack { sentence });
            if self.role != Role::Voter {
                self.undo();
            }
        }
    }

    pub(super) fn step_rollback(&mut self) {
        let restores = !self.restored && self.can_restore_locally() && !self.is_outage();
        if self.alone_too_long() && restores {
            self.restored = true;
            self.out.push(Effect::Persist(self.record()));
            self.say();
            self.out.push(Effect::RestoreOwnDisk);
        }
        self.try_keys();
        if !self.tally.votes.rolls_back() {
            return;
        }
        let over_parent = self.over_parent();
        if !self.old_key_is_on_disk(over_parent) {
            return;
        }
        // Another host may have rolled back first. This host's slow write would then replace the
        // file of the next change.
        if self.settled(over_parent) && self.write_back != RollbackWrite::InFlight {
            self.finish(&Phase::RolledBack { sentence: self.rollback_reason() });
        } else if self.risk == Risk::Recovery && self.alone_too_long() {
            let why = self.phase.as_ref().map(Phase::sentence).unwrap_or_default();
            let sentence = format!("{why}; nothing can be rolled back without quorum");
            self.finish(&Phase::Failed { sentence });
        } else if self.leads()
            && self.own_disk_is_back()
            && self.may_write_back()
            && self.has_lock()
        {
            self.write_back = RollbackWrite::InFlight;
            self.out.push(Effect::WriteBack { over_parent });
        }
    }

    /// Whether an isolated host can roll back on its local disk. datacenter.cfg has no local copy,
    /// and cannot cut a host off. The file from before a quorum recovery gives no quorum.
    ///
    /// A join is rolled back locally only if that gives this partition quorum. The others may be
    /// waiting in a ring with the joining host, which a member that does not list it cannot enter.
    fn can_restore_locally(&self) -> bool {
        let gives_quorum = |votes: &Votes| {
            let present = votes.iter().filter(|(id, _)| self.view.members.contains(id));
            is_quorate(present.map(|(_, votes)| u64::from(*votes)).sum(), expected(votes))
        };
        self.setup.has_back
            && !self.setup.edits_datacenter()
            && self.risk != Risk::Recovery
            && self.votes_without_joiner.as_ref().is_none_or(gives_quorum)
    }

    pub(super) fn rollback_reason(&self) -> String {
        self.phase.as_ref().map(Phase::sentence).unwrap_or_default().to_owned()
    }

    /// Retries the rollback of a join later, because it would cost quorum now. If the operator has
    /// ended the change, the missing members are dead, and the joining host stays a member.
    pub(super) fn postpone_rollback(&mut self) {
        self.write_back = RollbackWrite::Idle { not_before: self.now + RETRY_MS };
        self.undo.runs = false;
        let Some(Phase::RollingBack { .. }) = &self.phase else { return };
        if let Some(sentence) = self.given_up.clone() {
            self.finish(&Phase::Failed { sentence });
        } else if !self.undo.postponed {
            self.undo.postponed = true;
            self.out.push(Effect::Persist(self.record()));
        }
    }

    /// Fails the stage because a rollback would cost quorum. The next plan starts from the new
    /// file.
    pub(super) fn must_stay(&mut self) {
        if self.write_back == RollbackWrite::InFlight {
            self.write_back = RollbackWrite::Idle { not_before: self.now };
        }
        if let Some(Phase::RollingBack { sentence: why }) = &self.phase {
            let sentence =
                format!("{why}; the new file stays, since the old one would cost quorum");
            self.finish(&Phase::Failed { sentence });
        }
    }

    fn may_write_back(&self) -> bool {
        matches!(self.write_back, RollbackWrite::Idle { not_before } if self.now >= not_before)
    }

    pub(super) fn settled(&self, over_parent: bool) -> bool {
        let others = self.tally.votes.any(|vote| vote == Vote::RolledBack);
        match self.setup.in_force {
            WhichConfig::Back => true,
            // After a full restart began, the rollback version must be written, as it is the
            // highest.
            WhichConfig::Parent => !over_parent || (others && !self.is_outage()),
            // The others rolled back, and the current file is from a later change.
            WhichConfig::Other => !self.setup.has_back || others,
            WhichConfig::New => !self.setup.has_back,
        }
    }

    pub(super) fn over_parent(&self) -> bool {
        self.setup.writes_file()
            && (self.tally.over_parent(self.writer) || self.must_write_over_parent())
    }

    /// Whether this host cannot trust that the file is still the one from before the stage. A
    /// failed write may have renamed the file, a rename from before an agent restart may be
    /// pending, and other hosts may have stale views.
    pub(super) fn must_write_over_parent(&self) -> bool {
        let writes = self.writer == Some(self.setup.me);
        self.restored || self.has_stopped() || (writes && self.write.may_take_effect())
    }

    /// Whether this host leads the rollback. Among the stage's members with a running agent and a
    /// writable /etc/pve, the one with the lowest ID leads. A host whose write failed comes last.
    pub(super) fn leads(&self) -> bool {
        let me = self.setup.me;
        let is_able = self.can_write();
        let ahead = self.setup.group.iter().filter(|id| **id < me || !is_able && **id != me);
        let mut present = ahead.filter(|id| {
            self.view.agents.contains(id)
                && self.view.members.contains(id)
                && self.tally.can_lead(**id)
        });
        self.view.quorate && self.view.writable && present.next().is_none()
    }

    pub(super) fn past(&self, grace: u64) -> bool {
        self.deadline.is_some_and(|deadline| self.now >= deadline + grace)
    }

    pub(super) fn alone_too_long(&self) -> bool {
        // In a full restart, a host does not wait for another one to lead the rollback.
        let grace = if self.is_outage() { LEADER_SILENT_MS } else { ALONE_MS };
        !self.view.quorate && self.past(grace)
    }

    pub(super) fn step_joining(&mut self) {
        let is_member = self.view.quorate && self.view.members.contains(&self.setup.me);
        let timeout = (self.past(0) && !is_member)
            .then(|| format!("{}: timed out waiting to become a quorate member", self.me()));
        if self.adopt() || self.cast(timeout) {
            return;
        }
        match (self.vote(), self.relayed_reason()) {
            (Some(Vote::RollingBack), _) if self.may_write_back() => self.undo(),
            (None | Some(Vote::RollingBack), _) => {}
            (Some(_), Some(sentence)) => self.vote_rollback(sentence),
            (Some(_), None) => _ = self.role == Role::Restarter && self.give_up(),
        }
    }

    /// Returns the reason for an isolated joining host to roll back, as the operator relayed it.
    /// The members have removed that host from the nodelist and cannot reach it. A restarting
    /// member stays listed and learns the outcome from them.
    fn relayed_reason(&self) -> Option<String> {
        let is_cut_off = self.role == Role::Joiner && self.alone_too_long();
        self.relayed.clone().or_else(|| self.given_up.clone()).filter(|_| is_cut_off)
    }

    pub(super) fn undo(&mut self) {
        if !self.undo.runs {
            self.undo.runs = true;
            self.out.push(Effect::Undo);
        }
    }
}
