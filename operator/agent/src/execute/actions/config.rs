//! Writes corosync.conf. Every write happens under the locks, replaces only the expected contents,
//! and is read back.

use pvecm_core::boot_check::Idle;
use pvecm_core::change::{ConfText, Course, Risk, Stage};
use pvecm_core::conf::{Config, Document, Node};
use pvecm_core::ids::ConfigVersion;
use pvecm_core::protocol::WhichConfig;
use pvecm_core::quorum;

use crate::execute::actions::leave::check_removed_nodes_stopped;
use crate::execute::probe::which;
use crate::ports::{ConfLock, CorosyncView, DiskFile, Host, Unit};

/// Replaces the configuration from before the stage (the parent) with the stage's.
pub async fn write(
    host: &Host,
    stage: &Stage,
    parent: Option<&str>,
    kept: HeldLocks,
) -> Result<(), String> {
    let timeout_ms = u64::from(stage.confirm_timeout_secs) * 1000;
    let lock = locked(host, kept, timeout_ms).await?;
    // Check again. Taking the lock can take seconds, especially while a booting host joins the
    // ring.
    check_removed_nodes_stopped(stage, host.corosync.view().as_ref())?;
    let over = |found: WhichConfig| found == WhichConfig::Parent;
    let request: WriteRequest<'_> = (&stage.config.text, WhichConfig::New, lock, &over);
    match put(host, stage, parent, request).await? {
        WhichConfig::New => Ok(()),
        WhichConfig::Parent => {
            Err("/etc/pve/corosync.conf is unchanged after the write".to_owned())
        }
        WhichConfig::Back | WhichConfig::Other => {
            Err("/etc/pve/corosync.conf was changed outside the operator".to_owned())
        }
    }
}

/// Writes the rollback configuration over the stage's, or with `over_parent` also over the one from
/// before the stage. Returns which configuration is current afterwards.
pub async fn write_back(
    host: &Host,
    stage: &Stage,
    parent: Option<&str>,
    (over_parent, kept): (bool, HeldLocks),
) -> Result<WhichConfig, String> {
    let Some(back) = &stage.back else {
        return Err("the stage has no rollback configuration".to_owned());
    };
    if later_on_disk(host, stage).is_some() {
        return Ok(WhichConfig::Other);
    }
    let over = |found: WhichConfig| match found {
        WhichConfig::New => !must_stay(host, stage),
        WhichConfig::Parent => over_parent,
        WhichConfig::Back | WhichConfig::Other => false,
    };
    let lock = locked(host, kept, 10_000).await?;
    put(host, stage, parent, (&back.text, WhichConfig::Back, lock, &over)).await
}

/// Returns the local file's version if it is newer than all of the stage's. The boot check fetched
/// such a file from the other members.
fn later_on_disk(host: &Host, stage: &Stage) -> Option<ConfigVersion> {
    let last = stage.back.as_ref().unwrap_or(&stage.config).version;
    let bytes = host.disk.read(DiskFile::Conf).ok()??;
    Document::parse(&bytes).version().filter(|version| *version > last)
}

/// Whether a rollback would now cost quorum or cut off a member, because a node or link failed
/// during the stage. A recovery from lost quorum is always rolled back, because there was no quorum
/// before it (ADR 0011).
#[must_use]
pub fn must_stay(host: &Host, stage: &Stage) -> bool {
    let read = |conf: &ConfText| Config::read(&Document::parse(conf.text.as_bytes())).ok();
    let may_stay = stage.course == Course::Write && stage.risk != Risk::Recovery;
    let back = stage.back.as_ref().filter(|_| may_stay).and_then(read);
    let (Some(new), Some(back), Some(view)) = (read(&stage.config), back, host.corosync.view())
    else {
        return false;
    };
    (is_quorate(&view, &new) && !is_quorate(&view, &back)) || is_cut_off(&view, &back)
}

/// Whether a member is connected only over links that the configuration lacks.
fn is_cut_off(view: &CorosyncView, by: &Config) -> bool {
    let kept = by.links();
    view.members.iter().any(|member| {
        let up = || view.links.iter().filter(|((node, _), up)| node == member && **up);
        up().next().is_some() && !up().any(|((_, link), _)| kept.contains(link))
    })
}

/// Whether the current members would be quorate under this configuration.
fn is_quorate(view: &CorosyncView, by: &Config) -> bool {
    let qdevice_votes = |counts: bool| if counts { u64::from(view.device.votes) } else { 0 };
    let votes = |node: &Node| u64::from(node.votes());
    let present: u64 = view.members.iter().filter_map(|id| by.node(*id)).map(votes).sum();
    let listed: u64 = by.nodes.iter().map(votes).sum();
    quorum::is_quorate(
        present + qdevice_votes(view.device.casts),
        listed + qdevice_votes(view.device.registered),
    )
}

/// The locks on corosync.conf, if this host has already taken them.
pub type HeldLocks = Option<Box<dyn ConfLock>>;

