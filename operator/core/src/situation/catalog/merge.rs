//! Compares two clusters, or a host and a cluster, before any node moves.

use std::collections::BTreeSet;

use super::conflict::Conflict;
use super::free_ids::free_ids;
use super::join::{Node, hidden_content, other_conflicts};
use super::losses::{losses, notes};
use super::storage::PLACE_KEYS;
use crate::pve::guest_import::listed;
use crate::situation::host_catalog::{Catalog, Settings, differing_keys};

/// What one host's move would run into.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostComparison {
    /// The name of its `PveHost`.
    pub host: String,
    /// What stops its join, in the order in which to resolve it.
    pub conflicts: Vec<Conflict>,
    /// What it loses.
    pub losses: Vec<String>,
    /// Other effects of its join.
    pub notes: Vec<String>,
}

/// Compares each of the `old` hosts with the members of the `new` cluster.
pub fn compare_clusters(old: &[Node<'_>], new: &[Node<'_>]) -> Vec<HostComparison> {
    let cluster = new.first().and_then(|member| member.catalog);
    let mut free = free_ids(old, new);
    let compare = |node: &Node<'_>| {
        let name = &node.view.hostname;
        let both = node.catalog.zip(cluster);
        let shared = both.map(|(own, cluster)| common_storages(own, cluster)).unwrap_or_default();
        let mut conflicts = duplicate_ids(*node, new, &shared, &mut free);
        conflicts.extend(cluster.into_iter().flat_map(|cluster| leftovers(*node, cluster)));
        if new.iter().any(|member| member.view.hostname == *name) {
            let remedy = "rename the node while it is standalone";
            conflicts.push(Conflict::firm(format!("the cluster has a node named {name}"), remedy));
        }
        conflicts.extend(other_conflicts(*node, new));
        let mut notes = both.map(|(own, it)| notes(own, it, name, true)).unwrap_or_default();
        notes.extend(new.first().into_iter().flat_map(|member| hidden_content(*node, *member)));
        HostComparison {
            host: node.host.to_owned(),
            conflicts,
            losses: both.map(|(own, it)| losses(own, it, name, true)).unwrap_or_default(),
            notes,
        }
    };
    old.iter().map(compare).collect()
}

/// The host's shared storages that the cluster reaches too, under any ID. Two storages count as one
/// unless a key that is known to locate them differs.
fn common_storages(own: &Catalog, cluster: &Catalog) -> String {
    // The mount point follows from the ID.
    let is_same = |own: &Settings, theirs: &Settings| {
        let keys = differing_keys(own, theirs, "");
        let is_mounted = own.contains_key("server");
        !keys.iter().any(|key| PLACE_KEYS.contains(key) && !(is_mounted && *key == "path"))
    };
    let shared = own.of_kind("storage").filter(|(_, storage)| storage.contains_key("shared"));
    let common = shared
        .filter(|(_, own)| cluster.of_kind("storage").any(|(_, theirs)| is_same(own, theirs)));
    listed(common.map(|(id, _)| id))
}

fn duplicate_ids(
    node: Node<'_>,
    members: &[Node<'_>],
    shared: &str,
    free: &mut impl Iterator<Item = u32>,
) -> Vec<Conflict> {
    let (first, second) = if shared.is_empty() {
        (String::new(), "; do this before both sides share a storage")
    } else {
        let first = format!(
            "both sides reach {shared}, where a restore or removal can take the other guest's \
             volumes, so first move the disks of both guests off it; then "
        );
        (first, "")
    };
    let owner = |id: &u32| Some((*id, members.iter().find(|it| it.view.guests.contains(id))?.host));
    let conflict = |(id, member): (u32, &str)| {
        let target = match free.next() {
            Some(free) => format!("as {free}, which is free on both sides"),
            None => "under an ID that is free on both sides and that `next-id` allows".to_owned(),
        };
        let remedy = format!(
            "{first}back up guest {id} on {}, restore it there {target}, check it, and remove the \
             original; a restore drops snapshots{second}",
            node.host
        );
        Conflict::firm(format!("guest ID {id} is also in use on {member}"), remedy)
    };
    node.view.guests.iter().filter_map(owner).map(conflict).collect()
}

/// In a join, the first stage finds these files.
fn leftovers(node: Node<'_>, cluster: &Catalog) -> Vec<Conflict> {
    let conflict = |(name, ids): (&String, &BTreeSet<u32>)| {
        let directory = name.strip_prefix("leftover/")?;
        let ids = listed(ids.intersection(&node.view.guests));
        let problem = format!("the cluster has files of guest {ids} left in /etc/pve/{directory}");
        (!ids.is_empty()).then(|| Conflict::firm(problem, "move those files out of /etc/pve"))
    };
    cluster.stale.iter().filter_map(conflict).collect()
}
