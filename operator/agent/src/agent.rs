//! The agent's main loop. It resumes an interrupted stage, observes the host, publishes its status,
//! and runs the stage of a change that the operator has released to the hosts. It is driven by
//! events, and a timer polls the sources that send none (FUSE, links).

#[cfg(test)]
pub(crate) mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use pvecm_core::ha::Ha;
use pvecm_core::ids::{HostName, NodeId};
use pvecm_core::node::ledger::Started;
use pvecm_core::node::state::HostState;
use pvecm_core::protocol::{Attempt, Event, Message};
use pvecm_crds::host::{HostCluster, PveHostStatus};
use pvecm_crds::{PveChange, PveHost, PveHostSpec};
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

use crate::api::ApiUpdate;
use crate::encryption::SealingKey;
use crate::execute::error::ActionError;
use crate::execute::group::{GroupRun, JobEvent};
pub use crate::execute::relayed_outcome::LET_GO;
use crate::execute::select::{Choice, select};
use crate::execute::task::EncryptedSecrets;
use crate::ledger_file::LedgerFile;
use crate::monitor::drift::DriftDebouncer;
use crate::monitor::exit_reason::ExitReasonWatch;
use crate::monitor::link_quality::LinkWork;
use crate::monitor::path_probe::MeasureWork;
use crate::observe::{Conditions, Identity, fingerprint, observe};
use crate::ports::{CorosyncEvent, DiskFile, Host, Unit};
use crate::qnetd::WitnessWork;
use crate::rearm_ha::GRACE;
use crate::repair::backoff::RetryBackoff;
pub(crate) use crate::repair::pause::Work;
use crate::repair::rejoin::Rejoin;
use crate::repair::restart_qdevice::DeviceWatch;
use crate::repair::ssh_keys::SshKeySetup;
pub(crate) use crate::repair::ssh_keys::sharing_failure;
use crate::status::throttle::StatusThrottle;
use crate::telemetry::metrics::MetricsExporter;
use crate::watchdog::LoopHeartbeat;

/// The polling interval while a stage runs, and while idle.
const BUSY: Duration = Duration::from_millis(200);
const REST: Duration = Duration::from_secs(2);
/// corosync sends about twenty events within a millisecond of a reload. One observation covers them
/// all.
const SETTLE: Duration = Duration::from_millis(15);
/// How long to collect the agents' votes on a stage before handling them. The votes of one round
/// arrive within one or two token rotations, and a stage waits for four rounds.
const ROUND: Duration = Duration::from_millis(4);
/// The delay, after the last update from either side, before the agent checks that the API server
/// still has the status that it published.
pub(crate) const VERIFY_AFTER: Duration = Duration::from_secs(15);
/// How many messages from other agents are buffered for stages that this host has not started yet.
const KEPT_MESSAGES: usize = 256;

/// The loop's input channels.
#[derive(Debug)]
pub struct Inputs {
    /// From corosync.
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
    #[must_use]
    pub fn new(
        corosync: mpsc::UnboundedReceiver<CorosyncEvent>,
        wanted: mpsc::UnboundedReceiver<ApiUpdate>,
        token_expiry: watch::Receiver<Option<jiff::Timestamp>>,
    ) -> Self {
        Self { corosync, wanted, token_expiry, beat: LoopHeartbeat::default() }
    }
}

pub(crate) type LocalAnswer = (Attempt, Result<EncryptedSecrets, ActionError>);

