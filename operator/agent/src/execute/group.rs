//! Runs one attempt at a group stage, which the members' agents vote on and apply together. Feeds
//! events to the protocol's state machine and executes its effects.
//!
//! Slow work (checks, writes under a lock, starting services) runs in separate jobs that report
//! back with an event, so the agent can keep exchanging votes with the others in the meantime.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::FutureExt;
use pvecm_core::change::{Course, Stage, StageResult};
use pvecm_core::ids::{Digest, HostName, NodeId};
use pvecm_core::node::ledger::Pending;
use pvecm_core::node::state::HostState;
use pvecm_core::protocol::{
    Attempt, Effect, Event, Key, Machine, Message, Outcome, Phase, Record, Setup, View, WhichConfig,
};
use tokio::sync::mpsc::UnboundedSender;
use tracing::{Instrument as _, Span};

use crate::encryption::SealingKey;
use crate::execute::actions::authkey::{self, Exchange};
use crate::execute::actions::config::{
    must_stay, restore_own_disk, take_cluster_file, write, write_back,
};
use crate::execute::actions::datacenter;
use crate::execute::actions::ha::check_watchdog;
use crate::execute::actions::leave::{check_removed_nodes_not_needed, check_removed_nodes_stopped};
use crate::execute::daemon_lock::{DaemonLock, DaemonTicket};
use crate::execute::excluded_nodes::check_excluded_nodes_offline;
use crate::execute::local::{
    Task, has_restarted, join, may_join, restart, roll_back_join, start_with,
};
use crate::execute::path_check::check_new_paths;
use crate::execute::probe::{holds, links_are_connected, parent_is_active, running_config, which};
use crate::execute::verify::verify;
use crate::ledger_file::{LedgerError, LedgerFile};
use crate::observe::observe;
use crate::ports::{DiskFile, Host};
use crate::telemetry::spans::{Step, step};

/// The lock timeout before an authkey rotation. It is short because the other hosts wait too.
const LOCK_TIMEOUT_MS: u64 = 5_000;

/// A job's result, with the attempt that it belongs to.
pub type JobEvent = (Attempt, Event);

/// One attempt on this host.
pub struct GroupRun {
    /// The attempt's ledger entry.
    pending: Pending,
    me: NodeId,
    machine: Machine,
    probing: bool,
    last_view: Option<View>,
    last_active: Option<WhichConfig>,
    last_runs: Option<WhichConfig>,
    /// The outcome, once there is one.
    pub outcome: Option<(StageResult, String)>,
    jobs: Jobs,
    exchange: Exchange,
    daemon_lock: DaemonLock,
    proof: authkey::Proof,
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
    /// The host.
    pub host: Host,
    /// This host's key for decrypting secrets.
    pub key: Arc<SealingKey>,
    /// The channel for job results.
    pub answers: UnboundedSender<JobEvent>,
}

impl GroupRun {
    /// Starts an attempt, or resumes the one in the agent's state file (ledger). Returns `None` if
    /// this host has no node ID in the stage.
    pub fn start(
        pending: Pending,
        name: &HostName,
        jobs: Jobs,
        ledger_file: &mut LedgerFile,
    ) -> Result<Option<Self>, LedgerError> {
        let Some(setup) = setup(&pending, name, &jobs.host) else { return Ok(None) };
        let me = setup.me;
        let (machine, effects) = Machine::new(setup, jobs.host.clock.now().millis);
        let mut run = Self::with(pending, (me, machine), jobs);
        run.execute(effects, ledger_file)?;
        Ok(Some(run))
    }

    /// Restores a finished attempt, so that it can answer peers that missed the outcome.
    #[must_use]
    pub fn over(ended: Pending, name: &HostName, jobs: Jobs) -> Option<Self> {
        let setup = setup(&ended, name, &jobs.host)?;
        let me = setup.me;
        let machine = Machine::over(setup, jobs.host.clock.now().millis);
        let outcome = Some(progress(ended.record.as_ref()));
        Some(Self { outcome, ..Self::with(ended, (me, machine), jobs) })
    }

    fn with(pending: Pending, (me, machine): (NodeId, Machine), jobs: Jobs) -> Self {
        let done = pending.record.as_ref().and_then(|record| step(&record.phase));
        Self {
            steps: vec![(done.unwrap_or("prepare"), jobs.host.clock.time())],
            pending,
            me,
            machine,
            probing: false,
            last_view: None,
            last_active: None,
            last_runs: None,
            outcome: None,
            jobs,
            exchange: Exchange::default(),
            daemon_lock: DaemonLock::default(),
            proof: authkey::Proof::default(),
            log: Span::current(),
        }
    }

