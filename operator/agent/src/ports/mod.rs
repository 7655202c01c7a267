//! The traits through which the agent accesses its host. [`crate::adapters`] has the real
//! implementations, and the simulation and the tests have their own.
//!
//! Calls are short and blocking. Slow ones return a future instead. The real implementations block
//! inside it on the job's thread ([`Workers`]), while the simulation runs other events meanwhile.

mod host;
mod qdevice;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::SystemTime;

use futures::future::BoxFuture;
use pvecm_core::boot_check::Idle;
use pvecm_core::change::Tombstone;
use pvecm_core::conf::{TRANSPORT, Transport};
use pvecm_core::ha::HaFiles;
use pvecm_core::ids::{ConfigVersion, Digest, LinkNumber, NodeId, NodeName};
use pvecm_core::link_quality::{Measured, Pings};
use pvecm_core::node_settings::SettingKind;
use pvecm_core::protocol::Attempt;
use pvecm_core::references::ReferenceKind;
use pvecm_core::root_keys::RootKey;

pub use host::Host;
pub use pvecm_core::node::ledger::{Arrival, BootTime};
pub use qdevice::{
    Certificates, DeviceState, InstalledCertificates, QnetdClients, QnetdServer, RequestFor,
    StoredCertificate,
};

/// Why a request to corosync failed.
#[derive(Debug, Clone, thiserror::Error)]
pub enum CorosyncError {
    /// It does not run, or its connection broke.
    #[error("corosync does not run")]
    NotRunning,
    /// It answered with an error of its own.
    #[error("corosync refused: {0}")]
    Refused(String),
}

/// A snapshot of the running corosync.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CorosyncView {
    /// Keys and values of cmap, the values as text: `totem.`, `nodelist.`, `quorum.`, `runtime.`.
    pub values: Arc<BTreeMap<String, String>>,
    /// Each configured link to another node, and whether it is connected.
    pub links: BTreeMap<(NodeId, LinkNumber), bool>,
    /// This host is in the quorate partition.
    pub quorate: bool,
    /// Representative and number of the current ring.
    pub ring: String,
    /// Node ids in the current membership.
    pub members: BTreeSet<NodeId>,
    /// This host's node id.
    pub local: Option<NodeId>,
    /// Votes; `None` when corosync runs without votequorum.
    pub votes: Option<Votes>,
    /// The QDevice.
    pub device: DeviceState,
    /// The process's start time in clock ticks since boot, which identifies the process. `None` if
    /// unknown.
    pub started: Option<u64>,
}

impl CorosyncView {
    /// Whether corosync reports link states, which only the knet transport does.
    #[must_use]
    pub fn has_links(&self) -> bool {
        runs_on(&self.values) == Transport::Knet.to_string()
    }

    /// Whether all other members run this version. Each member announces its version after a
    /// reload.
    #[must_use]
    pub fn others_run(&self, version: ConfigVersion) -> bool {
        let version = version.to_string();
        let runs = |node| self.values.get(&format!("runtime.members.{node}.config_version"));
        let mut others = self.members.iter().filter(|node| Some(**node) != self.local);
        others.all(|node| runs(node) == Some(&version))
    }
}

/// Returns the running transport. cmap shows the one that corosync started with, even after a
/// reload with another (facts/corosync.md 5.6).
#[must_use]
pub fn runs_on(values: &BTreeMap<String, String>) -> String {
    values.get(TRANSPORT).cloned().unwrap_or_else(|| Transport::Knet.to_string())
}

/// Votes as votequorum counts them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Votes {
    /// The votes with all nodes present.
    pub expected: u32,
    /// The votes present, including the QDevice's.
    pub total: u32,
    /// The votes needed for quorum.
    pub needed: u32,
}

