//! Full restart: when this host starts corosync, and with which configuration.

use super::state::{DaemonAction, FullRestart};
use super::{LEADER_SILENT_MS, Machine};
use crate::protocol::event::Effect;
use crate::protocol::message::Phase;
use crate::protocol::setup::WhichConfig;

/// How long an isolated host tries one configuration. 32 nodes need 38 s to reconnect
/// (facts/corosync.md 3).
const TURN_MS: u64 = 60_000;
/// Varies, per host, how long an isolated host tries each configuration. Two hosts that alternate
/// between the old and the new one out of phase would otherwise never meet.
const SKEW_MS: u64 = 5_000;
/// The delay before the same start is retried. systemd refuses more than five starts in 10 s.
const START_AGAIN_MS: u64 = 5_000;

impl Machine {
    /// Whether this is a full restart, in which absent members do not count as lost.
    pub(super) const fn is_outage(&self) -> bool {
        self.outage.is_some()
    }

    /// Whether the local disk may have a configuration other than the one from before the stage.
    pub(super) fn has_stopped(&self) -> bool {
        self.outage.as_ref().is_some_and(|outage| outage.stopped)
    }

    pub(super) fn daemon_runs(&mut self, config: WhichConfig) {
        if let Some(outage) = &mut self.outage {
            outage.runs = config;
        }
    }

    pub(super) fn daemon_started(&mut self, failure: Option<String>) {
        let again_at = self.now + START_AGAIN_MS;
        let starts = |outage: &&mut FullRestart| outage.action == DaemonAction::Starts;
        let Some(outage) = self.outage.as_mut().filter(starts) else { return };
        (outage.action, outage.start_again_at) = (DaemonAction::Free, again_at);
        self.unheld = failure.or(self.unheld.take());
    }

    pub(super) fn record_probe_result(&mut self, probes_passed: bool) {
        if let Some(outage) = &mut self.outage {
            outage.probes_passed = probes_passed;
        }
    }

    /// Whether /etc/pve may be written. In a full restart, all daemons must run the new
    /// configuration first.
    pub(super) fn may_write_file(&self) -> bool {
        self.outage.as_ref().is_none_or(|outage| outage.stopped && outage.probes_passed)
    }

    /// Whether the local disk is rolled back, so that a write to /etc/pve reloads nothing new.
    pub(super) fn own_disk_is_back(&self) -> bool {
        let untouched = !self.restored && !self.has_stopped();
        // After a manual edit the rollback write changes nothing, but it must run to report that.
        let edited = self.setup.in_force == WhichConfig::Other;
        let is_back =
            |outage: &FullRestart| untouched || edited || outage.runs == WhichConfig::Back;
        self.outage.as_ref().is_none_or(is_back)
    }

    /// Commits this host to stopping corosync, after which it receives no messages. All agents must
    /// have voted to start the stage, because any other host would be left behind.
    pub(super) fn stop_if_all_voted(&mut self) {
        let ready = matches!(self.phase, Some(Phase::Going))
            && self.tally.votes.all_voted_to_start()
            && !self.past(0);
        let Some(outage) = self.outage.as_mut().filter(|outage| ready && !outage.stopped) else {
            return;
        };
        if self.setup.in_force == WhichConfig::Parent {
            outage.stopped = true;
            self.out.push(Effect::Persist(self.record()));
            self.say();
        } else {
            let what = "corosync.conf changed before all hosts had voted to start";
            self.note_local_fault(format!("{}: {what}", self.me()));
        }
    }

    /// Starts corosync with the configuration that it should run, and then reports a pending
    /// outcome.
    pub(super) fn control_daemon(&mut self) {
        let desired = self.desired_config();
        let now = self.now;
        let Some(outage) = self.outage.as_mut().filter(|o| o.action == DaemonAction::Free) else {
            return;
        };
        let Some(config) = desired.filter(|config| *config != outage.runs) else {
            if let Some(outcome) = outage.unreported.take() {
                outage.action = DaemonAction::Off;
                self.report(&outcome);
            }
            return;
        };
        if outage.started == Some(config) && now < outage.start_again_at {
            return;
        }
        (outage.action, outage.started) = (DaemonAction::Starts, Some(config));
        (outage.runs, outage.probes_passed) = (WhichConfig::Other, false);
        if config == WhichConfig::Back && !self.restored {
            self.restored = true;
            self.out.push(Effect::Persist(self.record()));
            self.say();
        }
        self.out.push(Effect::StartWith(config));
    }

    /// Returns the configuration that corosync should run. `None` leaves corosync as it is.
    fn desired_config(&self) -> Option<WhichConfig> {
        let outage = self.outage.as_ref()?;
        let touched = outage.stopped || self.restored;
        match self.phase.as_ref()? {
            Phase::Going | Phase::Holds => outage.stopped.then_some(WhichConfig::New),
            Phase::Sealed if self.alone_too_long() => {
                Some(self.turn(WhichConfig::New, WhichConfig::Back))
            }
            Phase::Sealed | Phase::Confirmed => Some(WhichConfig::New),
            // A host that never stopped corosync never passed the stage's checks, so the others
            // cannot have committed.
            Phase::RollingBack { .. } if self.alone_too_long() && !touched => {
                (outage.runs != WhichConfig::Parent).then_some(WhichConfig::Back)
            }
            Phase::RollingBack { .. } if self.alone_too_long() => {
                Some(self.turn(WhichConfig::Back, WhichConfig::New))
            }
            Phase::RollingBack { .. } if self.tally.votes.rolls_back() => {
                touched.then_some(WhichConfig::Back)
            }
            Phase::RolledBack { .. } => touched.then_some(WhichConfig::Back),
            // Only this host began the stage. All others still run the previous configuration.
            Phase::Unwritten { .. } => (self.restored
                && self.setup.in_force == WhichConfig::Parent)
                .then_some(WhichConfig::Parent),
            // A manually edited configuration stays.
            Phase::Failed { .. } if outage.runs == WhichConfig::New => Some(WhichConfig::Back),
            Phase::Failed { .. }
            | Phase::RollingBack { .. }
            | Phase::Prepared { .. }
            | Phase::GaveUp { .. } => None,
        }
    }

    /// Picks the configuration for an isolated host. Hosts with different ones cannot communicate,
    /// so it must try both to find the others and learn whether they committed. It prefers the one
    /// that its agent voted for.
    fn turn(&self, own: WhichConfig, other: WhichConfig) -> WhichConfig {
        let since = self.deadline.unwrap_or(self.now) + LEADER_SILENT_MS;
        let length = TURN_MS + SKEW_MS * u64::from(self.setup.me.get() % 8);
        let turn = self.now.saturating_sub(since) / length;
        if turn % 3 < 2 { own } else { other }
    }

    /// Stops controlling corosync.
    pub(super) fn release_daemon(&mut self) {
        if let Some(outage) = &mut self.outage {
            outage.action = DaemonAction::Off;
        }
    }

    /// Reports the outcome. A full restart defers this until corosync runs the matching
    /// configuration.
    pub(super) fn report_when_running(&mut self, outcome: &Phase) {
        match &mut self.outage {
            Some(outage) => outage.unreported = Some(outcome.clone()),
            None => self.report(outcome),
        }
    }
}
