//! The hosts' reports, as input for the planner and its safety checks (guards).

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ipnet::IpNet;

use crate::change::{ConfText, StageResult, Tombstone};
use crate::conf::host_drift::HostDrift;
use crate::conf::quorum::Votes;
use crate::conf::{Document, QNETD_PORT};
use crate::conf::{WAIT_FOR_ALL, first_version_for_pmxcfs};
use crate::ids::{ChangeNumber, ConfigVersion, Digest, Fingerprint, HostName, LinkNumber, NodeId};
use crate::net::host_files::Settings;
use crate::pve::datacenter::{DatacenterView, Lines, Traffic, TransferWish};
use crate::pve::guest_import::ImportView;
use crate::pve::ha::HaState;
use crate::pve::history::guest::Whereabouts;
use crate::pve::inventory::{Inventory, InventoryState};
use crate::pve::node_settings::NodeSetting;
use crate::pve::references::Reference;
pub use crate::situation::absence::Absence;
use crate::situation::host_catalog::HostCatalog;
use crate::situation::host_faults::NodeDirectories;
use crate::situation::host_health::HostHealth;
use crate::situation::join_requirements::Fitness;
use crate::situation::qdevice::{DeviceView, SecretView, WitnessView};

/// Everything known about one cluster at one moment.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ObservedCluster {
    /// The hosts that the spec names and that have a `PveHost`, by name.
    pub hosts: BTreeMap<HostName, HostView>,
    /// The highest change number in any Kubernetes object or agent's state file (ledger). The next
    /// change uses the number after it.
    pub last_change: ChangeNumber,
    /// The spec generation of the last change that a host accepted, according to the agents' state
    /// files. `None` if no host has accepted a change of this `PveCluster`.
    pub obeyed_generation: Option<i64>,
    /// The highest `config_version` that any `PveChange` that still exists has written or reserved.
    pub reserved_version: ConfigVersion,
    /// The corosync.conf that the operator's own changes produced: the active one if an unfinished
    /// change wrote it, otherwise the result of the last finished change, apart from its
    /// `config_version`. `None` if no remaining `PveChange` shows it.
    pub left: Option<ConfText>,
    /// The last spec and corosync.conf that matched. Any later difference that no change explains
    /// is a manual edit. This also works if the cluster was never changed or its `PveChange`
    /// objects were deleted.
    pub met: Option<LastSynced>,
    /// The links of that spec.
    pub met_links: BTreeSet<LinkNumber>,
    /// The lines of datacenter.cfg in that spec, if the spec was edited since.
    pub met_datacenter: BTreeMap<Traffic, TransferWish>,
    /// Extra quorum votes that a change gave to nodes temporarily, and did not take back because it
    /// was interrupted or left a single node.
    pub lent: Votes,
    /// The QNetd host (witness) that the spec names, if its `PveHost` exists.
    pub witness: Option<WitnessView>,
    /// The Secret with the certificates for an external QNetd, or `None` if it has not been read.
    pub secret: Option<SecretView>,
    /// The lines of datacenter.cfg that this cluster's remaining `PveChange` objects wrote.
    pub left_datacenter: Lines,
}

/// A spec and a corosync.conf that matched.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LastSynced {
    /// `metadata.generation` of the spec, or of a later one with the same settings.
    pub generation: i64,
    /// Digest of corosync.conf.
    pub digest: Digest,
}

