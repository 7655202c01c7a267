//! Observes the host and builds its status. Makes no decisions about the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::SystemTime;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use pvecm_core::boot_check::Idle;
use pvecm_core::conf::{TRANSPORT, values_at_start};
use pvecm_core::datacenter::DatacenterView;
use pvecm_core::drift::{HostDrift, Places, of_host};
use pvecm_core::ha::{Ha, knows_disarm};
use pvecm_core::ids::{ConfigVersion, Digest, Fingerprint};
use pvecm_core::join_requirements::{StrayName, stray_names};
use pvecm_core::plan::Blocker;
use pvecm_crds::condition::{kind, reason};
use pvecm_crds::host::{
    FileView, Files, HostAddress, HostDrift as HostDriftStatus, HostHa, HostLinkFault, HostQuorum,
    Ledger as LedgerStatus, LinkClass, Membership, Pmxcfs, PveHostStatus, Running, StartedWith,
    StorageServer, StrayName as StrayNameStatus,
};

use crate::conf_file::ConfFile;
use crate::execute::actions::authkey::fingerprint;
use crate::inventory::Inventory;
use crate::offline_nodes::{missing, to_api};
use crate::ports::{
    CorosyncView, DiskFile, Host, InstalledCertificates, InterfaceAddress, SystemInfo, Unit,
    runs_on,
};

/// A snapshot of the host.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts, not states of one thing")]
pub struct Observation {
    /// `None`: corosync does not run.
    pub corosync: Option<CorosyncView>,
    /// pmxcfs is at /etc/pve.
    pub mounted: bool,
    /// /etc/pve is writable.
    pub writable: bool,
    /// /etc/pve/corosync.conf.
    pub pmxcfs_conf: Option<ConfFile>,
    /// /etc/corosync/corosync.conf.
    pub disk_conf: Option<ConfFile>,
    /// /etc/pve/datacenter.cfg; empty where it is missing, `None` where it cannot be read.
    pub datacenter: Option<Vec<u8>>,
    /// The fingerprint of /etc/corosync/authkey.
    pub authkey: Option<Fingerprint>,
    /// Identifies root's public SSH key.
    pub root_key: Option<Digest>,
    /// High availability.
    pub ha: Ha,
    /// This node's guests, references and storages; `None`: they are unknown.
    pub inventory: Option<Inventory>,
    /// The same for each member that is offline, as far as it is known.
    pub missing: BTreeMap<String, Inventory>,
    /// Addresses of the network interfaces.
    pub addresses: Vec<InterfaceAddress>,
    /// The host name up to the first dot.
    pub hostname: String,
    /// The other nodes, and the address that each has for its own name.
    pub others: BTreeMap<String, IpAddr>,
    /// What the own name and those of the others resolve to here, as far as it is known.
    pub resolved: BTreeMap<String, BTreeSet<IpAddr>>,
    /// Nothing is known to listen on port 22.
    pub lacks_ssh: bool,
    /// Why sshd refuses root's key, if it is known to.
    pub root_login_refusal: Option<String>,
    /// Why corosync is not running, if known.
    pub idle: Option<Idle>,
    /// The certificates of its QDevice.
    pub certificates: InstalledCertificates,
    /// corosync-qdevice is started with the machine.
    pub device_enabled: bool,
    /// The values that the running corosync was started with, from the agent's state file; see
    /// [`started_with`].
    pub started: BTreeMap<String, String>,
}

