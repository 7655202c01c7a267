//! The state machine of one host in one attempt at a stage: its state and event handlers.

use super::message::{Message, Phase, Record};
use super::tally::{Tally, has_gone};
use super::{Effect, Event, Outcome, Setup, View, WhichConfig};
use crate::change::Course;
use crate::ids::NodeId;

mod authkey;
mod forward;
mod full_restart;
mod rollback;

use authkey::Exchange;
use full_restart::FullRestart;

/// How long a prepared host waits for the others.
const PREPARE_MS: u64 = 10_000;
/// How long after the stage's deadline the other agents assume that the host that leads rollbacks
/// is dead, and vote to roll back themselves.
const LEADER_SILENT_MS: u64 = 2_000;
/// How long after the stage's deadline a host without quorum writes the rollback configuration to
/// its local disk.
const ALONE_MS: u64 = 10_000;
/// The delay before a failed rollback write is retried.
const RETRY_MS: u64 = 2_000;
/// How long a host whose write failed leaves writing to the others. After a full disk, pmxcfs
/// rejects all writes until it restarts, but /etc/pve still looks writable (pve.md 3.4).
const UNABLE_MS: u64 = 30_000;
/// How often a host without an outcome repeats its state. The group change from a quick agent
/// restart can be lost in a ring change, so peers may not know that the agent lost its messages.
const REPEAT_MS: u64 = 2_000;

/// The state machine of one host in one attempt. All calls must use the same monotonic clock, in
/// milliseconds.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent of each other")]
pub struct Machine {
    pub(super) setup: Setup,
    /// `None` while the checks run.
    pub(super) phase: Option<Phase>,
    tally: Tally,
    view: View,
    now: u64,
    prepared_at: u64,
    deadline: Option<u64>,
    writer: Option<NodeId>,
    restored: bool,
    /// Whether [`Effect::Write`] is in flight.
    writing: bool,
    /// Whether this run of the agent has tried to write.
    wrote: bool,
    /// Whether the agent voted to start the stage before it restarted. Its rename of the new file
    /// into place may still be pending in the kernel.
    started_before_restart: bool,
    writing_back: bool,
    write_back_again_at: u64,
    /// Until this time, other hosts are preferred to lead a rollback.
    unable_until: u64,
    undoing: bool,
    said_at: u64,
    /// The failure that occurred after the start, such as a lost member.
    lost: Option<String>,
    /// The last probe failure.
    unheld: Option<String>,
    /// Whether `lost` is a local failure that other hosts may not have noticed.
    own_loss: bool,
    /// The reason for a member's rollback, as relayed by the control plane.
    relayed: Option<String>,
    /// The reason why the control plane ended the change without this host.
    given_up: Option<String>,
    /// Whether the cluster's file still has to be copied to the local disk after the outcome.
    to_take_file: bool,
    /// Set in an authkey rotation.
    exchange: Option<Exchange>,
    /// Set in a full restart.
    outage: Option<FullRestart>,
    out: Vec<Effect>,
}

impl Machine {
    /// Starts an attempt at a stage, or resumes it from the record in the agent's state file
    /// (ledger). Run the returned effects first.
    #[must_use]
    pub fn new(setup: Setup, now_ms: u64) -> (Self, Vec<Effect>) {
        let mut machine = Self::at_record(setup, now_ms);
        machine.resume();
        machine.settle_all();
        let effects = std::mem::take(&mut machine.out);
        (machine, effects)
    }

    /// Builds the state from the record in the agent's state file (ledger), or the initial state if
    /// there is none.
    fn at_record(setup: Setup, now_ms: u64) -> Self {
        let recovered = setup.recovered.clone();
        let stopped = recovered.as_ref().is_some_and(|record| record.stopped);
        let stops = setup.course == Course::Outage;
        Self {
            phase: recovered.as_ref().map(|record| record.phase.clone()),
            tally: Tally::new(&setup),
            view: View::default(),
            now: now_ms,
            prepared_at: now_ms,
            deadline: recovered.as_ref().and_then(|r| r.remaining_ms).map(|left| now_ms + left),
            writer: recovered.as_ref().and_then(|record| record.writer),
            restored: recovered.as_ref().is_some_and(|record| record.restored),
            writing: false,
            wrote: false,
            started_before_restart: recovered
                .as_ref()
                .is_some_and(|record| has_gone(&record.phase)),
            writing_back: false,
            write_back_again_at: now_ms,
            unable_until: now_ms,
            undoing: false,
            said_at: now_ms,
            lost: None,
            unheld: None,
            own_loss: false,
            relayed: None,
            given_up: None,
            to_take_file: false,
            exchange: setup.keys.map(Exchange::new),
            outage: stops.then(|| FullRestart::new(setup.runs, stopped)),
            out: Vec::new(),
            setup,
        }
    }

    /// Creates a state machine for a finished attempt. It only answers hosts that missed the
    /// outcome.
    #[must_use]
    pub fn over(setup: Setup, now_ms: u64) -> Self {
        let mut machine = Self::at_record(setup, now_ms);
        machine.release_daemon();
        machine
    }