/// The report of one host's agent, and whether the agent is connected.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts about one host, no states")]
pub struct HostView {
    /// Whether the agent's heartbeat is fresh.
    pub connected: bool,
    /// Why the host's status is invalid. Nothing is known of such a host, and it does not count as
    /// connected.
    pub unreadable: Option<String>,
    /// The `PveCluster` that manages this host.
    pub claim: Claim,
    /// `PveHost.spec.paused`: the agent changes nothing on this host.
    pub paused: bool,
    /// `PveHost.spec.role` is `Witness`.
    pub witness: bool,
    /// The machine's host name up to the first dot.
    pub hostname: String,
    /// /etc/machine-id.
    pub machine_id: Option<String>,
    /// The public key to which secrets for this host are encrypted (age recipient).
    pub sealing_key: Option<String>,
    /// The host's authkey, or `None` if there is none or the agent has not reported it.
    pub authkey: Option<KeyView>,
    /// The addresses of the machine's network interfaces, with their prefix lengths.
    pub addresses: BTreeSet<IpNet>,
    /// The same addresses, by interface.
    pub cards: BTreeMap<String, BTreeSet<IpNet>>,
    /// Whether `guests`, `references`, `node_settings` and `shared_storages` are known. Read them
    /// with [`Self::inventory`].
    pub inventory_state: InventoryState,
    /// IDs of the guests configured on this machine.
    pub guests: BTreeSet<u32>,
    /// Entries in /etc/pve that name this machine's node.
    pub references: BTreeSet<Reference>,
    /// SDN settings, resource mappings and cron jobs that name this machine's node.
    pub node_settings: BTreeSet<NodeSetting>,
    /// The directories in /etc/pve/nodes that do not match the nodelist.
    pub node_directories: NodeDirectories,
    /// `/etc/pve/corosync.conf`.
    pub pmxcfs_file: Option<FileView>,
    /// `/etc/corosync/corosync.conf`.
    pub disk_file: Option<FileView>,
    /// The file that corosync runs. Only set if /etc/pve has had another file, or none, for some
    /// time.
    pub running_file: Option<FileView>,
    /// `/etc/pve/datacenter.cfg`, if known.
    pub datacenter: Option<DatacenterView>,
    /// `totem.config_version` of the running daemon, or `None` if corosync is not running.
    pub running_version: Option<ConfigVersion>,
    /// Why corosync is not running, if the agent knows.
    pub idle: Option<String>,
    /// The values of [`values_at_start`](crate::conf::values_at_start) that the daemon was started
    /// with, and [`WAIT_FOR_ALL`] if it was set. A missing key is unknown.
    pub started_with: BTreeMap<String, String>,
    /// /etc/pve is mounted and writable.
    pub pmxcfs_writable: bool,
    /// This host is in the quorate partition. False while corosync is not running.
    pub quorate: bool,
    /// Ring ID of the current membership. Hosts with the same ring ID have the same membership.
    pub ring: Option<String>,
    /// Node IDs in the current membership. Empty while corosync is not running.
    pub members: BTreeSet<NodeId>,
    /// The links to other members that are configured and not connected, as this host sees them.
    pub link_faults: BTreeSet<(LinkNumber, NodeId)>,
    /// The links to other members that are connected, but lose more packets than their limit.
    pub lossy_links: BTreeSet<(LinkNumber, NodeId)>,
    /// Keys that have differed for some time between /etc/pve, the local disk and the daemon.
    pub drift: Vec<HostDrift>,
    pub ha: HaState,
    /// The host's `ha-manager` supports `disarm-ha`.
    pub can_disarm: bool,
    /// The records of removed nodes (tombstones) in the state file of this host's agent.
    pub tombstones: BTreeSet<Tombstone>,
    /// The last stage that this host worked on.
    pub applied: Option<AppliedStage>,
    /// An administrator's declaration that the machine is powered off, unless it has expired.
    pub absence: Option<Absence>,
    /// The properties that decide whether the machine can join, such as versions and clock offset.
    pub fitness: Fitness,
    /// The storages that this machine shares with another node, according to its storage.cfg.
    pub shared_storages: BTreeSet<String>,
    /// The names of the host's network storages, by server address.
    pub storage_servers: BTreeMap<IpAddr, String>,
    /// The host's QDevice state.
    pub device: DeviceView,
    /// `PveHost.spec.afterRemoval` is `LiveAlone`. Otherwise the host archives its cluster files
    /// after its removal.
    pub lives_alone: bool,
    /// The storages that the administrator allows the host to keep sharing after it becomes
    /// standalone.
    pub may_share: BTreeSet<String>,
    /// Whether the host is to join with its guests, and what that depends on.
    pub import: ImportView,
    /// What the agent has found and tested on its own host.
    pub health: HostHealth,
    /// What the host's /etc/pve defines, and which losses the administrator accepts. `None` in a plan
    /// from files that do not have it.
    pub catalog: Option<HostCatalog>,
    /// The host's network configuration, if it allows edits of it.
    pub settings: Option<Settings>,
}

