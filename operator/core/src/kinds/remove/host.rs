//! The checks of a node that leaves, and of the nodes that stay.

use std::collections::BTreeSet;

use crate::change::{Departure, Stage, Tombstone};
use crate::conf::{Config, Node};
use crate::ids::NodeId;
use crate::node::failure::CheckFailure;
use crate::node::inventory::Inventory;
use crate::node::state::{CorosyncView, HostState};
use crate::pve::references::Reference;
use crate::situation::separation::goes_along;

/// Returns the nodelist of a corosync.conf.
pub fn nodelist(text: &[u8]) -> Result<Vec<Node>, CheckFailure> {
    let config = Config::parse(text);
    Ok(config.map_err(|error| CheckFailure::InvalidConfig(Box::new(error)))?.nodes)
}

/// Checks that all listed nodes are online, because the cluster loses this host's votes.
pub fn check_all_nodes_online(stage: &Stage, observed: &HostState) -> Result<(), CheckFailure> {
    let is_online =
        |node: &NodeId| observed.corosync.iter().any(|corosync| corosync.members.contains(node));
    let listed = nodelist(stage.config.text.as_bytes())?.into_iter().map(|node| node.id);
    match listed.filter(|node| !is_online(node)).min() {
        Some(missing) => Err(CheckFailure::NodeOffline(missing)),
        None => Ok(()),
    }
}

/// Checks what a node that stops leaves behind in /etc/pve. `alone` is set for a node that becomes
/// standalone, and lists the storages that it may share.
pub fn check_may_stop(
    inventory: &Inventory,
    node: &str,
    alone: Option<&BTreeSet<String>>,
) -> Result<(), CheckFailure> {
    allows_removal(inventory, node, alone.is_some())?;
    check_settings(inventory, node, alone.is_some())?;
    alone.map_or(Ok(()), |accepted| refuse_shared(inventory, accepted))
}

/// Checks that nothing prevents the node's removal. A node that becomes standalone
/// (`separates`) keeps its guests and its own storages.
pub fn allows_removal(
    inventory: &Inventory,
    node: &str,
    separates: bool,
) -> Result<(), CheckFailure> {
    if let Some(guest) = inventory.guests.first().filter(|_| !separates) {
        return Err(CheckFailure::HasGuest { guest: *guest, node: node.to_owned() });
    }
    match inventory.references.iter().find(|one| !(separates && goes_along(one))) {
        Some(Reference { kind, name, names_others: _ }) => {
            Err(CheckFailure::Referenced { kind: *kind, name: name.clone(), node: node.to_owned() })
        }
        None => Ok(()),
    }
}

/// Checks that no setting prevents the node's removal. Only the leaving node checks this,
/// before it stops corosync. The remaining members do not: if that node's agent is too old to
/// check, it has already stopped corosync by then.
fn check_settings(inventory: &Inventory, node: &str, separates: bool) -> Result<(), CheckFailure> {
    match inventory.node_settings.iter().find(|setting| setting.blocks_removal(separates)) {
        Some(setting) => {
            Err(CheckFailure::NamedInSetting { setting: setting.clone(), node: node.to_owned() })
        }
        None => Ok(()),
    }
}

/// Checks that every shared storage was explicitly accepted. Two clusters on one storage can use
/// the same disk at once (duties.md G31).
pub fn refuse_shared(
    inventory: &Inventory,
    accepted: &BTreeSet<String>,
) -> Result<(), CheckFailure> {
    match inventory.shared_storages.difference(accepted).next() {
        Some(storage) => Err(CheckFailure::SharedStorage(storage.clone())),
        None => Ok(()),
    }
}

/// Checks that the nodes which a stage removes have stopped. Removing a running node causes a token
/// loss, which stalls the cluster for seconds (facts/corosync.md 5.1).
///
/// A node that was declared dead must have no connected link either, because that is the first sign
/// of a host that is booting.
pub fn check_removed_nodes_stopped(
    stage: &Stage,
    corosync: Option<&CorosyncView>,
) -> Result<(), CheckFailure> {
    let Some(corosync) = corosync else { return Ok(()) };
    let is_seen = |removed: &Tombstone| match removed.departure() {
        Departure::Dead { .. } => corosync.sees(removed.node_id),
        Departure::Removed | Departure::Separated => corosync.members.contains(&removed.node_id),
    };
    match stage.removals().find(|removed| is_seen(removed)) {
        Some(Tombstone { name, .. }) => Err(CheckFailure::RemovedNodeRuns(name.clone())),
        None => Ok(()),
    }
}

/// Checks that corosync and pmxcfs are gone, without trusting the exit status of their stop.
pub const fn check_daemons_stopped(observed: &HostState) -> Result<(), CheckFailure> {
    match (observed.corosync.is_some(), observed.mounted) {
        (true, _) => Err(CheckFailure::CorosyncStillRuns),
        (_, true) => Err(CheckFailure::StillMounted),
        (false, false) => Ok(()),
    }
}

/// Checks that a host is no longer in the nodelist, before it archives the cluster's files.
pub fn check_may_archive(config: &Config, hostname: &str) -> Result<(), CheckFailure> {
    let is_listed = config.nodes.iter().any(|node| node.name.as_str() == hostname);
    if is_listed { Err(CheckFailure::StillListed) } else { Ok(()) }
}

/// Checks that a host is no longer in the nodelist, unless it is the only node.
pub fn check_may_separate(stage: &Stage, hostname: &str) -> Result<(), CheckFailure> {
    let nodes = nodelist(stage.config.text.as_bytes())?;
    let is_own = |node: &Node| node.name.as_str() == hostname;
    if nodes.iter().any(is_own) && !nodes.iter().all(is_own) {
        return Err(CheckFailure::ListedWithOthers);
    }
    Ok(())
}

/// Checks that pmxcfs runs without a cluster.
pub const fn check_standalone(observed: &HostState) -> Result<(), CheckFailure> {
    match (observed.writable, observed.pmxcfs_conf.is_some()) {
        (_, true) => Err(CheckFailure::ConfReappeared),
        (false, _) => Err(CheckFailure::ReadOnlyAfterStart),
        (true, false) => Ok(()),
    }
}

/// Checks that a removed node's directory has no guests, unless they left with it.
pub fn check_no_guests_left(
    removed: &Tombstone,
    inventory: &Inventory,
) -> Result<(), CheckFailure> {
    match inventory.guests.first().filter(|_| removed.departure() != Departure::Separated) {
        Some(&guest) => Err(CheckFailure::GuestOnRemovedNode { guest, node: removed.name.clone() }),
        None => Ok(()),
    }
}
