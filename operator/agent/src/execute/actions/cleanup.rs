//! Cleans up the references to a removed node, and its files, in /etc/pve. Removing a node from
//! corosync.conf does neither (facts/pve.md 4.1).

use std::collections::BTreeSet;

use pvecm_core::change::Tombstone;
use pvecm_core::conf::{Config, Document};
use pvecm_core::ids::NodeName;
use pvecm_core::node::failure::CheckFailure;
use pvecm_core::node::removal::check_no_guests_left;
use pvecm_core::references::{Reference, ReferenceKind, remove_node};

use crate::execute::error::{ActionError, StageError, not_started};
use crate::execute::task::Task;
use crate::inventory::read_inventory;
use crate::observe::observe;
use crate::ports::{FileOperation, Host};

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
        let cleaned = clean_file(host, task, kind, node, &names).await;
        cleaned.map_err(|why| {
            if begun { ActionError::Failed(why) } else { ActionError::NotStarted(why) }
        })?;
        begun = true;
    }
    Ok(())
}

async fn clean_file(
    host: &Host,
    task: &Task<'_>,
    kind: ReferenceKind,
    node: &NodeName,
    names: &BTreeSet<&str>,
) -> Result<(), StageError> {
    let (files, file) = (&host.node_files, kind.file());
    let lock = files.lock_references(kind, task.left_ms(host)).await;
    let lock = lock.map_err(FileOperation::Lock.of(file))?;
    let read = files.read_references(kind).map_err(FileOperation::Read.of(file))?;
    let Some(bytes) = read else { return Ok(()) };
    let text =
        std::str::from_utf8(&bytes).map_err(|source| StageError::NotUtf8 { file, source })?;
    let cleaned = remove_node(kind, text, node.as_str(), names)?;
    if cleaned == text {
        return Ok(());
    }
    if !lock.is_own() {
        return Err(StageError::LostLock(file));
    }
    let replaced = files.replace_references(kind, cleaned.as_bytes());
    Ok(replaced.map_err(FileOperation::Write.of(file))?)
}

/// Archives the directory and SSH keys of a removed node. Takes the lock on corosync.conf, so that
/// no node with the same name can join in the meantime.
pub async fn sweep(host: &Host, task: &Task<'_>, removed: &Tombstone) -> Result<(), ActionError> {
    let (files, name) = (&host.pmxcfs, removed.name.as_str());
    task.check_parent(&observe(host))?;
    let lock = files.lock(task.left_ms(host)).await;
    let lock = lock.map_err(FileOperation::Lock.of("corosync.conf")).map_err(not_started)?;
    let text = files.read_conf().map_err(not_started)?.unwrap_or_default();
    let config = Config::read(&Document::parse(&text)).map_err(not_started)?;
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
    let archived = archived.inspect(|()| super::ha::keep_lrm_status(host, &removed.name));
    archived
        .map_err(FileOperation::Archive.of(format!("the files of {name} in /etc/pve")))
        .map_err(not_started)
}
