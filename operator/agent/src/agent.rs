//! The loop: recover, observe, publish, and work on the released stage. Events drive it; the timer only
//! stands in for what sends none (FUSE, links).

mod rearm_ha;
mod start_stage;
mod outdated_config;
mod cluster_log;
mod restart_qdevice;
mod relayed_outcome;
mod finish_stage;
mod metrics;
mod exit_reason;
mod packages;
mod authkey_cleanup;
mod late_peers;
mod links;
mod restore_expected_votes;
mod measure;
mod node_addresses;
mod release_lock;
mod status_throttle;
mod pause;
mod rejoin;
mod ssh_keys;
mod missed_reload;
#[cfg(test)]
mod tests;
mod status;
pub(crate) mod spans;
mod backoff;
mod witness;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use pvecm_core::ha::Ha;
use pvecm_core::ids::{HostName, NodeId};
use pvecm_core::protocol::{Attempt, Event, Message};
use pvecm_crds::host::{HostCluster, PveHostStatus};
use pvecm_crds::{PveChange, PveHost, PveHostSpec};
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

use crate::api::Wanted;
use crate::drift_debounce::Drifting;
use crate::ledger::{Book, Started};
use crate::observe::{Conditions, Identity, Observation, drift, started_with};
use crate::ports::{CorosyncEvent, DiskFile, Host, Unit};
use crate::rearm_ha::GRACE;
use crate::encryption::SealingKey;
use crate::stage::action::Sealed;
use crate::stage::run::{GroupRun, JobEvent};
use crate::stage::select::{Choice, select};
use crate::stage::{Undone, authkey};
use crate::watchdog::Beat;
use restart_qdevice::DeviceWatch;
pub use relayed_outcome::LET_GO;
use metrics::FiguresWork;
use exit_reason::IdleWatch;
use links::LinkWork;
use measure::MeasureWork;
use status_throttle::Pace;
use pause::Work;
use rejoin::Rejoin;
use ssh_keys::Sharing;
pub(crate) use ssh_keys::sharing_failure;
use backoff::Tries;
use witness::WitnessWork;

/// How often the timer looks while a stage runs, and at rest.
const BUSY: Duration = Duration::from_millis(200);
const REST: Duration = Duration::from_secs(2);
/// corosync says twenty things within a millisecond of a reload: one look is enough for all of them.
const SETTLE: Duration = Duration::from_millis(15);
/// The votes of one round come within a turn or two of the token, and a stage waits for four such rounds.
const ROUND: Duration = Duration::from_millis(4);
/// So long after the last word from either side the API server must hold what was told.
const HELD: Duration = Duration::from_secs(15);
/// Messages of attempts that this host has not begun yet.
const KEPT_MESSAGES: usize = 256;

/// Where the world comes in.
#[derive(Debug)]
pub struct Inputs {
    /// From corosync.
    pub corosync: mpsc::UnboundedReceiver<CorosyncEvent>,
    /// From the API server.
    pub wanted: mpsc::UnboundedReceiver<Wanted>,
    /// When the token ends.
    pub token_expiry: watch::Receiver<Option<jiff::Timestamp>>,
    /// Where the loop says that it turns.
    pub(crate) beat: Beat,
}

impl Inputs {
    /// What comes in, with nobody yet who watches whether the loop turns.
    #[must_use]
    pub fn new(
        corosync: mpsc::UnboundedReceiver<CorosyncEvent>,
        wanted: mpsc::UnboundedReceiver<Wanted>,
        token_expiry: watch::Receiver<Option<jiff::Timestamp>>,
    ) -> Self {
        Self { corosync, wanted, token_expiry, beat: Beat::default() }
    }
}

type LocalAnswer = (Attempt, Result<Sealed, Undone>);

/// The agent of one host.
pub struct Agent {
    host: Host,
    name: HostName,
    identity: Identity,
    key: Arc<SealingKey>,
    book: Book,
    started: Instant,
    wanted_host: Option<Box<PveHost>>,
    changes: BTreeMap<String, Arc<PveChange>>,
    changes_known: bool,
    conditions: Conditions,
    seen: Observation,
    agents: BTreeSet<NodeId>,
    group_run: Option<GroupRun>,
    local_runs: bool,
    early: Vec<(NodeId, Message)>,
    refusal: Option<String>,
    stamp: Option<String>,
    stale_since: Option<Instant>,
    reloads: Tries,
    idle: IdleWatch,
    /// Something came that a stage may be found in.
    news: bool,
    /// Since when nobody has looked whether the API server holds what was told.
    unheld: Option<Instant>,
    pace: Pace,
    drift: Drifting,
    arm_after: Duration,
    asked_to_arm: Option<Instant>,
    sharing: Sharing,
    /// When corosync was last asked to expect all votes again.
    asked_to_expect: Option<Instant>,
    /// Restarts of corosync for the same purpose: with `two_node` a reload is not enough.
    recount: Tries,
    behind: Tries,
    rejoin: Rejoin,
    unlocking: Tries,
    device: DeviceWatch,
    witness: WitnessWork,
    /// `None` while corosync does not run.
    links: Option<LinkWork>,
    measuring: MeasureWork,
    /// `None`: nobody wants them.
    figures: Option<FiguresWork>,
    jobs: mpsc::UnboundedSender<JobEvent>,
    job_answers: mpsc::UnboundedReceiver<JobEvent>,
    locals: mpsc::UnboundedSender<LocalAnswer>,
    local_answers: mpsc::UnboundedReceiver<LocalAnswer>,
}

