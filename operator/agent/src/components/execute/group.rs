//! Runs one attempt at a group stage, which the members' agents vote on and apply together. Feeds
//! events to the protocol's state machine and executes its effects.
//!
//! Slow work (checks, writes under a lock, starting services) runs in separate jobs that report
//! back with an event, so the agent can keep exchanging votes with the others in the meantime.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::FutureExt;
use pvecm_core::change::{StageKind, StageResult};
use pvecm_core::ids::{HostName, NodeId};
use pvecm_core::kinds::authkey::host::AuthkeyProof;
use pvecm_core::kinds::checks::check_still_prepared;
use pvecm_core::kinds::checks::{current_file, has_taken_effect};
use pvecm_core::kinds::restart::host::running_config;
use pvecm_core::node::ledger::{Pending, ResultCode};
use pvecm_core::node::state::HostState;
use pvecm_core::node::verify::misses_rollback;
use pvecm_core::protocol::{
    Attempt, Effect, Event, Key, Machine, Message, Outcome, Phase, Record, Setup, View, WhichConfig,
};
use tokio::sync::mpsc::UnboundedSender;
use tracing::{Instrument as _, Span};

use super::job::Job;
use crate::components::telemetry::spans::{Step, step};
use crate::host::encryption::SealingKey;
use crate::host::guest_import;
use crate::host::ledger_file::{LedgerError, LedgerFile};
use crate::host::observe::observe;
use crate::kinds::authkey;
use crate::kinds::authkey::Exchange;
use crate::ports::{CorosyncError, Host, Source};
use crate::stage::daemon_lock::DaemonLock;
use crate::stage::error::StageError;
use crate::stage::mtu_discovery;
use crate::stage::path_check::with_firewall_hint;

/// A job's result, with the attempt that it belongs to.
pub type JobEvent = (Attempt, Event);

/// One attempt on this host.
pub struct GroupRun {
    /// The attempt's ledger entry.
    pending: Pending,
    me: NodeId,
    machine: Machine,
    probing: bool,
    /// Whether this host's join is still running. It may yet replace the database, so the stage must
    /// not be committed, which would import guests into that database.
    is_joining: bool,
    last_view: Option<View>,
    last_active: Option<WhichConfig>,
    last_runs: Option<WhichConfig>,
    /// The outcome, once there is one.
    pub outcome: Option<(StageResult, String)>,
    /// Why the stage did not start, if it turns out not to.
    pub code: Option<ResultCode>,
    jobs: Jobs,
    exchange: Exchange,
    daemon_lock: DaemonLock,
    proof: AuthkeyProof,
    /// The span that all log lines of this attempt belong to.
    log: Span,
    steps: Vec<Step>,
}

impl std::fmt::Debug for GroupRun {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "GroupRun({:?}, {:?})", self.pending.attempt, self.outcome)
    }
}

/// The context that all jobs share.
#[derive(Debug, Clone)]
pub struct Jobs {
    pub host: Host,
    /// This host's key for decrypting secrets.
    pub key: Arc<SealingKey>,
    /// The secret that was encrypted for this host in the running stage.
    pub sealed: Option<String>,
    /// The channel for job results.
    pub answers: UnboundedSender<JobEvent>,
}

impl GroupRun {
    /// Starts an attempt, or resumes the one in the agent's state file (ledger). Returns `None` if
    /// this host has no node ID in the stage.
    pub fn start(
        pending: Pending,
        name: &HostName,
        observed: &HostState,
        jobs: Jobs,
        ledger_file: &mut LedgerFile,
    ) -> Result<Option<Self>, LedgerError> {
        let Some(setup) = setup(&pending, name, observed, &jobs.host) else { return Ok(None) };
        let me = setup.me;
        let new = if pending.stage.kind().forms() { Machine::forming } else { Machine::new };
        let (machine, effects) = new(setup, jobs.host.clock.now().millis);
        let machine = machine.with_risk(pending.stage.risk).with_votes_of(&pending.stage);
        let mut run = Self::with(pending, me, machine, jobs);
        run.execute(effects, ledger_file)?;
        Ok(Some(run))
    }

