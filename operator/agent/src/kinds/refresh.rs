//! Repairs drift on this host: restores the local corosync.conf from /etc/pve, then reloads
//! corosync.
//!
//! pmxcfs writes the same local file whenever /etc/pve/corosync.conf changes. So the agent writes
//! it only under Proxmox VE's lock. Otherwise it could overwrite a newer version with an older one.

use pvecm_core::kinds::refresh::host::{check_reloaded, has_pings};
use pvecm_core::node::failure::ManagedFile;
use pvecm_core::node::state::HostState;
use pvecm_core::node::verify::check_contents;

use crate::host::observe::observe;
use crate::ports::{DiskFile, FileOperation, Host, Rejected};
use crate::stage::conf_file;
use crate::stage::error::{ActionError, not_started};
use crate::stage::task::{Task, wait};

/// Backs up a file for the administrator, if it exists, before a repair replaces it.
pub(crate) fn keep(
    host: &Host,
    task: &Task<'_>,
    file: Rejected,
    bytes: Option<&[u8]>,
) -> Result<(), ActionError> {
    let Some(bytes) = bytes else { return Ok(()) };
    let kept = host.disk.keep_rejected(task.pending.attempt, file, bytes);
    kept.map_err(FileOperation::Write.of("a backup of the rejected file")).map_err(not_started)
}

/// Writes the stage's configuration to the local disk. /etc/pve must already contain it.
pub async fn refresh_stale_config(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let config = &task.pending.stage.config;
    let lock = conf_file::lock(host, None, task.left_ms(host)).await.map_err(not_started)?;
    let in_cluster = host.pmxcfs.read_conf().map_err(not_started)?;
    check_contents(ManagedFile::ClusterConf, in_cluster.as_deref(), config).map_err(not_started)?;
    let on_disk = host.disk.read(DiskFile::Conf).map_err(not_started)?;
    if on_disk.as_deref() == Some(config.text.as_bytes()) {
        return Ok(());
    }
    conf_file::check_lock(&*lock).map_err(not_started)?;
    tracing::warn!("restoring /etc/corosync/corosync.conf from /etc/pve");
    keep(host, task, Rejected::LocalConf, on_disk.as_deref())?;
    conf_file::install(host, config.text.as_bytes()).map_err(not_started)
}

/// Reloads corosync and waits until it runs the file's values. Reloads a second time if the ping
/// timers still derive from an earlier token timeout, because corosync recomputes them one reload
/// late (facts/corosync.md 5.4).
pub async fn reload(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    const MAX_RELOADS: usize = 2;
    let config = &task.pending.stage.config;
    let check_files = |observed: &HostState| {
        check_contents(ManagedFile::ClusterConf, observed.pmxcfs_conf.as_deref(), config)?;
        check_contents(ManagedFile::LocalConf, observed.disk_conf.as_deref(), config)
    };
    let runs = |observed: &HostState| check_reloaded(config, observed);
    for _ in 0..MAX_RELOADS {
        let observed = observe(host);
        check_files(&observed).map_err(not_started)?;
        if runs(&observed).is_ok() && has_pings(&observed, &config.text) {
            return Ok(());
        }
        host.corosync.reload().map_err(|error| ActionError::RolledBack(error.into()))?;
        wait(host, task, &runs).await.map_err(ActionError::RolledBack)?;
    }
    Ok(())
}
