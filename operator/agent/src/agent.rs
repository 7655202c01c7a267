//! The agent's main loop. It resumes an interrupted stage, observes the host, publishes its status,
//! and runs the stage of a change that the operator has released to the hosts. It is driven by
//! events, and a timer polls the sources that send none (FUSE, links).
//!
//! Each component owns its state. The loop lends it the `Env` to read and the ledger to update.

#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use pvecm_core::change::Kind;
use pvecm_core::ids::HostName;
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::succession::EnrolledServer;
use pvecm_crds::host::PveHostStatus;
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

use crate::api::ApiUpdate;
use crate::api::cache::ApiCache;
use crate::base::watchdog::LoopHeartbeat;
use crate::components::env::Env;
use crate::components::execute::executor::{Executor, JobResult};
use crate::components::host_files::HostFiles;
use crate::components::memory::Memory;
use crate::components::monitor::maintenance_work;
use crate::components::monitor::{Monitors, cluster_log, links_connected};
use crate::components::notify::Notifications;
use crate::components::qnetd::Qnetd;
use crate::components::repair::Repairs;
use crate::components::status::build::applied;
use crate::components::status::publisher::{Sources, StatusPublisher};
use crate::components::succession::Succession;
use crate::components::telemetry::metrics::MetricsExporter;
use crate::host::encryption::SealingKey;
use crate::host::identity::Identity;
use crate::host::ledger_file::{LedgerError, LedgerFile};
use crate::host::observe::Observation;
use crate::ports::Source;
use crate::ports::{CorosyncEvent, Host, LocalServer, MetricsSink};

/// The polling interval while a stage runs, and while idle.
const BUSY: Duration = Duration::from_millis(200);
const REST: Duration = Duration::from_secs(2);
/// corosync sends about twenty events within a millisecond of a reload. One observation covers them
/// all.
const SETTLE: Duration = Duration::from_millis(15);
/// [`BUSY`] and [`SETTLE`] apply once for each this many nodes. An observation makes several
/// requests per node, and corosync serves them on the thread that forwards the token.
const NODES_PER_PAUSE: usize = 4;
/// How long to collect the agents' votes on a stage before handling them. The votes of one round
/// arrive within one or two token rotations, and a stage waits for four rounds.
const ROUND: Duration = Duration::from_millis(4);

/// The loop's input channels.
#[derive(Debug)]
pub struct Inputs {
    pub corosync: mpsc::UnboundedReceiver<CorosyncEvent>,
    /// From the API server.
    pub wanted: mpsc::UnboundedReceiver<ApiUpdate>,
    /// When the token expires.
    pub token_expiry: watch::Receiver<Option<jiff::Timestamp>>,
    /// Records each iteration for the watchdog.
    pub(crate) beat: LoopHeartbeat,
}

impl Inputs {
    /// Creates inputs that no watchdog observes.
    pub fn new(
        corosync: mpsc::UnboundedReceiver<CorosyncEvent>,
        wanted: mpsc::UnboundedReceiver<ApiUpdate>,
        token_expiry: watch::Receiver<Option<jiff::Timestamp>>,
    ) -> Self {
        Self { corosync, wanted, token_expiry, beat: LoopHeartbeat::default() }
    }
}

/// The agent of one host.
pub struct Agent {
    env: Env,
    ledger_file: LedgerFile,
    executor: Executor,
    repairs: Repairs,
    monitors: Monitors,
    qnetd: Qnetd,
    notifications: Notifications,
    memory: Memory,
    publisher: StatusPublisher,
    /// `None` if metrics are disabled.
    metrics: Option<MetricsExporter>,
    /// `None` in a simulation, which has one server.
    succession: Option<Succession>,
    /// `None` in a simulation, whose hosts have no cards.
    host_files: Option<HostFiles>,
    observed_at: Instant,
}

impl std::fmt::Debug for Agent {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Agent({})", self.env.name)
    }
}