    /// Restores a finished attempt, so that it can answer peers that missed the outcome.
    pub fn over(ended: Pending, name: &HostName, observed: &HostState, jobs: Jobs) -> Option<Self> {
        let setup = setup(&ended, name, observed, &jobs.host)?;
        let me = setup.me;
        let machine = Machine::over(setup, jobs.host.clock.now().millis);
        let outcome = Some(progress(ended.record.as_ref()));
        Some(Self { outcome, ..Self::with(ended, me, machine, jobs) })
    }

    fn with(pending: Pending, me: NodeId, machine: Machine, jobs: Jobs) -> Self {
        let done = pending.record.as_ref().and_then(|record| step(&record.phase));
        Self {
            steps: vec![(done.unwrap_or("prepare"), jobs.host.clock.time())],
            pending,
            me,
            machine,
            probing: false,
            is_joining: false,
            last_view: None,
            last_active: None,
            last_runs: None,
            outcome: None,
            code: None,
            jobs,
            exchange: Exchange::default(),
            daemon_lock: DaemonLock::default(),
            proof: AuthkeyProof::default(),
            log: Span::current(),
        }
    }

    /// The attempt's identifier.
    pub fn attempt(&self) -> Attempt {
        self.pending.attempt
    }

    /// Whether every host in the stage has confirmed that it knows the outcome.
    pub fn all_know(&self) -> bool {
        self.machine.all_know()
    }

    /// The steps that this host has begun so far.
    pub fn steps(&self) -> &[Step] {
        &self.steps
    }

    /// Feeds one event to the state machine.
    pub fn on(&mut self, event: Event, ledger_file: &mut LedgerFile) -> Result<(), LedgerError> {
        if matches!(event, Event::Started(_)) {
            // Report the running configuration again, even if the restart did not change it.
            self.last_runs = None;
        }
        self.code = self.code.or(match &event {
            Event::UnusablePath(_) => Some(ResultCode::UnusablePath),
            Event::Delivered(Message { phase: Phase::GaveUp { .. }, .. }) => {
                Some(ResultCode::GaveUp)
            }
            _other => None,
        });
        self.is_joining &= !matches!(event, Event::Acted(_));
        let now = self.jobs.host.clock.now().millis;
        let effects = self.machine.on(event, now);
        self.execute(effects, ledger_file)
    }

    /// Fails the stage without waiting for the other agents, so that a rescue can begin.
    pub fn interrupt(&mut self, ledger_file: &mut LedgerFile) -> Result<(), LedgerError> {
        let now = self.jobs.host.clock.now().millis;
        let effects = self.machine.interrupt("a rescue has replaced the change", now);
        self.execute(effects, ledger_file)
    }

    /// Feeds the changes since the last observation to the state machine.
    pub fn look(
        &mut self,
        observed: &HostState,
        agents: &BTreeSet<NodeId>,
        ledger_file: &mut LedgerFile,
    ) -> Result<(), LedgerError> {
        let view = View {
            quorate: observed.quorate(),
            writable: observed.writable,
            members: observed.corosync.as_ref().map(|c| c.members.clone()).unwrap_or_default(),
            agents: agents.clone(),
        };
        if self.last_view.as_ref() != Some(&view) {
            self.last_view = Some(view.clone());
            self.on(Event::View(view), ledger_file)?;
        }
        let in_force = current_file(&self.pending, observed);
        if self.last_active != Some(in_force) {
            self.last_active = Some(in_force);
            self.on(Event::InForce(in_force), ledger_file)?;
        }
        let runs = running_config(&self.pending.stage, self.pending.parent.as_deref(), observed);
        if self.last_runs != Some(runs) {
            self.last_runs = Some(runs);
            self.on(Event::Runs(runs), ledger_file)?;
        }
        if let Err(failure) = check_still_prepared(&self.pending, observed) {
            self.on(Event::Checks(Err(failure.to_string())), ledger_file)?;
        }
        if self.probing && self.outcome.is_none() {
            let result = has_taken_effect(&self.pending, self.me, observed);
            let now_ms = self.jobs.host.clock.now().millis;
            let result = self.proof.judge(&self.pending, observed, result, now_ms);
            let result = result.map_err(|failure| with_firewall_hint(&failure, self.me, observed));
            let result = result.and_then(|()| self.check_import().map_err(|why| why.to_string()));
            if result.is_err() || !self.is_joining {
                self.on(Event::Probes(result), ledger_file)?;
            }
        }
        Ok(())
    }