/// An event from corosync. All events arrive in one order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CorosyncEvent {
    /// corosync's state changed and must be read again.
    Changed,
    /// The process group has these members now.
    Group(BTreeSet<NodeId>),
    /// A message was delivered.
    Message {
        /// The node that sent it, as corosync says.
        from: NodeId,
        /// The bytes.
        bytes: Vec<u8>,
    },
    /// The connection broke: corosync stopped.
    Down,
}

/// The running corosync.
pub trait Corosync: Send + Sync {
    /// Returns its current state; `None` if it is not running.
    fn view(&self) -> Option<CorosyncView>;
    /// Whether each configured link is connected: the cheap part of [`Corosync::view`].
    fn links(&self) -> Option<BTreeMap<(NodeId, LinkNumber), bool>>;
    /// What knet has counted on each link that it has.
    fn pings(&self) -> BTreeMap<(NodeId, LinkNumber), Pings>;
    /// Returns the QDevice's state. corosync sends no event when its vote comes or goes (measured).
    fn device(&self) -> Option<DeviceState>;
    /// Multicasts to the process group of the agents.
    fn send(&self, bytes: &[u8]) -> Result<(), CorosyncError>;
    /// Makes every member reload its own corosync.conf.
    fn reload(&self) -> Result<(), CorosyncError>;
    /// Sets the expected votes on all members and drops this node's QDevice votes, until the next
    /// reload or until a node joins that expects more.
    fn set_expected_votes(&self, votes: u32) -> Result<(), CorosyncError>;
    /// Validates a configuration with this host's corosync.
    fn check(&self, text: &str) -> Result<(), String>;
}

/// /etc/pve.
pub trait ClusterFiles: Send + Sync {
    /// Whether pmxcfs is mounted there.
    fn mounted(&self) -> bool;
    /// Whether it is writable, according to the mode bit that pmxcfs sets.
    fn writable(&self) -> bool;
    /// corosync.conf; `None`: there is none.
    fn read_conf(&self) -> io::Result<Option<Vec<u8>>>;
    /// Replaces corosync.conf by a temporary file of our own name and a rename. Blocks for more
    /// than a second where pmxcfs reloads corosync (facts/pmxcfs.md 2). `None` removes the file.
    fn replace_conf<'a>(&'a self, text: Option<&'a [u8]>) -> BoxFuture<'a, io::Result<()>>;
    /// Returns a value that changes whenever the cluster's files may have changed.
    fn stamp(&self) -> Option<String>;
    /// Acquires Proxmox VE's locks on corosync.conf, waiting at most `at_most_ms`. Dropping the
    /// guard releases them.
    fn lock(&self, at_most_ms: u64) -> BoxFuture<'_, io::Result<Box<dyn ConfLock>>>;
    /// Whether an agent on this host acquired these locks and never released them. [`Self::lock`]
    /// reuses them.
    fn owes_lock(&self) -> bool;
    /// Every guest in the database by ID, with the node in whose directory it is. Fails while
    /// pmxcfs is down.
    fn guests(&self) -> io::Result<BTreeMap<u32, String>>;
    /// Returns the address that each node has published for its own name.
    fn node_addresses(&self) -> BTreeMap<String, IpAddr>;
    /// Writes to the cluster log. It takes up to a second, so it runs in a job.
    fn log(&self, entry: &LogEntry) -> Result<(), String>;
    /// Reads the file in /etc/pve with such references to nodes, such as storage.cfg; `None` if it
    /// does not exist.
    fn read_naming(&self, kind: ReferenceKind) -> io::Result<Option<Vec<u8>>>;
    /// Replaces that file by a temporary file of our own name and a rename.
    fn replace_naming(&self, kind: ReferenceKind, bytes: &[u8]) -> io::Result<()>;
    /// Acquires Proxmox VE's lock on that file, waiting at most `at_most_ms`. Dropping the guard
    /// releases it.
    fn lock_naming(
        &self,
        kind: ReferenceKind,
        at_most_ms: u64,
    ) -> BoxFuture<'_, io::Result<Box<dyn ConfLock>>>;
    /// Reads the file with such node settings, such as SDN settings or resource mappings. A missing
    /// file is returned as an empty one.
    fn read_settings(&self, kind: SettingKind) -> io::Result<Vec<u8>>;
    /// datacenter.cfg; a file that is missing is an empty one.
    fn read_datacenter(&self) -> io::Result<Vec<u8>>;
    /// Replaces it by a temporary file of our own name and a rename.
    fn replace_datacenter(&self, bytes: &[u8]) -> io::Result<()>;
    /// Acquires Proxmox VE's lock on datacenter.cfg, waiting at most `at_most_ms`. Dropping the
    /// guard releases it.
    fn lock_datacenter(&self, at_most_ms: u64) -> BoxFuture<'_, io::Result<Box<dyn ConfLock>>>;
    /// Archives a removed node's directory and its lines in the shared key files. Archives its
    /// guests only if they left with it.
    fn sweep(&self, gone: &Tombstone, keys: &[RootKey]) -> io::Result<()>;
    /// On a host that becomes standalone, archives everything of the other nodes: their directories
    /// with their guests, the keys of `peers` and of every node with a directory, and the cluster's
    /// HA configuration.
    fn archive_other_nodes(&self, peers: &BTreeSet<NodeName>, keys: &[RootKey]) -> io::Result<()>;
}