impl Agent {
    /// Creates an agent that has not observed its host yet.
    pub fn new(
        host: Host,
        name: HostName,
        identity: Identity,
        key: SealingKey,
        ledger_file: LedgerFile,
    ) -> Self {
        Self {
            executor: Executor::new(host.clone(), key),
            memory: Memory::load(&host),
            env: Env::new(host, name, identity),
            notifications: Notifications::new(&ledger_file),
            ledger_file,
            repairs: Repairs::default(),
            monitors: Monitors::default(),
            qnetd: Qnetd::default(),
            publisher: StatusPublisher::default(),
            metrics: None,
            succession: None,
            host_files: None,
            observed_at: Instant::now(),
        }
    }

    /// Sets how long after the last stage HA is re-armed.
    pub fn arming_after(self, delay: Duration) -> Self {
        Self { repairs: Repairs::new(delay), ..self }
    }

    /// Enables the export of metrics to this sink.
    pub fn with_metrics(self, sink: Arc<dyn MetricsSink>) -> Self {
        Self { metrics: Some(MetricsExporter::new(sink)), ..self }
    }

    /// Makes the agent keep the nodes' own files.
    pub(crate) fn with_host_files(self) -> Self {
        Self { host_files: Some(HostFiles::default()), ..self }
    }

    /// Makes the agent notice a replacement of this server.
    pub fn with_server(mut self, server: EnrolledServer, local: Arc<dyn LocalServer>) -> Self {
        self.env.identity.runs_server = local.id().as_ref() == Some(&server.id);
        Self { succession: Some(Succession::new(server, local)), ..self }
    }

    /// Makes the agent of a host that is not enrolled only observe, record and notify.
    pub(crate) fn without_server(mut self) -> Self {
        self.env.api = ApiCache::without_server();
        self
    }

    /// Runs the loop. Returns only if the agent's state file (ledger) cannot be written.
    pub async fn work(
        &mut self,
        mut inputs: Inputs,
        out: &watch::Sender<Option<PveHostStatus>>,
    ) -> anyhow::Result<()> {
        self.start(&mut inputs, out).await?;
        let mut last_tick = Instant::now();
        loop {
            inputs.beat.beat();
            self.step().context("cannot update the ledger")?;
            self.report(out, *inputs.token_expiry.borrow());
            let pause = self.pause();
            let in_group = self.executor.runs_group_stage();
            // The order is fixed so that simulations are reproducible. No branch can starve the
            // others: the timer has its period, and jobs are few.
            let is_outdated = tokio::select! {
                biased;
                () = tokio::time::sleep_until(last_tick + pause) => {
                    last_tick = Instant::now();
                    self.on_timer()?
                }
                Some(result) = self.executor.next_result() => self.on_job(result)?,
                Some(event) = inputs.corosync.recv() => self.on_events(event, &mut inputs.corosync).await?,
                Some(update) = inputs.wanted.recv() => {
                    self.on_api(update);
                    false
                }
                has_changed = background_job_ended(&self.repairs, &self.monitors, &self.notifications) => has_changed,
                () = links_connected(&self.env), if in_group => true,
            };
            if is_outdated {
                self.observe()?;
            }
        }
    }

    /// The time between two polls.
    fn pause(&self) -> Duration {
        if self.executor.is_busy() || self.env.silence.is_recent() {
            BUSY
        } else if self.env.api.cluster().is_some_and(|claim| claim.maintenance_work.is_some()) {
            maintenance_work::INTERVAL
        } else {
            REST
        }
    }

    /// Observes the host for the first time, and resumes an interrupted stage.
    async fn start(
        &mut self,
        inputs: &mut Inputs,
        out: &watch::Sender<Option<PveHostStatus>>,
    ) -> Result<(), LedgerError> {
        self.observe()?;
        // A stage is not resumed on facts that are unknown.
        while self.env.silence.has_lasted_since_start() && !self.may_restart_daemon() {
            inputs.beat.beat();
            while let Ok(update) = inputs.wanted.try_recv() {
                self.on_api(update);
            }
            self.report(out, *inputs.token_expiry.borrow());
            tokio::time::sleep(REST).await;
            self.observe()?;
        }
        self.executor.resume(&self.env, &mut self.ledger_file)
    }

