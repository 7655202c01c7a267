//! Adds a link while the ring fails. This host loads the file from its own disk, and /etc/pve
//! follows once there is quorum. corosync and /etc/pve may hang meanwhile, and are restarted if they
//! stay stuck.

use std::io;

use futures::FutureExt;
use pvecm_core::change::{ConfText, Stage};
use pvecm_core::conf::Config;
use pvecm_core::kinds::rescue::host::{
    Step, has_met_rollback, is_rolled_back, may_load, may_replace, must_stay, new_links, next_step,
    nodes,
};
use pvecm_core::kinds::rescue::stall::{PmxcfsProgress, Sample, StallWatch, Stuck};
use pvecm_core::node::boot_check::Idle;
use pvecm_core::node::failure::{CheckFailure, ManagedFile};
use pvecm_core::node::verify::check_contents;
use tokio::sync::oneshot;
use tokio::sync::oneshot::error::TryRecvError;
use tracing::Instrument as _;

use crate::host::observe::{Observation, observe, observe_known};
use crate::host::operations::request_reload;
use crate::host::paths::asks;
use crate::ports::{FileOperation, Host, HostError, NoAnswer, Source, Unit};
use crate::stage::conf_file;
use crate::stage::conf_file::{check_disk_writable, exit_reason, exit_reason_if};
use crate::stage::error::{ActionError, StageError, not_started};
use crate::stage::path_check::{check_paths, with_firewall_hint};
use crate::stage::task::Task;

const POLL_MS: u64 = 200;
/// How long pmxcfs gets to notice that corosync has exited.
const SETTLE_MS: u64 = 5_000;
/// A lossy ring delivers a reload late, and corosync refuses one while its membership changes.
const RELOAD_AGAIN_MS: u64 = 2_000;
/// All hosts want the lock at once. Those that do not get it soon find the file written.
const LOCK_MS: u64 = 1_000;
/// The lock timeout of the last write, after which this host decides alone.
const LAST_LOCK_MS: u64 = 10_000;
/// How long corosync gets to load the rollback configuration.
const ROLLBACK_MS: u64 = 60_000;

/// Checks that this host can load the stage's file, and measures the paths of the new links.
pub async fn check_rescue_link(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    let stage = &task.pending.stage;
    let observed = observe_settled(host).await;
    let me = may_load(stage, &observed.state)?;
    why_stopped(host, &observed)?;
    host.corosync.check(&stage.config.text)?;
    check_disk_writable(host, stage)?;
    let config = Config::parse(&stage.config.text)?;
    let links = new_links(stage);
    let nodes = nodes(stage);
    let mut requests = asks(&config, None, me);
    requests.retain(|request| links.contains(&request.link) && nodes.contains(&request.node));
    let had = observed.state.disk_conf.as_ref().and_then(|file| file.config()?.node(me));
    Ok(check_paths(host, stage, &requests, &[], had)?)
}

/// Loads the stage's file, and writes it to /etc/pve once the link connects all hosts. Otherwise
/// rolls back, unless the cluster is better off with the link.
pub async fn add_rescue_link(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let stage = &task.pending.stage;
    let observed = observe_settled(host).await;
    let on_disk = observed.state.disk_conf.as_deref();
    if on_disk != Some(stage.config.text.as_bytes()) && !is_rolled_back(stage, on_disk) {
        write_local_file(host, stage, &observed).map_err(not_started)?;
    }
    match apply(host, stage).await {
        Ok(()) => Ok(()),
        Err(cause) => Err(give_up(host, stage, with_hint(host, cause)).await),
    }
}

fn write_local_file(host: &Host, stage: &Stage, observed: &Observation) -> Result<(), StageError> {
    may_load(stage, &observed.state)?;
    // A new file would lift the boot check's block on a node that was removed.
    why_stopped(host, observed)?;
    tracing::warn!("adding a rescue link in /etc/corosync/corosync.conf");
    Ok(conf_file::install(host, stage.config.text.as_bytes())?)
}

/// Whether corosync is known not to run. One that does not answer still runs.
fn is_stopped(observed: &Observation) -> bool {
    observed.state.corosync.is_none() && !observed.silent.contains(&Source::Corosync)
}

fn why_stopped(host: &Host, observed: &Observation) -> Result<Option<Idle>, StageError> {
    exit_reason_if(host, is_stopped(observed))
}