/// An entry of Proxmox VE's cluster log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogEntry {
    /// Whether the priority is `warning` instead of `notice`.
    pub is_warning: bool,
    /// The message.
    pub message: String,
}

/// The locks under which corosync.conf may be written.
pub trait ConfLock: Send {
    /// Whether they are still ours: any host can take a lock of pmxcfs away (facts/pmxcfs.md 3).
    fn is_own(&self) -> bool;
}

/// Proxmox VE's HA stack. The agent sends it commands and reads the effect from its files.
pub trait HighAvailability: Send + Sync {
    /// Reads its files. An unreadable file is never reported as missing.
    fn files(&self) -> HaFiles;
    /// Requests that all watchdogs in the cluster are released.
    fn disarm(&self) -> BoxFuture<'_, Result<(), String>>;
    /// Requests that HA is re-armed.
    fn arm(&self) -> BoxFuture<'_, Result<(), String>>;
    /// Stops this host's LRM and then its CRM, if they are installed. Each releases its lock.
    fn stop_daemons(&self) -> BoxFuture<'_, Result<(), String>>;
    /// Starts this host's CRM and LRM, if they are enabled.
    fn start_daemons(&self) -> BoxFuture<'_, Result<(), String>>;
    /// Writes a placeholder `lrm_status` for a removed node.
    fn keep_lrm_status(&self, node: &NodeName) -> io::Result<()>;
    /// Deletes that placeholder, and the node's directory if it is then empty. Any other file
    /// stays.
    fn drop_lrm_status(&self, node: &NodeName) -> io::Result<()>;
}

/// A file on the host's own disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DiskFile {
    /// /etc/corosync/corosync.conf, mode 0644.
    Conf,
    /// /etc/corosync/corosync.conf.trial, mode 0644: written and removed to test the disk.
    TrialConf,
    /// /etc/corosync/authkey, mode 0400.
    Authkey,
    /// /etc/corosync/authkey.new, mode 0400: the staged key.
    NewAuthkey,
    /// /etc/corosync/authkey.old, mode 0400: the previous key.
    OldAuthkey,
}

