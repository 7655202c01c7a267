//! Makes this host standalone. The cluster and the other nodes are removed from its database, which
//! stays in use and keeps the guests (facts/pve.md 4.2).
//!
//! The steps follow the Proxmox VE admin guide, but nothing is deleted. corosync's configuration
//! and keys are archived first, so that a reboot cannot make the host a member again. The database
//! is backed up before it is edited, and restored if pmxcfs fails with it. Every step is
//! idempotent.

use std::collections::BTreeSet;

use pvecm_core::node::removal::{check_may_separate, check_standalone, nodelist, refuse_shared};

use super::daemons::{end_local_pmxcfs, stop_units};
use super::qdevice::decommission;
use crate::execute::error::{ActionError, StageError, not_started};
use crate::execute::task::Task;
use crate::inventory::read_inventory;
use crate::observe::observe;
use crate::ports::{FileOperation, Host, Unit};

/// Removes the cluster from this host's database and starts pmxcfs with it.
pub async fn separate(
    host: &Host,
    task: &Task<'_>,
    accepted: &BTreeSet<String>,
) -> Result<(), ActionError> {
    check_may_separate(&task.pending.stage, &host.machine.hostname()).map_err(not_started)?;
    let alone = match stop_and_back_up(host, task).await {
        Ok(()) => remove_cluster(host, task, accepted).await,
        Err(why) => Err(why),
    };
    let Err(why) = alone else {
        super::ha::start_after_leaving(host).await;
        return Ok(());
    };
    Err(ActionError::after(why, "the rollback", restore_database(host, task).await))
}

/// Stops the daemons, archives corosync's files and backs up the database.
async fn stop_and_back_up(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    let describe = FileOperation::Archive.of("the cluster's files");
    host.services.stop(Unit::PveCluster).await?;
    end_local_pmxcfs(host).await?;
    stop_units(host).await?;
    let attempt = task.pending.attempt;
    host.disk.set_corosync_aside(attempt).map_err(&describe)?;
    host.disk.copy_database_aside(attempt).map_err(&describe)?;
    decommission(host, attempt).await
}

async fn remove_cluster(
    host: &Host,
    task: &Task<'_>,
    accepted: &BTreeSet<String>,
) -> Result<(), StageError> {
    // Without quorum, pmxcfs is writable only in local mode.
    host.services.start_local_pmxcfs().await?;
    let edited = edit(host, task, accepted).await;
    host.services.stop_local_pmxcfs().await?;
    edited?;
    host.services.start(Unit::PveCluster).await?;
    Ok(check_standalone(&observe(host))?)
}

/// Removes corosync.conf last, so that its presence shows that the work is unfinished.
async fn edit(host: &Host, task: &Task<'_>, accepted: &BTreeSet<String>) -> Result<(), StageError> {
    let files = &host.pmxcfs;
    refuse_shared(&read_inventory(host, &host.machine.hostname())?, accepted)?;
    let conf = files.read_conf().map_err(FileOperation::Read.of("/etc/pve/corosync.conf"))?;
    let peers = conf.as_deref().map(nodelist).transpose()?.unwrap_or_default();
    let peers = peers.into_iter().map(|node| node.name).collect();
    let archived = host.node_files.archive_other_nodes(&peers, &task.pending.claim.root_keys);
    archived.map_err(FileOperation::Archive.of("the other nodes' files"))?;
    if conf.is_some() {
        let removed = files.replace_conf(None).await;
        removed.map_err(FileOperation::Remove.of("/etc/pve/corosync.conf"))?;
    }
    Ok(())
}

/// Restores the database, which is then read-only for lack of quorum. corosync's authkey stays
/// archived, so that the host cannot start as a member.
async fn restore_database(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    host.services.stop(Unit::PveCluster).await?;
    if host.pmxcfs.mounted() {
        host.services.stop_local_pmxcfs().await?;
    }
    let back = host.disk.bring_database_back(task.pending.attempt);
    back.map_err(FileOperation::Restore.of("the database"))?;
    Ok(host.services.start(Unit::PveCluster).await?)
}
