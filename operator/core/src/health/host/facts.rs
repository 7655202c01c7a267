//! The input of a host's own checks. `None` and an empty list mean that a fact is unknown or was
//! not needed, and never cause a finding.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use crate::conf::{Config, Node};
use crate::health::evidence::ServerLogs;
use crate::health::last_boot::LastBoot;
use crate::health::trials;
use crate::ids::{LinkNumber, NodeId, NodeName};
use crate::net::host_files::MissingCard;
use crate::node::conf_file::ConfFile;
use crate::node::ledger::Ledger;
use crate::node::state::{HostState, InterfaceAddress};
use crate::pve::guest_needs::NamedNodes;
use crate::pve::ha::Unreached;
use crate::pve::history::HistoryReport;
use crate::pve::history::loss::LossDetails;
use crate::pve::outside_copy::inventory::HoldReport;
use crate::pve::outside_copy::old_machines::Sightings;
use crate::reason::Means;
use crate::reason::code::Code;
use crate::situation::host_health::PathTest;
use crate::situation::problem::{Problem, Subject};

/// Everything that one host knows about itself.
#[derive(Debug, Clone, Copy)]
pub struct HostFacts<'a> {
    /// The last observation.
    pub state: &'a HostState,
    /// What is read only for these checks.
    pub inspection: &'a Inspection,
    /// The agent's persistent state.
    pub ledger: &'a Ledger,
    /// The tests of the paths to other nodes.
    pub tests: &'a BTreeMap<(LinkNumber, NodeId), PathTest>,
    /// corosync has not answered for some time.
    pub corosync_hangs: bool,
    /// /etc/pve has not answered for some time.
    pub pmxcfs_hangs: bool,
    /// The name of the `PveHost`, and the host name of another machine that writes its status.
    pub twin: Option<(&'a str, &'a str)>,
    /// What the history of /etc/pve has found.
    pub history: Option<&'a HistoryReport>,
    /// What it knows about the causes of its lost writes.
    pub loss_details: Option<&'a LossDetails>,
    /// Those of [`Inspection::stray_guests`] that another node runs too, each with that node.
    pub running_elsewhere: Option<&'a BTreeMap<u32, String>>,
    /// What the trials have shown. `None` on a host that cannot run them.
    pub trials: Option<&'a trials::Report>,
    /// What the other nodes have logged about the trials that fail.
    pub server_logs: Option<&'a ServerLogs>,
    /// What the host has noticed at its own end of the paths on which nothing answers.
    pub link_evidence: Option<&'a BTreeMap<(LinkNumber, NodeId), String>>,
    /// How the previous boot ended.
    pub last_boot: Option<&'a LastBoot>,
    /// What a release of the held guests would start, and what stands in its way here.
    pub hold: Option<&'a HoldReport>,
    /// The machines from before a rebuild.
    pub sightings: Option<&'a Sightings>,
    /// The nodes that the jobs, storages and HA rules name.
    pub named_nodes: Option<&'a NamedNodes>,
}

impl<'a> HostFacts<'a> {
    /// The facts of a host on which nothing hangs.
    pub const fn new(
        state: &'a HostState,
        inspection: &'a Inspection,
        ledger: &'a Ledger,
        tests: &'a BTreeMap<(LinkNumber, NodeId), PathTest>,
    ) -> Self {
        let corosync_hangs = false;
        let pmxcfs_hangs = false;
        Self {
            state,
            inspection,
            ledger,
            tests,
            corosync_hangs,
            pmxcfs_hangs,
            twin: None,
            history: None,
            loss_details: None,
            running_elsewhere: None,
            trials: None,
            server_logs: None,
            link_evidence: None,
            last_boot: None,
            hold: None,
            sightings: None,
            named_nodes: None,
        }
    }

