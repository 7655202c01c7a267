//! Makes this host standalone. The cluster and the other nodes are removed from its database, which
//! stays in use and keeps the guests (facts/pve.md 4.2).
//!
//! The steps follow the Proxmox VE admin guide, but nothing is deleted. corosync's configuration
//! and keys are archived first, so that a reboot cannot make the host a member again. The database
//! is backed up before it is edited, and restored if pmxcfs fails with it. Every step is
//! idempotent.

use std::collections::BTreeSet;

use pvecm_core::conf::{Config, Document};
use pvecm_core::ids::NodeName;
use pvecm_core::node::inventory::Inventory;

use crate::execute::ActionError;
use crate::execute::actions::leave::stop_units;
use crate::execute::actions::qdevice::decommission;
use crate::execute::local::{Task, end_local_pmxcfs, not_started};
use crate::inventory::read_inventory;
use crate::observe::observe;
use crate::ports::{Host, Unit};

/// Removes the cluster from this host's database and starts pmxcfs with it.
pub async fn separate(
    host: &Host,
    task: &Task<'_>,
    accepted: &BTreeSet<String>,
) -> Result<(), ActionError> {
    may_separate(host, task)?;
    let alone = match stop_and_back_up(host, task).await {
        Ok(()) => remove_cluster(host, task, accepted).await,
        Err(why) => Err(why),
    };
    let Err(why) = alone else {
        super::ha::start_after_leaving(host).await;
        return Ok(());
    };
    Err(match restore_database(host, task).await {
        Ok(()) => ActionError::RolledBack(why),
        Err(also) => ActionError::Failed(format!("{why}; the rollback failed too: {also}")),
    })
}

/// Checks that the host is no longer in the nodelist, unless it is the only node.
fn may_separate(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let name = host.machine.hostname();
    let nodes = names(task.pending.stage.config.text.as_bytes()).map_err(not_started)?;
    let is_own = |node: &NodeName| node.as_str() == name;
    if nodes.iter().any(is_own) && !nodes.iter().all(is_own) {
        return Err(not_started("this host is still in the nodelist together with other nodes"));
    }
    Ok(())
}

fn names(text: &[u8]) -> Result<BTreeSet<NodeName>, String> {
    let config = Config::read(&Document::parse(text));
    let config = config.map_err(|error| format!("cannot parse corosync.conf: {error}"))?;
    Ok(config.nodes.into_iter().map(|node| node.name).collect())
}

/// Stops the daemons, archives corosync's files and backs up the database.
async fn stop_and_back_up(host: &Host, task: &Task<'_>) -> Result<(), String> {
    let describe = |error: std::io::Error| format!("cannot archive the cluster's files: {error}");
    host.services.stop(Unit::PveCluster).await?;
    end_local_pmxcfs(host).await?;
    stop_units(host).await?;
    let attempt = task.pending.attempt;
    host.disk.set_corosync_aside(attempt).map_err(describe)?;
    host.disk.copy_database_aside(attempt).map_err(describe)?;
    decommission(host, attempt).await
}

async fn remove_cluster(
    host: &Host,
    task: &Task<'_>,
    accepted: &BTreeSet<String>,
) -> Result<(), String> {
    // Without quorum, pmxcfs is writable only in local mode.
    host.services.start_local_pmxcfs().await?;
    let edited = edit(host, task, accepted).await;
    host.services.stop_local_pmxcfs().await?;
    edited?;
    host.services.start(Unit::PveCluster).await?;
    let observed = observe(host);
    match (observed.writable, observed.pmxcfs_conf.is_some()) {
        (_, true) => Err("/etc/pve/corosync.conf reappeared after it was removed".to_owned()),
        (false, _) => Err("/etc/pve is read-only after pmxcfs was started".to_owned()),
        (true, false) => Ok(()),
    }
}

/// Removes corosync.conf last, so that its presence shows that the work is unfinished.
async fn edit(host: &Host, task: &Task<'_>, accepted: &BTreeSet<String>) -> Result<(), String> {
    let files = &host.pmxcfs;
    let inventory = read_inventory(host, &host.machine.hostname());
    refuse_shared(&inventory.map_err(|error| error.to_string())?, accepted)?;
    let conf = files
        .read_conf()
        .map_err(|error| format!("cannot read /etc/pve/corosync.conf: {error}"))?;
    let peers = conf.as_deref().map(names).transpose()?.unwrap_or_default();
    let archived = host.node_files.archive_other_nodes(&peers, &task.pending.claim.root_keys);
    archived.map_err(|error| format!("cannot archive the other nodes' files: {error}"))?;
    if conf.is_some() {
        let removed = files.replace_conf(None).await;
        removed.map_err(|error| format!("cannot remove /etc/pve/corosync.conf: {error}"))?;
    }
    Ok(())
}

/// Checks that every shared storage was explicitly accepted. Two clusters on one storage can use
/// the same disk at once (duties.md G31).
pub fn refuse_shared(inventory: &Inventory, accepted: &BTreeSet<String>) -> Result<(), String> {
    match inventory.shared_storages.difference(accepted).next() {
        Some(storage) => Err(format!(
            "storage {storage} is shared with the cluster, and the spec does not allow it to stay \
             shared"
        )),
        None => Ok(()),
    }
}

/// Restores the database, which is then read-only for lack of quorum. corosync's authkey stays
/// archived, so that the host cannot start as a member.
async fn restore_database(host: &Host, task: &Task<'_>) -> Result<(), String> {
    host.services.stop(Unit::PveCluster).await?;
    if host.pmxcfs.mounted() {
        host.services.stop_local_pmxcfs().await?;
    }
    let back = host.disk.bring_database_back(task.pending.attempt);
    back.map_err(|error| format!("cannot restore the database: {error}"))?;
    host.services.start(Unit::PveCluster).await
}
