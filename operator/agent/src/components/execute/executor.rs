//! Starts, resumes and finishes stages. A stage is recorded in the agent's state file (ledger)
//! before any work begins.

use std::sync::Arc;

use futures::FutureExt;
use pvecm_core::change::{Kind, StageKind, StageResult};
use pvecm_core::ids::NodeId;
use pvecm_core::kinds::checks::verify_stage;
use pvecm_core::kinds::rescue::host::may_interrupt;
use pvecm_core::node::ledger::{Last, Ledger, Pending, ResultCode, StageEnd, StageStart};
use pvecm_core::node::repair::Work;
use pvecm_core::node::verify::which;
use pvecm_core::protocol::{Attempt, Event, Message, WhichConfig};
use pvecm_crds::decode;
use tokio::sync::mpsc;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use tracing::Instrument as _;

use super::group::{GroupRun, JobEvent, Jobs, progress};
use super::local::run as run_actions;
use super::peers;
use super::peers::EarlyMessages;
use super::select::{Choice, Released, change_number, newest, select};
use crate::STATE_FOLDER;
use crate::api::claim::facts_of;
use crate::components::env::Env;
use crate::components::telemetry::spans;
use crate::components::telemetry::spans::stage_span;
use crate::host::encryption::SealingKey;
use crate::host::ledger_file::{LedgerError, LedgerFile};
use crate::host::observe::may_have_authkey;
use crate::kinds::authkey;
use crate::ports::Host;
use crate::stage::error::{ActionError, StageError};
use crate::stage::task::{EncryptedSecrets, Task};

type LocalResult = Result<EncryptedSecrets, ActionError>;

/// The result of a job that ran in the background.
#[derive(Debug)]
pub(crate) enum JobResult {
    /// A part of a stage that the members run together.
    Group(Attempt, Event),
    /// A whole single-host stage.
    Local(Attempt, LocalResult),
}

/// Runs at most one stage at a time.
pub(crate) struct Executor {
    /// The last stage that the members ran together. Once finished, it still answers members that
    /// missed the outcome, also during a single-host stage.
    group: Option<GroupRun>,
    runs_local_stage: bool,
    early: EarlyMessages,
    /// The operator may have released a stage since the last selection.
    must_select: bool,
    /// Why this host refuses the newest change.
    refusal: Option<String>,
    jobs: Jobs,
    group_results: UnboundedReceiver<JobEvent>,
    local_sender: UnboundedSender<(Attempt, LocalResult)>,
    local_results: UnboundedReceiver<(Attempt, LocalResult)>,
}

impl Executor {
    pub fn new(host: Host, key: SealingKey) -> Self {
        let (answers, group_results) = mpsc::unbounded_channel();
        let (local_sender, local_results) = mpsc::unbounded_channel();
        Self {
            group: None,
            runs_local_stage: false,
            early: EarlyMessages::default(),
            must_select: true,
            refusal: None,
            jobs: Jobs { host, key: Arc::new(key), sealed: None, answers },
            group_results,
            local_sender,
            local_results,
        }
    }

    /// Whether a stage is running.
    pub fn is_busy(&self) -> bool {
        self.runs_local_stage || self.runs_group_stage()
    }

    pub fn runs_group_stage(&self) -> bool {
        self.group.as_ref().is_some_and(|run| run.outcome.is_none())
    }

    /// Whether a stage is running, or its result is not recorded yet.
    pub fn is_in_stage(&self, ledger: &Ledger) -> bool {
        self.is_busy() || ledger.pending.is_some()
    }

    /// The message for the status, if this host refuses the newest change.
    pub fn refusal(&self) -> Option<&str> {
        self.refusal.as_deref()
    }

    /// Makes [`Self::begin_released`] read the API objects again.
    pub const fn select_again(&mut self) {
        self.must_select = true;
    }

    /// Waits for a job to finish. Cancelling the wait loses no result.
    pub async fn next_result(&mut self) -> Option<JobResult> {
        tokio::select! {
            biased;
            Some((attempt, event)) = self.group_results.recv() => {
                Some(JobResult::Group(attempt, event))
            }
            Some((attempt, result)) = self.local_results.recv() => {
                Some(JobResult::Local(attempt, result))
            }
            else => None,
        }
    }

