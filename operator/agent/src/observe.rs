//! Observes the host and builds its status. Makes no decisions about the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::SystemTime;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use pvecm_core::datacenter::DatacenterView;
use pvecm_core::drift::HostDrift;
use pvecm_core::ha::{Ha, knows_disarm};
use pvecm_core::ids::Fingerprint;
use pvecm_core::join_requirements::{StrayName, stray_names};
use pvecm_core::node::boot_check::Idle;
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::inventory::Inventory;
use pvecm_core::node::state::HostState;
use pvecm_core::plan::Blocker;
use pvecm_crds::condition::{kind, reason};
use pvecm_crds::host::{
    FileView, Files, HostAddress, HostDrift as HostDriftStatus, HostHa, HostLinkFault, HostQuorum,
    Ledger as LedgerStatus, LinkClass, Membership, MissingNode, Pmxcfs, PveHostStatus, Running,
    StartedWith, StorageServer, StrayName as StrayNameStatus,
};
use zeroize::Zeroizing;

use crate::inventory::read_inventory;
use crate::ports::{CorosyncView, DiskFile, Host, InterfaceAddress, SystemInfo, Unit, Votes};

/// Observes the host.
#[must_use]
pub fn observe(host: &Host) -> HostState {
    let mounted = host.pmxcfs.mounted();
    let hostname = host.machine.hostname();
    let inventory = if mounted { read_inventory(host, &hostname).ok() } else { None };
    let others = if mounted { others(host, &hostname) } else { BTreeMap::new() };
    let corosync = host.corosync.view();
    let pmxcfs_conf = if mounted { found(host.pmxcfs.read_conf()) } else { None };
    HostState {
        missing: offline_inventories(host, corosync.as_ref(), pmxcfs_conf.as_ref()),
        corosync,
        mounted,
        writable: mounted && host.pmxcfs.writable(),
        pmxcfs_conf,
        disk_conf: found(host.disk.read(DiskFile::Conf)),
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

/// An unreadable file (pmxcfs just died) counts as missing until the next observation.
fn found(read: std::io::Result<Option<Vec<u8>>>) -> Option<ConfFile> {
    read.ok().flatten().map(ConfFile::from)
}

fn others(host: &Host, own: &str) -> BTreeMap<String, IpAddr> {
    let mut nodes = host.node_files.node_addresses();
    nodes.remove(own);
    nodes
}

/// The versions of the packages that a cluster is made of.
#[derive(Debug, Clone, Default)]
pub struct Installed {
    /// When dpkg's database last changed.
    pub changed: Option<SystemTime>,
    /// Version of corosync's package.
    pub corosync: Option<String>,
    /// Version of pve-cluster's package.
    pub pmxcfs: Option<String>,
    /// Version of pve-ha-manager's package.
    pub ha_manager: Option<String>,
}

impl Installed {
    /// Reads the installed versions. The timestamp is read first, so that a concurrent upgrade
    /// triggers another read.
    #[must_use]
    pub fn read(machine: &dyn SystemInfo) -> Self {
        Self {
            changed: machine.packages_changed(),
            corosync: machine.package_version("corosync"),
            pmxcfs: machine.package_version("pve-cluster"),
            ha_manager: machine.package_version("pve-ha-manager"),
        }
    }
}

/// Properties of the host that rarely change.
#[derive(Debug, Clone, Default)]
pub struct Identity {
    /// Its packages.
    pub installed: Installed,
    /// /etc/machine-id.
    pub machine_id: Option<String>,
    /// The kernel's boot id.
    pub boot_id: String,
    /// Public sealing key.
    pub sealing_key: String,
}

/// Builds the part of the status that follows from an observation alone.
#[must_use]
pub fn status(seen: &HostState, identity: &Identity, known: Option<&str>) -> PveHostStatus {
    let corosync = seen.corosync.as_ref();
    let Inventory { guests, references, node_settings, shared_storages, storage_servers } =
        seen.inventory.clone().unwrap_or_default();
    PveHostStatus {
        agent_version: Some(env!("CARGO_PKG_VERSION").to_owned()),
        corosync_version: identity.installed.corosync.clone(),
        pmxcfs: Some(Pmxcfs {
            mounted: seen.mounted,
            writable: seen.writable,
            version: identity.installed.pmxcfs.clone(),
        }),
        hostname: Some(seen.hostname.clone()),
        name_addresses: seen.resolved.get(&seen.hostname).map(few),
        lacks_ssh: seen.lacks_ssh,
        stray_names: stray_names(&seen.resolved, &seen.others)
            .take(64)
            .map(|StrayName { name, here, own }| StrayNameStatus {
                name,
                here: few(&here),
                own: own.to_string(),
            })
            .collect(),
        machine_id: identity.machine_id.clone(),
        boot_id: Some(identity.boot_id.clone()),
        addresses: seen.addresses.iter().take(256).map(address).collect(),
        sealing_key: Some(identity.sealing_key.clone()),
        files: Some(Files {
            pmxcfs: seen.pmxcfs_conf.as_ref().map(|file| file_view(file, known)),
            disk: seen.disk_conf.as_ref().map(|file| file_view(file, known)),
        }),
        datacenter: seen.datacenter.as_deref().map(|bytes| (&DatacenterView::of(bytes)).into()),
        running: seen.running_version().map(|version| Running {
            config_version: number(version.0),
            started_with: seen.started.iter().map(started).collect(),
        }),
        membership: corosync.and_then(membership),
        quorum: corosync.and_then(quorum),
        link_faults: corosync.map(link_faults).unwrap_or_default(),
        guests_unknown: seen.mounted && seen.inventory.is_none(),
        guests: guest_ids(&guests),
        references: references.iter().take(64).cloned().map(Into::into).collect(),
        node_settings: node_settings.iter().take(64).map(Into::into).collect(),
        root_key_digest: seen.root_key.as_ref().map(ToString::to_string),
        missing: to_api(&seen.missing),
        shared_storages: shared_storages.iter().take(64).map(|name| limited(name)).collect(),
        storage_servers: storage_servers.iter().take(64).map(storage_server).collect(),
        ha: Some(HostHa {
            state: seen.ha.state.into(),
            can_disarm: identity.installed.ha_manager.as_deref().is_some_and(knows_disarm),
            disarm_obstacle: seen.ha.obstacle.map(Into::into),
        }),
        ledger: Some(LedgerStatus::default()),
        ..PveHostStatus::default()
    }
}

/// Converts the inventories to their API form.
fn to_api(missing: &BTreeMap<String, Inventory>) -> Vec<MissingNode> {
    let convert = |(name, left): (&String, &Inventory)| MissingNode {
        name: name.clone(),
        guests: guest_ids(&left.guests),
        shared_storages: left.shared_storages.iter().take(64).map(|name| limited(name)).collect(),
        node_settings: left.node_settings.iter().take(64).map(Into::into).collect(),
        references: left.references.iter().take(64).cloned().map(Into::into).collect(),
    };
    missing.iter().take(64).map(convert).collect()
}

/// Limits the addresses to the number that the schema allows.
fn few(addresses: &BTreeSet<IpAddr>) -> Vec<String> {
    addresses.iter().take(16).map(ToString::to_string).collect()
}

/// Truncates a name to the length that the schema allows.
pub(crate) fn limited(name: &str) -> String {
    name.chars().take(128).collect()
}

/// An ID that is too large is reported as the largest one, because the guest still counts.
pub(crate) fn guest_ids(guests: &BTreeSet<u32>) -> Vec<i32> {
    guests.iter().map(|id| i32::try_from(*id).unwrap_or(i32::MAX)).collect()
}

fn storage_server((address, name): (&IpAddr, &String)) -> StorageServer {
    StorageServer { address: address.to_string(), name: limited(name) }
}

fn started((key, value): (&String, &String)) -> StartedWith {
    StartedWith { key: key.clone(), value: value.clone() }
}

/// Converts to the API's signed integers, saturating at the maximum.
#[must_use]
pub fn number(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}

fn address(nic: &InterfaceAddress) -> HostAddress {
    HostAddress { interface: nic.interface.clone(), cidr: nic.cidr.clone() }
}

fn file_view(file: &ConfFile, known: Option<&str>) -> FileView {
    let digest = file.digest().to_string();
    let text =
        if known == Some(digest.as_str()) { None } else { String::from_utf8(file.to_vec()).ok() };
    let version = file.version().map(|version| number(version.0));
    FileView { version, digest, text }
}

fn membership(corosync: &CorosyncView) -> Option<Membership> {
    // corosync answers queries a moment before it reports its first membership.
    if corosync.ring.is_empty() {
        return None;
    }
    Some(Membership {
        ring_id: corosync.ring.clone(),
        members: corosync.members.iter().map(|id| i64::from(id.get())).collect(),
        local_node_id: i64::from(corosync.local?.get()),
    })
}

fn quorum(corosync: &CorosyncView) -> Option<HostQuorum> {
    let votes = corosync.votes?;
    Some(HostQuorum {
        quorate: corosync.quorate,
        expected_votes: i64::from(votes.expected),
        total_votes: i64::from(votes.total),
        quorum_votes: i64::from(votes.needed),
    })
}

/// The links that are configured and not connected.
#[must_use]
pub fn link_faults(corosync: &CorosyncView) -> Vec<HostLinkFault> {
    let faulty = corosync.links.iter().filter(|(_, connected)| !**connected);
    faulty
        .map(|((node, link), _)| HostLinkFault {
            link: i32::from(link.get()),
            node_id: i64::from(node.get()),
            class: LinkClass::Broken,
            message: None,
        })
        .collect()
}

/// Builds the `LinksHealthy` condition.
fn links_fact(faults: &[HostLinkFault]) -> ConditionUpdate {
    let broken = faults.iter().filter(|fault| fault.class == LinkClass::Broken).count();
    let (reason, message) = match faults.first() {
        None => (reason::AS_WANTED, String::new()),
        Some(_) if broken > 0 => (
            reason::LINK_FAULTS,
            format!("{broken} configured links to other members are not connected"),
        ),
        Some(HostLinkFault { link, node_id, class, .. }) => {
            (reason::LINKS_DEGRADED, format!("link {link} to node {node_id} is {class:?}"))
        }
    };
    (kind::LINKS_HEALTHY, faults.is_empty(), reason, message)
}

/// Converts drift to its API form.
#[must_use]
pub fn drift_status(drift: &[HostDrift]) -> Vec<HostDriftStatus> {
    let entry = |HostDrift { key, pmxcfs, disk, running }: HostDrift| HostDriftStatus {
        key,
        pmxcfs,
        disk,
        running,
    };
    drift.iter().cloned().map(entry).collect()
}

/// A condition without its transition time: type, status, reason, message.
pub type ConditionUpdate = (&'static str, bool, &'static str, String);

/// Derives the conditions from an observation, the debounced drift and the link faults.
#[must_use]
pub fn facts(
    seen: &HostState,
    drift: &[HostDrift],
    faults: &[HostLinkFault],
) -> Vec<ConditionUpdate> {
    let runs = seen.corosync.is_some();
    let quorate = seen.quorate();
    let ready = seen.mounted && seen.writable && (quorate || !runs);
    let why_not = if !seen.mounted {
        "pmxcfs is not mounted at /etc/pve"
    } else if !seen.writable {
        "/etc/pve is read-only"
    } else {
        "corosync runs without quorum"
    };
    let message_unless =
        |fine: bool, text: &str| if fine { String::new() } else { text.to_owned() };
    let because = |fine: bool, why: &'static str| if fine { reason::AS_WANTED } else { why };
    let no_quorum =
        if runs { "this host is not in the quorate partition" } else { "corosync does not run" };
    let drifted = !drift.is_empty();
    let drift: Vec<String> = drift.iter().map(HostDrift::to_string).collect();
    let mut facts = vec![
        (kind::READY, ready, because(ready, reason::NOT_READY), message_unless(ready, why_not)),
        (
            kind::QUORATE,
            quorate,
            because(quorate, Blocker::NotQuorate.reason()),
            message_unless(quorate, no_quorum),
        ),
        links_fact(faults),
        (kind::DRIFTED, drifted, because(!drifted, reason::EDITED_ELSEWHERE), drift.join("; ")),
    ];
    // A condition instead of a field, so that older CRDs accept the status.
    if let Some(refusal) = &seen.root_login_refusal {
        let reason = Blocker::RootLoginRefused.reason();
        facts.push((kind::ROOT_LOGIN_ALLOWED, false, reason, pvecm_crds::limited(refusal)));
    }
    if let Some(idle) = &seen.idle {
        explain_idle(&mut facts, idle);
    }
    facts
}

/// Replaces the reason and message of false conditions with the known reason why corosync is not
/// running.
fn explain_idle(facts: &mut [ConditionUpdate], idle: &Idle) {
    let why = match idle {
        Idle::Held(_) => reason::HELD,
        Idle::Outrun { .. } => reason::OUTRUN,
    };
    for (kind, holds, reason, message) in facts {
        if !*holds && [kind::READY, kind::QUORATE].contains(kind) {
            *reason = why;
            *message = idle.sentence();
        }
    }
}

/// Conditions whose transition times move only when their status does.
#[derive(Debug, Clone, Default)]
pub struct Conditions(BTreeMap<String, Condition>);

impl Conditions {
    /// Adopts the transition times that an earlier run stored in the API server.
    pub fn seed(&mut self, known: &[Condition]) {
        for condition in known {
            if !self.0.contains_key(&condition.type_) {
                self.0.insert(condition.type_.clone(), condition.clone());
            }
        }
    }

    /// Builds the conditions from these updates.
    pub fn update(
        &mut self,
        facts: Vec<ConditionUpdate>,
        generation: Option<i64>,
        now: &Time,
    ) -> Vec<Condition> {
        let mut conditions = Vec::new();
        for (type_, holds, reason, message) in facts {
            let status = if holds { "True" } else { "False" };
            let before = self.0.get(type_).filter(|before| before.status == status);
            let condition = Condition {
                type_: type_.to_owned(),
                status: status.to_owned(),
                reason: reason.to_owned(),
                message,
                observed_generation: generation,
                last_transition_time: before
                    .map_or_else(|| now.clone(), |before| before.last_transition_time.clone()),
            };
            if before.is_none() {
                self.0.insert(type_.to_owned(), condition.clone());
            }
            conditions.push(condition);
        }
        conditions
    }
}

#[cfg(test)]
mod tests {
    use pvecm_core::references::ReferenceKind;

    use super::*;
    use crate::testing::FakeHost;

    const TEXT: &str = "totem {\n  version: 2\n  cluster_name: prod\n  config_version: \
                        1\n}\nnodelist {\n  node {\n    name: n1\n    nodeid: 1\n    ring0_addr: \
                        10.0.0.1\n  }\n  node {\n    name: n2\n    nodeid: 2\n    ring0_addr: \
                        10.0.0.2\n  }\n}\nquorum {\n  provider: corosync_votequorum\n}\n";

    #[test]
    fn a_quorate_host_reports_the_inventory_of_an_offline_member() {
        let fake = FakeHost::member(TEXT);
        let votes = |total| Some(Votes { expected: 3, total, needed: 2 });
        fake.world().votes = votes(2);
        fake.world().other_guests.insert(100, "n2".to_owned());
        let job = "vzdump: nightly\n\tnode n2\n".to_owned();
        fake.world().naming.insert(ReferenceKind::BackupJob, Some(job));
        let reported = || status(&observe(&fake.host()), &Identity::default(), None).missing;
        let found = reported();
        assert_eq!(found.len(), 1);
        assert_eq!((found[0].name.as_str(), &found[0].guests), ("n2", &vec![100]));
        assert_eq!(found[0].references[0].name, "nightly");
        fake.world().guests_unreadable = true;
        assert!(reported().is_empty(), "unknown guests are not reported as none");
        fake.world().guests_unreadable = false;
        fake.world().votes = votes(1);
        assert!(reported().is_empty(), "its files may be old");
    }
}
