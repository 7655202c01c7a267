//! Reads the ports into a snapshot of the host. Makes no decisions.

use std::collections::BTreeMap;
use std::net::IpAddr;

use pvecm_core::diagnosis::NodeDirectories;
use pvecm_core::ha::Ha;
use pvecm_core::ids::{Fingerprint, NodeId, NodeName};
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::inventory::Inventory;
use pvecm_core::node::state::HostState;
use zeroize::Zeroizing;

use crate::inventory::read_inventory;
use crate::ports::{CorosyncView, DiskFile, Host, Unit, Votes};

/// Observes the host.
#[must_use]
pub fn observe(host: &Host) -> HostState {
    let mounted = host.pmxcfs.mounted();
    let hostname = host.machine.hostname();
    let inventory = if mounted { read_inventory(host, &hostname).ok() } else { None };
    let others = if mounted { others(host, &hostname) } else { BTreeMap::new() };
    let corosync = host.corosync.view();
    let pmxcfs_conf = if mounted { found(host.pmxcfs.read_conf()) } else { None };
    let running = corosync.as_ref().filter(|_| mounted);
    let node_directories = running.and_then(|corosync| node_directories(host, corosync));
    HostState {
        missing: offline_inventories(host, corosync.as_ref(), pmxcfs_conf.as_ref()),
        node_directories: node_directories.unwrap_or_default(),
        // If the list cannot be read, the import runs and reports the error.
        has_staged_files: !host.guest_files.staged().is_ok_and(|files| files.is_empty()),
        corosync,
        mounted,
        writable: mounted && host.pmxcfs.writable(),
        pmxcfs_conf,
        disk_conf: found(host.disk.read(DiskFile::Conf)),
        running_conf: None,
        datacenter: if mounted { host.datacenter.read_datacenter().ok() } else { None },
        authkey: fingerprint(host, DiskFile::Authkey),
        ha: if mounted { Ha::read(&host.ha.files()) } else { Ha::default() },
        inventory,
        root_key: host.trust.root_key(),
        addresses: host.machine.addresses(),
        hostname,
        resolved: host.machine.resolved(&others.keys().cloned().collect()),
        others,
        lacks_ssh: host.machine.lacks_ssh(),
        root_login_refusal: host.machine.root_login_refusal(),
        idle: None,
        certificates: host.certificates.installed(),
        device_enabled: host.services.is_enabled(Unit::Qdevice),
        started: BTreeMap::new(),
    }
}

/// Returns the fingerprint of a key file, or `None` if it is missing or unreadable.
#[must_use]
pub fn fingerprint(host: &Host, file: DiskFile) -> Option<Fingerprint> {
    host.disk.read(file).ok().flatten().map(|key| Fingerprint::of(&Zeroizing::new(key)))
}

/// Returns the inventory of each listed node that is not a member. Returns none without quorum, as
/// the files may be stale.
/// A dead machine sends no more reports, so its last one does not change when its guests are moved.
/// A node whose inventory cannot be read is omitted, because an entry without guests means that it
/// has none.
fn offline_inventories(
    host: &Host,
    corosync: Option<&CorosyncView>,
    file: Option<&ConfFile>,
) -> BTreeMap<String, Inventory> {
    // Skip parsing the file while all votes are present, because this runs several times a second.
    let lacks_votes = |votes: Votes| votes.total < votes.expected;
    let lacks = |c: &&CorosyncView| c.quorate && c.votes.is_none_or(lacks_votes);
    let Some(corosync) = corosync.filter(lacks) else {
        return BTreeMap::new();
    };
    let nodes = file.and_then(ConfFile::config).into_iter().flat_map(|config| &config.nodes);
    let missing = nodes.filter(|node| !corosync.members.contains(&node.id));
    let read = |name: &str| Some((name.to_owned(), read_inventory(host, name).ok()?));
    missing.filter_map(|node| read(node.name.as_str())).collect()
}

/// Compares /etc/pve/nodes with the running nodelist. Returns `None` if that is not possible, or if
/// there is nothing to find. A healthy cluster costs one directory listing.
fn node_directories(host: &Host, corosync: &CorosyncView) -> Option<NodeDirectories> {
    let node = |(key, name): (&String, &String)| {
        let id = corosync.values.get(&format!("{}.nodeid", key.strip_suffix(".name")?))?;
        let id = NodeId::try_from(id.parse::<u32>().ok()?).ok()?;
        Some((name.parse().ok()?, corosync.members.contains(&id)))
    };
    let nodelist = corosync.values.range("nodelist.".to_owned().."nodelist/".to_owned());
    let listed: BTreeMap<NodeName, bool> = nodelist.filter_map(node).collect();
    let names = host.node_files.node_directories().ok()?;
    let is_healthy =
        listed.values().all(|online| *online) && names.iter().all(|name| listed.contains_key(name));
    if listed.is_empty() || is_healthy {
        return None;
    }
    let guests = host.node_files.guests().ok()?;
    let count = |name: &NodeName| guests.values().filter(|owner| *owner == name.as_str()).count();
    let directories = names.iter().map(|name| (name.clone(), count(name))).collect();
    let has_certificate = |name: &NodeName| host.node_files.has_node_certificate(name);
    Some(NodeDirectories::compare(&directories, &listed, has_certificate))
}

/// An unreadable file (pmxcfs just died) counts as missing until the next observation.
fn found(read: std::io::Result<Option<Vec<u8>>>) -> Option<ConfFile> {
    read.ok().flatten().map(ConfFile::from)
}

fn others(host: &Host, own: &str) -> BTreeMap<String, IpAddr> {
    let mut nodes = host.node_files.node_addresses();
    nodes.remove(own);
    nodes
}