    /// The configuration that corosync starts with.
    pub(super) fn config(&self) -> Option<&'a Config> {
        self.state.disk_conf.as_ref().and_then(ConfFile::config)
    }

    /// This host's entry in the nodelist. A renamed host is found by its address.
    pub fn node(&self) -> Option<&'a Node> {
        let nodes = &self.config()?.nodes;
        let is_own = |text: &String| text.parse().is_ok_and(|ip| self.interface_of(ip).is_some());
        let named = nodes.iter().find(|node| node.name.as_str() == self.state.hostname);
        named.or_else(|| nodes.iter().find(|node| node.addresses.values().any(is_own)))
    }

    /// The new value of [`Ledger::own_addresses`]. `None` unless the host has the address of each link.
    pub fn addresses_to_remember(&self) -> Option<BTreeSet<IpAddr>> {
        for listed in self.node()?.addresses.values() {
            self.interface_of(self.resolve(listed)?)?;
        }
        Some(self.state.addresses.iter().filter_map(InterfaceAddress::ip).collect())
    }

    /// The address that a value of `ringX_addr` stands for.
    pub(super) fn resolve(&self, listed: &str) -> Option<IpAddr> {
        listed.parse().ok().or_else(|| self.inspection.resolved.get(listed)?.first().copied())
    }

    pub(super) fn name(&self) -> &'a str {
        self.node().map_or(&self.state.hostname, |node| node.name.as_str())
    }

    pub(super) fn interface_of(&self, ip: IpAddr) -> Option<&'a InterfaceAddress> {
        self.state.addresses.iter().find(|address| address.ip() == Some(ip))
    }

    pub(super) fn problem(&self, code: Code, headline: String) -> Problem {
        Problem::new(code, Subject::node(self.name()), headline)
    }

    /// A command on this host.
    pub(super) fn shell(&self, command: &str) -> Means {
        Means::Shell { command: command.to_owned(), nodes: vec![self.name().to_owned()] }
    }

    /// Whether the files in /etc/pve are the cluster's current ones.
    pub const fn has_current_files(&self) -> bool {
        let Inspection { has_left_group, is_in_local_mode, .. } = self.inspection;
        self.state.writable && !self.pmxcfs_hangs && !*has_left_group && !*is_in_local_mode
    }
}