/// The `PveCluster` that manages a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Claim {
    /// No `PveCluster` manages the host.
    Free,
    /// The `PveCluster` being reconciled manages it.
    Ours,
    /// Another `PveCluster`, with this name, manages it.
    Other(String),
}

/// The authkey on a host's disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyView {
    /// Identifies the key.
    pub fingerprint: Fingerprint,
    /// The key's rotation counter as this host has recorded it. 0 if the key was never rotated on
    /// it.
    pub generation: u32,
}

/// One copy of a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileView {
    /// `config_version` as corosync reads it, or `None` if it is missing or not a number.
    pub version: Option<ConfigVersion>,
    /// SHA-256 of the file.
    pub digest: Digest,
    /// The contents, if the host reported them or a change contains them.
    pub text: Option<String>,
}

/// How far a host got with the last stage that it worked on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AppliedStage {
    pub change: ChangeNumber,
    /// Digest of the change's plan. After a restore of the API server, another plan may have the
    /// same number.
    pub digest: Digest,
    /// The stage, counted from 1.
    pub stage: u32,
    /// The stage's result on this host.
    pub result: StageResult,
    /// Details of the result. May be empty.
    pub message: String,
    /// The host has refused the stage because a network path or an address is unusable.
    pub unusable_path: bool,
}

impl ObservedCluster {
    /// Whether a host lacks quorum only because its corosync-qdevice was never started. Each node
    /// counts the QDevice's votes through its own daemon, so others in its ring can be quorate.
    pub fn needs_qdevice_start(&self, view: &HostView) -> bool {
        let has_votes = |other: &HostView| {
            other.connected && other.quorate && other.device.casts && other.ring == view.ring
        };
        !view.quorate
            && !view.device.enabled
            && view.device.has_certificate()
            && self.hosts.values().any(has_votes)
    }

    /// The records of removed nodes (tombstones) from all hosts.
    pub fn tombstones(&self) -> impl Iterator<Item = &Tombstone> {
        self.hosts.values().flat_map(|host| &host.tombstones)
    }

    /// /etc/pve/corosync.conf, as a quorate host has it.
    pub fn file_in_force(&self) -> Option<&FileView> {
        let mut quorate = self.current().filter(|(_, host)| host.quorate);
        quorate.find_map(|(_, host)| host.pmxcfs_file.as_ref())
    }

    /// The TCP port at which the nodes reach QNetd, even if they have no quorum.
    pub fn qnetd_port(&self) -> u16 {
        let on_disks = self.current().filter_map(|(_, host)| host.disk_file.as_ref());
        let mut files = self.file_in_force().into_iter().chain(on_disks);
        let text = files.find_map(|file| file.text.as_ref());
        text.map_or(QNETD_PORT, |text| Document::parse(text.as_bytes()).qnetd_port())
    }

    /// The highest `config_version` that was seen or reserved. The next configuration uses a higher
    /// one, because a version must never be reused.
    pub fn highest_version(&self) -> ConfigVersion {
        let of_host = |host: &HostView| {
            let files =
                host.pmxcfs_file.iter().chain(&host.disk_file).filter_map(|file| file.version);
            // pmxcfs also finds a version in a file that corosync cannot parse.
            let rejected = host.pmxcfs_file.iter().chain(&host.disk_file);
            let rejected = rejected
                .filter(|_| host.running_file.is_some())
                .filter_map(|file| first_version_for_pmxcfs(file.text.as_deref()?.as_bytes()));
            files.chain(rejected).chain(host.running_version).max()
        };
        let seen = self.hosts.values().filter_map(of_host).max().unwrap_or_default();
        seen.max(self.reserved_version)
    }
}

impl HostView {
    /// The address of the host's name, with the prefix length of its interface.
    pub fn name_address(&self) -> Option<IpNet> {
        let own = |ip: &IpAddr| self.addresses.iter().find(|net| net.addr() == *ip).copied();
        match self.settings.as_ref().and_then(|it| it.name_address) {
            Some(address) => own(&address),
            None => self.fitness.name_addresses.iter().flatten().find_map(own),
        }
    }