    /// Whether every host in the stage has reported an outcome.
    #[must_use]
    pub fn all_know(&self) -> bool {
        self.tally.all_know()
    }

    /// Handles an event and returns the effects to run.
    #[must_use]
    pub fn on(&mut self, event: Event, now_ms: u64) -> Vec<Effect> {
        self.now = now_ms;
        match event {
            Event::Tick => {}
            Event::View(view) => self.on_view(view),
            Event::Delivered(message) => self.on_message(message),
            Event::Checks(result) => self.on_checks(result),
            Event::Written(result) => self.on_written(result),
            Event::Probes(result) => self.on_probes(&result),
            Event::InForce(what) => self.setup.in_force = what,
            Event::Acted(result) => self.on_acted(result),
            Event::WrittenBack(result) => self.on_written_back(&result),
            Event::MustStay => self.must_stay(),
            Event::Undone(result) => self.on_rolled_back(result),
            Event::Locked(result) => self.locked(result),
            Event::Laid(result) => self.on_key_installed(result),
            Event::Runs(text) => self.daemon_runs(text),
            Event::Started(result) => self.daemon_started(&result),
            Event::Told(why) => self.relayed = Some(why),
            Event::GivenUp(why) => self.given_up = Some(why),
        }
        self.settle_all();
        self.take_file();
        let speaks = self.unfinished() || self.to_take_file;
        if speaks && (now_ms >= self.said_at + REPEAT_MS || self.has_key_news()) {
            self.say();
        }
        std::mem::take(&mut self.out)
    }

    fn resume(&mut self) {
        match self.phase.clone() {
            None => self.out.push(Effect::RunChecks),
            Some(Phase::Going) => {
                // After the deadline the actions are obsolete, and a rollback follows.
                if !self.votes() && !self.past(0) {
                    self.out.push(Effect::Act);
                }
                self.out.push(Effect::StartProbing);
            }
            Some(Phase::RollingBack { .. }) if !self.votes() => self.undo(),
            // The agent may have died between persisting `restored` and restoring the disk.
            Some(Phase::RollingBack { .. }) if self.restored && !self.is_outage() => {
                self.out.push(Effect::RestoreOwnDisk);
            }
            Some(phase) if phase.is_outcome() => self.conclude(&phase),
            Some(_) => {}
        }
    }

    fn votes(&self) -> bool {
        self.setup.group.contains(&self.setup.me)
    }

    // ---- events ----

    fn on_view(&mut self, view: View) {
        let regrouped = view.agents != self.view.agents;
        let changed = view.writable != self.view.writable;
        let stays = self.votes() && !self.is_outage();
        if matches!(self.phase, Some(Phase::Going | Phase::Holds)) && stays {
            self.notice_loss(&view);
        }
        self.view = view;
        if regrouped || changed {
            self.say();
        }
    }

    fn me(&self) -> String {
        self.setup.name(self.setup.me)
    }

    fn notice_loss(&mut self, view: &View) {
        if self.view.writable && !view.writable {
            self.own_loss = true;
            self.lost = Some(format!("{} can no longer write to /etc/pve", self.me()));
        }
        if !view.quorate {
            self.lost = Some(format!("{} lost quorum", self.me()));
        } else if let Some(gone) = self.setup.group.iter().find(|id| !view.members.contains(id)) {
            self.lost = Some(format!("{} left the membership", self.setup.name(*gone)));
        }
    }

    fn on_message(&mut self, message: Message) {
        if message.attempt != self.setup.attempt {
            return;
        }
        let asks = message.key.is_some_and(|state| state.asks.is_some());
        let asks = message.from != self.setup.me && (!message.phase.is_outcome() || asks);
        self.writer = self.writer.or(message.writer);
        self.tally.record(message);
        // A host with an outcome speaks only in reply to one that still needs it.
        if asks && !self.unfinished() {
            self.say();
        }
        if matches!(self.phase, Some(Phase::Going | Phase::Holds)) {
            let gave_up = self.tally.joiner_against().map(str::to_owned);
            self.lost = self.lost.take().or(gave_up);
        }
        if self.writer.is_none() && self.tally.unprepared().is_none() {
            self.writer = self.tally.first_writable();
        }
    }

    fn on_checks(&mut self, result: Result<(), String>) {
        let sentence = |why: String| format!("{}: {why}", self.me());
        match (&self.phase, result) {
            (None, Err(why)) => self.finish(&Phase::Unwritten { sentence: sentence(why) }),
            // A failed check while the other hosts still prepare, such as a manual edit of the
            // file, aborts the stage too.
            (Some(Phase::Prepared { .. }), Err(why)) => {
                self.enter(Phase::GaveUp { sentence: sentence(why) });
            }
            (Some(_), _) => {}
            // A member that is to restart waits until the other agents vote to start the stage, so
            // that it stays up if they abort.
            (None, Ok(())) if self.votes() || self.setup.course == Course::Restart => {
                self.prepared_at = self.now;
                self.enter(Phase::Prepared { writable: self.can_write() });
            }
            (None, Ok(())) => self.go(),
        }
    }

