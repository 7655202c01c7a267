//! Removing a node: the actions of the host that leaves, and the checks of the hosts that stay.
//!
//! Nothing is deleted. The host's cluster files are moved to pmxcfs's backup directory. Without
//! /etc/corosync/corosync.conf, systemd does not start corosync. Without the database, pmxcfs does
//! not recreate that file. So the host stays out of the cluster after a reboot.

use std::collections::BTreeSet;

use pvecm_core::change::{Departure, Risk, Stage};
use pvecm_core::conf::{Config, Document};
use pvecm_core::node::removal::{
    allows_removal, check_all_nodes_online, check_may_archive, check_may_stop, nodelist,
};
use pvecm_core::separation::outlasts_removal;

use super::daemons::stop_units;
use super::qdevice::decommission;
use super::{database, ha};
use crate::execute::error::{ActionError, StageError, not_started};
use crate::execute::task::Task;
use crate::guest_import;
use crate::inventory::read_inventory;
use crate::observe::observe;
use crate::ports::{Arrival, FileOperation, Host, Unit};

/// Stops corosync and pmxcfs. If they cannot be stopped, the host stays a member.
///
/// All other listed nodes must be online, because the cluster loses this host's votes. The host
/// must have no guests, which would be orphaned. No Proxmox VE job may refer to it, because that
/// job could not be removed afterwards.
///
/// `alone` is set for a host that becomes standalone. It keeps its guests and may share the listed
/// storages.
pub async fn stop(
    host: &Host,
    task: &Task<'_>,
    alone: Option<&BTreeSet<String>>,
) -> Result<(), ActionError> {
    let observed = observe(host);
    if observed.corosync.is_some() {
        task.check_parent(&observed)?;
        check_all_nodes_online(&task.pending.stage, &observed).map_err(not_started)?;
        ha::check_watchdog(host, &task.pending.stage).map_err(not_started)?;
    }
    // If pmxcfs is down already, the remaining members check this node's guests and references
    // before they remove it.
    if observed.mounted {
        let inventory = read_inventory(host, &observed.hostname).map_err(not_started)?;
        check_may_stop(&inventory, &observed.hostname, alone).map_err(not_started)?;
    }
    // A host that becomes standalone with its guests keeps its database, which contains root's
    // authorized keys.
    if alone.is_none() {
        keep_keys(host, task);
    }
    stop_or_stay(host).await
}

/// The HA daemons stop first, while they can still release their locks. Otherwise the cluster has
/// no CRM master until the lock of this host expires two minutes later.
async fn stop_or_stay(host: &Host) -> Result<(), ActionError> {
    let ha_ran = host.ha.files().lrm_runs();
    let stopped = async {
        host.ha.stop_daemons().await?;
        stop_units(host).await
    };
    let Err(why) = stopped.await else { return Ok(()) };
    let mut started = Ok(());
    for unit in [Unit::Corosync, Unit::PveCluster] {
        started = started.and(host.services.start(unit).await);
    }
    // The administrator may have stopped HA for this change, and then it must stay stopped.
    if ha_ran {
        started = started.and(host.ha.start_daemons().await);
    }
    Err(ActionError::after(why, "restarting the daemons", started.map_err(StageError::Host)))
}

/// Saves root's authorized keys. A failure is only logged, because password login still works.
fn keep_keys(host: &Host, task: &Task<'_>) {
    if host.pmxcfs.mounted()
        && let Err(error) = host.trust.keep_keys(&task.pending.claim.root_keys)
    {
        tracing::warn!(%error, "failed to save root's authorized SSH keys");
    }
}

/// Archives the cluster's files and starts pmxcfs with a new, standalone database.
pub async fn archive(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let name = host.machine.hostname();
    let text = &task.pending.stage.config.text;
    let config = Config::read(&Document::parse(text.as_bytes())).map_err(not_started)?;
    check_may_archive(&config, &name).map_err(not_started)?;
    if !task.pending.claim.removed_as_dead {
        database::check_before_leaving(host).await.map_err(not_started)?;
    }
    let moved = move_all(host, task).await;
    moved.map_err(ActionError::Failed)
}

async fn move_all(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    let describe = FileOperation::Archive.of("the cluster's files");
    // A node that was declared dead and then powered on still has /etc/pve mounted.
    keep_keys(host, task);
    stop_units(host).await?;
    let attempt = task.pending.attempt;
    // Only a node that was removed as dead gets here with staged guests. They may run elsewhere by
    // now, and the backup from its join has them.
    guest_import::discard(host).map_err(&describe)?;
    host.disk.set_corosync_aside(attempt).map_err(&describe)?;
    host.disk.set_database_aside(attempt).map_err(&describe)?;
    host.trust.take_kept_keys().map_err(FileOperation::Restore.of("root's authorized SSH keys"))?;
    host.services.start(Unit::PveCluster).await?;
    create_certificates(host).await;
    ha::start_after_leaving(host).await;
    decommission(host, attempt).await
}

/// Creates the certificates that the web interface needs in an empty /etc/pve. A failure is only
/// logged, because the next boot creates them too.
///
/// The stage waits for this. The next one may unmount /etc/pve, and pmxcfs does not start again if
/// `pvecm updatecerts` has created a directory in the mount point.
async fn create_certificates(host: &Host) {
    if let Err(error) = host.trust.share(Arrival::Formed).await {
        tracing::warn!(%error, "failed to create SSH keys and certificates for the standalone host");
    }
}

/// Checks that nothing in /etc/pve refers to the removed nodes. A dead node cannot report its
/// references, and its last report may be outdated.
pub fn check_removed_nodes_not_needed(host: &Host, stage: &Stage) -> Result<(), StageError> {
    // Without quorum, the administrator could not have moved anything off these nodes.
    if stage.risk == Risk::Recovery {
        return Ok(());
    }
    let before = stage.back.as_ref().and_then(|back| nodelist(back.text.as_bytes()).ok());
    for removed in stage.removals().collect::<BTreeSet<_>>() {
        let name = &removed.name;
        let mut inventory = read_inventory(host, name.as_str())?;
        if before.as_ref().is_some_and(|nodes| nodes.iter().all(|node| node.name != *name)) {
            // The stage only records a manual removal.
            inventory.references.retain(outlasts_removal);
        }
        allows_removal(&inventory, name.as_str(), removed.departure() == Departure::Separated)?;
    }
    Ok(())
}
