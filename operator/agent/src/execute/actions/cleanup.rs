//! Cleans up the references to a removed node, and its files, in /etc/pve. Removing a node from
//! corosync.conf does neither (facts/pve.md 4.1).

use std::collections::BTreeSet;

use pvecm_core::change::Tombstone;
use pvecm_core::conf::{Config, Document};
use pvecm_core::ids::NodeName;
use pvecm_core::references::{Reference, ReferenceKind, without};

use crate::execute::ActionError;
use crate::execute::local::{Task, not_started};
use crate::execute::probe::parent_is_active;
use crate::inventory::read_inventory;
use crate::observe::observe;
use crate::ports::Host;

/// Removes a node from the node lists that also contain other nodes. Each file is edited under its
/// Proxmox VE lock and checked again, because it may have changed since planning. No list is ever
/// left empty.
pub async fn clean(
    host: &Host,
    task: &Task<'_>,
    (node, references): (&NodeName, &BTreeSet<Reference>),
) -> Result<(), ActionError> {
    parent_is_active(task.pending.expects.as_ref(), &observe(host))
        .map_err(ActionError::NotStarted)?;
    let mut begun = false;
    for kind in ReferenceKind::ALL {
        let of_kind = references.iter().filter(|reference| reference.kind == kind);
        let names: BTreeSet<&str> = of_kind.map(|reference| reference.name.as_str()).collect();
        if names.is_empty() {
            continue;
        }
        let cleaned = clean_file(host, task, (kind, node, &names)).await;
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
    (kind, node, names): (ReferenceKind, &NodeName, &BTreeSet<&str>),
) -> Result<(), String> {
    let (files, file) = (&host.node_files, kind.file());
    let lock = files.lock_references(kind, left_ms(host, task)).await;
    let lock = lock.map_err(|error| format!("cannot lock {file}: {error}"))?;
    let read =
        files.read_references(kind).map_err(|error| format!("cannot read {file}: {error}"))?;
    let Some(bytes) = read else { return Ok(()) };
    let text = std::str::from_utf8(&bytes).map_err(|error| format!("{file}: {error}"))?;
    let cleaned = without(kind, text, (node.as_str(), names))?;
    if cleaned == text {
        return Ok(());
    }
    if !lock.is_own() {
        return Err(format!("lost the lock on {file}"));
    }
    let replaced = files.replace_references(kind, cleaned.as_bytes());
    replaced.map_err(|error| format!("cannot write {file}: {error}"))
}

/// Archives the directory and SSH keys of a removed node. Takes the lock on corosync.conf, so that
/// no node with the same name can join in the meantime.
pub async fn sweep(host: &Host, task: &Task<'_>, removed: &Tombstone) -> Result<(), ActionError> {
    let (files, name) = (&host.pmxcfs, removed.name.as_str());
    parent_is_active(task.pending.expects.as_ref(), &observe(host))
        .map_err(ActionError::NotStarted)?;
    let lock = files.lock(left_ms(host, task)).await;
    let lock = lock.map_err(|error| not_started(format!("cannot lock corosync.conf: {error}")))?;
    let text = files.read_conf().map_err(not_started)?.unwrap_or_default();
    let config = Config::read(&Document::parse(&text)).map_err(not_started)?;
    let is_listed = config.nodes.iter().any(|node| node.name == removed.name);
    if is_listed || name == host.machine.hostname() {
        return Err(not_started(format!("{name} is a member of the cluster")));
    }
    let left = read_inventory(host, name).map_err(not_started)?.guests;
    if let Some(guest) = left.first().filter(|_| !removed.lives_alone) {
        return Err(not_started(format!(
            "guest {guest} is still configured on the removed node {name}"
        )));
    }
    if !lock.is_own() {
        return Err(not_started("lost the lock on corosync.conf"));
    }
    // A partial cleanup needs no rollback and can be repeated, so an error counts as `NotStarted`.
    let archived = host.node_files.sweep(removed, &task.pending.claim.root_keys);
    let archived = archived.inspect(|()| super::ha::keep_lrm_status(host, &removed.name));
    archived.map_err(|error| {
        not_started(format!("cannot archive the files of {name} in /etc/pve: {error}"))
    })
}

fn left_ms(host: &Host, task: &Task<'_>) -> u64 {
    task.deadline_ms.saturating_sub(host.clock.now().millis)
}