    /// Resumes the stage that was in progress when the agent or the machine stopped.
    pub fn resume(&mut self, env: &Env, ledger_file: &mut LedgerFile) -> Result<(), LedgerError> {
        // Members that were offline when the last stage ended join no other until they learn its
        // outcome.
        self.group = ledger_file.ledger().ended.clone().and_then(|ended: Pending| {
            let _log = stage_span(&env.api, ended.attempt).entered();
            GroupRun::over(ended, &env.name, &env.state, self.jobs.clone())
        });
        let Some(pending) = ledger_file.ledger().pending.clone() else { return Ok(()) };
        let _log = stage_span(&env.api, pending.attempt).entered();
        let stage = &pending.stage;
        let receives = stage.receives_secret(&env.name) || stage.receives_certificate(&env.name);
        if receives && pending.record.is_none() {
            // The secret or certificate comes from the PveChange's status. The stage cannot have
            // done anything without it.
            ledger_file.change(|ledger| ledger.pending = None)
        } else if stage.kind() == StageKind::Local {
            self.begin_local(env, ledger_file.ledger(), pending, None, None);
            Ok(())
        } else {
            self.begin_group(env, ledger_file, pending, None)
        }
    }

    /// Begins the stage that the operator has released to the hosts, if it involves this host.
    pub fn begin_released(
        &mut self,
        env: &Env,
        ledger_file: &mut LedgerFile,
    ) -> anyhow::Result<()> {
        if env.api.pause(ledger_file.ledger()).forbids(Work::Other) {
            let unreadable = env.api.host().and_then(|host| decode::check(host).err());
            self.refusal = unreadable.map(|error| error.to_string());
            return Ok(());
        }
        let Some(host) = env.api.host() else { return Ok(()) };
        if !std::mem::take(&mut self.must_select) {
            return Ok(());
        }
        match select(&env.name, host, env.api.changes(), ledger_file.ledger()) {
            Choice::Nothing => self.refusal = None,
            Choice::Refuse(why) => self.refusal = Some(why.to_string()),
            // Only what restarts a stuck daemon begins on a host whose state is partly unknown.
            Choice::Work(released)
                if env.silence.is_any()
                    && !released.stage.rescues()
                    && released.stage.change_kind() != Kind::Pmxcfs =>
            {
                self.must_select = true;
            }
            Choice::Work(released) => {
                let missed = released.missed_join(&env.name, env.host.clock.time());
                self.refusal = missed.map(|why| why.to_string());
                if self.refusal.is_none() && has_its_inputs(env, &released) {
                    self.begin_or_refuse(env, ledger_file, *released)?;
                }
            }
        }
        Ok(())
    }

    /// A stage that the ledger cannot store has not begun. The agent says why, and tries again.
    fn begin_or_refuse(
        &mut self,
        env: &Env,
        ledger_file: &mut LedgerFile,
        released: Released,
    ) -> anyhow::Result<()> {
        match self.begin(env, ledger_file, released) {
            Err(error) if ledger_file.ledger().pending.is_none() && error.is::<LedgerError>() => {
                self.refusal = Some(format!("{error:#}; free some space in {STATE_FOLDER}"));
                self.must_select = true;
                Ok(())
            }
            result => result,
        }
    }

    fn begin(
        &mut self,
        env: &Env,
        ledger_file: &mut LedgerFile,
        released: Released,
    ) -> anyhow::Result<()> {
        let Released { change, digest, number, stage, parent: expects, .. } = released;
        let Released { disarmed, sealed, certificate, asked_by, .. } = released;
        let Env { host, state, .. } = env;
        let attempt = Attempt { change, stage: number, attempt: 1 };
        let _log = stage_span(&env.api, attempt).entered();
        tracing::info!(stage.summary, "stage started");
        host.disk.keep_older_apart(attempt)?;
        let parent = if stage.restores_config() { &state.running_conf } else { &state.pmxcfs_conf };
        let parent = parent.as_ref();
        let pending = Pending {
            attempt,
            expects,
            parent: parent.and_then(|bytes| String::from_utf8(bytes.to_vec()).ok()),
            datacenter: stage.datacenter_write().and_then(|_| state.datacenter.clone()),
            daemon: state.corosync.as_ref().and_then(|corosync| corosync.started),
            // A rollback deletes a key that the host did not have.
            had_authkey: state.authkey.is_some() || may_have_authkey(host),
            keys: if stage.exchanges_authkey() { authkey::laid(host) } else { None },
            stage,
            claim: env.api.host().map(facts_of).unwrap_or_default(),
            record: None,
            recorded_at: host.clock.now(),
        };
        let start = StageStart {
            pending: pending.clone(),
            digest,
            asked_by,
            disarmed,
            all_know_last_outcome: self.group.as_ref().is_some_and(GroupRun::all_know),
        };
        ledger_file.change(|ledger| ledger.begin_stage(&env.name, start))?;
        if pending.stage.kind() == StageKind::Local {
            self.begin_local(env, ledger_file.ledger(), pending, sealed, certificate);
            return Ok(());
        }
        Ok(self.begin_group(env, ledger_file, pending, sealed)?)
    }

