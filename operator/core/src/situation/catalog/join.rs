//! All conflicts between a host that joins with its guests and the members of a cluster.

use std::collections::BTreeSet;

use super::compare::{Conflict, conflicts, difference};
use super::model::{Catalog, differing_keys, entry_name};
use super::storage::PLACE_KEYS;
use crate::pve::guest_import::listed;
use crate::pve::guest_import::storage::{self, StorageConflict};
use crate::pve::references::ReferenceKind;
use crate::situation::observed::HostView;

/// The reports of one host.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Node<'a> {
    /// The name of its `PveHost`.
    pub host: &'a str,
    /// Its state.
    pub view: &'a HostView,
    /// Its catalog, if it is known.
    pub catalog: Option<&'a Catalog>,
}

impl<'a> Node<'a> {
    /// Combines the reports of a host.
    #[must_use]
    pub const fn new(host: &'a str, view: &'a HostView, catalog: Option<&'a Catalog>) -> Self {
        Self { host, view, catalog }
    }
}

/// Returns the conflicts of a join. The first member stands for the cluster's shared files.
pub(crate) fn join_conflicts(joiner: Node<'_>, members: &[Node<'_>]) -> Vec<Conflict> {
    let duplicates = members.iter().filter_map(|member| {
        let taken = listed(member.view.guests.intersection(&joiner.view.guests));
        let remedy =
            "run `kubectl pvecm merge-check HOST CLUSTER` for IDs that are free on both sides";
        let problem = format!("{} has the same guest IDs: {taken}", member.host);
        (!taken.is_empty()).then(|| Conflict::firm(problem, remedy))
    });
    duplicates.chain(other_conflicts(joiner, members)).collect()
}

/// The conflicts of a join apart from duplicate guest IDs.
pub(super) fn other_conflicts(joiner: Node<'_>, members: &[Node<'_>]) -> Vec<Conflict> {
    let Some(cluster) = members.first() else { return Vec::new() };
    let storages = storage::conflicts(&joiner.view.import.storages, &cluster.view.import.storages);
    let mut found: Vec<_> =
        storages.iter().map(|it| storage_conflict(it, joiner, *cluster)).collect();
    let ceph = joiner.view.references.iter().filter(|it| it.kind == ReferenceKind::CephService);
    let ceph = listed(ceph.map(|service| &service.name));
    if !ceph.is_empty() {
        let remedy = "move all disks to another storage, then remove these services";
        found.push(Conflict::firm(format!("it runs the Ceph services {ceph}"), remedy));
    }
    for member in members {
        found.extend(foreign_volumes(joiner, *member).chain(foreign_volumes(*member, joiner)));
    }
    if let Some((own, theirs)) = joiner.catalog.zip(cluster.catalog) {
        found.extend(conflicts(own, theirs, &joiner.view.hostname, &joiner.view.guests));
    }
    found
}

fn storage_conflict(conflict: &StorageConflict, joiner: Node<'_>, cluster: Node<'_>) -> Conflict {
    let remedy = match conflict {
        StorageConflict::Differs(id) => return differing_storage(conflict, id, joiner, cluster),
        StorageConflict::LacksContent(id, _) => {
            format!("add these content types to {id} in the cluster")
        }
        StorageConflict::SharedMissing(id) => format!(
            "resolve all duplicate guest IDs first, then add {id} to the cluster with its \
             credentials and any encryption key"
        ),
        StorageConflict::OwnCeph(id) => {
            format!("move all disks from {id} to another storage, then remove {id}")
        }
    };
    Conflict::firm(conflict.to_string(), remedy)
}

/// Another ID is only right for another place. Two IDs for one pool show each volume twice, and
/// removing the unused copy deletes the disk.
fn differing_storage<'a>(
    conflict: &StorageConflict,
    id: &str,
    joiner: Node<'a>,
    cluster: Node<'a>,
) -> Conflict {
    let (host, node, name) = (joiner.host, &joiner.view.hostname, entry_name("storage", id));
    let rename =
        format!("give {id} another ID on {host}, in storage.cfg and in the guests' configurations");
    let settings = |side: Node<'a>| side.catalog?.definitions.get(&name);
    let Some((own, theirs)) = settings(joiner).zip(settings(cluster)) else {
        return Conflict::firm(conflict.to_string(), format!("if it is another place, {rename}"));
    };
    let Some(keys) = difference(own, theirs, node) else {
        let remedy = format!("run `pvesm set {id} --disable 0` on a member");
        return Conflict::firm(format!("storage {id} is disabled in the cluster"), remedy);
    };
    let is_elsewhere = differing_keys(own, theirs, node).iter().any(|key| PLACE_KEYS.contains(key));
    let align =
        format!("{id} is the same place on both sides, so keep its ID and align these keys");
    Conflict::firm(format!("{conflict} ({keys})"), if is_elsewhere { rename } else { align })
}

/// Proxmox VE deletes the volumes that carry a guest's ID along with that guest.
fn foreign_volumes(user: Node<'_>, owner: Node<'_>) -> impl Iterator<Item = Conflict> {
    let references = user.catalog.into_iter().flat_map(|catalog| &catalog.uses);
    let conflict = |(name, guests): (&String, &BTreeSet<u32>)| {
        let id = name.strip_prefix("volume-owner/")?.parse().ok()?;
        let problem = format!(
            "guest {} on {} has a volume with the ID of guest {id} on {}",
            listed(guests),
            user.host,
            owner.host
        );
        let remedy = "move that disk to another storage, which renames it";
        owner.view.guests.contains(&id).then(|| Conflict::firm(problem, remedy))
    };
    references.filter_map(conflict).collect::<Vec<_>>().into_iter()
}
