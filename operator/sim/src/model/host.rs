//! The persistent and volatile state of one host.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use pvecm_agent::ports::DiskFile;
use pvecm_core::node::boot_check::{Held, Idle, Said};
use pvecm_core::protocol::Attempt;
use pvecm_core::pve::guest_import::files::ImportFiles;
use pvecm_core::rollout::maintenance::orders::{Order, OrderResult};

use super::agents::AgentProcess;
use super::corosync::Daemon;
use super::pmxcfs::Db;
use super::stall::Stall;
use super::{HaDaemons, QdeviceFiles, Qnetd};
use crate::invariants::stages::StageKey;
use crate::workload::absence::Declaration;

/// The mode of pmxcfs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// Not running.
    Down,
    /// Local mode, which is always writable.
    Local,
    /// Cluster mode, which is writable only with quorum.
    Cluster,
}

/// The part of a host that only host edits use.
#[derive(Debug, Default)]
pub struct Settings {
    /// Whether it allows them. Only then does it have the files.
    pub allows_edits: bool,
    /// The files by path, without /etc/hosts.
    pub files: BTreeMap<String, String>,
    /// The interface of a network `n`, if it is not `ethn`.
    pub interfaces: BTreeMap<u8, String>,
    /// The default route.
    pub gateway: Option<IpAddr>,
    /// The name that the spec gives it in place of its first one.
    pub new_name: Option<String>,
    /// The names that its DNS server knows.
    pub dns: BTreeMap<String, IpAddr>,
}

/// A simulated host.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent fault flags")]
pub struct Host {
    /// The name of its `PveHost`: `n1`, `n2` ...
    pub name: String,
    /// Its host name, which is the same until it is renamed.
    pub hostname: String,
    /// Its network configuration.
    pub settings: Settings,
    /// Whether it has power.
    pub up: bool,
    /// Whether the administrator keeps it powered off.
    pub off: bool,
    /// The administrator's declaration that it is away or dead.
    pub declaration: Option<Declaration>,
    /// The time at which its last declaration as dead ended.
    pub dead_until: u64,
    /// Whether it has got a new disk while it was a member.
    pub is_reinstalled: bool,
    /// The number of boots.
    pub boot: u64,
    /// The process ID of the running boot check.
    pub boot_check: Option<u64>,
    /// The answers that the boot check received about this host's membership. They are kept across
    /// boots while corosync is blocked.
    pub boot_answers: Vec<Said>,
    /// The corosync.conf with which the boot check has blocked corosync's start, and the reason.
    pub held: Option<(Vec<u8>, Held)>,
    /// The reason why its corosync exited on its own.
    pub exit_reason: Option<Idle>,
    /// Addresses by network.
    pub addresses: BTreeMap<u8, String>,
    /// /etc/corosync.
    pub disk: BTreeMap<DiskFile, Vec<u8>>,
    /// While the host has no quorum: the agent's process ID, and since when that agent has run
    /// without quorum.
    pub alone: Option<(u64, u64)>,
    /// Whether the corosync.conf on its disk was edited manually.
    pub edited: bool,
    /// The agent's ledger.
    pub ledger: Option<Vec<u8>>,
    /// The name of the agent's history of /etc/pve, and the connection that keeps it in memory.
    pub history: Option<(String, rusqlite::Connection)>,
    /// The agent's notes in /run.
    pub notes: BTreeMap<pvecm_agent::ports::Note, Vec<u8>>,
    /// The orders that its agent has started since the boot.
    pub orders: Vec<(Order, OrderResult)>,
    /// Whether an order has rebooted it, and it has not booted yet.
    pub is_down_by_order: bool,
    /// The running corosync.
    pub daemon: Option<Daemon>,
    /// The mode of pmxcfs.
    pub mode: Mode,
    /// The agent runs `pmxcfs -l` in place of the service.
    pub runs_local_pmxcfs: bool,
    /// The systemd job that is about to start pmxcfs again. Stopping the unit cancels it.
    pub pmxcfs_restart: Option<u64>,
    /// The LRM and the CRM.
    pub ha: HaDaemons,
    /// The certificates of corosync-qdevice, and whether it is enabled.
    pub qdevice_files: QdeviceFiles,
    /// QNetd, if this host is the witness.
    pub qnetd: Option<Qnetd>,
    /// Whether /etc/pve rejects writes despite quorum.
    pub read_only: bool,
    /// Whether writes to /etc/pve take seconds.
    pub slow: bool,
    /// Whether other hosts' writes to /etc/pve arrive late.
    pub lags: bool,
    /// The number of writes that have yet to arrive.
    pub behind: u32,
    /// Its stuck daemons.
    pub stall: Stall,
    /// The ring with which pmxcfs last synchronised.
    pub synchronised: u64,
    /// pmxcfs's database.
    pub db: Db,
    /// The guests that run on it.
    pub running_guests: BTreeSet<u32>,
    /// Whether it must keep a guest when it becomes standalone.
    pub keeps_guest: bool,
    /// Whether the administrator allows it to keep the shared storage.
    pub may_share: bool,
    /// The backup of its pmxcfs database, and the attempt at a stage that made it.
    pub aside: Option<(Attempt, Db)>,
    /// The files that its agent has staged for an import.
    pub staged: ImportFiles,
    /// The files that it has staged by name.
    pub staged_named: BTreeMap<String, Vec<u8>>,
    /// The process ID of the agent that holds /var/lock/pvecm.lock.
    pub local_lock: Option<u64>,
    /// The inode of the /etc/pve lock that its agent last took, as recorded on disk.
    pub noted_lock: Option<u64>,
    /// Whether its agent has a rename in the kernel. A killed process does not exit before the
    /// rename completes (facts/pve.md 3.4), and systemd starts no successor until then.
    pub renames: bool,
    /// The running agent.
    pub agent: Option<AgentProcess>,
    /// Whether the agent is cut off from the API server.
    pub api_cut: bool,
    /// The time of its last heartbeat.
    pub last_heartbeat: u64,
    /// The time since which its heartbeats have arrived without a long gap.
    pub connected_since: u64,
    /// The stage that its agent reports as in progress, and since when.
    pub works: Option<(StageKey, u64)>,
}

