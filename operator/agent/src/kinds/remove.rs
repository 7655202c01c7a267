//! Removes a node: the host that leaves, and the references to it in /etc/pve (facts/pve.md 4.1).
//!
//! corosync's configuration and keys are archived first, so that a reboot cannot make the host a member
//! again. The database is archived too, unless the host becomes standalone. Then it is backed up and keeps
//! the guests, and the cluster and the other nodes are removed from it (facts/pve.md 4.2). The cluster's
//! secrets are erased last, when nothing can be rolled back any more (ADR 5). Every step is idempotent.

use std::collections::BTreeSet;

use pvecm_core::change::{Departure, Risk, Stage, Tombstone};
use pvecm_core::conf::Config;
use pvecm_core::ids::NodeName;
use pvecm_core::kinds::remove::host::{
    allows_removal, check_all_nodes_online, check_may_archive, check_may_separate, check_may_stop,
    check_no_guests_left, check_standalone, nodelist, refuse_shared,
};
use pvecm_core::node::failure::CheckFailure;
use pvecm_core::pve::chores::{self, Chore};
use pvecm_core::pve::latin1;
use pvecm_core::pve::references::{Reference, ReferenceKind, remove_node};
use pvecm_core::situation::separation::outlasts_removal;

use super::qdevice::decommission;
use crate::history::erasure::erase_cluster;
use crate::host::inventory::read_inventory;
use crate::host::observe::observe;
use crate::host::{cluster_keys, guest_import, protections};
use crate::kinds::ha;
use crate::ports::{Arrival, FileOperation, Host, HostError, Unit};
use crate::stage::daemons::{end_local_pmxcfs, stop_units};
use crate::stage::error::{ActionError, StageError, not_started};
use crate::stage::task::Task;
use crate::stage::{conf_file, database, guests};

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
        check_guests(host, &observed.hostname, &inventory.guests).await.map_err(not_started)?;
    }
    // A host that becomes standalone with its guests keeps its database, which contains root's
    // authorized keys.
    if alone.is_none() {
        keep_keys(host, task);
    }
    stop_or_stay(host).await
}

/// The guests' tasks need /etc/pve, and afterwards each side can start the guests that it has kept.
async fn check_guests(host: &Host, node: &str, own: &BTreeSet<u32>) -> Result<(), StageError> {
    guests::check_leaving(host, node, own).await?;
    guests::check_carried(host, node, own)?;
    guests::check_configured(host)?;
    guests::check_staying(host)
}

