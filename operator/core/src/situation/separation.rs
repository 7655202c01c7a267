//! Hosts that leave the cluster, keep their guests and become standalone.
//!
//! This module determines which hosts separate, which storages both sides would keep using, and
//! which guests the cluster's HA would start a second time. Shared storages matter because no lock
//! works across clusters (duties.md G31). See also [`crate::plan`](mod@crate::plan) (`remove`) and
//! [`crate::guard`](mod@crate::guard) (`separation`).

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use crate::change::{Departure, Tombstone};
use crate::conf::Config;
use crate::ids::NodeId;
use crate::pve::references::{Reference, ReferenceKind};
use crate::pve::schema;
use crate::pve::sections::{Section, sections};
use crate::situation::desired::{DesiredCluster, DesiredNode};
use crate::situation::observed::{HostView, ObservedCluster};

/// If a leaving host becomes standalone, returns the storages that it may keep sharing.
///
/// A host becomes standalone if its spec says so, if the record of its removal (tombstone) shows
/// that it already left that way, or if the cluster is dissolved. `None` means that it archives its
/// cluster files instead, is declared dead, or has no cluster files.
pub fn separates(
    desired: &DesiredCluster,
    node: &DesiredNode,
    observed: &ObservedCluster,
) -> Option<BTreeSet<String>> {
    let view = observed.hosts.get(&node.host)?;
    if view.is_empty() || view.declared_dead().is_some() {
        return None;
    }
    let goes = desired.dissolves || view.lives_alone || has_separated(view, observed);
    goes.then(|| view.may_share.clone())
}

fn has_separated(view: &HostView, observed: &ObservedCluster) -> bool {
    own_tombstones(view, observed).any(|gone| gone.departure() == Departure::Separated)
}

/// The members' records of the removal (tombstones) that ended this host's last membership.
pub(crate) fn own_tombstones<'a>(
    view: &HostView,
    observed: &'a ObservedCluster,
) -> impl Iterator<Item = &'a Tombstone> {
    let own = own_ids(view);
    observed.tombstones().filter(move |gone| {
        // A host that joins again receives the removal records of its own earlier memberships.
        // Those do not describe this removal.
        let is_earlier = view.tombstones.iter().any(|known| known.node_id == gone.node_id);
        // A host that was online during its removal has the nodelist without itself.
        let is_machine = own.is_empty() && gone.machine_id == view.machine_id && !is_earlier;
        gone.name.as_str() == view.hostname && (own.contains(&gone.node_id) || is_machine)
    })
}

/// The node IDs that a host has in its own copies of corosync.conf. IDs are never reused, so they
/// identify this machine.
pub(crate) fn own_ids(view: &HostView) -> BTreeSet<NodeId> {
    let files = view.pmxcfs_file.iter().chain(&view.disk_file);
    let texts = files.filter_map(|file| file.text.as_deref());
    let configs = texts.filter_map(|text| Config::parse(text).ok());
    let nodes = configs.flat_map(|config| config.nodes);
    nodes.filter(|node| node.name.as_str() == view.hostname).map(|node| node.id).collect()
}

/// Whether a node that becomes standalone takes this /etc/pve entry with it. That is true for a
/// storage that only this node uses.
pub fn goes_along(reference: &Reference) -> bool {
    reference.kind == ReferenceKind::Storage && !reference.names_others
}

/// Whether an entry still matters once its node is out of the nodelist. HA would start the node's
/// guests a second time. The other entries only name a node that does not exist.
pub fn outlasts_removal(reference: &Reference) -> bool {
    reference.kind == ReferenceKind::HaResource
}

/// The storages in storage.cfg that this node shares with another node. One with an unknown key or
/// value counts as shared.
pub fn shared_storages(text: &str, node: &str) -> BTreeSet<String> {
    // Proxmox VE skips a line with a value that it does not know.
    let may_be_used = |storage: &Section<'_>| {
        storage.is_used(node) || !matches!(storage.value("disable"), None | Some("" | "0" | "1"))
    };
    let may_be_shared = |storage: &Section<'_>| {
        storage.is_shared() || schema::STORAGES.unknown_in(storage).is_some()
    };
    let shared = sections(text).filter(|storage| may_be_shared(storage) && may_be_used(storage));
    shared.map(|storage| storage.name.to_owned()).collect()
}

