//! The only code that writes corosync.conf, in /etc/pve or on the local disk. Each function names
//! the condition under which it may be called.

use std::io;

use pvecm_core::change::Stage;
use pvecm_core::conf::Document;
use pvecm_core::ids::ConfigVersion;
use pvecm_core::kinds::checks::must_stay;
use pvecm_core::kinds::remove::host::check_removed_nodes_stopped;
use pvecm_core::node::boot_check::Idle;
use pvecm_core::node::failure::{CheckFailure, ManagedFile};
use pvecm_core::node::precheck::links_are_connected;
use pvecm_core::node::verify::which;
use pvecm_core::protocol::WhichConfig;

use super::error::StageError;
use crate::host::small_file::{self, Stored};
use crate::ports::{ConfLock, DiskFile, FileOperation, Host, Unit};

/// Replaces the configuration from before the stage (the parent) with the stage's.
pub async fn write(
    host: &Host,
    stage: &Stage,
    parent: Option<&str>,
    kept: HeldLocks,
) -> Result<(), StageError> {
    let timeout_ms = u64::from(stage.confirm_timeout_secs) * 1000;
    let lock = lock(host, kept, timeout_ms).await?;
    // Check again. Taking the lock can take seconds, especially while a booting host joins the
    // ring.
    let corosync = host.corosync.view();
    check_removed_nodes_stopped(stage, corosync.as_ref())?;
    let may_replace = |found: Option<&[u8]>| {
        let is_parent = which(stage, parent, found) == WhichConfig::Parent;
        if is_parent {
            links_are_connected(stage, corosync.as_ref())?;
        }
        Ok(is_parent)
    };
    let found = replace_under_lock(host, lock, &stage.config.text, may_replace).await?;
    match which(stage, parent, found.as_deref()) {
        WhichConfig::New => Ok(()),
        WhichConfig::Parent => Err(CheckFailure::UnchangedByWrite(ManagedFile::ClusterConf).into()),
        WhichConfig::Back | WhichConfig::Other => {
            Err(CheckFailure::ChangedOutside(ManagedFile::ClusterConf).into())
        }
    }
}

/// Writes the rollback configuration over the stage's, or with `over_parent` also over the one from
/// before the stage. Returns which configuration is current afterwards.
pub async fn write_back(
    host: &Host,
    stage: &Stage,
    parent: Option<&str>,
    over_parent: bool,
    kept: HeldLocks,
) -> Result<WhichConfig, StageError> {
    let back = stage.back.as_ref().ok_or(StageError::NoRollbackConfig)?;
    if later_on_disk(host, stage).is_some() {
        return Ok(WhichConfig::Other);
    }
    let over = |found: Option<&[u8]>| {
        Ok(match which(stage, parent, found) {
            WhichConfig::New => !must_stay(stage, host.corosync.view().as_ref()),
            WhichConfig::Parent => over_parent,
            WhichConfig::Back | WhichConfig::Other => false,
        })
    };
    let found = replace_under_lock(host, lock(host, kept, 10_000).await?, &back.text, over).await?;
    Ok(which(stage, parent, found.as_deref()))
}

/// Returns the local file's version if it is newer than all of the stage's. The boot check fetched
/// such a file from the other members.
fn later_on_disk(host: &Host, stage: &Stage) -> Option<ConfigVersion> {
    let last = stage.back.as_ref().unwrap_or(&stage.config).version;
    let bytes = match small_file::read(host, DiskFile::Conf) {
        Stored::Found(bytes) => bytes,
        // A bad disk must not hold up a rollback, which compares /etc/pve under its lock.
        Stored::Missing | Stored::Unreadable(_) | Stored::Damaged(_) => return None,
    };
    Document::parse(&bytes).version().filter(|version| *version > last)
}

/// The locks on corosync.conf, if this host has already taken them.
pub type HeldLocks = Option<Box<dyn ConfLock>>;

/// Takes Proxmox VE's locks on corosync.conf, unless this host has kept them.
pub async fn lock(
    host: &Host,
    kept: HeldLocks,
    timeout_ms: u64,
) -> Result<Box<dyn ConfLock>, StageError> {
    if let Some(lock) = kept {
        return Ok(lock);
    }
    Ok(host.pmxcfs.lock(timeout_ms).await.map_err(FileOperation::Lock.of("corosync.conf"))?)
}

/// Any host can take a lock of pmxcfs away (facts/pmxcfs.md 3).
pub fn check_lock(lock: &dyn ConfLock) -> Result<(), StageError> {
    if lock.is_own() { Ok(()) } else { Err(StageError::LostLock("corosync.conf")) }
}

/// Replaces the file in /etc/pve with `text` if `may_replace` accepts its contents. Returns the
/// contents afterwards.
pub async fn replace_under_lock(
    host: &Host,
    lock: Box<dyn ConfLock>,
    text: &str,
    may_replace: impl FnOnce(Option<&[u8]>) -> Result<bool, StageError>,
) -> Result<Option<Vec<u8>>, StageError> {
    let read = || host.pmxcfs.read_conf().map_err(FileOperation::Read.of("/etc/pve/corosync.conf"));
    let before = read()?;
    let text = Some(text.as_bytes());
    if before.as_deref() == text || !may_replace(before.as_deref())? {
        return Ok(before);
    }
    check_lock(&*lock)?;
    // If two hosts rename at once, either can get the wrong result (facts/pmxcfs.md 2). Only the
    // contents that are read back count.
    let renamed = host.pmxcfs.replace_conf(text).await;
    match (renamed, read()?) {
        (Err(error), after) if after.as_deref() != text => {
            Err(FileOperation::Write.of(ManagedFile::ClusterConf)(error).into())
        }
        (_, after) => Ok(after),
    }
}

