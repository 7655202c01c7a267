//! Restores the running configuration after a manual edit that corosync has not loaded.
//!
//! Each write changes nothing but the version of what corosync runs, so none is rolled back.

use pvecm_core::ids::Digest;
use pvecm_core::node::failure::{CheckFailure, ManagedFile};
use pvecm_core::node::running_config::check_restores;
use pvecm_core::node::verify::check_contents;

use super::refresh::keep;
use crate::host::observe::observe;
use crate::ports::{DiskFile, Host, Rejected};
use crate::stage::conf_file;
use crate::stage::error::{ActionError, not_started};
use crate::stage::task::Task;

/// Backs up both copies of corosync.conf, and writes the stage's configuration to the local disk.
///
/// All members do this at once, so none takes Proxmox VE's lock. If an administrator writes
/// /etc/pve meanwhile, the next stage is refused and the disks count as drift.
pub fn restore_local_config(
    host: &Host,
    task: &Task<'_>,
    rejected: Option<Digest>,
) -> Result<(), ActionError> {
    let text = &task.pending.stage.config.text;
    let in_cluster = check(host, task, rejected)?;
    let on_disk = host.disk.read(DiskFile::Conf).map_err(not_started)?;
    if on_disk.as_deref() == Some(text.as_bytes()) {
        return Ok(());
    }
    host.corosync.check(text).map_err(not_started)?;
    keep(host, task, Rejected::ClusterConf, in_cluster.as_deref())?;
    if on_disk != in_cluster {
        keep(host, task, Rejected::LocalConf, on_disk.as_deref())?;
    }
    tracing::warn!("restoring the running configuration in /etc/corosync/corosync.conf");
    conf_file::install(host, text.as_bytes()).map_err(not_started)
}

/// Replaces the rejected file in /etc/pve with the stage's configuration.
pub async fn restore_cluster_config(
    host: &Host,
    task: &Task<'_>,
    rejected: Option<Digest>,
) -> Result<(), ActionError> {
    let config = &task.pending.stage.config;
    let is_restored =
        |bytes: Option<Vec<u8>>| check_contents(ManagedFile::ClusterConf, bytes.as_deref(), config);
    if host.pmxcfs.read_conf().is_ok_and(|bytes| is_restored(bytes).is_ok()) {
        return Ok(());
    }
    let lock = conf_file::lock(host, None, task.left_ms(host)).await.map_err(not_started)?;
    check(host, task, rejected)?;
    let written = conf_file::replace_under_lock(host, lock, &config.text, |_| Ok(true)).await;
    is_restored(written.map_err(not_started)?).map_err(not_started)
}

/// Checks that the stage's configuration is the running one, and that /etc/pve still has the
/// rejected file. Returns that file.
fn check(
    host: &Host,
    task: &Task<'_>,
    rejected: Option<Digest>,
) -> Result<Option<Vec<u8>>, ActionError> {
    let pending = task.pending;
    let observed = observe(host);
    if !observed.writable {
        return Err(not_started(CheckFailure::ReadOnly));
    }
    check_restores(&pending.stage.config, pending.parent.as_deref(), &observed)
        .map_err(not_started)?;
    let in_cluster = host.pmxcfs.read_conf().map_err(not_started)?;
    if in_cluster.as_deref().map(Digest::of) != rejected {
        return Err(not_started(CheckFailure::NotParent(ManagedFile::ClusterConf)));
    }
    Ok(in_cluster)
}