    /// The attempt's identifier.
    #[must_use]
    pub fn attempt(&self) -> Attempt {
        self.pending.attempt
    }

    /// Whether every host in the stage has confirmed that it knows the outcome.
    #[must_use]
    pub fn all_know(&self) -> bool {
        self.machine.all_know()
    }

    /// The steps that this host has begun so far.
    #[must_use]
    pub fn steps(&self) -> &[Step] {
        &self.steps
    }

    /// Feeds one event to the state machine.
    pub fn on(&mut self, event: Event, ledger_file: &mut LedgerFile) -> Result<(), LedgerError> {
        if matches!(event, Event::Started(_)) {
            // Report the running configuration again, even if the restart did not change it.
            self.last_runs = None;
        }
        let now = self.jobs.host.clock.now().millis;
        let effects = self.machine.on(event, now);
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
        let in_force = in_force(&self.pending, observed);
        if self.last_active != Some(in_force) {
            self.last_active = Some(in_force);
            self.on(Event::InForce(in_force), ledger_file)?;
        }
        let runs = running_config(&self.pending.stage, self.pending.parent.as_deref(), observed);
        if self.last_runs != Some(runs) {
            self.last_runs = Some(runs);
            self.on(Event::Runs(runs), ledger_file)?;
        }
        if let Some(why) = self.edited(observed).or_else(|| self.returned(observed)) {
            self.on(Event::Checks(Err(why)), ledger_file)?;
        }
        if self.probing && self.outcome.is_none() {
            let result = holds(&self.pending.stage, Some(self.me), observed);
            let result = result.and_then(|()| datacenter::holds(&self.pending, observed));
            let result = result.and_then(|()| has_restarted(&self.pending, self.me, observed));
            let now_ms = self.jobs.host.clock.now().millis;
            let result = self.proof.judge(&self.pending, observed, (result, now_ms));
            self.on(Event::Probes(result), ledger_file)?;
        }
        Ok(())
    }

    /// Returns an error message if a file was edited after this host passed its checks for the
    /// stage. The stage's write to /etc/pve would overwrite that edit.
    fn edited(&self, observed: &HostState) -> Option<String> {
        let Pending { stage, parent, record, .. } = &self.pending;
        let prepared = matches!(record.as_ref()?.phase, Phase::Prepared { .. });
        let on_disk = which(stage, parent.as_deref(), observed.disk_conf.as_deref());
        let edited = stage.course != Course::Start && on_disk == WhichConfig::Other;
        let another = datacenter::which(&self.pending, observed.datacenter.as_deref());
        let file = match (edited, another) {
            (true, _) => "/etc/corosync/corosync.conf",
            (false, Some(WhichConfig::Other)) => "/etc/pve/datacenter.cfg",
            (false, _) => return None,
        };
        prepared.then(|| format!("{file} was changed after the checks"))
    }

    /// Returns an error message if a node that is being removed came online after this host passed
    /// its checks for the stage.
    fn returned(&self, observed: &HostState) -> Option<String> {
        let Pending { stage, record, .. } = &self.pending;
        let prepared = matches!(record.as_ref()?.phase, Phase::Prepared { .. });
        check_removed_nodes_stopped(stage, observed.corosync.as_ref()).err().filter(|_| prepared)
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
                Effect::Done(outcome) => {
                    self.probing = false;
                    self.outcome = Some(result(outcome));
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
                | Effect::Act
                | Effect::WriteBack { .. }
                | Effect::RestoreOwnDisk
                | Effect::TakeClusterFile
                | Effect::StartWith(_)
                | Effect::Undo => self.spawn(effect),
            }
        }
        Ok(())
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
            tracing::warn!(error, "failed to finish the authkey rotation");
        }
        let laid = Event::Laid(kept);
        let _ = self.jobs.answers.send((self.pending.attempt, laid));
    }

    fn persist(&mut self, record: Record, ledger_file: &mut LedgerFile) -> Result<(), LedgerError> {
        tracing::info!(phase = ?record.phase, "the stage entered a new phase");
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
        let (jobs, pending) = (self.jobs.clone(), self.pending.clone());
        let (me, exchange) = (self.me, self.exchange.clone());
        let daemons = matches!(effect, Effect::Act | Effect::Undo | Effect::StartWith(_));
        let turn = daemons.then(|| self.daemon_lock.next());
        let work = async move {
            tracing::info!(?effect, "executing an effect");
            let turn = turn.as_ref();
            let _guard = match turn {
                Some(turn) => Some(turn.take(&jobs.host).await),
                None => None,
            };
            if turn.is_some_and(DaemonTicket::is_over) {
                return;
            }
            if let Some(event) = job(&jobs, &pending, (effect, me), (&exchange, turn)).await {
                let _ = jobs.answers.send((pending.attempt, event));
            }
        };
        self.jobs.host.workers.spawn(work.in_current_span().boxed());
    }
}