    /// The last probe of a host that joins with its guests. An ID may have been taken since the
    /// change began, and the host does not let the join be committed then.
    fn check_import(&self) -> Result<(), StageError> {
        let stage = &self.pending.stage;
        let import = stage.guest_import().filter(|_| stage.kind().joins(self.me));
        let Some((_, planned)) = import else { return Ok(()) };
        let planned = planned.clone();
        let accepted = self.pending.claim.accepted_losses.clone();
        let check = move |host: &Host| {
            guest_import::check_staged(host)?;
            guest_import::check_references(host, &planned, &accepted)
        };
        Ok(self.jobs.host.ask(Source::Pmxcfs, check)??)
    }

    fn execute(
        &mut self,
        effects: Vec<Effect>,
        ledger_file: &mut LedgerFile,
    ) -> Result<(), LedgerError> {
        let _log = self.log.clone().entered();
        for effect in effects {
            match effect {
                Effect::Persist(record) => self.persist(record, ledger_file)?,
                Effect::Send(message) => say(&self.jobs.host, &message),
                Effect::StartProbing => self.probing = true,
                Effect::Done(outcome) => self.done(outcome),
                Effect::Act => {
                    self.is_joining = matches!(self.pending.stage.kind(), StageKind::Join { .. });
                    self.spawn(effect);
                }
                Effect::KeepKey(key) => self.keep_key(key),
                Effect::Lock => {
                    self.exchange.want_lock();
                    self.spawn(effect);
                }
                Effect::Unlock => self.unlock(),
                Effect::RunChecks
                | Effect::Lay(_)
                | Effect::TryKey(_)
                | Effect::Write
                | Effect::FetchDatabase
                | Effect::WriteBack { .. }
                | Effect::RestoreOwnDisk
                | Effect::TakeClusterFile
                | Effect::StartWith(_)
                | Effect::Undo => self.spawn(effect),
            }
        }
        Ok(())
    }

    fn done(&mut self, outcome: Outcome) {
        if matches!(outcome, Outcome::RolledBack(_)) {
            let is_missed = |job: &Job| misses_rollback(&job.pending, &observe(&job.host));
            self.spawn_if(is_missed, Effect::RestoreOwnDisk);
        }
        self.probing = false;
        self.outcome = Some(result(outcome));
    }

    /// Releases the lock in a job, because that writes to /etc/pve and may block.
    fn unlock(&self) {
        let lock = self.exchange.take_lock();
        self.jobs.host.workers.spawn(async move { drop(lock) }.boxed());
    }

    /// Finishes the authkey rotation synchronously, so that no work remains once the outcome is
    /// reported.
    fn keep_key(&self, key: Key) {
        let kept = self.exchange.keep(&self.jobs.host, self.pending.keys.as_ref(), key);
        if let Err(error) = &kept {
            tracing::warn!(%error, "failed to finish the authkey rotation");
        }
        let laid = Event::Laid(kept.map_err(|error| error.to_string()));
        let _ = self.jobs.answers.send((self.pending.attempt, laid));
    }

    fn persist(&mut self, record: Record, ledger_file: &mut LedgerFile) -> Result<(), LedgerError> {
        tracing::info!(phase = ?record.phase, "the stage entered a new phase");
        if self.pending.record.as_ref().is_none_or(|last| last.phase != record.phase) {
            mtu_discovery::follow_phase(&self.jobs.host, &self.pending, &record.phase);
        }
        let begins = step(&record.phase)
            .filter(|next| self.steps.last().map(|(step, _)| step) != Some(next));
        self.steps.extend(begins.map(|step| (step, self.jobs.host.clock.time())));
        // Once a host has reported that the stage took effect, it stops checking and never
        // withdraws that report.
        self.probing &= record.phase == Phase::Going;
        self.pending.record = Some(record);
        self.pending.recorded_at = self.jobs.host.clock.now();
        let pending = self.pending.clone();
        ledger_file.change(|ledger| ledger.pending = Some(pending))
    }