/// The agent of one host.
pub struct Agent {
    pub(crate) host: Host,
    pub(crate) name: HostName,
    pub(crate) identity: Identity,
    pub(crate) key: Arc<SealingKey>,
    pub(crate) ledger_file: LedgerFile,
    pub(crate) started: Instant,
    pub(crate) pve_host: Option<Box<PveHost>>,
    pub(crate) changes: BTreeMap<String, Arc<PveChange>>,
    pub(crate) changes_known: bool,
    pub(crate) conditions: Conditions,
    pub(crate) observed: HostState,
    pub(crate) agents: BTreeSet<NodeId>,
    pub(crate) group_run: Option<GroupRun>,
    pub(crate) local_runs: bool,
    pub(crate) early: Vec<(NodeId, Message)>,
    pub(crate) refusal: Option<String>,
    pub(crate) stamp: Option<String>,
    pub(crate) stale_since: Option<Instant>,
    pub(crate) reloads: RetryBackoff,
    pub(crate) idle: ExitReasonWatch,
    /// An API update arrived in which the operator may have released a stage for this host to run.
    pub(crate) news: bool,
    /// Since when the API server's copy of the status has not been verified.
    pub(crate) unverified_since: Option<Instant>,
    pub(crate) pace: StatusThrottle,
    pub(crate) drift: DriftDebouncer,
    pub(crate) arm_after: Duration,
    pub(crate) asked_to_arm: Option<Instant>,
    pub(crate) sharing: SshKeySetup,
    /// When corosync was last asked to restore the expected votes that a recovery had lowered.
    pub(crate) asked_to_expect: Option<Instant>,
    /// Restarts of corosync to restore the expected votes. With `two_node` a reload is not enough.
    pub(crate) recount: RetryBackoff,
    pub(crate) behind: RetryBackoff,
    pub(crate) rejoin: Rejoin,
    pub(crate) unlocking: RetryBackoff,
    pub(crate) device: DeviceWatch,
    pub(crate) witness: WitnessWork,
    /// `None` while corosync does not run.
    pub(crate) links: Option<LinkWork>,
    pub(crate) measuring: MeasureWork,
    /// `None` if metrics are disabled.
    pub(crate) figures: Option<MetricsExporter>,
    pub(crate) jobs: mpsc::UnboundedSender<JobEvent>,
    pub(crate) job_answers: mpsc::UnboundedReceiver<JobEvent>,
    pub(crate) locals: mpsc::UnboundedSender<LocalAnswer>,
    pub(crate) local_answers: mpsc::UnboundedReceiver<LocalAnswer>,
}

impl std::fmt::Debug for Agent {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Agent({})", self.name)
    }
}

impl Agent {
    /// Creates an agent that has not observed its host yet.
    #[must_use]
    pub fn new(
        host: Host,
        name: HostName,
        own: (Identity, SealingKey),
        ledger_file: LedgerFile,
    ) -> Self {
        let (jobs, job_answers) = mpsc::unbounded_channel();
        let (locals, local_answers) = mpsc::unbounded_channel();
        Self {
            host,
            name,
            identity: own.0,
            key: Arc::new(own.1),
            ledger_file,
            started: Instant::now(),
            pve_host: None,
            changes: BTreeMap::new(),
            changes_known: false,
            conditions: Conditions::default(),
            observed: HostState::default(),
            agents: BTreeSet::new(),
            group_run: None,
            local_runs: false,
            early: Vec::new(),
            refusal: None,
            stamp: None,
            stale_since: None,
            reloads: RetryBackoff::default(),
            idle: ExitReasonWatch::default(),
            news: true,
            unverified_since: None,
            pace: StatusThrottle::default(),
            drift: DriftDebouncer::default(),
            arm_after: GRACE,
            asked_to_arm: None,
            sharing: SshKeySetup::default(),
            asked_to_expect: None,
            recount: RetryBackoff::default(),
            behind: RetryBackoff::default(),
            rejoin: Rejoin::default(),
            unlocking: RetryBackoff::default(),
            device: DeviceWatch::default(),
            witness: WitnessWork::default(),
            links: None,
            measuring: MeasureWork::default(),
            figures: None,
            jobs,
            job_answers,
            locals,
            local_answers,
        }
    }

    /// Sets how long after the last stage HA is re-armed.
    #[must_use]
    pub fn arming_after(self, grace: Duration) -> Self {
        Self { arm_after: grace, ..self }
    }

    /// Runs the loop. Returns only if the agent's state file (ledger) cannot be written.
    pub async fn work(
        &mut self,
        mut inputs: Inputs,
        out: &watch::Sender<Option<PveHostStatus>>,
    ) -> anyhow::Result<()> {
        self.look()?;
        self.recover()?;
        let mut last_tick = Instant::now();
        loop {
            inputs.beat.beat();
            self.step().context("cannot update the ledger")?;
            self.publish(out, *inputs.token_expiry.borrow());
            self.export_metrics();
            let pause = if self.busy() || self.sharing.is_running() { BUSY } else { REST };
            let in_stage = self.group_runs();
            // The order is fixed so that simulations are reproducible. No branch can starve the
            // others: the timer has its period, and jobs are few.
            let look = tokio::select! {
                biased;
                () = tokio::time::sleep_until(last_tick + pause) => {
                    last_tick = Instant::now();
                    self.timer()?
                }
                Some((attempt, event)) = self.job_answers.recv() => {
                    self.look()?;
                    self.event(attempt, event)?;
                    !self.busy()
                }
                Some((attempt, result)) = self.local_answers.recv() => {
                    self.local_done(attempt, result)?;
                    true
                }
                Some(event) = inputs.corosync.recv() => {
                    self.handle_events(event, &mut inputs.corosync).await? || !self.busy()
                }
                Some(wanted) = inputs.wanted.recv() => {
                    self.wanted(wanted);
                    false
                }
                () = crate::monitor::link_quality::changed(&self.host, &self.observed), if in_stage => true,
            };
            if look {
                self.look()?;
            }
        }
    }