/// Identifies the current contents of the file that the stage writes.
fn in_force(pending: &Pending, observed: &HostState) -> WhichConfig {
    let Pending { stage, parent, .. } = pending;
    let on_disk = || which(stage, parent.as_deref(), observed.pmxcfs_conf.as_deref());
    datacenter::which(pending, observed.datacenter.as_deref()).unwrap_or_else(on_disk)
}

/// Sends a message to the agents of the other members.
pub fn say(host: &Host, message: &Message) {
    let Ok(bytes) = serde_json::to_vec(message) else { return };
    // A lost message is sent again after the next membership change of the agents' process group.
    if let Err(error) = host.corosync.send(&bytes) {
        tracing::debug!(%error, "failed to send a message to the other agents");
    }
}

/// Builds the state machine's inputs. Returns `None` if this host has no node ID in the stage.
fn setup(pending: &Pending, name: &HostName, host: &Host) -> Option<Setup> {
    let (stage, parent) = (&pending.stage, pending.parent.as_deref());
    let nodes = || stage.group.iter().chain(&stage.joining);
    let me = nodes().find(|(_, host)| *host == name).map(|(node, _)| *node)?;
    let observed = observe(host);
    Some(Setup {
        me,
        attempt: pending.attempt,
        course: stage.course,
        group: stage.group.keys().copied().collect(),
        joining: stage.joining.keys().copied().collect(),
        names: nodes().map(|(id, name)| (*id, name.clone())).collect(),
        has_back: stage.back.is_some() || stage.course == Course::Datacenter,
        confirm_timeout_ms: u64::from(stage.confirm_timeout_secs) * 1000,
        in_force: in_force(pending, &observed),
        keys: authkey::installed(host, pending.keys.as_ref()),
        runs: running_config(stage, parent, &observed),
        recovered: pending.record_at(&host.clock.now()),
    })
}

/// Executes one slow request (effect) of the state machine. Returns `None` if only a later
/// observation shows the result.
async fn job(
    jobs: &Jobs,
    pending: &Pending,
    (effect, me): (Effect, NodeId),
    (exchange, turn): (&Exchange, Option<&DaemonTicket>),
) -> Option<Event> {
    let (host, stage, parent) = (&jobs.host, &pending.stage, pending.parent.as_deref());
    let log_failure = |done: Result<(), String>| {
        if let Err(error) = done {
            tracing::warn!(error, "an action of the stage failed");
        }
        None
    };
    match effect {
        Effect::RunChecks => Some(Event::Checks(check_watchdog(host, stage).and_then(|()| {
            let joins = stage.course == Course::Start && stage.joining.contains_key(&me);
            if joins { may_join(host, stage) } else { checks(host, pending, me) }
        }))),
        Effect::Write => Some(Event::Written(written(host, pending, exchange).await)),
        Effect::WriteBack { over_parent } => {
            Some(written_back(host, pending, (over_parent, exchange)).await)
        }
        Effect::Lock => Some(Event::Locked(exchange.lock(host, LOCK_TIMEOUT_MS).await)),
        Effect::Lay(key) => Some(Event::Laid(exchange.lay(host, pending.keys.as_ref(), key))),
        Effect::TryKey(key) => {
            Some(Event::Laid(exchange.try_key(host, pending.keys.as_ref(), key)))
        }
        Effect::Undo if stage.course == Course::Restart => {
            Some(Event::Undone(start_with(host, stage, parent, WhichConfig::Back).await))
        }
        Effect::Undo => Some(Event::Undone(roll_back_join(host, pending.attempt).await)),
        Effect::Act => Some(Event::Acted(act(jobs, pending, turn).await)),
        Effect::StartWith(text) => {
            Some(Event::Started(start_with(host, stage, parent, text).await))
        }
        // A reload would make the other members read a different key.
        Effect::RestoreOwnDisk if stage.exchanges_authkey() && authkey::has_quorum(host) => None,
        Effect::RestoreOwnDisk => log_failure(restore_own_disk(host, stage, parent).await),
        Effect::TakeClusterFile => log_failure(take_cluster_file(host, stage)),
        Effect::Persist(_)
        | Effect::Send(_)
        | Effect::StartProbing
        | Effect::Unlock
        | Effect::KeepKey(_)
        | Effect::Done(_) => None,
    }
}

