//! Adds a link while the ring fails. This host loads the file from its own disk, and /etc/pve
//! follows once there is quorum.

use pvecm_core::change::{ConfText, Stage};
use pvecm_core::conf::{Config, Document};
use pvecm_core::node::failure::{CheckFailure, ManagedFile};
use pvecm_core::node::rescue::{
    Step, has_met_rollback, is_rolled_back, may_load, may_replace, must_stay, new_links, next_step,
    nodes,
};
use pvecm_core::node::state::HostState;
use pvecm_core::node::verify::check_contents;

use super::config::{check_disk_writable, exit_reason};
use crate::execute::error::{ActionError, StageError, not_started};
use crate::execute::path_check::{check_paths, with_firewall_hint};
use crate::execute::task::Task;
use crate::observe::observe;
use crate::paths::asks;
use crate::ports::{DiskFile, FileOperation, Host, Unit};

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
    let (stage, observed) = (&task.pending.stage, observe_settled(host).await);
    let me = may_load(stage, &observed)?;
    exit_reason(host)?;
    host.corosync.check(&stage.config.text)?;
    check_disk_writable(host, stage)?;
    let config = Config::read(&Document::parse(stage.config.text.as_bytes()))?;
    let (links, nodes) = (new_links(stage), nodes(stage));
    let mut requests = asks(&config, None, me);
    requests.retain(|request| links.contains(&request.link) && nodes.contains(&request.node));
    let had = observed.disk_conf.as_ref().and_then(|file| file.config()?.node(me));
    Ok(check_paths(host, stage, &requests, had)?)
}

/// Loads the stage's file, and writes it to /etc/pve once the link connects all hosts. Otherwise
/// rolls back, unless the cluster is better off with the link.
pub async fn add_rescue_link(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let (stage, observed) = (&task.pending.stage, observe_settled(host).await);
    let on_disk = observed.disk_conf.as_deref();
    if on_disk != Some(stage.config.text.as_bytes()) && !is_rolled_back(stage, on_disk) {
        write_local_file(host, stage, &observed).map_err(not_started)?;
    }
    match apply(host, stage).await {
        Ok(()) => Ok(()),
        Err(cause) => Err(give_up(host, stage, with_hint(host, cause)).await),
    }
}

fn write_local_file(host: &Host, stage: &Stage, observed: &HostState) -> Result<(), StageError> {
    may_load(stage, observed)?;
    // A new file would lift the boot check's block on a node that was removed.
    exit_reason(host)?;
    tracing::warn!("adding a rescue link in /etc/corosync/corosync.conf");
    Ok(host.disk.replace(DiskFile::Conf, stage.config.text.as_bytes())?)
}

/// Observes the host. Right after corosync was killed, pmxcfs is still writable for a moment, which
/// looks like local mode.
async fn observe_settled(host: &Host) -> HostState {
    for _ in 0..SETTLE_MS / POLL_MS {
        let observed = observe(host);
        if observed.corosync.is_some() || !observed.writable {
            return observed;
        }
        host.clock.sleep_ms(POLL_MS).await;
    }
    observe(host)
}

/// The timeout starts again with the agent. Otherwise a host that rebooted would roll back before
/// its links are up, while the others keep the link.
async fn apply(host: &Host, stage: &Stage) -> Result<(), StageError> {
    let deadline_ms = host.clock.now().millis + u64::from(stage.confirm_timeout_secs) * 1000;
    let mut load_at_ms = 0;
    loop {
        let observed = observe(host);
        if exit_reason(host).is_ok_and(|idle| has_met_rollback(stage, &observed, idle.as_ref())) {
            return Err(CheckFailure::RescueRolledBack.into());
        }
        let failure = match next_step(stage, &observed) {
            Step::Done => return Ok(()),
            Step::Overtaken(failure) => return Err(failure.into()),
            Step::Wait(failure) => failure.into(),
            Step::Load(failure) => {
                load(host, &mut load_at_ms).await.err().unwrap_or(failure.into())
            }
            Step::Commit => match write_cluster_file(host, stage, &stage.config, LOCK_MS).await {
                Ok(()) => return Ok(()),
                Err(error) => error,
            },
        };
        if host.clock.now().millis >= deadline_ms {
            return Err(failure);
        }
        host.clock.sleep_ms(POLL_MS).await;
    }
}

/// Makes corosync run the file on the disk, unless that was tried just now. A corosync that met
/// the other hosts with its old file has exited (facts/corosync.md 9.2).
async fn load(host: &Host, next_ms: &mut u64) -> Result<(), StageError> {
    let now = host.clock.now().millis;
    if now < *next_ms {
        return Ok(());
    }
    *next_ms = now + RELOAD_AGAIN_MS;
    if host.corosync.view().is_some() {
        return Ok(host.corosync.reload()?);
    }
    exit_reason(host)?;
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
    let lock = host.pmxcfs.lock(lock_ms).await.map_err(FileOperation::Lock.of("corosync.conf"))?;
    if host.pmxcfs.read_conf()?.is_some_and(|bytes| may_replace(stage, &bytes)) {
        if !lock.is_own() {
            return Err(StageError::LostLock("corosync.conf"));
        }
        // Only the contents that are read back count (facts/pmxcfs.md 2).
        if let Err(error) = host.pmxcfs.replace_conf(Some(conf.text.as_bytes())).await {
            tracing::warn!(%error, "cannot write /etc/pve/corosync.conf");
        }
    }
    let written = host.pmxcfs.read_conf()?;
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
    let (on_disk, in_cluster) = (observed.disk_conf.as_deref(), observed.pmxcfs_conf.as_deref());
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
    if host.disk.read(DiskFile::Conf)?.as_deref() != Some(back.text.as_bytes()) {
        host.disk.replace(DiskFile::Conf, back.text.as_bytes())?;
    }
    let (deadline_ms, mut load_at_ms) = (host.clock.now().millis + ROLLBACK_MS, 0);
    while observe(host).running_version() != Some(back.version) {
        let loaded = load(host, &mut load_at_ms).await;
        if host.clock.now().millis >= deadline_ms {
            return loaded.and(Err(CheckFailure::VersionNotReloaded.into()));
        }
        host.clock.sleep_ms(POLL_MS).await;
    }
    Ok(())
}