    /// Does the work that is due. The order is fixed.
    fn step(&mut self) -> anyhow::Result<()> {
        let Self { env, ledger_file, executor, repairs, monitors, qnetd, succession, .. } = self;
        if succession.as_mut().is_some_and(|succession| succession.update(env)) {
            env.api = ApiCache::default();
            executor.select_again();
        }
        env.api.store_pause(ledger_file)?;
        env.api.complete_ledger(ledger_file)?;
        self.memory.update(env);
        env.identity.refresh_packages(&*env.host.machine);
        if executor.advance(env, ledger_file)? {
            repairs.after_stage();
        }
        let in_stage = executor.is_in_stage(ledger_file.ledger());
        let is_current = !env.silence.is_any();
        if is_current {
            repairs.run(env, ledger_file, in_stage)?;
        }
        monitors.check_health(env, ledger_file.ledger(), in_stage);
        if in_stage {
            return Ok(());
        }
        if is_current {
            qnetd.supervise(env, ledger_file)?;
            monitors.measure(env);
            monitors.remember_addresses(env, ledger_file);
            if let Some(host_files) = self.host_files.as_mut().filter(|_| !env.api.is_witness()) {
                host_files.update(env);
            }
        }
        executor.begin_released(env, ledger_file)
    }

    /// Sends the notification that is due. Publishes the status and exports the metrics, if they
    /// have changed.
    fn report(
        &mut self,
        out: &watch::Sender<Option<PveHostStatus>>,
        token_expiry: Option<jiff::Timestamp>,
    ) {
        let Self {
            env,
            ledger_file,
            executor,
            repairs,
            monitors,
            qnetd,
            notifications,
            publisher,
            metrics,
            ..
        } = self;
        let import_error = repairs.import_error();
        let findings = &monitors.findings(env, ledger_file.ledger());
        let in_stage = executor.is_in_stage(ledger_file.ledger());
        if !in_stage {
            monitors.follow_warnings(env, findings, qnetd.client_count(env));
        }
        notifications.update(env, ledger_file, monitors, findings, in_stage);
        let ledger = ledger_file.ledger();
        let notification_test = notifications.test_result();
        let sources = Sources {
            env,
            ledger,
            executor,
            monitors,
            qnetd,
            import_error,
            token_expiry,
            findings,
            notification_test,
            memory: self.memory.stored(),
        };
        publisher.publish(&sources, out);
        if let Some(metrics) = metrics {
            metrics.export(env, applied(ledger).map(|stage| stage.result));
        }
    }

    fn observe(&mut self) -> Result<(), LedgerError> {
        let in_stage = self.executor.is_in_stage(self.ledger_file.ledger());
        let Observation { state, silent } =
            self.monitors.observe(&self.env, &mut self.ledger_file, in_stage)?;
        self.env.state = state;
        self.env.silence.update(&silent, &*self.env.host.clock);
        self.observed_at = Instant::now();
        Ok(())
    }

    /// Whether the agent is in a stage that restarts the daemon which hangs, or is free to begin one.
    fn may_restart_daemon(&self) -> bool {
        match &self.ledger_file.ledger().pending {
            Some(pending) => pending.stage.rescues() || pending.stage.change_kind() == Kind::Pmxcfs,
            None => !self.env.silence.is_silent(Source::Corosync),
        }
    }

    /// The factor by which observations are spaced out in a large cluster.
    fn slowdown(&self) -> u32 {
        let config = self.env.state.disk_conf.as_ref().and_then(ConfFile::config);
        let factor = config.map_or(0, |config| config.nodes.len()) / NODES_PER_PAUSE;
        u32::try_from(factor).unwrap_or(u32::MAX).clamp(1, 4)
    }

    /// Whether the pause between two observations has passed. A small cluster has none.
    fn is_observation_due(&self) -> bool {
        self.observed_at.elapsed() >= BUSY * (self.slowdown() - 1)
    }