/// Observes the host. Right after corosync was killed, pmxcfs is still writable for a moment, which
/// looks like local mode. So does a corosync that hangs.
async fn observe_settled(host: &Host) -> Observation {
    let mut attempts = SETTLE_MS / POLL_MS;
    loop {
        let mut observed = observe_known(host);
        observed.state.writable &= !observed.silent.contains(&Source::Corosync);
        if !is_stopped(&observed) || !observed.state.writable || attempts == 0 {
            return observed;
        }
        attempts -= 1;
        host.clock.sleep_ms(POLL_MS).await;
    }
}

/// The timeout starts again with the agent. Otherwise a host that rebooted would roll back before
/// its links are up, while the others keep the link.
async fn apply(host: &Host, stage: &Stage) -> Result<(), StageError> {
    let deadline_ms = host.clock.now().millis + u64::from(stage.confirm_timeout_secs) * 1000;
    let mut watch = StallWatch::new(&Config::parse(&stage.config.text)?);
    let mut load_at_ms = 0;
    let mut commit = Commit::default();
    loop {
        let observed = observe_known(host);
        let has_met = |idle: Option<Idle>| has_met_rollback(stage, &observed.state, idle.as_ref());
        if observed.silent.is_empty() && why_stopped(host, &observed).is_ok_and(has_met) {
            return Err(CheckFailure::RescueRolledBack.into());
        }
        let failure = match next_step(stage, &observed.state) {
            Step::Done => return Ok(()),
            Step::Overtaken(failure) => return Err(failure.into()),
            Step::Wait(failure) => failure.into(),
            Step::Load(failure) => {
                load(host, &observed, &mut load_at_ms).await.err().unwrap_or(failure.into())
            }
            Step::Commit => match commit.advance(host, stage, &observed) {
                Ok(()) => return Ok(()),
                Err(error) => error,
            },
        };
        if host.clock.now().millis >= deadline_ms {
            return Err(failure);
        }
        restart_if_stuck(host, &mut watch, &observed, commit.progress(&observed)).await;
        host.clock.sleep_ms(POLL_MS).await;
    }
}

/// The attempts to write the stage's file to /etc/pve. Each is a job, because it may hang.
#[derive(Debug, Default)]
struct Commit {
    running: Option<oneshot::Receiver<Result<(), StageError>>>,
    /// The last attempt has not ended, or has failed although the lock was free.
    is_failing: bool,
}

impl Commit {
    /// Starts an attempt unless one runs, and succeeds once /etc/pve has the file.
    fn advance(
        &mut self,
        host: &Host,
        stage: &Stage,
        observed: &Observation,
    ) -> Result<(), StageError> {
        if self.running.is_none() && observed.silent.is_empty() {
            let (sender, result) = oneshot::channel();
            self.running = Some(result);
            let own = host.clone();
            let stage = stage.clone();
            let job = async move {
                // The receiver is gone if the stage has ended.
                let _ = sender.send(write_cluster_file(&own, &stage, &stage.config, LOCK_MS).await);
            };
            host.workers.spawn(job.in_current_span().boxed());
        }
        match self.running.as_mut().map(oneshot::Receiver::try_recv) {
            Some(Ok(result)) => {
                self.running = None;
                self.is_failing = result.as_ref().is_err_and(|error| !is_lock_held(error));
                return result;
            }
            Some(Err(TryRecvError::Empty)) => self.is_failing = true,
            Some(Err(TryRecvError::Closed)) | None => self.running = None,
        }
        Err(NoAnswer(Source::Pmxcfs).into())
    }

    fn progress(&self, observed: &Observation) -> PmxcfsProgress {
        if self.is_failing {
            PmxcfsProgress::Unwritten
        } else if observed.silent.contains(&Source::Pmxcfs) {
            PmxcfsProgress::Unanswered
        } else {
            PmxcfsProgress::Works
        }
    }
}

/// Whether pmxcfs has answered that another program holds the lock. A restart would not free it.
fn is_lock_held(error: &StageError) -> bool {
    matches!(
        error,
        StageError::Host(HostError::File { operation: FileOperation::Lock, source, .. })
            if source.kind() == io::ErrorKind::TimedOut
    )
}

/// Tests the ring with an echo, and restarts a daemon that has made no progress for too long. The
/// caller has just seen the stage's file on the disk, so corosync starts with the new link.
async fn restart_if_stuck(
    host: &Host,
    watch: &mut StallWatch,
    observed: &Observation,
    pmxcfs: PmxcfsProgress,
) {
    let sample = Sample {
        now_ms: host.clock.now().millis,
        delivered: (!is_stopped(observed)).then(|| host.corosync.delivered()),
        quorate: observed.state.quorate(),
        pmxcfs,
    };
    match watch.record(sample) {
        Some(stuck) => restart(host, stuck).await,
        // An echo that corosync does not take is one that it does not deliver.
        None => _ = host.ask(Source::Corosync, |host| host.corosync.send_echo()),
    }
}