/// The network storages in storage.cfg that a node uses, by server IP address.
pub fn storage_servers(text: &str, node: &str) -> BTreeMap<IpAddr, String> {
    let used = sections(text).filter(|storage| storage.is_of(node));
    let server = |storage: Section<'_>| {
        let server = storage.value("server")?.parse().ok()?;
        Some((server, storage.name.to_owned()))
    };
    used.filter_map(server).collect()
}

/// The entries of `ha/resources.cfg` for these guests.
pub fn ha_resources(text: &str, guests: &BTreeSet<u32>) -> BTreeSet<Reference> {
    let managed = sections(text).filter(|resource| {
        let id = resource.name.split_once(':').map_or(resource.name, |(_, id)| id);
        id.parse().is_ok_and(|id| guests.contains(&id))
    });
    let reference = |resource: Section<'_>| Reference {
        kind: ReferenceKind::HaResource,
        name: format!("{}:{}", resource.kind, resource.name),
        names_others: false,
    };
    managed.map(reference).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const STORAGES: &str = "dir: local\n\tpath /var/lib/vz\n\n\
        # nfs: old\n#\tserver n1\n\
        nfs: backup\n\tserver 10.0.0.9\n\texport /b\n\n\
        lvm: san\n\tvgname san\n\tshared 1\n\n\
        lvm: disk\n\tvgname disk\n\tshared 0\n\n\
        rbd: mine\n\tpool mine\n\tnodes n3\n\n\
        rbd: theirs\n\tpool theirs\n\tnodes n1,n2\n\n\
        cifs: both\n\tshare s\n\tnodes n3; n1\n\n\
        pbs: off\n\tserver p\n\tdisable\n\n\
        dir: mount\n\tpath /mnt\n\tshared\n\n\
        acme: plugin\n\tpool a\n";

    #[test]
    fn storage_servers_are_indexed_by_address() {
        let text = "nfs: all\n\tserver 10.0.0.9\n\npbs: own\n\tserver 10.0.0.8\n\tnodes \
                    n1\n\npbs: named\n\tserver pbs.example\n\nnfs: off\n\tserver \
                    10.0.0.7\n\tdisable\n";
        let names = |node| storage_servers(text, node).into_values().collect::<Vec<_>>();
        assert_eq!(
            (names("n1"), names("n2")),
            (vec!["own".into(), "all".into()], vec!["all".into()])
        );
    }

    /// Two clusters that write to one storage can destroy each other's guest disks.
    #[test]
    fn a_storage_that_two_nodes_reach_is_shared() {
        let of = |node| shared_storages(STORAGES, node).into_iter().collect::<Vec<_>>();
        assert_eq!(of("n3"), ["backup", "both", "mount", "plugin", "san"]);
        assert_eq!(of("n2"), ["backup", "mount", "plugin", "san", "theirs"]);
        assert_eq!(shared_storages("", "n3"), BTreeSet::new());
    }

    /// The cluster would start the guest a second time when its host is gone.
    #[test]
    fn finds_the_ha_resources_of_guests() {
        let resources = "vm: 100\n\tstate started\n\nct: 101\n\tstate stopped\n\nvm: 200\n";
        let found = ha_resources(resources, &BTreeSet::from([100, 101, 102]));
        let names: Vec<_> = found.iter().map(|one| one.name.as_str()).collect();
        assert_eq!(names, ["ct:101", "vm:100"]);
        assert!(found.iter().all(|one| one.kind == ReferenceKind::HaResource && !one.names_others));
    }

    #[test]
    fn a_node_keeps_only_its_exclusive_storages() {
        let of = |kind, names_others| {
            goes_along(&Reference { kind, name: "one".to_owned(), names_others })
        };
        assert!(of(ReferenceKind::Storage, false));
        assert!(!of(ReferenceKind::Storage, true));
        assert!(!of(ReferenceKind::BackupJob, false) && !of(ReferenceKind::HaRule, false));
    }

    #[test]
    fn a_storage_with_an_unknown_type_key_or_value_may_be_shared() {
        for storage in [
            "future: a\n",
            "dir: a\n\tshared maybe\n",
            "nfs: a\n\tdisable maybe\n",
            "dir: a\n\tfuture 1\n",
        ] {
            assert_eq!(shared_storages(storage, "n3"), ["a".to_owned()].into(), "{storage}");
        }
    }
}