async fn locked(
    host: &Host,
    kept: HeldLocks,
    timeout_ms: u64,
) -> Result<Box<dyn ConfLock>, String> {
    if let Some(lock) = kept {
        return Ok(lock);
    }
    let lock = host.pmxcfs.lock(timeout_ms).await;
    lock.map_err(|error| format!("cannot lock corosync.conf: {error}"))
}

type WriteRequest<'a> =
    (&'a str, WhichConfig, Box<dyn ConfLock>, &'a (dyn Fn(WhichConfig) -> bool + Sync));

async fn put(
    host: &Host,
    stage: &Stage,
    parent: Option<&str>,
    request: WriteRequest<'_>,
) -> Result<WhichConfig, String> {
    let (text, target, lock, over) = request;
    let files = &host.pmxcfs;
    let found = || {
        let bytes = files
            .read_conf()
            .map_err(|error| format!("cannot read /etc/pve/corosync.conf: {error}"))?;
        Ok::<_, String>(which(stage, parent, bytes.as_deref()))
    };
    let before = found()?;
    if before == target || !over(before) {
        return Ok(before);
    }
    if !lock.is_own() {
        return Err("lost the lock on corosync.conf".to_owned());
    }
    // If two hosts rename at once, either can get the wrong result (facts/pmxcfs.md 2). Only the
    // contents that are read back count.
    let renamed = files.replace_conf(Some(text.as_bytes())).await;
    let after = found()?;
    match renamed {
        Err(error) if after != target => {
            Err(format!("cannot write /etc/pve/corosync.conf: {error}"))
        }
        Ok(()) | Err(_) => Ok(after),
    }
}

/// Writes the rollback configuration to the local disk only and reloads corosync. /etc/pve is
/// read-only without quorum, and quorum may never return without the rollback.
///
/// If corosync exited because its peers run a higher version, nothing else restarts it
/// (facts/corosync.md 9.2). It is started here, because the rollback configuration matches theirs.
pub async fn restore_own_disk(
    host: &Host,
    stage: &Stage,
    parent: Option<&str>,
) -> Result<(), String> {
    let Some(back) = &stage.back else {
        return Err("the stage has no rollback configuration".to_owned());
    };
    check_local_file(host, stage, parent)?;
    // Read the exit reason before the write, because it applies only to the file that corosync ran.
    let is_outdated = match exit_reason(host)? {
        // The peers run a version from after this stage, so the boot check has to fetch their
        // corosync.conf.
        Some(idle @ Idle::Outrun { theirs, .. }) if theirs > back.version.0 => {
            return Err(idle.sentence());
        }
        idle => matches!(idle, Some(Idle::Outrun { .. })),
    };
    let put = put_on_disk(host, back.text.as_bytes());
    if is_outdated { host.services.start(Unit::Corosync).await } else { put }
}

/// Returns why corosync is not running, if that is known. Fails if the boot check blocks it. The
/// block applies only to the current local file, so replacing that file would let corosync start on
/// a removed node.
pub(crate) fn exit_reason(host: &Host) -> Result<Option<Idle>, String> {
    let is_gone = host.corosync.view().is_none();
    match is_gone.then(|| host.services.exit_reason()).flatten() {
        Some(idle @ Idle::Held(_)) => Err(idle.sentence()),
        idle => Ok(idle),
    }
}

/// Checks that the stage may replace the local corosync.conf. An unknown file means that the stage
/// is outdated: an administrator wrote it, or the boot check fetched it after the cluster had moved
/// on.
pub fn check_local_file(host: &Host, stage: &Stage, parent: Option<&str>) -> Result<(), String> {
    let on_disk = host.disk.read(DiskFile::Conf).map_err(|error| error.to_string())?;
    if on_disk.is_some() && which(stage, parent, on_disk.as_deref()) == WhichConfig::Other {
        return Err("/etc/corosync/corosync.conf is none of the stage's configurations".to_owned());
    }
    Ok(())
}

/// Copies /etc/pve/corosync.conf to the local disk. corosync then reloads it and the authkey.
pub fn take_cluster_file(host: &Host, stage: &Stage) -> Result<(), String> {
    exit_reason(host)?;
    let bytes = host.pmxcfs.read_conf().map_err(|error| error.to_string())?;
    let bytes = bytes.ok_or("/etc/pve/corosync.conf does not exist")?;
    // Until this host has synced with the others, its /etc/pve dates from before it went down.
    if later_on_disk(host, stage) > Document::parse(&bytes).version() {
        return host.corosync.reload().map_err(|error| error.to_string());
    }
    put_on_disk(host, &bytes)
}

/// Writes the file unless the disk has it already, as after a boot check that fetched it. A
/// needless write could replace a newer file that pmxcfs delivers at the same moment. corosync
/// reloads in both cases.
fn put_on_disk(host: &Host, bytes: &[u8]) -> Result<(), String> {
    if host.disk.read(DiskFile::Conf).ok().flatten().as_deref() != Some(bytes) {
        host.disk.replace(DiskFile::Conf, bytes).map_err(|error| error.to_string())?;
    }
    host.corosync.reload().map_err(|error| error.to_string())
}