/// The HA daemons stop first, while they can still release their locks. Otherwise the cluster has
/// no CRM master until the lock of this host expires two minutes later.
async fn stop_or_stay(host: &Host) -> Result<(), ActionError> {
    let ha_ran = host.ha.files().lrm_runs();
    let stopped = async {
        host.ha.stop_daemons().await?;
        database::stop_and_check(host).await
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

/// Starts pmxcfs with a new, standalone database, and erases the cluster's secrets.
pub async fn archive(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let name = host.machine.hostname();
    let text = &task.pending.stage.config.text;
    let config = Config::parse(text).map_err(not_started)?;
    check_may_archive(&config, &name).map_err(not_started)?;
    if !task.pending.claim.removed_as_dead {
        database::check_before_leaving(host).await.map_err(not_started)?;
    }
    move_all(host, task).await.map_err(ActionError::Failed)?;
    finish_removal(host).map_err(ActionError::Unfinished)
}

/// The last steps of a removal, on the empty host. One that fails holds up no other.
pub fn finish_removal(host: &Host) -> Result<(), StageError> {
    let protected = restore_protections(host);
    let keys = erase_keys(host);
    let copies = erase_copies(host);
    protected.and(keys)?;
    copies
}

fn restore_protections(host: &Host) -> Result<(), HostError> {
    protections::restore(host).map_err(FileOperation::Restore.of("the host's firewall rules"))
}

fn erase_keys(host: &Host) -> Result<(), HostError> {
    host.disk.erase_corosync_keys().map_err(FileOperation::Delete.of("the backups of the authkey"))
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
    protections::save(host).map_err(&describe)?;
    host.disk.set_database_aside(attempt).map_err(&describe)?;
    host.trust.take_kept_keys().map_err(FileOperation::Restore.of("root's authorized SSH keys"))?;
    host.services.start(Unit::PveCluster).await?;
    // The web interface accepts a login as soon as it has its keys.
    let _repeated_by_finish_removal = restore_protections(host);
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

/// Removes a node from the node lists that also contain other nodes. Each file is edited under its
/// Proxmox VE lock and checked again, because it may have changed since planning. No list is ever
/// left empty.
pub async fn clean(
    host: &Host,
    task: &Task<'_>,
    node: &NodeName,
    references: &BTreeSet<Reference>,
) -> Result<(), ActionError> {
    task.check_parent(&observe(host))?;
    let mut begun = false;
    for kind in ReferenceKind::ALL {
        let of_kind = references.iter().filter(|reference| reference.kind == kind);
        let names: BTreeSet<&str> = of_kind.map(|reference| reference.name.as_str()).collect();
        if names.is_empty() {
            continue;
        }
        let without = |text: &str| Ok(remove_node(kind, text, node.as_str(), &names)?);
        let cleaned = edit_references(host, kind, task.left_ms(host), without).await;
        cleaned.map_err(|why| {
            if begun { ActionError::Failed(why) } else { ActionError::NotStarted(why) }
        })?;
        begun = true;
    }
    Ok(())
}

/// The lock of a node that has failed expires after two minutes.
pub const LOCK_WITHIN_MS: u64 = 130_000;

/// Names the backup jobs that the chores would leave without their storage.
pub fn stranded_jobs(host: &Host, node: &str) -> anyhow::Result<Vec<String>> {
    let read = |kind| {
        anyhow::Ok(latin1::decode(&host.node_files.read_references(kind)?.unwrap_or_default()))
    };
    Ok(chores::stranded_jobs(
        node,
        &read(ReferenceKind::Storage)?,
        &read(ReferenceKind::BackupJob)?,
    ))
}

/// Takes a node that has no guests left out of these kinds of entries.
pub async fn do_chores(host: &Host, node: &str, kinds: &[ReferenceKind]) -> anyhow::Result<()> {
    let owners = host.node_files.guests()?;
    for &kind in kinds.iter().filter(|kind| Chore::for_entry(**kind, true).is_some()) {
        let edit = |text: &str| Ok(chores::apply(kind, text, node, &owners)?);
        edit_references(host, kind, LOCK_WITHIN_MS, edit).await?;
    }
    Ok(())
}

/// Edits a file that names nodes, under Proxmox VE's lock on it.
pub async fn edit_references(
    host: &Host,
    kind: ReferenceKind,
    lock_ms: u64,
    edit: impl FnOnce(&str) -> Result<String, StageError> + Send,
) -> Result<(), StageError> {
    let files = &host.node_files;
    let file = kind.file();
    let lock = files.lock_references(kind, lock_ms).await;
    let lock = lock.map_err(FileOperation::Lock.of(file))?;
    let read = files.read_references(kind).map_err(FileOperation::Read.of(file))?;
    let Some(bytes) = read else { return Ok(()) };
    let text = latin1::decode(&bytes);
    let cleaned = edit(&text)?;
    if cleaned == text {
        return Ok(());
    }
    if !lock.is_own() {
        return Err(StageError::LostLock(file));
    }
    let replaced = files.replace_references(kind, &latin1::encode(&cleaned));
    Ok(replaced.map_err(FileOperation::Write.of(file))?)
}

/// Archives the directory and SSH keys of a removed node. Takes the lock on corosync.conf, so that
/// no node with the same name can join in the meantime.
pub async fn sweep(host: &Host, task: &Task<'_>, removed: &Tombstone) -> Result<(), ActionError> {
    let files = &host.pmxcfs;
    let name = removed.name.as_str();
    task.check_parent(&observe(host))?;
    if removed.departure() == Departure::Separated {
        // The nodes may take seconds to answer, so this comes before the lock.
        let copies = read_inventory(host, name).map_err(not_started)?.guests;
        guests::check_leaving(host, name, &copies).await.map_err(not_started)?;
    }
    let lock = files.lock(task.left_ms(host)).await;
    let lock = lock.map_err(FileOperation::Lock.of("corosync.conf")).map_err(not_started)?;
    let text = files.read_conf().map_err(not_started)?.unwrap_or_default();
    let config = Config::parse(&text).map_err(not_started)?;
    let is_listed = config.nodes.iter().any(|node| node.name == removed.name);
    if is_listed || name == host.machine.hostname() {
        return Err(not_started(CheckFailure::IsMember(removed.name.clone())));
    }
    let left = read_inventory(host, name).map_err(not_started)?;
    check_no_guests_left(removed, &left).map_err(not_started)?;
    if !lock.is_own() {
        return Err(not_started(StageError::LostLock("corosync.conf")));
    }
    // A partial cleanup needs no rollback and can be repeated, so an error counts as `NotStarted`.
    let archived = host.node_files.sweep(removed, &task.pending.claim.root_keys);
    let archived = archived.inspect(|()| ha::keep_lrm_status(host, &removed.name));
    archived
        .map_err(FileOperation::Archive.of(format!("the files of {name} in /etc/pve")))
        .map_err(not_started)
}

/// Removes the cluster from this host's database and starts pmxcfs with it.
pub async fn separate(
    host: &Host,
    task: &Task<'_>,
    accepted: &BTreeSet<String>,
) -> Result<(), ActionError> {
    check_may_separate(&task.pending.stage, &host.machine.hostname()).map_err(not_started)?;
    match become_standalone(host, task, accepted).await {
        // The database is back, but the cluster has removed the node.
        Err(ActionError::RolledBack(why)) => {
            Err(ActionError::Failed(StageError::LeftReadOnly(Box::new(why))))
        }
        Ok(()) => erase_secrets(host).map_err(ActionError::Unfinished),
        failed => failed,
    }
}

/// The backup and the history have the same keys as /etc/pve. The cluster keeps all of their content.
fn erase_secrets(host: &Host) -> Result<(), StageError> {
    cluster_keys::erase(host).map_err(FileOperation::Delete.of("the cluster's keys"))?;
    erase_copies(host)
}

fn erase_copies(host: &Host) -> Result<(), StageError> {
    let backups = host.disk.erase_cluster_files(&host.machine.hostname());
    let history = erase_cluster(host);
    backups.map_err(FileOperation::Delete.of("the backups of the cluster's database"))?;
    Ok(history?)
}

/// The steps of [`separate`] after its check. The host runs alone even if files of the other nodes
/// stay, because it needs a writable /etc/pve to start its guests.
pub(super) async fn become_standalone(
    host: &Host,
    task: &Task<'_>,
    accepted: &BTreeSet<String>,
) -> Result<(), ActionError> {
    let alone = match stop_and_back_up(host, task).await {
        Ok(()) => remove_cluster(host, task, accepted).await,
        Err(why) => Err(why),
    };
    match alone {
        Ok(leftover) => {
            ha::start_after_leaving(host).await;
            let erased = erase_keys(host).err().map(StageError::from);
            leftover.or(erased).map_or(Ok(()), |why| Err(ActionError::Unfinished(why)))
        }
        Err(why) => {
            Err(ActionError::after(why, "the rollback", restore_database(host, task).await))
        }
    }
}

/// Clears away what a separation has left of the cluster, on the standalone host.
pub fn finish_separation(host: &Host) -> Result<(), StageError> {
    erase_keys(host)?;
    guests::check_staying(host)?;
    let archived = host.node_files.archive_other_nodes(&BTreeSet::new(), &[]);
    Ok(archived.map_err(FileOperation::Archive.of("the other nodes' files"))?)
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
    // corosync-qdevice cannot run without corosync.
    decommission(host, attempt).await.unwrap_or_else(|error| {
        tracing::warn!(%error, "failed to disable corosync-qdevice and to archive its certificates");
    });
    Ok(())
}

/// Returns why files of the other nodes have stayed, if any have.
async fn remove_cluster(
    host: &Host,
    task: &Task<'_>,
    accepted: &BTreeSet<String>,
) -> Result<Option<StageError>, StageError> {
    // Without quorum, pmxcfs is writable only in local mode.
    host.services.start_local_pmxcfs().await?;
    let edited = edit(host, task, accepted).await;
    host.services.stop_local_pmxcfs().await?;
    let leftover = edited?;
    host.services.start(Unit::PveCluster).await?;
    check_standalone(&observe(host))?;
    Ok(leftover)
}

/// Removes corosync.conf last, so that its presence shows that the work is unfinished.
async fn edit(
    host: &Host,
    task: &Task<'_>,
    accepted: &BTreeSet<String>,
) -> Result<Option<StageError>, StageError> {
    let files = &host.pmxcfs;
    refuse_shared(&read_inventory(host, &host.machine.hostname())?, accepted)?;
    guests::check_staying(host)?;
    let conf = files.read_conf().map_err(FileOperation::Read.of("/etc/pve/corosync.conf"))?;
    let peers = conf.as_deref().map(nodelist).transpose()?.unwrap_or_default();
    let peers = peers.into_iter().map(|node| node.name).collect();
    host.node_files.archive_ha().map_err(FileOperation::Archive.of("the files of HA"))?;
    let archived = host.node_files.archive_other_nodes(&peers, &task.pending.claim.root_keys);
    let leftover = archived.map_err(FileOperation::Archive.of("the other nodes' files")).err();
    if conf.is_some() {
        let removed = conf_file::remove_in_local_mode(host).await;
        removed.map_err(FileOperation::Remove.of("/etc/pve/corosync.conf"))?;
    }
    Ok(leftover.map(StageError::from))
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