    /// The name of the interface that has this address.
    pub(crate) fn interface_of(&self, address: IpAddr) -> Option<&String> {
        let mut cards = self.cards.iter();
        cards.find(|(_, nets)| nets.iter().any(|net| net.addr() == address)).map(|(name, _)| name)
    }

    /// The management addresses that the host has during a move. The one in use comes first.
    pub(crate) fn moving(&self) -> &[IpAddr] {
        self.settings.as_ref().map_or(&[], |it| &it.moving)
    }

    /// Whether /etc/pve is the one that a quorum of the nodes writes to.
    pub(crate) fn has_the_clusters_files(&self) -> bool {
        self.quorate && self.pmxcfs_writable && !self.health.is_quorum_forced()
    }

    /// The host's guests, storages and other entries in /etc/pve, or `None` if they are unknown.
    pub const fn inventory(&self) -> Option<Inventory<'_>> {
        match self.inventory_state {
            InventoryState::Read => Some(Inventory {
                guests: &self.guests,
                references: &self.references,
                node_settings: &self.node_settings,
                shared_storages: &self.shared_storages,
            }),
            InventoryState::NotMounted | InventoryState::Unreadable => None,
        }
    }

    /// The administrator's reason, if this machine is declared dead.
    pub fn declared_dead(&self) -> Option<&str> {
        self.absence
            .as_ref()
            .filter(|absence| absence.is_dead)
            .map(|absence| absence.because.as_str())
    }

    /// Where guests run, as far as the operator knows. The reports list no processes, so only a dead
    /// machine is known to run none.
    pub(crate) fn whereabouts(&self) -> Whereabouts {
        let is_off = self.declared_dead().is_some() && !self.connected;
        let mut whereabouts = Whereabouts::default();
        whereabouts.running.insert(self.hostname.clone(), is_off.then(BTreeSet::new));
        whereabouts
    }

    /// The administrator's reason, if this machine is declared temporarily off (away).
    pub fn declared_away(&self) -> Option<&str> {
        self.absence
            .as_ref()
            .filter(|absence| !absence.is_dead)
            .map(|absence| absence.because.as_str())
    }

    /// Whether corosync is known to have started with `wait_for_all`, which no reload turns off.
    pub fn started_with_wait_for_all(&self) -> bool {
        self.started_with.get(WAIT_FOR_ALL).is_some_and(|value| value != "0")
    }

    /// Whether the host has no corosync.conf and no running corosync.
    pub fn is_empty(&self) -> bool {
        self.unreadable.is_none()
            && self.pmxcfs_file.is_none()
            && self.disk_file.is_none()
            && self.running_version.is_none()
    }

    /// Whether the reported guests and settings are those of a standalone database. A listed node
    /// that never started has one, and its removal leaves that database alone.
    pub fn has_own_database(&self) -> bool {
        self.is_empty() && self.declared_dead().is_none()
    }

    /// The file that corosync runs, if it is known.
    pub fn loaded_file(&self) -> Option<&FileView> {
        let file = self.running_file.as_ref().or(self.pmxcfs_file.as_ref())?;
        (file.version.is_some() && file.version == self.running_version).then_some(file)
    }

    /// An address that the host's own name resolves to and that none of its interfaces has.
    pub fn foreign_name_address(&self) -> Option<IpAddr> {
        let resolved = self.fitness.name_addresses.as_ref()?;
        let own: Vec<_> = self.addresses.iter().map(IpNet::addr).collect();
        crate::situation::join_requirements::foreign_address(resolved, &own)
    }

    /// The host's addresses inside a network.
    pub fn addresses_in(&self, network: &IpNet) -> impl Iterator<Item = IpAddr> {
        self.addresses.iter().map(IpNet::addr).filter(|address| network.contains(address))
    }
}

impl From<&ConfText> for FileView {
    fn from(conf: &ConfText) -> Self {
        Self { version: Some(conf.version), digest: conf.digest, text: Some(conf.text.clone()) }
    }
}

impl WitnessView {
    /// Whether a host's corosync-qdevice is connected to this witness.
    pub fn hears(&self, host: &HostView) -> bool {
        self.connected && host.addresses.iter().any(|net| self.voters.contains(&net.addr()))
    }
}