/// The facts that no decision about a change needs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts about one host")]
pub struct Inspection {
    /// The interfaces that have an address, by name.
    pub interfaces: BTreeMap<String, Interface>,
    /// The link addresses whose network cards are in /etc/network/interfaces, and not in the kernel.
    pub missing_cards: BTreeMap<IpAddr, MissingCard>,
    /// The MAC addresses of other machines that use one of the node's link addresses.
    pub duplicates: BTreeMap<IpAddr, String>,
    /// The IPv6 addresses that the kernel does not use, because it has found them on another machine.
    pub rejected_addresses: BTreeSet<IpAddr>,
    /// While a link is down: the kernel's routes to the other nodes in the host's own subnets.
    pub routes: BTreeMap<IpAddr, Route>,
    /// The links whose packets from all tested nodes arrive on another interface than the one with the
    /// link's address, each with that interface.
    pub stray_arrivals: BTreeMap<LinkNumber, String>,
    /// What the host's own name and the names in `ringX_addr` resolve to.
    pub resolved: BTreeMap<String, BTreeSet<IpAddr>>,
    /// The old and the new name of the last rename that the host has begun and not finished.
    pub renaming: Option<[NodeName; 2]>,
    /// corosync's unit, if corosync does not run.
    pub corosync_unit: Option<UnitState>,
    /// corosync's reason to refuse the file on disk, if it does not run that file.
    pub config_refusal: Option<String>,
    /// corosync has kept retransmitting messages.
    pub retransmits: bool,
    /// The unit pve-cluster, if /etc/pve is not mounted.
    pub pmxcfs_unit: Option<UnitState>,
    /// The directory /etc/pve has files, although nothing is mounted on it.
    pub has_files_below_mount: bool,
    /// The host has quorum, but its pmxcfs is not in the process group that replicates the database.
    pub has_left_group: bool,
    /// pmxcfs was started with `-l`, although its database has a corosync.conf.
    pub is_in_local_mode: bool,
    /// pmxcfs runs, and the write-ahead log of its database no longer exists.
    pub is_log_deleted: bool,
    /// /etc/corosync/authkey may exist, but cannot be read.
    pub is_authkey_unreadable: bool,
    /// Why this host's last attempt at the outside copy has failed.
    pub copy_failure: Option<String>,
    /// Why this host's last rehearsal of a restore has failed.
    pub rehearsal_failure: Option<String>,
    /// Why the copies that this host writes would be lost together with the cluster.
    pub copy_weakness: Option<String>,
    /// The paths of the recovery sheets in root's home directory.
    pub sheets: BTreeSet<String>,
    /// A copy was restored, and the administrator has not yet let the guests start.
    pub are_guests_held: bool,
    /// The file system of config.db.
    pub disk: Option<DiskSpace>,
    /// That file system is mounted read-only.
    pub is_disk_read_only: bool,
    /// The host's mounts are unreadable, so that file system may be read-only.
    pub is_mount_unknown: bool,
    /// corosync keeps its state on that file system too.
    pub is_disk_shared: bool,
    /// The programs that would not start.
    pub program_faults: BTreeMap<Program, ProgramFault>,
    /// The units of [`Self::stopped_daemons`], and those of an sshd or a corosync-qdevice that
    /// does not work.
    pub ended_daemons: BTreeMap<String, UnitState>,
    /// This node's address in /etc/pve/.members.
    pub announced_address: Option<IpAddr>,
    /// The SSH keys and certificates.
    pub trust: Option<TrustFiles>,
    /// The units of Proxmox VE that are enabled, and neither run nor wait for their start.
    pub stopped_daemons: Vec<String>,
    /// The units of Proxmox VE that are installed, and neither enabled nor running.
    pub disabled_daemons: Vec<String>,
    /// The guests with `onboot: 1`, if their start at boot has failed as a whole.
    pub unstarted_guests: Vec<u32>,
    /// The guests that run here although this node lacks their configuration, each with the node that
    /// has it. A guest that migrates is not among them.
    pub stray_guests: BTreeMap<u32, Option<String>>,
    /// The HA resources that are not in their requested state.
    pub unreached_resources: Vec<Unreached>,
    /// What those two would need, and could not be read.
    pub unreadable: BTreeSet<Unreadable>,
    /// HA's status is unreadable, or this node's LRM has stopped writing its own.
    pub is_ha_stalled: bool,
    /// The load average and the number of cores, if the host has far more work than cores.
    pub overload: Option<(u32, u32)>,
    /// The running kernel and the one that would boot, if they differ.
    pub kernels: Option<(String, String)>,
    /// pvestatd runs, but has not published its task list for several of its rounds.
    pub is_status_stuck: bool,
    /// While the host misses other nodes: when its newest guest configurations were written.
    pub newest_guests: Option<BTreeMap<u32, i64>>,
    /// The host's clock, in seconds since 1970.
    pub now_secs: i64,
}

/// A source of the checks on guests that answers with an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Unreadable {
    /// The guests that run on this host.
    Processes,
    /// The node of each guest's configuration.
    GuestList,
    /// The states that HA is asked for.
    HaResources,
}

/// A network interface with what lies below it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Interface {
    /// It is switched on.
    pub is_up: bool,
    /// At least one of its cards has a signal.
    pub has_carrier: bool,
    /// The largest packet in bytes.
    pub mtu: u32,
    /// It is a bridge, or a VLAN of one, without a port other than those of guests.
    pub lacks_port: bool,
    /// The network cards that carry its traffic.
    pub cards: BTreeSet<String>,
    /// The bond between the interface and its cards.
    pub bond: Option<Bond>,
    /// The cards of that bond that have no signal.
    pub failed_cards: BTreeSet<String>,
    /// All interfaces below it, down to its cards.
    pub below: BTreeSet<String>,
    pub vlan_parent: Option<String>,
    /// The bridge or bond that it is a port of.
    pub master: Option<String>,
}

/// The way that the kernel chooses to an address.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Route {
    /// The interface through which the packets leave.
    pub interface: String,
    /// The routing table, if a policy rule has chosen another than the main one.
    pub table: Option<u32>,
}

/// The settings of a bond.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Bond {
    /// Its interface.
    pub name: String,
    /// Its mode, such as `802.3ad`.
    pub mode: String,
    /// Its LACP rate is `slow`.
    pub is_lacp_slow: bool,
}