impl Observation {
    /// Observes the host.
    #[must_use]
    pub fn take(host: &Host) -> Self {
        let mounted = host.cluster_files.mounted();
        let hostname = host.machine.hostname();
        let inventory = if mounted { Inventory::read(host, &hostname).ok() } else { None };
        let others = if mounted { others(host, &hostname) } else { BTreeMap::new() };
        let corosync = host.corosync.view();
        let pmxcfs_conf = if mounted { found(host.cluster_files.read_conf()) } else { None };
        Self {
            missing: missing(host, corosync.as_ref(), pmxcfs_conf.as_ref()),
            corosync,
            mounted,
            writable: mounted && host.cluster_files.writable(),
            pmxcfs_conf,
            disk_conf: found(host.disk.read(DiskFile::Conf)),
            datacenter: if mounted { host.cluster_files.read_datacenter().ok() } else { None },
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

    /// Reuses the parsed files of an earlier observation where their bytes are unchanged.
    #[must_use]
    pub fn after(mut self, before: &Self) -> Self {
        let known = |file: ConfFile| file.or_known([&before.pmxcfs_conf, &before.disk_conf]);
        self.pmxcfs_conf = self.pmxcfs_conf.map(known);
        self.disk_conf =
            self.disk_conf.map(|file| file.or_known([&self.pmxcfs_conf, &before.disk_conf]));
        self
    }

    /// Whether both copies of corosync.conf and cmap are the same as in `other`.
    #[must_use]
    pub fn has_places_of(&self, other: &Self) -> bool {
        fn cmap(seen: &Observation) -> Option<&Arc<BTreeMap<String, String>>> {
            seen.corosync.as_ref().map(|corosync| &corosync.values)
        }
        self.pmxcfs_conf == other.pmxcfs_conf
            && self.disk_conf == other.disk_conf
            && cmap(self) == cmap(other)
    }

    /// Whether corosync reports quorum.
    #[must_use]
    pub fn quorate(&self) -> bool {
        self.corosync.as_ref().is_some_and(|corosync| corosync.quorate)
    }

    /// Whether the cluster's file is on disk but corosync runs an older version. A reload affects
    /// all members, so without quorum this is true only if all other members already run that
    /// version. The old version may be why this host lacks quorum.
    #[must_use]
    pub fn missed_a_reload(&self) -> bool {
        let same = self.pmxcfs_conf.is_some() && self.pmxcfs_conf == self.disk_conf;
        let version = self.disk_conf.as_ref().and_then(ConfFile::version);
        let behind = version.is_some() && self.running_version() < version;
        let others_run = |version| self.corosync.as_ref().is_some_and(|c| c.others_run(version));
        same && behind && (self.quorate() || version.is_some_and(others_run))
    }

    /// `totem.config_version` of the running daemon.
    #[must_use]
    pub fn running_version(&self) -> Option<ConfigVersion> {
        let values = &self.corosync.as_ref()?.values;
        // Without `config_version`, corosync runs as version 0.
        let version = values.get("totem.config_version").map_or(Some(0), |text| text.parse().ok());
        version.map(ConfigVersion)
    }
}

/// An unreadable file (pmxcfs just died) counts as missing until the next observation.
fn found(read: std::io::Result<Option<Vec<u8>>>) -> Option<ConfFile> {
    read.ok().flatten().map(ConfFile::from)
}

fn others(host: &Host, own: &str) -> BTreeMap<String, IpAddr> {
    let mut nodes = host.cluster_files.node_addresses();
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
pub fn status(seen: &Observation, identity: &Identity, known: Option<&str>) -> PveHostStatus {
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

/// Returns the values that a newly observed corosync started with, taken from corosync.conf if it
/// runs that version. The result can be wrong if corosync reloaded while the agent was down. Such
/// an error triggers no restart, because the assumed value equals the desired one.
#[must_use]
pub fn started_with(seen: &Observation) -> BTreeMap<String, String> {
    let config = seen.disk_conf.as_ref().and_then(ConfFile::config);
    let holds = config.filter(|config| Some(config.version) == seen.running_version());
    let mut started = holds.map(values_at_start).unwrap_or_default();
    // cmap reports the transport reliably.
    let runs = seen.corosync.as_ref().map(|corosync| runs_on(&corosync.values));
    if let Some((transport, runs)) = started.get_mut(TRANSPORT).zip(runs) {
        *transport = runs;
    }
    started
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

/// Returns the differences between /etc/pve, the disk and the running corosync. Without a file in
/// /etc/pve there is no reference, and so no drift.
#[must_use]
pub fn drift(seen: &Observation) -> Vec<HostDrift> {
    let Some(pmxcfs) = &seen.pmxcfs_conf else { return Vec::new() };
    let cmap = seen.corosync.as_ref().map(|corosync| &*corosync.values);
    of_host(&Places { pmxcfs, disk: seen.disk_conf.as_deref(), cmap })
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
    seen: &Observation,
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
    use super::*;

    /// A reload does not change the transport. Trusting the file would skip the required restart.
    #[test]
    fn reads_the_transport_from_cmap_instead_of_the_file() {
        let text =
            b"totem {\n version: 2\n cluster_name: a\n config_version: 5\n transport: udpu\n}\n\
            nodelist {\n node {\n name: n1\n nodeid: 1\n ring0_addr: 10.0.0.1\n }\n}\n\
            quorum {\n provider: corosync_votequorum\n}\n";
        let started = |keys: &[(&str, &str)]| {
            let values = keys.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
            let corosync =
                CorosyncView { values: Arc::new(values.collect()), ..CorosyncView::default() };
            let disk_conf = Some(ConfFile::from(text.to_vec()));
            let corosync = Some(corosync);
            started_with(&Observation { corosync, disk_conf, ..Observation::default() })
        };
        let version = ("totem.config_version", "5");
        assert_eq!(started(&[version, (TRANSPORT, "udpu")])[TRANSPORT], "udpu");
        assert_eq!(started(&[version])[TRANSPORT], "knet", "without the key it is knet");
        assert!(
            started(&[("totem.config_version", "4")]).is_empty(),
            "corosync runs another version"
        );
    }
}