    fn spawn(&self, effect: Effect) {
        self.spawn_if(|_| true, effect);
    }

    /// The job evaluates the condition, which may therefore wait for the host.
    fn spawn_if(&self, is_needed: fn(&Job) -> bool, effect: Effect) {
        let Jobs { host, key, sealed, answers } = self.jobs.clone();
        let daemons = matches!(
            effect,
            Effect::Act | Effect::FetchDatabase | Effect::Undo | Effect::StartWith(_)
        );
        let job = Job {
            host,
            key,
            sealed,
            pending: self.pending.clone(),
            me: self.me,
            exchange: self.exchange.clone(),
            turn: daemons.then(|| self.daemon_lock.next()),
        };
        let attempt = self.pending.attempt;
        // The receiver is gone only during shutdown.
        let work = async move {
            if is_needed(&job) {
                job.run(effect, |event| _ = answers.send((attempt, event))).await;
            }
        };
        self.jobs.host.workers.spawn(work.in_current_span().boxed());
    }
}

/// Sends a message to the agents of the other members.
pub fn say(host: &Host, message: &Message) {
    let Ok(bytes) = serde_json::to_vec(message) else { return };
    // A lost message is sent again after the next membership change of the agents' process group.
    let sent = host.ask(Source::Corosync, move |host| host.corosync.send(&bytes));
    if let Err(error) = sent.map_err(CorosyncError::from).flatten() {
        tracing::debug!(%error, "failed to send a message to the other agents");
    }
}

/// Builds the state machine's inputs. Returns `None` if this host has no node ID in the stage.
fn setup(pending: &Pending, name: &HostName, observed: &HostState, host: &Host) -> Option<Setup> {
    let stage = &pending.stage;
    let parent = pending.parent.as_deref();
    let nodes = || stage.group.iter().chain(&stage.joining);
    let me = nodes().find(|(_, host)| *host == name).map(|(node, _)| *node)?;
    Some(Setup {
        me,
        attempt: pending.attempt,
        course: stage.course,
        group: stage.group.keys().copied().collect(),
        joining: stage.joining.keys().copied().collect(),
        names: nodes().map(|(id, name)| (*id, name.clone())).collect(),
        has_back: stage.back.is_some() || stage.kind() == StageKind::Datacenter,
        confirm_timeout_ms: u64::from(stage.confirm_timeout_secs) * 1000,
        in_force: current_file(pending, observed),
        keys: authkey::installed(host, pending.keys.as_ref()),
        runs: running_config(stage, parent, observed),
        recovered: pending.record_at(&host.clock.now()),
    })
}

fn result(outcome: Outcome) -> (StageResult, String) {
    match outcome {
        Outcome::Confirmed => (StageResult::Confirmed, String::new()),
        Outcome::RolledBack(why) => (StageResult::RolledBack, why),
        Outcome::Refused(why) => (StageResult::Refused, why),
        Outcome::Failed(why) => (StageResult::Failed, why),
    }
}

/// Converts the protocol's record to the stage result and message that the API reports.
pub fn progress(record: Option<&Record>) -> (StageResult, String) {
    let Some(record) = record else { return (StageResult::Prepared, String::new()) };
    let mut sentence = record.phase.sentence().to_owned();
    if record.postponed && !record.phase.is_outcome() {
        sentence += "; the rollback waits, because quorum depends on the joining host. Bring the \
                     missing members back, or declare them dead";
    }
    let result = match &record.phase {
        Phase::Unwritten { .. } => StageResult::Refused,
        Phase::Prepared { .. } | Phase::GaveUp { .. } => StageResult::Prepared,
        Phase::Going | Phase::Holds | Phase::Sealed | Phase::RollingBack { .. } => {
            StageResult::Acting
        }
        Phase::Confirmed => StageResult::Confirmed,
        Phase::RolledBack { .. } => StageResult::RolledBack,
        Phase::Failed { .. } => StageResult::Failed,
    };
    (result, sentence)
}
