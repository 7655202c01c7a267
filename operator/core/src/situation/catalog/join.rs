//! All conflicts between a host that joins with its guests and the members of a cluster.

use super::compare::{conflicts, difference};
use super::conflict::Conflict;
use super::storage::is_same_place;
use super::volumes::{foreign_owners, is_linked_clone};
use crate::ids::text::shell;
use crate::pve::guest_import::listed;
use crate::pve::guest_import::storage::{self, Storage, StorageConflict};
use crate::pve::references::ReferenceKind;
use crate::situation::host_catalog::{Catalog, entry_name};
use crate::situation::observed::HostView;

/// The reports of one host.
#[derive(Debug, Clone, Copy)]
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
    pub const fn new(host: &'a str, view: &'a HostView, catalog: Option<&'a Catalog>) -> Self {
        Self { host, view, catalog }
    }

    /// Its storages, with the content types that its guests may need.
    pub(crate) fn needed_storages(self) -> Vec<Storage> {
        let own = &self.view.import.storages;
        self.catalog.map_or_else(|| own.clone(), |catalog| catalog.needed_storages(own))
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
    let storages = storage::conflicts(&joiner.needed_storages(), &cluster.view.import.storages);
    let mut found: Vec<_> =
        storages.iter().map(|it| storage_conflict(it, joiner, *cluster)).collect();
    let ceph = joiner.view.references.iter().filter(|it| it.kind == ReferenceKind::CephService);
    let ceph = listed(ceph.map(|service| &service.name));
    if !ceph.is_empty() {
        let remedy = "move all disks to another storage, then remove these services";
        found.push(Conflict::firm(format!("it runs the Ceph services {ceph}"), remedy));
    }
    for member in members {
        found.extend(foreign_volumes(joiner, *member));
        found.extend(foreign_volumes(*member, joiner));
    }
    if let Some((own, theirs)) = joiner.catalog.zip(cluster.catalog) {
        found.extend(conflicts(own, theirs, &joiner.view.hostname, &joiner.view.guests));
    }
    found
}

/// Names the content types that the cluster lacks, where no guest needs them.
pub(crate) fn hidden_content(joiner: Node<'_>, cluster: Node<'_>) -> Vec<String> {
    let theirs = &cluster.view.import.storages;
    let refused = storage::conflicts(&joiner.needed_storages(), theirs);
    let mut notes = Vec::new();
    for conflict in storage::conflicts(&joiner.view.import.storages, theirs) {
        if let StorageConflict::LacksContent(id, types) = &conflict
            && !refused
                .iter()
                .any(|it| matches!(it, StorageConflict::LacksContent(other, _) if other == id))
        {
            notes.push(format!(
                "the cluster's storage {id} lacks the content types {}, so Proxmox VE will not list \
                 such files on {}",
                listed(types),
                joiner.host
            ));
        }
    }
    notes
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
    let host = joiner.host;
    let node = &joiner.view.hostname;
    let name = entry_name("storage", id);
    let rename =
        format!("give {id} another ID on {host}, in storage.cfg and in the guests' configurations");
    let settings = |side: Node<'a>| side.catalog?.definitions.get(&name);
    let Some((own, theirs)) = settings(joiner).zip(settings(cluster)) else {
        return Conflict::firm(conflict.to_string(), format!("if it is another place, {rename}"));
    };
    let Some(keys) = difference(own, theirs, node) else {
        let remedy = format!("run `pvesm set {} --disable 0` on a member", shell::word(id));
        return Conflict::firm(format!("storage {id} is disabled in the cluster"), remedy);
    };
    let align = "keep its ID and align these keys";
    let remedy = match is_same_place(own, theirs, node) {
        Some(true) => format!("{id} is the same place on both sides, so {align}"),
        Some(false) => rename,
        None => format!(
            "it is not known whether {id} is the same place on both sides; if it is, {align}, and \
             otherwise {rename}"
        ),
    };
    Conflict::firm(format!("{conflict} ({keys})"), remedy)
}

/// Proxmox VE deletes the volumes that carry a guest's ID along with that guest.
fn foreign_volumes(user: Node<'_>, owner: Node<'_>) -> Vec<Conflict> {
    let Some(own) = user.catalog else { return Vec::new() };
    let mut found = Vec::new();
    for (id, guests) in foreign_owners(own).filter(|(id, _)| owner.view.guests.contains(id)) {
        let is_clone = |guest| owner.catalog.is_some_and(|it| is_linked_clone(own, guest, it, id));
        let endangered = listed(guests.iter().filter(|guest| !is_clone(**guest)));
        if !endangered.is_empty() {
            let problem = format!(
                "guest {endangered} on {} has a volume with the ID of guest {id} on {}",
                user.host, owner.host
            );
            found.push(Conflict::firm(
                problem,
                "move that disk to another storage, which renames it",
            ));
        }
    }
    found
}