    fn begin_group(
        &mut self,
        env: &Env,
        ledger_file: &mut LedgerFile,
        pending: Pending,
        sealed: Option<String>,
    ) -> Result<(), LedgerError> {
        let attempt = pending.attempt;
        let jobs = Jobs { sealed, ..self.jobs.clone() };
        self.group = GroupRun::start(pending, &env.name, &env.state, jobs, ledger_file)?;
        self.feed_state(env, ledger_file)?;
        for message in self.early.take(attempt) {
            self.route(env, ledger_file, message)?;
        }
        Ok(())
    }

    fn begin_local(
        &mut self,
        env: &Env,
        ledger: &Ledger,
        pending: Pending,
        sealed: Option<String>,
        certificate: Option<String>,
    ) {
        self.runs_local_stage = true;
        let host = env.host.clone();
        let key = self.jobs.key.clone();
        let sender = self.local_sender.clone();
        let pinned = ledger.pinned.clone();
        let actions = pending.stage.actions.get(&env.name).cloned().unwrap_or_default();
        let verified = verify_stage(&pending.stage, &env.name, &env.state);
        let job = async move {
            let timeout_ms = u64::from(pending.stage.confirm_timeout_secs) * 1000;
            // The timeout counts from the first attempt. A crash does not extend it, and a reboot
            // ends it.
            let same_boot = pending.recorded_at.boot_id == host.clock.now().boot_id;
            let deadline_ms = if same_boot { pending.recorded_at.millis + timeout_ms } else { 0 };
            let task = Task {
                pending: &pending,
                key: &key,
                sealed: sealed.as_deref(),
                certificate: certificate.as_deref(),
                pinned: &pinned,
                deadline_ms,
                turn: None,
            };
            let result = match verified {
                Ok(()) => run_actions(&host, &task, &actions).await,
                Err(reason) => Err(ActionError::NotStarted(reason.into())),
            };
            let _ = sender.send((pending.attempt, result));
        };
        env.host.workers.spawn(job.in_current_span().boxed());
    }

    /// Handles a message from the agent on the node `from`.
    pub fn receive(
        &mut self,
        env: &Env,
        ledger_file: &mut LedgerFile,
        from: NodeId,
        bytes: &[u8],
    ) -> Result<(), LedgerError> {
        peers::parse(from, bytes).map_or(Ok(()), |message| self.route(env, ledger_file, message))
    }

    /// Gives a message to its stage, which may be the current one, an earlier or a future one.
    fn route(
        &mut self,
        env: &Env,
        ledger_file: &mut LedgerFile,
        message: Message,
    ) -> Result<(), LedgerError> {
        if let Some(run) = self.group.as_mut().filter(|run| run.attempt() == message.attempt) {
            return run.on(Event::Delivered(message), ledger_file);
        }
        peers::accept_newer_change(env, ledger_file, &message)?;
        if !peers::answer_late(env, ledger_file.ledger(), &message) {
            self.early.push(message);
        }
        Ok(())
    }

    /// Gives an event to the group stage, unless it belongs to another attempt.
    pub fn deliver(
        &mut self,
        attempt: Attempt,
        event: Event,
        ledger_file: &mut LedgerFile,
    ) -> Result<(), LedgerError> {
        let run = self.group.as_mut().filter(|run| run.attempt() == attempt);
        run.map_or(Ok(()), |run| run.on(event, ledger_file))
    }

    /// Lets the group stage check its deadlines.
    pub fn tick(&mut self, ledger_file: &mut LedgerFile) -> Result<(), LedgerError> {
        self.group.as_mut().map_or(Ok(()), |run| run.on(Event::Tick, ledger_file))
    }

    /// Gives the last observation to the group stage, unless a part of it is old.
    pub fn feed_state(
        &mut self,
        env: &Env,
        ledger_file: &mut LedgerFile,
    ) -> Result<(), LedgerError> {
        let run = self.group.as_mut().filter(|_| !env.silence.is_any());
        run.map_or(Ok(()), |run| run.look(&env.state, &env.agents, ledger_file))
    }

    /// Ends the group stage if the operator has released a rescue that may take its place.
    fn yield_to_rescue(
        &mut self,
        env: &Env,
        ledger_file: &mut LedgerFile,
    ) -> Result<(), LedgerError> {
        let ledger = ledger_file.ledger();
        let (Some(pending), Some(host)) = (&ledger.pending, env.api.host()) else { return Ok(()) };
        let is_newer = newest(host, env.api.changes())
            .is_some_and(|change| change_number(&change) > pending.attempt.change);
        if !is_newer || env.api.pause(ledger).forbids(Work::Other) {
            return Ok(());
        }
        let Choice::Work(released) = select(&env.name, host, env.api.changes(), ledger) else {
            return Ok(());
        };
        let has_acted = progress(pending.record.as_ref()).0 != StageResult::Prepared;
        let yields =
            released.is_rescue && may_interrupt(&released.stage, &pending.stage, has_acted);
        let run = self.group.as_mut().filter(|run| yields && run.attempt() == pending.attempt);
        run.map_or(Ok(()), |run| run.interrupt(ledger_file))
    }