async fn restart(host: &Host, stuck: Stuck) {
    let (unit, what) = match stuck {
        Stuck::Corosync => (Unit::Corosync, "corosync, because its ring delivers nothing"),
        Stuck::Pmxcfs => (Unit::PveCluster, "pve-cluster, because /etc/pve is stuck"),
    };
    let error = host.services.force_restart(unit).await.err().map(|error| error.to_string());
    tracing::warn!(error, "restarted {what}");
}

/// Makes corosync run the file on the disk, unless that was tried just now. A corosync that met
/// the other hosts with its old file has exited (facts/corosync.md 9.2).
async fn load(host: &Host, observed: &Observation, next_ms: &mut u64) -> Result<(), StageError> {
    if observed.silent.contains(&Source::Corosync) {
        return Err(NoAnswer(Source::Corosync).into());
    }
    let now = host.clock.now().millis;
    if now < *next_ms {
        return Ok(());
    }
    *next_ms = now + RELOAD_AGAIN_MS;
    if !is_stopped(observed) {
        return Ok(request_reload(host)?);
    }
    why_stopped(host, observed)?;
    Ok(host.services.start(Unit::Corosync).await?)
}

/// Writes one of the stage's files to /etc/pve, unless another host has decided first. Succeeds if
/// /etc/pve has that file afterwards.
async fn write_cluster_file(
    host: &Host,
    stage: &Stage,
    conf: &ConfText,
    lock_ms: u64,
) -> Result<(), StageError> {
    let lock = conf_file::lock(host, None, lock_ms).await?;
    let is_old = |found: Option<&[u8]>| Ok(found.is_some_and(|bytes| may_replace(stage, bytes)));
    let written = conf_file::replace_under_lock(host, lock, &conf.text, is_old).await?;
    Ok(check_contents(ManagedFile::ClusterConf, written.as_deref(), conf)?)
}

fn with_hint(host: &Host, cause: StageError) -> StageError {
    let observed = observe(host);
    match (&cause, observed.corosync.as_ref().and_then(|corosync| corosync.local)) {
        (StageError::Check(failure @ CheckFailure::LinkDown { .. }), Some(me)) => {
            StageError::RescueLinkDown(with_firewall_hint(failure, me, &observed))
        }
        _other => cause,
    }
}

/// Ends a stage that has not succeeded. With quorum, this host's choice becomes the cluster's if it
/// is the first.
async fn give_up(host: &Host, stage: &Stage, cause: StageError) -> ActionError {
    let Some(back) = &stage.back else { return ActionError::Failed(cause) };
    let is_new = |bytes: Option<&[u8]>| bytes == Some(stage.config.text.as_bytes());
    let before = observe(host);
    let keeps_link = must_stay(stage, &before);
    if is_new(before.disk_conf.as_deref()) && before.quorate() && before.writable {
        propose(host, stage, if keeps_link { &stage.config } else { back }).await;
    }
    let observed = observe(host);
    let on_disk = observed.disk_conf.as_deref();
    let in_cluster = observed.pmxcfs_conf.as_deref();
    if is_new(on_disk) && (keeps_link || is_new(in_cluster)) {
        return ActionError::Failed(StageError::RescueLinkStays(Box::new(cause)));
    }
    if !is_new(on_disk) && !is_rolled_back(stage, on_disk) {
        return ActionError::Failed(cause);
    }
    ActionError::after(cause, "the rollback", roll_back(host, back).await)
}

/// Writes this host's choice to /etc/pve, unless another host has written the other file.
async fn propose(host: &Host, stage: &Stage, chosen: &ConfText) {
    if let Err(error) = write_cluster_file(host, stage, chosen, LAST_LOCK_MS).await {
        tracing::warn!(%error, "/etc/pve does not follow this host");
    }
}

async fn roll_back(host: &Host, back: &ConfText) -> Result<(), StageError> {
    exit_reason(host)?;
    conf_file::install_if_different(host, back.text.as_bytes())?;
    let deadline_ms = host.clock.now().millis + ROLLBACK_MS;
    let mut load_at_ms = 0;
    loop {
        let observed = observe_known(host);
        if observed.state.running_version() == Some(back.version) {
            return Ok(());
        }
        let loaded = load(host, &observed, &mut load_at_ms).await;
        if host.clock.now().millis >= deadline_ms {
            return loaded.and(Err(CheckFailure::VersionNotReloaded.into()));
        }
        host.clock.sleep_ms(POLL_MS).await;
    }
}