/// A systemd unit whose daemon does not work.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UnitState {
    pub is_masked: bool,
    /// How its last run ended, such as `was killed by signal 9`. `None` after a normal stop.
    pub failure: Option<String>,
    /// The last log lines of that run, if it failed.
    pub log: Vec<String>,
    /// The failed units that it needs, by name.
    pub failed_needs: BTreeMap<String, Self>,
}

/// The program of a daemon that a cluster needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Program {
    Corosync,
    Pmxcfs,
    Sshd,
    Qdevice,
}

impl Program {
    /// The name of its file.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Corosync => "corosync",
            Self::Pmxcfs => "pmxcfs",
            Self::Sshd => "sshd",
            Self::Qdevice => "corosync-qdevice",
        }
    }

    /// The name of its unit.
    pub const fn unit(self) -> &'static str {
        match self {
            Self::Corosync => "corosync",
            Self::Pmxcfs => "pve-cluster",
            Self::Sshd => "ssh",
            Self::Qdevice => "corosync-qdevice",
        }
    }

    pub(super) const fn package(self) -> &'static str {
        match self {
            Self::Corosync | Self::Pmxcfs | Self::Qdevice => self.unit(),
            Self::Sshd => "openssh-server",
        }
    }
}

/// Why a program would not start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProgramFault {
    Missing,
    /// With its path.
    NotExecutable(String),
    /// With the name of the library.
    LacksLibrary(String),
}

impl TrustFiles {
    /// The authority that has issued pve-ssl.pem, if that is neither the cluster's nor one that
    /// `pvecm ca rotate` has replaced.
    pub fn foreign_issuer(&self) -> Option<&str> {
        let NodeCertificates { authority, node, .. } = self.certificates.as_ref()?;
        let issuer = &node.as_ref()?.issuer;
        let is_of_proxmox = ["CN=Proxmox Virtual Environment", "O=PVE Cluster Manager CA"]
            .iter()
            .all(|part| issuer.split(',').any(|it| it == *part));
        (*issuer != authority.as_ref()?.subject && !is_of_proxmox).then_some(issuer)
    }
}

impl UnitState {
    /// Whether pmxcfs has logged that `SQLite` or its own checks reject config.db.
    pub fn cannot_open_database(&self) -> bool {
        self.log.iter().any(|line| line.contains("unable to open database"))
    }
}

/// The size of a file system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DiskSpace {
    /// Its size in bytes.
    pub size: u64,
    /// The bytes that root can still write. 0 if there is no free inode.
    pub free: u64,
}

/// The files by which the nodes trust each other.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TrustFiles {
    /// The public RSA host key.
    pub host_key: Option<String>,
    /// This node's `ssh_known_hosts` in /etc/pve, which pve-cluster has since 8.0.6.
    pub known_hosts: Option<String>,
    /// Root's public key.
    pub root_key: Option<String>,
    /// `/etc/pve/priv/authorized_keys`.
    pub cluster_keys: String,
    /// Root's `authorized_keys`.
    pub accepted_keys: String,
    /// The certificates, on a host that has Proxmox VE's tools.
    pub certificates: Option<NodeCertificates>,
    /// For how many seconds each certificate of the node was issued, by the name of its file.
    pub lifetimes: BTreeMap<String, i64>,
    /// The cluster's certificate authority has no extension `keyUsage`.
    pub lacks_key_usage: bool,
}

/// The certificates of a node. One that is missing or damaged is `None`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NodeCertificates {
    /// pve-root-ca.pem.
    pub authority: Option<Certificate>,
    /// pve-ssl.pem, if its key exists too.
    pub node: Option<Certificate>,
    /// pveproxy-ssl.pem, which the web interface prefers.
    pub custom: Option<Certificate>,
}

/// The parts of a certificate that are checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Certificate {
    pub subject: String,
    /// The subject of the certificate that signed it.
    pub issuer: String,
    /// Its end in seconds since 1970.
    pub expires_secs: i64,
    /// The date of its end.
    pub expires_on: String,
}
