//! The state machine of one host in one attempt at a stage: its state and event handlers.

use super::event::{Effect, Event, Outcome, View};
use super::message::{Message, Phase, Record};
use super::setup::{Setup, WhichConfig};
use super::tally::Tally;
use super::vote::{Role, Vote};
use crate::change::{Risk, Stage, StageKind};
use crate::conf::Config;
use crate::conf::quorum::Votes;
use crate::ids::NodeId;
use state::{Exchange, Fault, Formation, ForwardWrite, FullRestart, RollbackWrite};

mod authkey;
mod formation;
mod forward;
mod full_restart;
mod rollback;
mod state;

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

/// The undoing of this host's own actions.
#[derive(Debug, Clone)]
struct Undo {
    runs: bool,
    /// See [`Record::postponed`].
    postponed: bool,
}

/// The state machine of one host in one attempt. All calls must use the same monotonic clock, in
/// milliseconds.
#[derive(Debug, Clone)]
pub struct Machine {
    pub(super) setup: Setup,
    role: Role,
    /// `None` while the checks run.
    pub(super) phase: Option<Phase>,
    tally: Tally,
    view: View,
    now: u64,
    prepared_at: u64,
    deadline: Option<u64>,
    writer: Option<NodeId>,
    restored: bool,
    write: ForwardWrite,
    write_back: RollbackWrite,
    /// Until this time, other hosts are preferred to lead a rollback.
    unable_until: u64,
    undo: Undo,
    said_at: u64,
    fault: Option<Fault>,
    /// The last probe failure.
    unheld: Option<String>,
    /// The reason for a member's rollback, as relayed by the control plane.
    relayed: Option<String>,
    /// The reason why the control plane ended the change without this host.
    given_up: Option<String>,
    /// Whether the cluster's file still has to be copied to the local disk after the outcome.
    to_take_file: bool,
    /// The stage's declared risk.
    risk: Risk,
    /// The quorum votes in the rollback configuration of a join.
    votes_without_joiner: Option<Votes>,
    /// Set in an authkey rotation.
    exchange: Option<Exchange>,
    /// Set in a full restart.
    outage: Option<FullRestart>,
    /// Set while a new cluster forms.
    formation: Option<Formation>,
    out: Vec<Effect>,
}

impl Machine {
    /// Starts an attempt at a stage, or resumes it from the record in the agent's state file
    /// (ledger). Run the returned effects first.
    pub fn new(setup: Setup, now_ms: u64) -> (Self, Vec<Effect>) {
        let mut machine = Self::at_record(setup, now_ms);
        machine.resume();
        machine.settle_all();
        let effects = std::mem::take(&mut machine.out);
        (machine, effects)
    }

    /// Like [`Self::new`], for the stage in which all hosts of a new cluster start.
    pub fn forming(setup: Setup, now_ms: u64) -> (Self, Vec<Effect>) {
        let formation = Some(Formation::default());
        let mut machine = Self { formation, ..Self::at_record(setup, now_ms) };
        machine.resume_formation();
        machine.settle_all();
        let effects = std::mem::take(&mut machine.out);
        (machine, effects)
    }

    /// Builds the state from the record in the agent's state file (ledger), or the initial state if
    /// there is none.
    fn at_record(setup: Setup, now_ms: u64) -> Self {
        let recovered = setup.recovered.clone();
        let stopped = recovered.as_ref().is_some_and(|record| record.stopped);
        let stops = setup.restarts_all();
        Self {
            phase: recovered.as_ref().map(|record| record.phase.clone()),
            role: setup.role(setup.me),
            tally: Tally::new(&setup),
            view: View::default(),
            now: now_ms,
            prepared_at: now_ms,
            deadline: recovered.as_ref().and_then(|r| r.remaining_ms).map(|left| now_ms + left),
            writer: recovered.as_ref().and_then(|record| record.writer),
            restored: recovered.as_ref().is_some_and(|record| record.restored),
            write: ForwardWrite::NotStarted {
                maybe_pending: recovered
                    .as_ref()
                    .is_some_and(|record| record.phase.vote().has_gone()),
            },
            write_back: RollbackWrite::Idle { not_before: now_ms },
            unable_until: now_ms,
            undo: Undo {
                runs: false,
                postponed: recovered.as_ref().is_some_and(|it| it.postponed),
            },
            said_at: now_ms,
            fault: None,
            unheld: None,
            relayed: None,
            given_up: None,
            to_take_file: false,
            risk: Risk::Live,
            votes_without_joiner: None,
            exchange: setup.keys.map(Exchange::new),
            outage: stops.then(|| FullRestart::new(setup.runs, stopped)),
            formation: None,
            out: Vec::new(),
            setup,
        }
    }