    pub(crate) fn busy(&self) -> bool {
        self.local_runs || self.group_runs()
    }

    pub(crate) fn group_runs(&self) -> bool {
        self.group_run.as_ref().is_some_and(|run| run.outcome.is_none())
    }

    pub(crate) fn look(&mut self) -> anyhow::Result<()> {
        let seen = observe(&self.host).after(&self.observed);
        // A running stage causes temporary differences, which are not drift.
        if self.busy() || self.ledger_file.ledger().pending.is_some() {
            self.drift.pause();
        } else if self.drift.is_due(!seen.has_places_of(&self.observed)) {
            self.drift.look(seen.drift());
        }
        let before = std::mem::replace(&mut self.observed, seen);
        self.observed.idle = self.exit_reason(before);
        self.note_start()
    }

    /// Records the values that corosync started with, because they cannot be read later.
    pub(crate) fn note_start(&mut self) -> anyhow::Result<()> {
        let Some(ticks) = self.observed.corosync.as_ref().and_then(|corosync| corosync.started)
        else {
            return Ok(());
        };
        let boot_id = self.host.clock.now().boot_id;
        let known = self.ledger_file.ledger().started.as_ref();
        if let Some(known) = known.filter(|s| s.boot_id == boot_id && s.ticks == ticks) {
            self.observed.started.clone_from(&known.values);
            return Ok(());
        }
        let values = self.observed.started_with();
        self.observed.started.clone_from(&values);
        // No values yet: corosync is still starting, or its file cannot be parsed.
        if !values.is_empty() {
            let started = Started { boot_id, ticks, values };
            self.ledger_file.change(|ledger| ledger.started = Some(started))?;
        }
        Ok(())
    }

    /// Handles a timer tick. Returns whether a full observation is needed.
    pub(crate) fn timer(&mut self) -> anyhow::Result<bool> {
        if let Some(run) = &mut self.group_run {
            run.on(Event::Tick, &mut self.ledger_file)?;
        }
        Ok(self.busy() || self.moved() || self.drift.is_due(false) || self.stale_since.is_some())
    }

    /// Whether a source without events has changed: FUSE, the disk, the network interfaces or the
    /// links.
    pub(crate) fn moved(&mut self) -> bool {
        let (host, seen) = (&self.host, &self.observed);
        let stamp = host.pmxcfs.stamp();
        let stamped = stamp != self.stamp;
        self.stamp = stamp;
        let links = host.corosync.links();
        stamped
            || (seen.mounted && seen.inventory.is_none())
            || host.pmxcfs.writable() != seen.writable
            || host.disk.read(DiskFile::Conf).ok().flatten().as_deref() != seen.disk_conf.as_deref()
            || fingerprint(host, DiskFile::Authkey) != seen.authkey
            || host.trust.root_key() != seen.root_key
            || host.machine.addresses() != seen.addresses
            || host.machine.resolved(&seen.others.keys().cloned().collect()) != seen.resolved
            || host.machine.lacks_ssh() != seen.lacks_ssh
            || host.machine.root_login_refusal() != seen.root_login_refusal
            || host.certificates.installed() != seen.certificates
            || host.services.is_enabled(Unit::Qdevice) != seen.device_enabled
            || host.corosync.device() != seen.corosync.as_ref().map(|corosync| corosync.device)
            || links.as_ref() != seen.corosync.as_ref().map(|corosync| &corosync.links)
            || (seen.mounted && Ha::read(&host.ha.files()) != seen.ha)
    }

    /// Handles an event and those that follow closely. Returns whether an observation is needed.
    pub(crate) async fn handle_events(
        &mut self,
        event: CorosyncEvent,
        more: &mut mpsc::UnboundedReceiver<CorosyncEvent>,
    ) -> anyhow::Result<bool> {
        let mut moved = self.corosync(event)?;
        tokio::time::sleep(if moved { SETTLE } else { ROUND }).await;
        while let Ok(event) = more.try_recv() {
            moved |= self.corosync(event)?;
        }
        Ok(moved)
    }