    fn on_written(&mut self, result: Result<(), String>) {
        self.writing = false;
        self.unlock();
        match result {
            Ok(()) => self.setup.in_force = WhichConfig::New,
            Err(why) => {
                self.own_loss = true;
                self.lost = Some(format!("{} could not write to /etc/pve: {why}", self.me()));
                self.leave_to_others();
            }
        }
    }

    pub(super) fn leave_to_others(&mut self) {
        self.unable_until = self.now + UNABLE_MS;
        self.say();
    }

    /// Whether this host's writes are expected to succeed.
    fn can_write(&self) -> bool {
        self.view.writable && self.now >= self.unable_until
    }

    /// Rolls back at once if a joining host fails to start. An error after it passed the stage's
    /// checks (probes) is ignored.
    fn on_acted(&mut self, result: Result<(), String>) {
        if let (Some(Phase::Going), Err(why)) = (&self.phase, result) {
            let sentence = format!("{}: {why}", self.me());
            self.enter(Phase::RollingBack { sentence });
            self.undo();
        }
    }

    fn on_probes(&mut self, result: &Result<(), String>) {
        self.unheld = result.as_ref().err().cloned();
        self.record_probe_result(result.is_ok());
        let written = !self.is_outage() || self.setup.in_force == WhichConfig::New;
        let holds = result.is_ok() && self.view.quorate && written;
        if matches!(self.phase, Some(Phase::Going)) && holds {
            self.enter(Phase::Holds);
        }
    }

    fn on_written_back(&mut self, result: &Result<WhichConfig, String>) {
        self.writing_back = false;
        self.write_back_again_at = self.now + RETRY_MS;
        let Ok(what) = *result else { return self.leave_to_others() };
        self.setup.in_force = what;
        if what == WhichConfig::Other && self.unfinished() {
            self.note_late();
            self.finish(&Phase::Failed {
                sentence: "the file was edited out of band during the rollback".to_owned(),
            });
        }
    }

    fn on_rolled_back(&mut self, result: Result<(), String>) {
        self.undoing = false;
        if !self.unfinished() {
            return;
        }
        let why = self.phase.as_ref().map(|p| p.sentence().to_owned()).unwrap_or_default();
        match result {
            Ok(()) => self.finish(&Phase::RolledBack { sentence: why }),
            Err(error) => self.finish(&Phase::Failed { sentence: error }),
        }
    }

    // ---- transitions and messages ----

    fn go(&mut self) {
        self.deadline = Some(self.now + self.setup.confirm_timeout_ms);
        self.enter(Phase::Going);
        if !self.votes() {
            self.out.push(Effect::Act);
        }
        self.out.push(Effect::StartProbing);
    }

    fn enter(&mut self, phase: Phase) {
        self.phase = Some(phase);
        self.out.push(Effect::Persist(self.record()));
        self.say();
    }

    fn record(&self) -> Record {
        Record {
            phase: self.phase.clone().unwrap_or(Phase::Prepared { writable: false }),
            remaining_ms: self.deadline.map(|deadline| deadline.saturating_sub(self.now)),
            writer: self.writer,
            restored: self.restored,
            stopped: self.has_stopped(),
        }
    }

    fn say(&mut self) {
        self.said_at = self.now;
        if let Some(phase) = self.phase.clone() {
            let key = self.authkey_state();
            self.out.push(Effect::Send(Message {
                attempt: self.setup.attempt,
                from: self.setup.me,
                phase,
                writable: self.can_write(),
                writer: self.writer,
                over_parent: self.must_write_over_parent(),
                key,
                unheld: self.unheld.clone(),
            }));
        }
    }

    fn finish(&mut self, outcome: &Phase) {
        self.enter(outcome.clone());
        self.conclude(outcome);
    }

    fn conclude(&mut self, outcome: &Phase) {
        self.keep_key();
        let restored =
            self.restored && self.setup.in_force != WhichConfig::Back && !self.is_outage();
        self.to_take_file = restored || self.is_late();
        self.take_file();
        self.report_when_running(outcome);
    }

    /// Copies corosync.conf from /etc/pve to the local disk, once the reload that follows can no
    /// longer split the cluster.
    fn take_file(&mut self) {
        if self.to_take_file && self.may_reload() {
            self.to_take_file = false;
            self.out.push(Effect::TakeClusterFile);
        }
    }

    fn report(&mut self, outcome: &Phase) {
        let why = outcome.sentence().to_owned();
        let outcome = match outcome {
            Phase::Confirmed => Outcome::Confirmed,
            Phase::RolledBack { .. } => Outcome::RolledBack(why),
            Phase::Unwritten { .. } => Outcome::Refused(why),
            Phase::Failed { .. } => Outcome::Failed(why),
            Phase::Prepared { .. }
            | Phase::GaveUp { .. }
            | Phase::Going
            | Phase::Holds
            | Phase::Sealed
            | Phase::RollingBack { .. } => return,
        };
        self.out.push(Effect::Done(outcome));
    }
}