/// The host's own disk.
pub trait Disk: Send + Sync {
    /// The bytes; `None`: there is no such file.
    fn read(&self, file: DiskFile) -> io::Result<Option<Vec<u8>>>;
    /// Replaces the file, synced, by a temporary file and a rename.
    fn replace(&self, file: DiskFile, bytes: &[u8]) -> io::Result<()>;
    /// Removes the file; fine when it is not there.
    fn remove(&self, file: DiskFile) -> io::Result<()>;
    /// Renames old backups whose names collide with those of the stage attempt that is just
    /// starting. Change numbers restart when the agent is purged and reinstalled.
    fn keep_older_apart(&self, attempt: Attempt) -> io::Result<()>;
    /// Moves the database of the stopped pmxcfs to its backup directory, if it exists. An earlier
    /// backup of this attempt is not overwritten.
    fn set_database_aside(&self, attempt: Attempt) -> io::Result<()>;
    /// Restores this attempt's database backup, if there is one.
    fn bring_database_back(&self, attempt: Attempt) -> io::Result<()>;
    /// Copies the database of the stopped pmxcfs to the backup directory. Does so once per attempt,
    /// because a retry may find it modified.
    fn copy_database_aside(&self, attempt: Attempt) -> io::Result<()>;
    /// Moves corosync.conf, all authkeys and corosync's ring state to the backup directory, if they
    /// exist.
    fn set_corosync_aside(&self, attempt: Attempt) -> io::Result<()>;
}

/// A systemd unit that the agent may touch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Unit {
    /// `corosync.service`
    Corosync,
    /// `pve-cluster.service`
    PveCluster,
    /// `corosync-qdevice.service`
    Qdevice,
    /// `corosync-qnetd.service`
    Qnetd,
    /// `pvecm-agent-gate.service`, which runs the boot check once per start.
    Gate,
}

/// The service manager. Each call waits for its result.
pub trait Services: Send + Sync {
    /// Starts a unit; fine when it runs.
    fn start(&self, unit: Unit) -> BoxFuture<'_, Result<(), String>>;
    /// Stops a unit; fine when it does not run.
    fn stop(&self, unit: Unit) -> BoxFuture<'_, Result<(), String>>;
    /// Enables a unit at boot.
    fn enable(&self, unit: Unit) -> BoxFuture<'_, Result<(), String>>;
    /// Disables a unit at boot.
    fn disable(&self, unit: Unit) -> BoxFuture<'_, Result<(), String>>;
    /// Whether a unit is enabled. No process is started.
    fn is_enabled(&self, unit: Unit) -> bool;
    /// Runs pmxcfs outside of any cluster until [`Services::stop_local_pmxcfs`], which is the only
    /// way to take corosync.conf out of its database. The unit must be stopped.
    fn start_local_pmxcfs(&self) -> BoxFuture<'_, Result<(), String>>;
    /// Stops the pmxcfs that [`Services::start_local_pmxcfs`] started.
    fn stop_local_pmxcfs(&self) -> BoxFuture<'_, Result<(), String>>;
    /// Returns why corosync is not running although it has a configuration, if that is known.
    fn exit_reason(&self) -> Option<Idle>;
}

/// An address of a network interface.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct InterfaceAddress {
    /// The interface's name.
    pub interface: String,
    /// The address with its prefix length.
    pub cidr: String,
}

impl InterfaceAddress {
    /// The address without its prefix length.
    #[must_use]
    pub fn ip(&self) -> Option<IpAddr> {
        self.cidr.split_once('/')?.0.parse().ok()
    }
}

/// Information about the machine.
pub trait SystemInfo: Send + Sync {
    /// Addresses, without loopback and link-local ones, sorted.
    fn addresses(&self) -> Vec<InterfaceAddress>;
    /// The host name up to the first dot.
    fn hostname(&self) -> String;
    /// Resolves the host's own name and `others`. A name that is missing from the result is not
    /// resolved yet.
    fn resolved(&self, others: &BTreeSet<String>) -> BTreeMap<String, BTreeSet<IpAddr>>;
    /// Whether it is known that nothing listens on port 22.
    fn lacks_ssh(&self) -> bool;
    /// Whether the last attempt to connect to QNetd failed. Calls keep the attempts going, and do
    /// not block.
    fn is_qnetd_unreachable(&self, address: SocketAddr) -> bool;
    /// Why sshd refuses root's key. `None`: it accepts the key, or that is unknown.
    fn root_login_refusal(&self) -> Option<String>;
    /// Whether an interface has this address, is up and has carrier.
    fn has_carrier(&self, address: IpAddr) -> bool;
    /// /etc/machine-id.
    fn machine_id(&self) -> Option<String>;
    /// The daemons of Ceph that have data here, by their names in Ceph.
    fn ceph_services(&self) -> BTreeSet<String>;
    /// When a Debian package was last installed, upgraded or removed.
    fn packages_changed(&self) -> Option<SystemTime>;
    /// Version of an installed Debian package.
    fn package_version(&self, package: &str) -> Option<String>;
}