    /// Handles an event. Returns whether corosync's state may have changed, which is never so for
    /// an agent's message.
    pub(crate) fn corosync(&mut self, event: CorosyncEvent) -> anyhow::Result<bool> {
        match event {
            CorosyncEvent::Changed => {}
            CorosyncEvent::Down => self.agents = BTreeSet::new(),
            CorosyncEvent::Group(members) => {
                self.agents = members;
                self.feed()?;
            }
            CorosyncEvent::Message { from, bytes } => {
                let message = serde_json::from_slice::<Message>(&bytes).ok();
                // Trust only corosync's sender ID, so that an agent cannot vote on a stage in
                // another's name.
                if let Some(message) = message.filter(|message| message.from == from) {
                    self.message(message)?;
                }
                return Ok(false);
            }
        }
        Ok(true)
    }

    pub(crate) fn message(&mut self, message: Message) -> anyhow::Result<()> {
        let attempt = message.attempt;
        if self.group_run.as_ref().is_some_and(|run| run.attempt() == attempt) {
            return self.event(attempt, Event::Delivered(message));
        }
        if !self.answers(&message) {
            if self.early.len() >= KEPT_MESSAGES {
                self.early.remove(0);
            }
            self.early.push((message.from, message));
        }
        Ok(())
    }

    pub(crate) fn wanted(&mut self, wanted: ApiUpdate) {
        match wanted {
            ApiUpdate::Host(host) => {
                // Most updates only echo this agent's own status.
                self.news |= self.pve_host.as_deref().map(foreign_fields)
                    != Some(foreign_fields(&host))
                    || pvecm_crds::decode::check(&*host).is_err();
                self.unverified_since = Some(Instant::now());
                let known = host.status.as_ref().map(|status| status.conditions.as_slice());
                self.conditions.seed(known.unwrap_or_default());
                self.pve_host = Some(host);
            }
            ApiUpdate::Changes(changes) => {
                self.news = true;
                self.log_finished(&changes);
                self.changes = changes;
                self.changes_known = true;
            }
        }
    }

    pub(crate) fn event(&mut self, attempt: Attempt, event: Event) -> anyhow::Result<()> {
        match &mut self.group_run {
            Some(run) if run.attempt() == attempt => Ok(run.on(event, &mut self.ledger_file)?),
            Some(_) | None => Ok(()),
        }
    }

    pub(crate) fn feed(&mut self) -> anyhow::Result<()> {
        if let Some(run) = &mut self.group_run {
            run.look(&self.observed, &self.agents, &mut self.ledger_file)?;
        }
        Ok(())
    }

    pub(crate) fn step(&mut self) -> anyhow::Result<()> {
        self.remember_pause()?;
        self.refresh_packages();
        self.feed()?;
        self.pass_on()?;
        self.finish_group()?;
        self.reload_if_stale();
        self.catch_up();
        self.rejoin_if_outdated();
        if self.busy() || self.ledger_file.ledger().pending.is_some() {
            return Ok(());
        }
        self.release_leaked_lock();
        self.forget_keys()?;
        self.forget_received()?;
        self.rearm_ha_if_due()?;
        self.drop_lrm_statuses();
        self.share_keys()?;
        self.store_node_addresses()?;
        self.restore_expected_votes()?;
        self.supervise_qdevice();
        self.supervise_qnetd()?;
        self.monitor_links();
        self.measure_if_requested();
        self.begin_released()
    }

    /// Begins the stage that the operator has released to the hosts, if it involves this host.
    pub(crate) fn begin_released(&mut self) -> anyhow::Result<()> {
        if self.is_paused_for(Work::Other) {
            let unreadable = self.pve_host.as_deref().map(pvecm_crds::decode::check);
            self.refusal = unreadable.and_then(Result::err).map(|error| error.to_string());
            return Ok(());
        }
        let Some(host) = &self.pve_host else { return Ok(()) };
        if !std::mem::take(&mut self.news) {
            return Ok(());
        }
        match select(&self.name, host, &self.changes, self.ledger_file.ledger()) {
            Choice::Nothing => self.refusal = None,
            Choice::Refuse(why) => self.refusal = Some(why.to_string()),
            Choice::Work(released) => {
                self.refusal = released
                    .missed_join(&self.name, self.host.clock.time())
                    .map(|why| why.to_string());
                if self.refusal.is_none() {
                    self.begin(*released)?;
                }
            }
        }
        Ok(())
    }
}

/// The parts of a PveHost that the agent does not write.
fn foreign_fields(host: &PveHost) -> (&PveHostSpec, Option<&HostCluster>) {
    (&host.spec, host.status.as_ref().and_then(|status| status.cluster.as_ref()))
}