impl Host {
    /// Creates a running standalone host.
    pub fn new(at: usize, networks: u8) -> Self {
        let address_on = |network: u8| (network, format!("10.0.{network}.{}", at + 1));
        Self {
            name: format!("n{}", at + 1),
            hostname: format!("n{}", at + 1),
            settings: Settings::default(),
            up: true,
            off: false,
            declaration: None,
            dead_until: 0,
            is_reinstalled: false,
            boot: 1,
            boot_check: None,
            boot_answers: Vec::new(),
            held: None,
            exit_reason: None,
            addresses: (0..networks).map(address_on).collect(),
            disk: BTreeMap::new(),
            alone: None,
            edited: false,
            ledger: None,
            history: None,
            notes: BTreeMap::new(),
            orders: Vec::new(),
            is_down_by_order: false,
            daemon: None,
            mode: Mode::Local,
            runs_local_pmxcfs: false,
            pmxcfs_restart: None,
            ha: HaDaemons::default(),
            qdevice_files: QdeviceFiles::default(),
            qnetd: None,
            read_only: false,
            slow: false,
            lags: false,
            behind: 0,
            stall: Stall::default(),
            synchronised: 0,
            // A standalone host has its own database, with its own guests.
            db: Db { version: 3, ..Db::default() },
            running_guests: BTreeSet::new(),
            keeps_guest: false,
            may_share: false,
            aside: None,
            staged: ImportFiles::new(),
            staged_named: BTreeMap::new(),
            local_lock: None,
            noted_lock: None,
            renames: false,
            agent: None,
            api_cut: false,
            last_heartbeat: 0,
            connected_since: 0,
            works: None,
        }
    }

    /// Whether a node of this name is this host, before or after its rename.
    pub fn is_node(&self, name: &str) -> bool {
        self.name == name || self.settings.new_name.as_deref() == Some(name)
    }

    /// The network of one of this host's addresses.
    pub fn network_of(&self, address: &str) -> Option<u8> {
        self.addresses.iter().find(|(_, own)| own.as_str() == address).map(|(network, _)| *network)
    }

    /// The address of a name in its /etc/hosts, or else in DNS. Only runs that change addresses have that file.
    pub fn resolve(&self, name: &str) -> Option<IpAddr> {
        let text = std::str::from_utf8(self.disk.get(&DiskFile::Hosts)?).ok()?;
        let listed = text.lines().find_map(|line| {
            let (address, names) = line.split_once(' ')?;
            names.split(' ').any(|known| known == name).then(|| address.parse().ok())?
        });
        listed.or_else(|| self.settings.dns.get(name).copied())
    }

    /// pmxcfs does not start otherwise. Only a host edit can break that.
    pub fn resolves_itself(&self) -> bool {
        !self.settings.allows_edits || self.resolve(&self.hostname).is_some()
    }

    /// Whether the boot check blocks corosync's start. A different corosync.conf on disk lifts the
    /// block.
    pub fn is_blocked(&self) -> bool {
        let disk = self.disk.get(&DiskFile::Conf);
        self.held.as_ref().is_some_and(|(file, _)| disk == Some(file))
    }

    /// Whether the administrator has declared this host dead.
    pub fn is_declared_dead(&self) -> bool {
        self.declaration.is_some_and(|declaration| declaration.dead)
    }

    /// Whether corosync reports this host as quorate.
    pub fn quorate(&self) -> bool {
        self.daemon.as_ref().is_some_and(|daemon| daemon.quorate)
    }

    /// Whether corosync runs a file that does not list this host.
    pub fn runs_without_itself(&self) -> bool {
        let own = self.daemon.as_ref().and_then(|daemon| Some((daemon.config()?, daemon.id)));
        own.is_some_and(|(config, id)| config.node(id).is_none())
    }

    /// Whether /etc/pve accepts writes now.
    pub fn writable(&self) -> bool {
        match self.mode {
            Mode::Down => false,
            Mode::Local => true,
            Mode::Cluster => {
                let level = |daemon: &Daemon| daemon.quorate && daemon.ring == self.synchronised;
                !self.read_only && self.daemon.as_ref().is_some_and(level)
            }
        }
    }
}