/// A target address and the local address that it is reached from. Both are equal in a
/// duplicate-address check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NetworkPath<'a> {
    /// The network interface with the local address.
    pub nic: &'a str,
    /// The local address.
    pub from: IpAddr,
    /// The target address.
    pub address: IpAddr,
}

/// The measurements of the network paths to other hosts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PathSurvey {
    /// The measurement of each path, or why nothing could be sent.
    pub ways: Vec<Result<Measured, String>>,
    /// For each local address, the MAC address of another machine that also uses it, or why that
    /// could not be checked.
    pub claimed: Vec<Result<Option<String>, String>>,
}

/// The network paths to the other hosts.
pub trait Network: Send + Sync {
    /// Measures the paths and checks the `own` addresses for duplicates, in parallel. Takes one to
    /// four seconds.
    fn survey(&self, ways: &[NetworkPath<'_>], own: &[NetworkPath<'_>]) -> PathSurvey;
    /// Checks that a TCP connection succeeds within three seconds.
    fn answers(&self, at: SocketAddr) -> BoxFuture<'_, Result<(), String>>;
}

/// The trust between root on the nodes of a cluster, and the certificates that go with it.
pub trait SshTrust: Send + Sync {
    /// Whether /etc/pve has this node's keys and certificate, and root here accepts the cluster's
    /// keys.
    fn is_shared(&self) -> bool;
    /// Shares the keys and sets up the certificate. May take a minute.
    fn share(&self, arrival: Arrival) -> BoxFuture<'_, Result<(), String>>;
    /// Makes pvedaemon and pveproxy read the node's certificate again.
    fn reload_daemons(&self) -> Result<(), String>;
    /// The digest of root's public key, if there is one.
    fn root_key(&self) -> Option<Digest>;
    /// Saves the administrators' authorized keys before the cluster's files, which contain them,
    /// are removed.
    fn keep_keys(&self, keys: &[RootKey]) -> io::Result<()>;
    /// Installs the saved keys for root after the cluster's files are gone.
    fn take_kept_keys(&self) -> io::Result<()>;
}

/// The clock.
pub trait Clock: Send + Sync {
    /// Now.
    fn now(&self) -> BootTime;
    /// The wall-clock time.
    fn time(&self) -> jiff::Timestamp;
    /// Waits.
    fn sleep_ms(&self, millis: u64) -> BoxFuture<'_, ()>;
}

/// Runs jobs in the background: checks, writes that wait for a lock, service starts.
pub trait Workers: Send + Sync {
    /// Starts a job. The job reports its own result.
    fn spawn(&self, job: BoxFuture<'static, ()>);
}

/// The destination of metrics. A lost write is harmless, because the next one replaces it.
pub trait MetricsSink: Send + Sync {
    /// Atomically replaces the previous metrics.
    fn show(&self, text: &str) -> io::Result<()>;
}

/// The storage of the agent's state file (ledger). Data is durable once [`LedgerStore::save`]
/// returns.
pub trait LedgerStore: Send + Sync {
    /// Returns the file's contents; `None` if it does not exist yet.
    fn load(&self) -> io::Result<Option<Vec<u8>>>;
    /// Replaces the contents atomically: temporary file, fsync, rename, fsync of the directory.
    fn save(&self, bytes: &[u8]) -> io::Result<()>;
}
