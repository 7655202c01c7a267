//! Brings this host back into its cluster, with the cluster's corosync.conf and authkey.

use pvecm_core::kinds::rejoin::host::{has_rejoined, may_rejoin, only_lacks_address, stays_alone};
use pvecm_core::node::verify::runs;
use zeroize::Zeroizing;

use super::refresh::keep;
use crate::host::observe::observe;
use crate::host::operations::stop_corosync;
use crate::ports::{DiskFile, Host, Rejected, Unit};
use crate::stage::conf_file;
use crate::stage::conf_file::exit_reason;
use crate::stage::error::{ActionError, StageError, not_started};
use crate::stage::task::{Task, wait};

/// Installs the stage's configuration, and with `has_key` the authkey that was sent to this host.
/// Restarts corosync and waits for quorum. A renumbered host does not wait, because it needs a
/// rescue link next.
///
/// Without quorum, the host gets its own authkey back. It keeps the cluster's corosync.conf, with
/// which it joins by itself once the other cause is gone.
pub async fn rejoin(host: &Host, task: &Task<'_>, has_key: bool) -> Result<(), ActionError> {
    let config = &task.pending.stage.config;
    let observed = observe(host);
    // A corosync that was just restarted for this stage may have joined while the agent was down.
    if has_rejoined(config, &observed).is_ok() {
        return Ok(());
    }
    let may_stay_alone = stays_alone(&task.pending.stage) && !has_key;
    let is_renumbered = may_stay_alone && only_lacks_address(config, &observed);
    if !is_renumbered {
        may_rejoin(config, &observed).map_err(not_started)?;
    }
    // A new file would lift the boot check's block on a node that was removed.
    exit_reason(host).map_err(not_started)?;
    let old_key = host.disk.read(DiskFile::Authkey).map_err(not_started)?.map(Zeroizing::new);
    let new_key = has_key.then(|| task.secret()).transpose()?;
    let new_key = new_key.filter(|key| Some(key) != old_key.as_ref());
    let old_key = old_key.as_deref().map(Vec::as_slice);
    let old_file = observed.disk_conf.as_deref().filter(|file| *file != config.text.as_bytes());
    keep(host, task, Rejected::LocalConf, old_file)?;
    keep(host, task, Rejected::Authkey, old_key.filter(|_| new_key.is_some()))?;
    let restarted = async {
        restart_with(host, task, new_key.as_deref().map(Vec::as_slice)).await?;
        if is_renumbered {
            return wait(host, task, |observed| runs(observed, config.version)).await;
        }
        wait(host, task, |observed| has_rejoined(config, observed)).await
    };
    let Err(cause) = restarted.await else { return Ok(()) };
    let rollback = if new_key.is_some() { restore_key(host, old_key).await } else { Ok(()) };
    Err(ActionError::after(cause, "restoring this host's own authkey", rollback))
}

async fn restart_with(host: &Host, task: &Task<'_>, key: Option<&[u8]>) -> Result<(), StageError> {
    let config = &task.pending.stage.config;
    // Write first, so that a full disk does not leave corosync stopped.
    if let Some(key) = key {
        host.disk.replace(DiskFile::Authkey, key)?;
    }
    conf_file::install(host, config.text.as_bytes())?;
    stop_corosync(host).await;
    Ok(host.services.start(Unit::Corosync).await?)
}

async fn restore_key(host: &Host, key: Option<&[u8]>) -> Result<(), StageError> {
    match key {
        Some(key) => host.disk.replace(DiskFile::Authkey, key)?,
        None => host.disk.remove(DiskFile::Authkey)?,
    }
    stop_corosync(host).await;
    // corosync does not start with a missing or short key, as before the stage.
    if let Err(error) = host.services.start(Unit::Corosync).await {
        tracing::warn!(%error, "corosync does not start with this host's own authkey");
    }
    Ok(())
}