async fn written(host: &Host, pending: &Pending, exchange: &Exchange) -> Result<(), String> {
    let (stage, parent) = (&pending.stage, pending.parent.as_deref());
    if stage.course == Course::Datacenter {
        return datacenter::write(host, pending).await;
    }
    write(host, stage, parent, exchange.take_lock()).await
}

async fn written_back(
    host: &Host,
    pending: &Pending,
    (over_parent, exchange): (bool, &Exchange),
) -> Event {
    let (stage, parent) = (&pending.stage, pending.parent.as_deref());
    if stage.course == Course::Datacenter {
        return Event::WrittenBack(datacenter::write_back(host, pending).await);
    }
    match write_back(host, stage, parent, (over_parent, exchange.take_lock())).await {
        Ok(WhichConfig::New) if must_stay(host, stage) => Event::MustStay,
        written => Event::WrittenBack(written),
    }
}

/// Restarts or joins on a host that the stage lists in `joining`.
async fn act(
    Jobs { host, key, .. }: &Jobs,
    pending: &Pending,
    turn: Option<&DaemonTicket>,
) -> Result<(), String> {
    let stage = &pending.stage;
    let timeout_ms = u64::from(stage.confirm_timeout_secs) * 1000;
    let deadline_ms = host.clock.now().millis + timeout_ms;
    let pinned = BTreeMap::new();
    let task =
        Task { pending, key, sealed: None, certificate: None, pinned: &pinned, deadline_ms, turn };
    if stage.course == Course::Restart {
        restart(host, &task).await
    } else {
        join(host, &task).await
    }
}

/// Runs a member's checks before a stage. The active configuration must be the one that the plan
/// starts from. A manual edit requires a new plan, even if all hosts agree on it.
fn checks(host: &Host, pending: &Pending, me: NodeId) -> Result<(), String> {
    let stage = &pending.stage;
    let expects = pending.expects.as_ref();
    let observed = observe(host);
    parent_is_active(expects, &observed)?;
    links_are_connected(stage, observed.corosync.as_ref())?;
    check_excluded_nodes_offline(stage, pending.parent.as_deref(), observed.corosync.as_ref())?;
    let found = pending.parent.as_ref().map(|text| Digest::of(text.as_bytes()));
    if found != expects.map(|parent| parent.digest) {
        return Err("/etc/pve/corosync.conf was changed just before the stage".to_owned());
    }
    let name = stage.group.get(&me).or_else(|| stage.joining.get(&me));
    verify(stage, name.ok_or("the stage does not include this host")?, &observed)?;
    match stage.course {
        Course::Write => {
            host.corosync.check(&stage.config.text)?;
            check_removed_nodes_stopped(stage, observed.corosync.as_ref())?;
            check_removed_nodes_not_needed(host, stage)?;
            if stage.exchanges_authkey() {
                authkey::set_aside(host, pending.keys.as_ref())?;
            }
            check_new_paths(host, stage, pending.parent.as_deref(), me)
        }
        // This host will restart with the new configuration.
        Course::Restart if stage.joining.contains_key(&me) => {
            host.corosync.check(&stage.config.text)
        }
        Course::Datacenter => datacenter::checks(pending, &observed),
        Course::Outage => starts_with_both(host, stage),
        Course::Start | Course::Restart | Course::Local => Ok(()),
    }
}

/// Checks that corosync accepts the new and the rollback configuration, and that the disk is
/// writable. While corosync restarts on all nodes at once, a host cannot get a working file from
/// the others.
fn starts_with_both(host: &Host, stage: &Stage) -> Result<(), String> {
    let configs = [Some(&stage.config), stage.back.as_ref()];
    configs.into_iter().flatten().try_for_each(|text| host.corosync.check(&text.text))?;
    let tried = host.disk.replace(DiskFile::TrialConf, stage.config.text.as_bytes());
    let tried = tried.and_then(|()| host.disk.remove(DiskFile::TrialConf));
    tried.map_err(|error| format!("cannot write corosync.conf to the local disk: {error}"))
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
#[must_use]
pub fn progress(record: Option<&Record>) -> (StageResult, String) {
    let Some(record) = record else { return (StageResult::Prepared, String::new()) };
    let sentence = record.phase.sentence().to_owned();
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