/// Writes the first corosync.conf of a standalone host, under the lock that `pvecm create` also
/// takes. If both run at once, the slower one finds the other's file.
pub async fn create_in_cluster(host: &Host, text: &str, timeout_ms: u64) -> Result<(), StageError> {
    let lock = lock(host, None, timeout_ms).await?;
    if let Some(found) = host.pmxcfs.read_conf()? {
        return if found == text.as_bytes() { Ok(()) } else { Err(StageError::CreatedMeanwhile) };
    }
    check_lock(&*lock)?;
    Ok(host.pmxcfs.replace_conf(Some(text.as_bytes())).await?)
}

/// Removes the file from a pmxcfs in local mode. No other node can write then, so it needs no lock.
pub async fn remove_in_local_mode(host: &Host) -> io::Result<()> {
    host.pmxcfs.replace_conf(None).await
}

/// Writes the local file, once the caller has checked the one that it replaces.
pub fn install(host: &Host, bytes: &[u8]) -> io::Result<()> {
    host.disk.replace(DiskFile::Conf, bytes)
}

/// Writes the local file unless the disk has it already, as after a boot check that fetched it. A
/// needless write could replace a newer file that pmxcfs delivers at the same moment.
pub fn install_if_different(host: &Host, bytes: &[u8]) -> io::Result<()> {
    let is_there = small_file::read(host, DiskFile::Conf).is(bytes);
    if is_there { Ok(()) } else { install(host, bytes) }
}

/// Removes the local file of a host whose corosync is stopped.
pub fn uninstall(host: &Host) -> io::Result<()> {
    host.disk.remove(DiskFile::Conf)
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
) -> Result<(), StageError> {
    let back = stage.back.as_ref().ok_or(StageError::NoRollbackConfig)?;
    check_local_file(host, stage, parent)?;
    // Read the exit reason before the write, because it applies only to the file that corosync ran.
    let is_outdated = match exit_reason(host)? {
        // The peers run a version from after this stage, so the boot check has to fetch their
        // corosync.conf.
        Some(idle @ Idle::Outrun { theirs, .. }) if theirs > back.version.0 => {
            return Err(StageError::MustStayDown(idle));
        }
        idle => matches!(idle, Some(Idle::Outrun { .. })),
    };
    let put = put_on_disk(host, back.text.as_bytes());
    if is_outdated { Ok(host.services.start(Unit::Corosync).await?) } else { put }
}

/// Returns why corosync is not running, if that is known. Fails if the boot check blocks it. The
/// block applies only to the current local file, so replacing that file would let corosync start on
/// a removed node.
pub(crate) fn exit_reason(host: &Host) -> Result<Option<Idle>, StageError> {
    exit_reason_if(host, host.corosync.view().is_none())
}

/// Like [`exit_reason`], for a caller that knows whether corosync is gone.
pub(crate) fn exit_reason_if(host: &Host, is_gone: bool) -> Result<Option<Idle>, StageError> {
    match is_gone.then(|| host.services.exit_reason()).flatten() {
        Some(idle @ Idle::Held(_)) => Err(StageError::MustStayDown(idle)),
        idle => Ok(idle),
    }
}

/// Checks that the stage may replace the local corosync.conf. An unknown file means that the stage
/// is outdated: an administrator wrote it, or the boot check fetched it after the cluster had moved
/// on.
pub fn check_local_file(
    host: &Host,
    stage: &Stage,
    parent: Option<&str>,
) -> Result<(), StageError> {
    let on_disk = host.disk.read(DiskFile::Conf)?;
    if on_disk.is_some() && which(stage, parent, on_disk.as_deref()) == WhichConfig::Other {
        return Err(CheckFailure::UnknownLocalFile.into());
    }
    Ok(())
}

/// Checks that the stage's configuration can be written to the local disk.
pub fn check_disk_writable(host: &Host, stage: &Stage) -> Result<(), StageError> {
    let tried = host.disk.replace(DiskFile::TrialConf, stage.config.text.as_bytes());
    let tried = tried.and_then(|()| host.disk.remove(DiskFile::TrialConf));
    Ok(tried.map_err(FileOperation::Write.of("corosync.conf to the local disk"))?)
}

/// Copies /etc/pve/corosync.conf to the local disk. corosync then reloads it and the authkey.
pub fn take_cluster_file(host: &Host, stage: &Stage) -> Result<(), StageError> {
    exit_reason(host)?;
    let bytes = host.pmxcfs.read_conf()?;
    let bytes = bytes.ok_or(StageError::NoClusterConf)?;
    // Until this host has synced with the others, its /etc/pve dates from before it went down.
    if later_on_disk(host, stage) > Document::parse(&bytes).version() {
        return Ok(host.corosync.reload()?);
    }
    put_on_disk(host, &bytes)
}

fn put_on_disk(host: &Host, bytes: &[u8]) -> Result<(), StageError> {
    install_if_different(host, bytes)?;
    Ok(host.corosync.reload()?)
}