    /// Creates a state machine for a finished attempt. It only answers hosts that missed the
    /// outcome.
    pub fn over(setup: Setup, now_ms: u64) -> Self {
        let mut machine = Self::at_record(setup, now_ms);
        machine.release_daemon();
        machine
    }

    /// Sets the stage's risk. The rollback configuration of a [`Risk::Recovery`] lists the dead
    /// nodes, so it cannot bring quorum back.
    pub fn with_risk(self, risk: Risk) -> Self {
        Self { risk, ..self }
    }

    /// Sets the quorum votes that remain after the rollback, if the stage is a join. They decide
    /// whether a member without quorum rolls back on its local disk.
    pub fn with_votes_of(self, stage: &Stage) -> Self {
        let back = stage.back.as_ref().filter(|_| matches!(stage.kind(), StageKind::Join { .. }));
        let back = back.and_then(|back| Config::parse(&back.text).ok());
        let votes = |back: Config| back.nodes.iter().map(|node| (node.id, node.votes())).collect();
        Self { votes_without_joiner: back.map(votes), ..self }
    }

    /// Whether every host in the stage has reported an outcome.
    pub fn all_know(&self) -> bool {
        self.tally.votes.all_know()
    }

    /// Handles an event and returns the effects to run.
    pub fn on(&mut self, event: Event, now_ms: u64) -> Vec<Effect> {
        self.now = now_ms;
        match event {
            Event::Tick => {}
            Event::View(view) => self.on_view(view),
            Event::Delivered(message) => self.on_message(message),
            Event::Checks(result) => self.on_checks(result.err()),
            Event::UnusablePath(why) => self.on_checks(Some(why)),
            Event::Written(result) => self.on_written(result.err()),
            Event::Probes(result) => self.on_probes(result.err()),
            Event::InForce(what) => self.setup.in_force = what,
            Event::Acted(result) if self.formation.is_some() => {
                self.on_formation_step(result.err());
            }
            Event::Acted(result) => self.on_acted(result.err()),
            Event::WrittenBack(result) => self.on_written_back(result.ok()),
            Event::MustStay if self.setup.starts_hosts() => self.postpone_rollback(),
            Event::MustStay => self.must_stay(),
            Event::Undone(result) => self.on_rolled_back(result.err()),
            Event::Locked(result) => self.locked(result.err()),
            Event::Laid(Ok(key)) => self.on_key_installed(key),
            Event::Laid(Err(why)) => self.on_key_failed(&why),
            Event::Runs(text) => self.daemon_runs(text),
            Event::Started(result) => self.daemon_started(result.err()),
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

    /// Fails the stage without the other agents, and returns the effects to run. Nothing is rolled
    /// back, so the caller has to check [`crate::kinds::rescue::host::may_interrupt`].
    pub fn interrupt(&mut self, why: &str, now_ms: u64) -> Vec<Effect> {
        self.now = now_ms;
        if self.unfinished() {
            self.finish(&Phase::Failed { sentence: format!("{}: {why}", self.me()) });
        }
        std::mem::take(&mut self.out)
    }

    fn resume(&mut self) {
        match self.phase.clone() {
            None => self.out.push(Effect::RunChecks),
            Some(Phase::Going) => {
                // After the deadline the actions are obsolete, and a rollback follows.
                if self.role != Role::Voter && !self.past(0) {
                    self.out.push(Effect::Act);
                }
                self.out.push(Effect::StartProbing);
            }
            Some(Phase::RollingBack { .. }) if self.role != Role::Voter => self.undo(),
            // The agent may have died between persisting `restored` and restoring the disk.
            Some(Phase::RollingBack { .. }) if self.restored && !self.is_outage() => {
                self.out.push(Effect::RestoreOwnDisk);
            }
            Some(phase) if phase.is_outcome() => self.conclude(&phase),
            Some(_) => {}
        }
    }

    /// Records a failure that all hosts can see.
    fn note_fault(&mut self, what: String) {
        let local_only = self.fault.as_ref().is_some_and(|fault| fault.local_only);
        self.fault = Some(Fault { what, local_only });
    }

    /// Records a failure that the other hosts may not notice.
    fn note_local_fault(&mut self, what: String) {
        self.fault = Some(Fault { what, local_only: true });
    }

    // ---- events ----

    fn on_view(&mut self, view: View) {
        let regrouped = view.agents != self.view.agents;
        let changed = view.writable != self.view.writable;
        let stays = self.role == Role::Voter && !self.is_outage();
        // The first node of a new cluster has nothing to lose until it has verified the stage.
        let is_member = self.phase == Some(Phase::Holds)
            || self.phase == Some(Phase::Going) && self.formation.is_none();
        if is_member && stays {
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
            self.note_local_fault(format!("{} can no longer write to /etc/pve", self.me()));
        }
        let joiners = self.setup.joining.iter().filter(|_| self.formation.is_some());
        let gone = self.setup.group.iter().chain(joiners).find(|id| !view.members.contains(id));
        if !view.quorate {
            self.note_fault(format!("{} lost quorum", self.me()));
        } else if let Some(gone) = gone {
            self.note_fault(format!("{} left the membership", self.setup.name(*gone)));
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
            let roles = [Role::Joiner, Role::Restarter];
            let gave_up = roles.into_iter().find_map(|it| self.tally.reason(it, Vote::is_against));
            let gave_up = gave_up.map(|what| Fault { what, local_only: false });
            self.fault = self.fault.take().or(gave_up);
        }
        if self.writer.is_none() && self.tally.votes.unprepared().is_none() {
            self.writer = self.tally.first_writable;
        }
    }

    fn on_checks(&mut self, failure: Option<String>) {
        let sentence = |why: String| format!("{}: {why}", self.me());
        match (&self.phase, failure) {
            (None, Some(why)) => self.finish(&Phase::Unwritten { sentence: sentence(why) }),
            // A failed check while the other hosts still prepare, such as a manual edit of the
            // file, aborts the stage too.
            (Some(Phase::Prepared { .. }), Some(why)) => {
                self.enter(Phase::GaveUp { sentence: sentence(why) });
            }
            (Some(_), _) => {}
            // A member that is to restart waits until the other agents vote to start the stage, so
            // that it stays up if they abort.
            (None, None) if self.role != Role::Joiner && self.formation.is_none() => {
                self.prepared_at = self.now;
                self.enter(Phase::Prepared { writable: self.can_write() });
            }
            (None, None) => self.go(),
        }
    }

    fn on_written(&mut self, failure: Option<String>) {
        if self.write == ForwardWrite::InFlight {
            self.write = ForwardWrite::Attempted;
        }
        self.unlock();
        match failure {
            None => self.setup.in_force = WhichConfig::New,
            Some(why) => {
                self.note_local_fault(format!("{} could not write to /etc/pve: {why}", self.me()));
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
    fn on_acted(&mut self, failure: Option<String>) {
        if let (Some(Phase::Going), Some(why)) = (&self.phase, failure) {
            self.vote_rollback(format!("{}: {why}", self.me()));
        }
    }

    fn on_probes(&mut self, failure: Option<String>) {
        let passed = failure.is_none();
        self.unheld = failure;
        self.record_probe_result(passed);
        let written = !self.is_outage() || self.setup.in_force == WhichConfig::New;
        let holds = passed && self.view.quorate && written;
        if matches!(self.phase, Some(Phase::Going)) && holds && self.has_formed() {
            self.enter(Phase::Holds);
        }
    }

    fn on_written_back(&mut self, found: Option<WhichConfig>) {
        self.write_back = RollbackWrite::Idle { not_before: self.now + RETRY_MS };
        let Some(what) = found else { return self.leave_to_others() };
        self.setup.in_force = what;
        if what == WhichConfig::Other && self.unfinished() {
            self.note_late();
            self.finish(&Phase::Failed {
                sentence: format!(
                    "{}: the file was edited out of band during the rollback",
                    self.me()
                ),
            });
        }
    }

    fn on_rolled_back(&mut self, failure: Option<String>) {
        self.undo.runs = false;
        if !self.unfinished() {
            return;
        }
        match failure {
            None => self.finish(&Phase::RolledBack { sentence: self.rollback_reason() }),
            Some(error) => {
                self.finish(&Phase::Failed { sentence: format!("{}: {error}", self.me()) });
            }
        }
    }

    // ---- transitions and messages ----

    fn go(&mut self) {
        self.deadline = Some(self.now + self.setup.confirm_timeout_ms);
        self.enter(Phase::Going);
        if self.role != Role::Voter || self.formation.is_some() {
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
            postponed: self.undo.postponed,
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
            _unfinished => return,
        };
        self.out.push(Effect::Done(outcome));
    }
}