    /// Handles a timer tick. Returns whether an observation is needed.
    fn on_timer(&mut self) -> Result<bool, LedgerError> {
        self.executor.tick(&mut self.ledger_file)?;
        if self.executor.is_busy() {
            return Ok(self.is_observation_due());
        }
        Ok(self.monitors.needs_observation(&self.env) || self.repairs.needs_observation())
    }

    /// Handles the result of a stage's job. Returns whether an observation is needed.
    fn on_job(&mut self, result: JobResult) -> Result<bool, LedgerError> {
        match result {
            JobResult::Group(attempt, event) => {
                self.observe()?;
                self.executor.deliver(attempt, event, &mut self.ledger_file)?;
                Ok(!self.executor.is_busy())
            }
            JobResult::Local(attempt, result) => {
                self.executor.finish_local(&self.env, &mut self.ledger_file, attempt, result)?;
                self.repairs.after_stage();
                Ok(true)
            }
        }
    }

    /// Handles an event and those that follow closely. Returns whether an observation is needed.
    async fn on_events(
        &mut self,
        event: CorosyncEvent,
        more: &mut mpsc::UnboundedReceiver<CorosyncEvent>,
    ) -> Result<bool, LedgerError> {
        let was_busy = self.executor.is_busy();
        let mut has_changed = self.on_corosync(event)?;
        tokio::time::sleep(if has_changed { SETTLE * self.slowdown() } else { ROUND }).await;
        while let Ok(event) = more.try_recv() {
            has_changed |= self.on_corosync(event)?;
        }
        if has_changed || self.executor.is_busy() {
            return Ok(has_changed);
        }
        // Every agent sends messages after a stage. Between two stages, the timer's poll is enough.
        Ok(was_busy || self.is_observation_due() && !self.env.api.has_running_change())
    }

    /// Handles an event. Returns whether corosync's state may have changed, which is never so for
    /// an agent's message.
    fn on_corosync(&mut self, event: CorosyncEvent) -> Result<bool, LedgerError> {
        match event {
            CorosyncEvent::Changed => {}
            CorosyncEvent::Down => self.env.agents.clear(),
            CorosyncEvent::Group(members) => {
                self.env.agents = members;
                self.notifications.exchange.on_group_change();
                self.monitors.on_group_change();
                if let Some(succession) = &mut self.succession {
                    succession.exchange.on_group_change();
                }
                if let Some(host_files) = &mut self.host_files {
                    host_files.exchange.on_group_change();
                }
                self.executor.feed_state(&self.env, &mut self.ledger_file)?;
            }
            CorosyncEvent::Message { from, bytes } => {
                self.notifications.receive(from, &bytes);
                self.monitors.receive(from, &bytes);
                if let Some(succession) = &mut self.succession {
                    succession.exchange.receive(from, &bytes);
                }
                if let Some(host_files) = &mut self.host_files {
                    host_files.exchange.receive(from, &bytes);
                }
                self.executor.receive(&self.env, &mut self.ledger_file, from, &bytes)?;
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn on_api(&mut self, update: ApiUpdate) {
        if self.succession.as_ref().is_some_and(Succession::is_replaced) {
            return;
        }
        match &update {
            ApiUpdate::Host(host) => {
                self.publisher.on_stored(host);
                self.monitors.on_stored(&self.env, host);
            }
            ApiUpdate::Changes(changes) => {
                cluster_log::log_finished(&self.env, self.ledger_file.ledger(), changes);
            }
        }
        if self.env.api.update(update) {
            self.executor.select_again();
        }
    }
}

/// Waits for the end of a job outside a stage. Returns whether it may have changed the host.
async fn background_job_ended(
    repairs: &Repairs,
    monitors: &Monitors,
    notifications: &Notifications,
) -> bool {
    tokio::select! {
        biased;
        () = repairs.job_ended() => true,
        () = monitors.job_ended() => false,
        () = notifications.job_ended() => false,
    }
}