impl std::fmt::Debug for Agent {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Agent({})", self.name)
    }
}

impl Agent {
    /// An agent that has not looked at anything yet.
    #[must_use]
    pub fn new(host: Host, name: HostName, own: (Identity, SealingKey), book: Book) -> Self {
        let (jobs, job_answers) = mpsc::unbounded_channel();
        let (locals, local_answers) = mpsc::unbounded_channel();
        Self {
            host,
            name,
            identity: own.0,
            key: Arc::new(own.1),
            book,
            started: Instant::now(),
            wanted_host: None,
            changes: BTreeMap::new(),
            changes_known: false,
            conditions: Conditions::default(),
            seen: Observation::default(),
            agents: BTreeSet::new(),
            group_run: None,
            local_runs: false,
            early: Vec::new(),
            refusal: None,
            stamp: None,
            stale_since: None,
            reloads: Tries::default(),
            idle: IdleWatch::default(),
            news: true,
            unheld: None,
            pace: Pace::default(),
            drift: Drifting::default(),
            arm_after: GRACE,
            asked_to_arm: None,
            sharing: Sharing::default(),
            asked_to_expect: None,
            recount: Tries::default(),
            behind: Tries::default(),
            rejoin: Rejoin::default(),
            unlocking: Tries::default(),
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

    /// Sets how long after the last stage high availability that was disarmed for it is armed again.
    #[must_use]
    pub fn arming_after(self, grace: Duration) -> Self {
        Self { arm_after: grace, ..self }
    }

    /// Works until an error after which nothing may go on, which is only a ledger that cannot be kept.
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
            self.step().context("the ledger cannot be kept")?;
            self.publish(out, *inputs.token_expiry.borrow());
            self.keep_figures();
            let pause = if self.busy() || self.sharing.is_running() { BUSY } else { REST };
            let in_stage = self.group_runs();
            // In a fixed order, so that a simulation repeats. What comes first cannot keep the rest
            // waiting: the timer has its period, and jobs are few.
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
                    self.hear(event, &mut inputs.corosync).await? || !self.busy()
                }
                Some(wanted) = inputs.wanted.recv() => {
                    self.wanted(wanted);
                    false
                }
                () = links::changed(&self.host, &self.seen), if in_stage => true,
            };
            if look {
                self.look()?;
            }
        }
    }

    fn busy(&self) -> bool {
        self.local_runs || self.group_runs()
    }

    fn group_runs(&self) -> bool {
        self.group_run.as_ref().is_some_and(|run| run.outcome.is_none())
    }

    fn look(&mut self) -> anyhow::Result<()> {
        let seen = Observation::take(&self.host).after(&self.seen);
        // While a stage runs the places differ because it makes them differ.
        if self.busy() || self.book.ledger().pending.is_some() {
            self.drift.pause();
        } else if self.drift.is_due(!seen.has_places_of(&self.seen)) {
            self.drift.look(drift(&seen));
        }
        let before = std::mem::replace(&mut self.seen, seen);
        self.seen.idle = self.why_idle(before);
        self.note_start()
    }

    /// Remembers what a daemon was started with: nothing tells later.
    fn note_start(&mut self) -> anyhow::Result<()> {
        let Some(ticks) = self.seen.corosync.as_ref().and_then(|corosync| corosync.started) else {
            return Ok(());
        };
        let boot_id = self.host.clock.now().boot_id;
        let known = self.book.ledger().started.as_ref();
        if let Some(known) = known.filter(|s| s.boot_id == boot_id && s.ticks == ticks) {
            self.seen.started.clone_from(&known.values);
            return Ok(());
        }
        let values = started_with(&self.seen);
        self.seen.started.clone_from(&values);
        // Nothing yet: the daemon is still starting, or its file is not understood.
        if !values.is_empty() {
            let started = Started { boot_id, ticks, values };
            self.book.change(|ledger| ledger.started = Some(started))?;
        }
        Ok(())
    }

    /// Whether a full look is due.
    fn timer(&mut self) -> anyhow::Result<bool> {
        if let Some(run) = &mut self.group_run {
            run.on(Event::Tick, &mut self.book)?;
        }
        Ok(self.busy() || self.moved() || self.drift.is_due(false) || self.stale_since.is_some())
    }

    /// Whether anything differs that nothing tells of: FUSE, the disk, the network cards and the state of
    /// links have no events.
    fn moved(&mut self) -> bool {
        let (host, seen) = (&self.host, &self.seen);
        let stamp = host.cluster_files.stamp();
        let stamped = stamp != self.stamp;
        self.stamp = stamp;
        let links = host.corosync.links();
        stamped
            || (seen.mounted && seen.inventory.is_none())
            || host.cluster_files.writable() != seen.writable
            || host.disk.read(DiskFile::Conf).ok().flatten().as_deref() != seen.disk_conf.as_deref()
            || authkey::fingerprint(host, DiskFile::Authkey) != seen.authkey
            || host.trust.root_key() != seen.root_key
            || host.machine.addresses() != seen.addresses
            || host.machine.resolved(&seen.others.keys().cloned().collect()) != seen.resolved
            || host.machine.lacks_ssh() != seen.lacks_ssh
            || host.machine.root_login_refusal() != seen.root_login_refusal
            || host.certificates.lying() != seen.certificates
            || host.services.is_enabled(Unit::Qdevice) != seen.device_enabled
            || host.corosync.device() != seen.corosync.as_ref().map(|corosync| corosync.device)
            || links.as_ref() != seen.corosync.as_ref().map(|corosync| &corosync.links)
            || (seen.mounted && Ha::read(&host.ha.files()) != seen.ha)
    }

    /// Takes in an event and those that come with it; whether a look is due.
    async fn hear(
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

    /// Whether the daemon may look different now. What another agent says changes nothing on this host.
    fn corosync(&mut self, event: CorosyncEvent) -> anyhow::Result<bool> {
        match event {
            CorosyncEvent::Changed => {}
            CorosyncEvent::Down => self.agents = BTreeSet::new(),
            CorosyncEvent::Group(members) => {
                self.agents = members;
                self.feed()?;
            }
            CorosyncEvent::Message { from, bytes } => {
                let message = serde_json::from_slice::<Message>(&bytes).ok();
                // Only corosync knows who sent it: a member must not vote in another one's name.
                if let Some(message) = message.filter(|message| message.from == from) {
                    self.message(message)?;
                }
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn message(&mut self, message: Message) -> anyhow::Result<()> {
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

    fn wanted(&mut self, wanted: Wanted) {
        match wanted {
            Wanted::Host(host) => {
                // Mostly it is this agent's own word that comes back.
                self.news |= self.wanted_host.as_deref().map(orders) != Some(orders(&host));
                self.unheld = Some(Instant::now());
                let known = host.status.as_ref().map(|status| status.conditions.as_slice());
                self.conditions.seed(known.unwrap_or_default());
                self.wanted_host = Some(host);
            }
            Wanted::Changes(changes) => {
                self.news = true;
                self.log_finished(&changes);
                self.changes = changes;
                self.changes_known = true;
            }
        }
    }

    fn event(&mut self, attempt: Attempt, event: Event) -> anyhow::Result<()> {
        match &mut self.group_run {
            Some(run) if run.attempt() == attempt => Ok(run.on(event, &mut self.book)?),
            Some(_) | None => Ok(()),
        }
    }

    fn feed(&mut self) -> anyhow::Result<()> {
        if let Some(run) = &mut self.group_run {
            run.look(&self.seen, &self.agents, &mut self.book)?;
        }
        Ok(())
    }

    fn step(&mut self) -> anyhow::Result<()> {
        self.remember_pause()?;
        self.keep_installed();
        self.feed()?;
        self.pass_on()?;
        self.finish_group()?;
        self.reload_if_stale();
        self.catch_up();
        self.rejoin_if_outdated();
        if self.busy() || self.book.ledger().pending.is_some() {
            return Ok(());
        }
        self.give_lock_back();
        self.forget_keys()?;
        self.forget_received()?;
        self.keep_armed()?;
        self.drop_lrm_statuses();
        self.share_keys()?;
        self.store_node_addresses()?;
        self.keep_expected()?;
        self.keep_device();
        self.keep_witness()?;
        self.keep_links();
        self.keep_measured();
        self.begin_released()
    }

    /// Begins the released stage, if there is one for this host.
    fn begin_released(&mut self) -> anyhow::Result<()> {
        if self.is_paused_for(Work::Other) {
            self.refusal = None;
            return Ok(());
        }
        let Some(host) = &self.wanted_host else { return Ok(()) };
        if !std::mem::take(&mut self.news) {
            return Ok(());
        }
        match select(&self.name, host, &self.changes, self.book.ledger()) {
            Choice::Nothing => self.refusal = None,
            Choice::Refuse(why) => self.refusal = Some(why),
            Choice::Work(released) => {
                self.refusal = released.missed_join(&self.name, self.host.clock.time());
                if self.refusal.is_none() {
                    self.begin(*released)?;
                }
            }
        }
        Ok(())
    }
}

/// What others say in a host's object.
fn orders(host: &PveHost) -> (&PveHostSpec, Option<&HostCluster>) {
    (&host.spec, host.status.as_ref().and_then(|status| status.cluster.as_ref()))
}
