//! Reads a node's guests, the entries that name it and its storages from /etc/pve.
//!
//! The report to the operator and every check of a stage use this one function, so a check late in
//! a removal cannot find something that the operator did not see before the first stage.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use pvecm_core::node::inventory::Inventory;
use pvecm_core::pve::guest_import::storage::storages;
use pvecm_core::pve::node_settings::{NodeSetting, SettingKind, settings_of};
use pvecm_core::pve::references::{Reference, ReferenceKind, references};
use pvecm_core::situation::separation::{ha_resources, shared_storages, storage_servers};

use crate::ports::Host;

/// Why a node's inventory is unknown.
#[derive(Debug, thiserror::Error)]
pub enum InventoryError {
    /// pmxcfs is down.
    #[error("/etc/pve is not mounted; run `systemctl start pve-cluster`")]
    NotMounted,
    /// pmxcfs returned an error or invalid data.
    #[error(
        "failed to read the list of guests in /etc/pve ({0}); check `journalctl -u pve-cluster`"
    )]
    Unreadable(io::Error),
}

/// Reads the inventory of a node from this host's /etc/pve.
pub fn read_inventory(host: &Host, node: &str) -> Result<Inventory, InventoryError> {
    let read = guests(host, node).map(|guests| with_guests(host, node, guests));
    // Checked last: if pmxcfs exits during the reads, its files look as if they did not exist.
    if !host.pmxcfs.mounted() {
        return Err(InventoryError::NotMounted);
    }
    read.map_err(InventoryError::Unreadable)
}

fn with_guests(host: &Host, node: &str, guests: BTreeSet<u32>) -> Inventory {
    let of_kind = |kind| references_of_kind(host, node, kind, &guests);
    let references = ReferenceKind::ALL.into_iter().flat_map(of_kind).collect();
    let (shared_storages, storage_servers, storages) =
        match host.node_files.read_references(ReferenceKind::Storage) {
            Ok(bytes) => {
                let text = String::from_utf8_lossy(bytes.as_deref().unwrap_or_default());
                (shared_storages(&text, node), storage_servers(&text, node), storages(&text, node))
            }
            Err(_) => {
                (["(storage.cfg is not readable)".to_owned()].into(), BTreeMap::new(), Vec::new())
            }
        };
    let settings = SettingKind::ALL.iter().flat_map(|kind| settings_of_kind(host, node, *kind));
    let node_settings = settings.collect();
    Inventory { guests, references, node_settings, shared_storages, storage_servers, storages }
}

/// A standalone host owns every guest in its database, also those in the directory of an earlier
/// host name.
/// `pvecm add` refuses to join for any of them. A member also owns the guests that it has yet to
/// import. They are listed first, because an import moves them to the other list.
fn guests(host: &Host, node: &str) -> io::Result<BTreeSet<u32>> {
    let is_own = node == host.machine.hostname();
    let staged = if is_own { host.guest_files.staged()? } else { BTreeSet::new() };
    let mut all = host.node_files.guests()?;
    let has_others = all.values().any(|owner| owner != node);
    if has_others && (!is_own || host.pmxcfs.read_conf()?.is_some()) {
        all.retain(|_, owner| owner == node);
    }
    let mut guests: BTreeSet<u32> = all.into_keys().collect();
    if !staged.is_empty() && host.pmxcfs.read_conf()?.is_some() {
        guests.extend(staged.iter().filter_map(|file| file.guest()));
    }
    Ok(guests)
}

fn references_of_kind(
    host: &Host,
    node: &str,
    kind: ReferenceKind,
    guests: &BTreeSet<u32>,
) -> BTreeSet<Reference> {
    match host.node_files.read_references(kind) {
        Ok(None) => BTreeSet::new(),
        Ok(Some(_)) if kind == ReferenceKind::CephService => ceph_services(host, node),
        Ok(Some(bytes)) if kind == ReferenceKind::HaResource => {
            ha_resources(&String::from_utf8_lossy(&bytes), guests)
        }
        Ok(Some(bytes)) => references(kind, &String::from_utf8_lossy(&bytes), node),
        Err(_) => {
            let name = format!("({} is not readable)", kind.file());
            [Reference { kind, name, names_others: false }].into()
        }
    }
}

fn settings_of_kind(host: &Host, node: &str, kind: SettingKind) -> BTreeSet<NodeSetting> {
    match host.node_files.read_settings(kind) {
        Ok(bytes) => settings_of(kind, &String::from_utf8_lossy(&bytes), node),
        Err(_) => [NodeSetting { kind, name: format!("({} is not readable)", kind.file()) }].into(),
    }
}

/// Only a host itself sees its Ceph daemons. If it is dead, Ceph continues without them.
fn ceph_services(host: &Host, node: &str) -> BTreeSet<Reference> {
    if node != host.machine.hostname() {
        return BTreeSet::new();
    }
    let services = host.machine.ceph_services().into_iter();
    let kind = ReferenceKind::CephService;
    services.map(|name| Reference { kind, name, names_others: false }).collect()
}