    /// Gives the group stage the last observation and any relayed outcome. Returns whether the
    /// stage has just ended.
    pub fn advance(
        &mut self,
        env: &Env,
        ledger_file: &mut LedgerFile,
    ) -> Result<bool, LedgerError> {
        self.feed_state(env, ledger_file)?;
        self.yield_to_rescue(env, ledger_file)?;
        let ledger = ledger_file.ledger();
        let Some(pending) = &ledger.pending else { return Ok(false) };
        let attempt = pending.attempt;
        let votes = peers::relayed_votes(env, pending, ledger.digest);
        let outcome = peers::relayed_event(env, pending, ledger.digest);
        let removal = peers::removal_of_dead(env, pending);
        for event in removal.into_iter().chain(outcome).chain(votes) {
            self.deliver(attempt, event, ledger_file)?;
        }
        let run = self.group.as_ref().filter(|run| run.attempt() == attempt);
        let Some(run) = run else { return Ok(false) };
        let Some((result, message)) = run.outcome.clone() else { return Ok(false) };
        spans::emit(env, attempt, result, &message, run.steps());
        let code = run.code.filter(|_| result == StageResult::Refused);
        end(env, ledger_file, attempt, (result, code), message, EncryptedSecrets::new())?;
        Ok(true)
    }

    /// Records the result of a single-host stage.
    pub fn finish_local(
        &mut self,
        env: &Env,
        ledger_file: &mut LedgerFile,
        attempt: Attempt,
        result: LocalResult,
    ) -> Result<(), LedgerError> {
        self.runs_local_stage = false;
        let steps = spans::local_steps(&*env.host.clock, ledger_file.ledger());
        let message = result.as_ref().err().map(ToString::to_string).unwrap_or_default();
        let code = match &result {
            Err(
                ActionError::NotStarted(StageError::Path(fault))
                | ActionError::RolledBack(StageError::Path(fault)),
            ) => fault.is_conclusive().then_some(ResultCode::UnusablePath),
            _other => None,
        };
        let (result, sealed) = match result {
            Ok(sealed) => (StageResult::Confirmed, sealed),
            Err(ActionError::Unfinished(_)) => (StageResult::Confirmed, EncryptedSecrets::new()),
            Err(ActionError::NotStarted(_)) => (StageResult::Refused, EncryptedSecrets::new()),
            Err(ActionError::RolledBack(_)) => (StageResult::RolledBack, EncryptedSecrets::new()),
            Err(ActionError::Failed(_)) => (StageResult::Failed, EncryptedSecrets::new()),
        };
        spans::emit(env, attempt, result, &message, &steps);
        end(env, ledger_file, attempt, (result, code), message, sealed)
    }
}

/// Whether the secret and the certificate that a stage needs have arrived.
fn has_its_inputs(env: &Env, released: &Released) -> bool {
    let Released { stage, sealed, certificate, .. } = released;
    let lacks_secret = sealed.is_none() && stage.receives_secret(&env.name);
    let has_certificate = certificate.is_some() || env.state.certificates.is_taken();
    let lacks_certificate = !has_certificate && stage.receives_certificate(&env.name);
    !(lacks_secret || lacks_certificate)
}

/// Records a stage's result in the ledger.
fn end(
    env: &Env,
    ledger_file: &mut LedgerFile,
    attempt: Attempt,
    (result, code): (StageResult, Option<ResultCode>),
    message: String,
    sealed: EncryptedSecrets,
) -> Result<(), LedgerError> {
    let _log = stage_span(&env.api, attempt).entered();
    tracing::info!(?result, why = message, "stage finished");
    let ledger = ledger_file.ledger();
    let Some(digest) = ledger.digest else { return Ok(()) };
    let new_config_is_installed = ledger.pending.as_ref().is_some_and(|pending| {
        which(&pending.stage, None, env.state.pmxcfs_conf.as_deref()) == WhichConfig::New
    });
    let last = Last { change: attempt.change, digest, stage: attempt.stage, result, message, code };
    let end = StageEnd { last, at: env.host.clock.now(), new_config_is_installed, sealed };
    ledger_file.change(|ledger| ledger.end_stage(&env.name, end))
}
