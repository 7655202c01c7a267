//! Reads the ports into a snapshot of the host. Makes no decisions.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use pvecm_core::ids::{Fingerprint, NodeId, NodeName};
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::inventory::Inventory;
use pvecm_core::node::state::HostState;
use pvecm_core::pve::ha::Ha;
use pvecm_core::situation::host_faults::NodeDirectories;
use zeroize::Zeroizing;

use crate::host::inventory::read_inventory;
use crate::host::small_file::{self, Stored};
use crate::ports::{CorosyncView, DiskFile, Host, Source, Unit, Votes};

/// An observation that has waited for no source beyond its deadline.
#[derive(Debug)]
pub struct Observation {
    /// The host. What only a silent source knows is taken from the earlier state.
    pub state: HostState,
    /// The sources that did not answer.
    pub silent: BTreeSet<Source>,
}

/// Observes the host, and waits for corosync and /etc/pve however long they take. Only jobs may do
/// that.
pub fn observe(host: &Host) -> HostState {
    with_local_facts(host, read_cluster_files(host, host.corosync.view()))
}

/// Observes the host without waiting for a source that hangs.
pub fn observe_in_time(host: &Host, earlier: &HostState) -> Observation {
    ask_sources(host, earlier, read_cluster_files)
}

/// Observes the host, but asks /etc/pve only whether it is mounted and writable. A write that
/// hangs locks its directory, and a process that looks into that directory can no longer exit.
pub(crate) fn observe_without_files(host: &Host) -> HostState {
    ask_sources(host, &HostState::default(), read_mount).state
}

/// Observes the host for a command, which has no earlier state. It reads the top of /etc/pve first,
/// because that still answers while a write hangs in a node's directory.
pub(crate) fn observe_afresh(host: &Host) -> Observation {
    let top = host.ask(Source::Pmxcfs, |host| {
        let mount = read_mount(host, None);
        let pmxcfs_conf = if mount.mounted { found(host.pmxcfs.read_conf()) } else { None };
        HostState { pmxcfs_conf, ..mount }
    });
    observe_in_time(host, &top.unwrap_or_default())
}

fn ask_sources(
    host: &Host,
    earlier: &HostState,
    read_pmxcfs: fn(&Host, Option<CorosyncView>) -> HostState,
) -> Observation {
    let view = host.ask(Source::Corosync, |host| host.corosync.view());
    let mut silent: BTreeSet<_> = view.as_ref().err().map(|it| it.0).into_iter().collect();
    let corosync = view.unwrap_or_else(|_| earlier.corosync.clone());
    let known = corosync.clone();
    let files = host.ask(Source::Pmxcfs, move |host| read_pmxcfs(host, known));
    silent.extend(files.as_ref().err().map(|it| it.0));
    let files = files.unwrap_or_else(|_| HostState { corosync, ..earlier.clone() });
    Observation { state: with_local_facts(host, files), silent }
}

fn read_mount(host: &Host, corosync: Option<CorosyncView>) -> HostState {
    let mounted = host.pmxcfs.mounted();
    let writable = mounted && host.pmxcfs.writable();
    HostState { corosync, mounted, writable, ..HostState::default() }
}

/// Reads everything that comes from /etc/pve.
fn read_cluster_files(host: &Host, corosync: Option<CorosyncView>) -> HostState {
    let mounted = host.pmxcfs.mounted();
    let hostname = host.machine.hostname();
    let inventory = if mounted { read_inventory(host, &hostname).ok() } else { None };
    let others = if mounted { others(host, &hostname) } else { BTreeMap::new() };
    let pmxcfs_conf = if mounted { found(host.pmxcfs.read_conf()) } else { None };
    let running = corosync.as_ref().filter(|_| mounted);
    let node_directories = running.and_then(|corosync| node_directories(host, corosync));
    HostState {
        missing: offline_inventories(host, corosync.as_ref(), pmxcfs_conf.as_ref()),
        node_directories: node_directories.unwrap_or_default(),
        corosync,
        mounted,
        writable: mounted && host.pmxcfs.writable(),
        pmxcfs_conf,
        datacenter: if mounted { host.datacenter.read_datacenter().ok() } else { None },
        ha: if mounted { Ha::read(&host.ha.files()) } else { Ha::default() },
        inventory,
        others,
        ..HostState::default()
    }
}

/// Adds everything that needs neither corosync nor /etc/pve.
fn with_local_facts(host: &Host, cluster: HostState) -> HostState {
    HostState {
        // If the list cannot be read, the import runs and reports the error.
        has_staged_files: !host.guest_files.staged().is_ok_and(|files| files.is_empty()),
        disk_conf: local_conf(host).map(ConfFile::from),
        running_conf: None,
        authkey: fingerprint(host, DiskFile::Authkey),
        root_key: host.trust.root_key(),
        addresses: host.machine.addresses(),
        hostname: host.machine.hostname(),
        resolved: host.machine.resolved(&cluster.others.keys().cloned().collect()),
        lacks_ssh: host.machine.lacks_ssh(),
        root_login_refusal: host.machine.root_login_refusal(),
        idle: None,
        certificates: host.certificates.installed(),
        device_enabled: host.services.is_enabled(Unit::Qdevice),
        started: BTreeMap::new(),
        ..cluster
    }
}

/// The bytes of /etc/corosync/corosync.conf. A file that cannot be read is reported as empty, and so
/// as invalid. Without any file, the host would count as standalone.
pub(crate) fn local_conf(host: &Host) -> Option<Vec<u8>> {
    match small_file::read(host, DiskFile::Conf) {
        Stored::Found(bytes) => Some(bytes),
        Stored::Missing => None,
        Stored::Unreadable(_) | Stored::Damaged(_) => Some(Vec::new()),
    }
}

pub(crate) fn read_fingerprint(host: &Host, file: DiskFile) -> Stored<Fingerprint> {
    small_file::read_with(host, file, |key| {
        std::io::Result::Ok(Fingerprint::of(&Zeroizing::new(key)))
    })
}

/// Whether an observation without an authkey may be wrong, because the file cannot be read.
pub(crate) fn may_have_authkey(host: &Host) -> bool {
    read_fingerprint(host, DiskFile::Authkey).is_unknown()
}

/// The fingerprint of a key that corosync can use. `None` does not prove that the key is gone.
pub fn fingerprint(host: &Host, file: DiskFile) -> Option<Fingerprint> {
    match read_fingerprint(host, file) {
        Stored::Found(fingerprint) => Some(fingerprint),
        Stored::Missing | Stored::Unreadable(_) | Stored::Damaged(_) => None,
    }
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

/// Observes the host, and leaves out what a silent source knows.
pub fn observe_known(host: &Host) -> Observation {
    observe_in_time(host, &HostState::default())
}
