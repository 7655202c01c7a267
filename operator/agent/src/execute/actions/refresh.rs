//! Repairs drift on this host: restores the local corosync.conf from /etc/pve, then reloads
//! corosync.
//!
//! pmxcfs writes the same local file whenever /etc/pve/corosync.conf changes. So the agent writes
//! it only under Proxmox VE's lock. Otherwise it could overwrite a newer version with an older one.

use pvecm_core::conf::{Config, Document, derived_pings};
use pvecm_core::node::state::HostState;

use crate::execute::ActionError;
use crate::execute::local::{Task, not_started, wait};
use crate::execute::probe::check_contents;
use crate::observe::observe;
use crate::ports::{DiskFile, Host};

const CLUSTER_FILE: &str = "/etc/pve/corosync.conf";

/// Writes the stage's configuration to the local disk. /etc/pve must already contain it.
pub async fn refresh_stale_config(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let config = &task.pending.stage.config;
    let files = &host.pmxcfs;
    let left_ms = task.deadline_ms.saturating_sub(host.clock.now().millis);
    let lock = files.lock(left_ms).await;
    let lock = lock.map_err(|error| not_started(format!("cannot lock corosync.conf: {error}")))?;
    let in_cluster = files.read_conf().map_err(not_started)?;
    check_contents(CLUSTER_FILE, in_cluster.as_deref(), config).map_err(ActionError::NotStarted)?;
    let on_disk = host.disk.read(DiskFile::Conf).map_err(not_started)?;
    if on_disk.as_deref() == Some(config.text.as_bytes()) {
        return Ok(());
    }
    if !lock.is_own() {
        return Err(not_started("lost the lock on corosync.conf"));
    }
    // Log the old contents, because they are about to be overwritten.
    tracing::warn!(
        replaced = %String::from_utf8_lossy(&on_disk.unwrap_or_default()),
        "restoring /etc/corosync/corosync.conf from /etc/pve"
    );
    host.disk.replace(DiskFile::Conf, config.text.as_bytes()).map_err(not_started)
}

/// Reloads corosync and waits until it runs the file's values. Reloads a second time if the ping
/// timers still derive from an earlier token timeout, because corosync recomputes them one reload
/// late (facts/corosync.md 5.4).
pub async fn reload(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    const MAX_RELOADS: usize = 2;
    let config = &task.pending.stage.config;
    let check_files = |observed: &HostState| {
        check_contents(CLUSTER_FILE, observed.pmxcfs_conf.as_deref(), config)?;
        check_contents("/etc/corosync/corosync.conf", observed.disk_conf.as_deref(), config)
    };
    let runs = |observed: &HostState| match (observed.running_version(), observed.drift().first()) {
        (Some(running), None) if running == config.version => Ok(()),
        (_, Some(drift)) => {
            Err(format!("the running value of {} still differs from corosync.conf", drift.key))
        }
        (_, None) => Err("the running config_version differs from corosync.conf".to_owned()),
    };
    for _ in 0..MAX_RELOADS {
        let observed = observe(host);
        check_files(&observed).map_err(ActionError::NotStarted)?;
        if runs(&observed).is_ok() && has_pings(&observed, &config.text) {
            return Ok(());
        }
        host.corosync.reload().map_err(|error| ActionError::RolledBack(error.to_string()))?;
        wait(host, task, &runs).await.map_err(ActionError::RolledBack)?;
    }
    Ok(())
}

/// Whether the running ping timers match the configuration's token timeout.
fn has_pings(observed: &HostState, text: &str) -> bool {
    let Ok(config) = Config::read(&Document::parse(text.as_bytes())) else { return true };
    let Some(corosync) = &observed.corosync else { return false };
    derived_pings(&config).iter().all(|(key, value)| corosync.values.get(key) == Some(value))
}
