//! An in-memory host for tests, with as much of corosync, pmxcfs, systemd and the disk as stages
//! use.

mod ceph;
mod corosync;
mod fault;
mod guest_files;
mod guests;
mod health;
mod history;
pub(crate) mod host_files;
mod orders;
mod pmxcfs;
mod qdevice;
pub(crate) mod qm;
mod settings;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant, SystemTime};

use futures::FutureExt;
use futures::future::{BoxFuture, ready};
use pvecm_core::change::Tombstone;
use pvecm_core::ids::{Digest, LinkNumber, NodeId, NodeName};
use pvecm_core::net::link_quality::{Measured, Pings};
use pvecm_core::node::boot_check::Idle;
use pvecm_core::node::root_keys::RootKey;
use pvecm_core::protocol::Attempt;
use pvecm_core::pve::guest_import::files::ImportFiles;
use pvecm_core::pve::ha::HaFiles;
use pvecm_core::pve::node_settings::SettingKind;
use pvecm_core::pve::references::ReferenceKind;
use pvecm_core::situation::join_requirements::RootLoginRefusal;

use crate::ports::{
    Arrival, BootTime, Clock, Disk, DiskFile, Host, HostError, InterfaceAddress, LedgerStore,
    LogEntry, Network, NetworkPath, NoAnswer, PathReport, PathSurvey, Reach, Rejected, Request,
    Services, Source, Sources, SshTrust, SystemInfo, Unit, Votes, Workers,
};

pub use fault::Fault;
pub use history::Database;
pub use qdevice::{Device, certificate};

/// Bytes in memory.
#[derive(Debug, Default)]
pub struct MemoryStore(pub Mutex<Option<Vec<u8>>>);

impl LedgerStore for MemoryStore {
    fn load(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(self.0.lock().unwrap().clone())
    }
    fn save(&self, bytes: &[u8]) -> io::Result<()> {
        *self.0.lock().unwrap() = Some(bytes.to_vec());
        Ok(())
    }
}

/// An error with this message.
fn failure(message: &str) -> HostError {
    io::Error::other(message).into()
}

/// The state of the host.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts of one host")]
pub struct World {
    /// The files that [`crate::ports::HostSettings`] reads, by path.
    pub own_files: BTreeMap<String, String>,
    pub machine_id: Option<String>,
    faults: BTreeSet<Fault>,
    pub disk: BTreeMap<DiskFile, Vec<u8>>,
    pub pmxcfs_conf: Option<Vec<u8>>,
    pub pmxcfs_runs: bool,
    pub database_aside: Option<Attempt>,
    /// A backup of the database, reduced to its corosync.conf.
    pub database_copy: Option<(Attempt, Option<Vec<u8>>)>,
    /// pmxcfs runs in local mode, outside its unit.
    pub local_runs: bool,
    /// Until this time, pmxcfs still shows /etc/pve as writable.
    pub looks_writable_until_ms: u64,
    /// The nodes whose directories and keys were archived.
    pub archive: Option<BTreeSet<NodeName>>,
    pub set_aside: BTreeMap<DiskFile, Vec<u8>>,
    /// The backups of the cluster's database were erased.
    pub are_backups_erased: bool,
    /// The backups of files that a repair replaced.
    pub rejected: BTreeMap<Rejected, Vec<u8>>,
    /// The other members.
    pub others: BTreeSet<NodeId>,
    pub guests: BTreeSet<u32>,
    /// Guest configurations and firewall rules in /etc/pve, in the database's backup, and staged.
    pub guest_files: ImportFiles,
    pub guest_files_aside: ImportFiles,
    pub staged: ImportFiles,
    /// Further files in /etc/pve by their paths, which a replaced database loses.
    pub other_files: BTreeMap<String, Vec<u8>>,
    /// The files that are staged by name, and the keys beside the backup of the database.
    pub staged_named: BTreeMap<String, Vec<u8>>,
    pub kept_keys: BTreeMap<String, Vec<u8>>,
    /// How many more writes of an import succeed, if that is limited.
    pub import_writes_left: Option<u32>,
    /// The files in /etc/pve that refer to nodes; `None` for one that cannot be read.
    pub naming: BTreeMap<ReferenceKind, Option<String>>,
    /// Which of them were locked, in order.
    pub locked: Vec<ReferenceKind>,
    /// datacenter.cfg, and a manual edit made while the agent waits for its lock.
    pub datacenter: Vec<u8>,
    pub datacenter_meanwhile: Option<Vec<u8>>,
    /// Guests in the directories of other nodes.
    pub other_guests: BTreeMap<u32, String>,
    pub settings: BTreeMap<SettingKind, String>,
    /// The nodes whose files were cleaned up.
    pub swept: Vec<Tombstone>,
    pub corosync_runs: bool,
    pub running: Option<String>,
    /// The authkey that the daemon read last.
    pub daemon_key: Option<Vec<u8>>,
    /// Identifies the simulated corosync process. Each start increments it.
    pub started: Option<u64>,
    /// corosync's exit reason, and how often it was queried.
    pub idle: Option<Idle>,
    pub asked_why_idle: u32,
    /// The file that the boot check installs.
    pub gate_finds: Option<Vec<u8>>,
    pub gate_asked: u32,
    /// pmxcfs was started with a corosync.conf on the disk, and so is in cluster mode.
    pub pmxcfs_in_cluster: bool,
    /// corosync fails to start with this configuration.
    pub starts_not_with: Option<String>,
    /// The votes that votequorum counts, and those that it expects after a reload. If `None`, the
    /// host is quorate.
    pub votes: Option<Votes>,
    pub listed_votes: u32,
    /// Additional cmap keys.
    pub cmap: BTreeMap<String, String>,
    /// Links to other nodes.
    pub links: BTreeMap<(NodeId, LinkNumber), bool>,
    pub pings: BTreeMap<(NodeId, LinkNumber), Pings>,
    pub reloads: u32,
    /// The running version at each pause of knet's path MTU discovery.
    pub mtu_discovery_pauses: Vec<u64>,
    /// The MTU of a pause that the agent has not ended.
    pub fixed_mtu: Option<u32>,
    pub echoes: u64,
    /// Each forced restart, with its time.
    pub restarts: Vec<(Unit, u64)>,
    pub owes_lock: bool,
    pub history: history::History,
    pub processes: guests::Processes,
    /// A manual edit made while the agent waits for the lock.
    pub meanwhile: Option<Vec<u8>>,
    pub sent: Vec<Vec<u8>>,
    /// The attempts to share SSH keys.
    pub shared: Vec<Arrival>,
    /// The operations on root's keys of a leaving host.
    pub root_keys: Vec<&'static str>,
    pub nics: Vec<InterfaceAddress>,
    /// The directories in /etc/pve/nodes, and whether each has a certificate.
    pub node_directories: BTreeMap<NodeName, bool>,
    /// The address that each node has for its own name, and what names resolve to here.
    pub node_addresses: BTreeMap<String, IpAddr>,
    pub resolved: BTreeMap<String, BTreeSet<IpAddr>>,
    /// Daemons of Ceph with data on this host.
    pub ceph_services: BTreeSet<String>,
    pub ceph: ceph::FakeCeph,
    pub root_login_refusal: Option<RootLoginRefusal>,
    /// How often pvedaemon and pveproxy were reloaded.
    pub daemon_reloads: u32,
    pub cluster_log: Vec<LogEntry>,
    /// How often all packages were upgraded.
    pub upgrades: u64,
    /// Addresses that do not reply.
    pub silent: BTreeSet<IpAddr>,
    /// Measurements that override the lossless default.
    pub measured: BTreeMap<IpAddr, Reach>,
    /// The results of duplicate-address checks. The default is no duplicate.
    pub claimed: BTreeMap<IpAddr, Result<Option<String>, String>>,
    /// The measured paths: interface and target address.
    pub asked: Vec<(String, IpAddr)>,
    pub millis: u64,
    pub device: Device,
    pub health: health::Health,
    /// HA's files, and the commands that its CRM received.
    pub ha: HaFiles,
    pub ha_commands: Vec<&'static str>,
    pub kept_lrm_statuses: BTreeSet<NodeName>,
}

/// The host.
#[derive(Debug, Clone, Default)]
pub struct FakeHost(pub Arc<Mutex<World>>);

impl FakeHost {
    pub fn world(&self) -> MutexGuard<'_, World> {
        self.0.lock().unwrap()
    }

    /// A fresh host: pmxcfs alone, no cluster.
    pub fn fresh() -> Self {
        let fake = Self::default();
        fake.world().pmxcfs_runs = true;
        fake
    }

    /// The only member of a cluster with this configuration.
    pub fn member(text: &str) -> Self {
        let fake = Self::fresh();
        fake.world().disk.insert(DiskFile::Conf, text.into());
        fake.world().pmxcfs_conf = Some(text.into());
        fake.world().corosync_runs = true;
        fake.world().started = Some(1);
        fake.world().running = Some(text.to_owned());
        fake
    }

    /// Waits up to ten seconds for a background job to make `done` true, and returns whether it
    /// did.
    pub fn comes(&self, done: impl Fn(&World) -> bool) -> bool {
        let end = Instant::now() + Duration::from_secs(10);
        while !done(&self.world()) && Instant::now() < end {
            std::thread::yield_now();
        }
        done(&self.world())
    }

    pub fn host(&self) -> Host {
        Host::of(&Arc::new(self.clone()))
    }
}

impl World {
    pub fn inject(&mut self, fault: Fault) {
        self.faults.insert(fault);
    }

    pub fn clear(&mut self, fault: Fault) {
        self.faults.remove(&fault);
    }

    fn has(&self, fault: Fault) -> bool {
        self.faults.contains(&fault)
    }

    fn set_lrm_mode(&mut self, mode: &str) {
        if let Some(status) = &mut self.ha.lrm_status {
            *status = format!(r#"{{"state":"wait_for_agent_lock","mode":"{mode}"}}"#);
        }
    }
}

impl Disk for FakeHost {
    fn read(&self, file: DiskFile) -> io::Result<Option<Vec<u8>>> {
        if self.world().has(Fault::Unreadable(file)) {
            return Err(nix::Error::EIO.into());
        }
        Ok(self.world().disk.get(&file).cloned())
    }
    fn replace(&self, file: DiskFile, bytes: &[u8]) -> io::Result<()> {
        let mut world = self.world();
        let full = world.has(Fault::DiskFull)
            || world.has(Fault::AuthkeyUnwritable) && file == DiskFile::Authkey;
        if full {
            return Err(io::Error::other("the disk is full"));
        }
        world.disk.insert(file, bytes.to_vec());
        Ok(())
    }
    fn remove(&self, file: DiskFile) -> io::Result<()> {
        self.world().disk.remove(&file);
        Ok(())
    }
    fn keep_older_apart(&self, attempt: Attempt) -> io::Result<()> {
        let mut world = self.world();
        world.database_aside.take_if(|known| *known == attempt);
        world.database_copy.take_if(|(known, _)| *known == attempt);
        Ok(())
    }
    fn keep_rejected(&self, _: Attempt, file: Rejected, bytes: &[u8]) -> io::Result<()> {
        let mut world = self.world();
        if world.has(Fault::BackupsFull) {
            return Err(io::Error::other("no space left"));
        }
        world.rejected.insert(file, bytes.to_vec());
        Ok(())
    }
    fn set_database_aside(&self, attempt: Attempt) -> io::Result<()> {
        let mut world = self.world();
        let files = std::mem::take(&mut world.guest_files);
        world.other_files.clear();
        // A host without a corosync.conf leaves, and no cluster fills its next database.
        if !world.disk.contains_key(&DiskFile::Conf) && world.history.database.is_some() {
            world.history.database = Some(Database::default().in_file("empty"));
            world.pmxcfs_conf = None;
        }
        if world.database_aside.replace(attempt) != Some(attempt) {
            world.guest_files_aside = files;
        }
        Ok(())
    }
    fn database_stamp(&self) -> io::Result<String> {
        Ok(format!("{:?}", self.world().guests))
    }
    fn has_database_backup(&self, attempt: Attempt) -> io::Result<bool> {
        Ok(self.world().database_aside == Some(attempt))
    }
    fn copy_database_aside(&self, attempt: Attempt) -> io::Result<()> {
        let mut world = self.world();
        assert!(!world.pmxcfs_runs && !world.local_runs, "the database is in use");
        if world.has(Fault::BackupsFull) {
            return Err(io::Error::other("no space left"));
        }
        if world.database_copy.as_ref().is_none_or(|(known, _)| *known != attempt) {
            world.database_copy = Some((attempt, world.pmxcfs_conf.clone()));
        }
        Ok(())
    }
    fn set_corosync_aside(&self, _: Attempt) -> io::Result<()> {
        let mut world = self.world();
        let mut files = std::mem::take(&mut world.disk);
        world.disk.extend(files.remove_entry(&DiskFile::Protections));
        world.set_aside.extend(files);
        Ok(())
    }
    fn erase_corosync_keys(&self) -> io::Result<()> {
        self.world().set_aside.retain(|file, _| *file == DiskFile::Conf);
        Ok(())
    }
    fn erase_cluster_files(&self, _: &str) -> io::Result<()> {
        let mut world = self.world();
        if world.has(Fault::BackupsUnreadable) {
            return Err(nix::Error::EIO.into());
        }
        world.are_backups_erased = true;
        Ok(())
    }
    fn bring_database_back(&self, attempt: Attempt) -> io::Result<()> {
        let mut world = self.world();
        if world.database_aside == Some(attempt) {
            world.database_aside = None;
            world.guest_files = std::mem::take(&mut world.guest_files_aside);
            world.pmxcfs_conf = None;
        }
        if let Some((_, conf)) = world.database_copy.take_if(|(known, _)| *known == attempt) {
            world.pmxcfs_conf = conf;
        }
        Ok(())
    }
}

impl Services for FakeHost {
    fn restart_network(&self) -> Result<(), HostError> {
        host_files::start_network(self);
        Ok(())
    }
    fn start(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>> {
        if unit == Unit::HostEdit {
            return ready(crate::host::host_edit::step(&self.host()).map(drop)).boxed();
        }
        let mut world = self.world();
        let disk = world.disk.get(&DiskFile::Conf).cloned();
        match unit {
            Unit::Corosync
                if world.has(Fault::CorosyncDoesNotStart)
                    || world.starts_not_with.as_ref().map(String::as_bytes) == disk.as_deref()
                        && disk.is_some() =>
            {
                return ready(Err(failure("corosync: failed"))).boxed();
            }
            Unit::Corosync => {
                if !world.corosync_runs {
                    world.started = Some(world.started.unwrap_or(0) + 1);
                    world.recount_votes();
                }
                world.corosync_runs = !world.has(Fault::CorosyncExits);
                world.running = disk.and_then(|bytes| String::from_utf8(bytes).ok());
            }
            Unit::PveCluster if world.local_runs => {
                return ready(Err(failure("another pmxcfs has the database"))).boxed();
            }
            Unit::PveCluster => {
                if !world.pmxcfs_runs {
                    world.pmxcfs_in_cluster = disk.is_some();
                }
                world.pmxcfs_runs = true;
                if world.has(Fault::MembersReturnWithPmxcfs) {
                    world.votes = None;
                }
                if world.has(Fault::ConfReappears) && world.pmxcfs_conf.is_none() {
                    world.pmxcfs_conf = world.set_aside.get(&DiskFile::Conf).cloned();
                }
                if world.database_aside.is_some() && world.pmxcfs_conf.is_none() {
                    world.pmxcfs_conf = disk;
                    if !world.has(Fault::DatabaseDoesNotArrive) {
                        world.node_directories.entry("n1".parse().unwrap()).or_default();
                    }
                }
            }
            Unit::Qdevice | Unit::Qnetd => return ready(world.start_device(unit)).boxed(),
            Unit::HostEdit | Unit::Copy => return ready(Err(failure("no such unit"))).boxed(),
            Unit::Gate => {
                world.gate_asked += 1;
                if let Some(text) = world.gate_finds.clone() {
                    world.disk.insert(DiskFile::Conf, text);
                }
                if world.has(Fault::BootCheckTimesOut) {
                    return ready(Err(failure("the gate took too long"))).boxed();
                }
            }
        }
        ready(Ok(())).boxed()
    }
    fn stop(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>> {
        match unit {
            Unit::Corosync if self.world().has(Fault::CorosyncDoesNotStop) => {
                return ready(Err(failure("corosync does not end"))).boxed();
            }
            Unit::Corosync => {
                let mut world = self.world();
                world.corosync_runs = world.has(Fault::DaemonsStartedOnce);
                world.pmxcfs_runs |= world.corosync_runs;
                world.clear(Fault::DaemonsStartedOnce);
                world.device.stop(Unit::Qdevice);
            }
            Unit::PveCluster => self.world().pmxcfs_runs = false,
            Unit::Qdevice | Unit::Qnetd => self.world().device.stop(unit),
            Unit::Gate | Unit::HostEdit | Unit::Copy => {}
        }
        ready(Ok(())).boxed()
    }
    fn force_restart(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>> {
        let mut world = self.world();
        let now = world.millis;
        world.restarts.push((unit, now));
        if unit == Unit::Corosync {
            world.clear(Fault::RingStalled);
            world.clear(Fault::Hangs(Source::Corosync));
        } else {
            world.clear(Fault::Hangs(Source::Pmxcfs));
        }
        drop(world);
        self.stop(unit).then(move |_| self.start(unit)).boxed()
    }
    fn enable(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>> {
        self.world().device.enabled.insert(unit);
        ready(Ok(())).boxed()
    }
    fn disable(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>> {
        self.world().device.enabled.remove(&unit);
        ready(Ok(())).boxed()
    }
    fn is_enabled(&self, unit: Unit) -> bool {
        self.world().device.enabled.contains(&unit)
    }
    fn start_local_pmxcfs(&self) -> BoxFuture<'_, Result<(), HostError>> {
        let mut world = self.world();
        if world.has(Fault::LocalPmxcfsDoesNotStart) || world.local_runs {
            return ready(Err(failure("pmxcfs: failed"))).boxed();
        }
        world.local_runs = true;
        ready(Ok(())).boxed()
    }
    fn stop_local_pmxcfs(&self) -> BoxFuture<'_, Result<(), HostError>> {
        self.world().local_runs = false;
        ready(Ok(())).boxed()
    }
    fn exit_reason(&self) -> Option<Idle> {
        let mut world = self.world();
        world.asked_why_idle += 1;
        world.idle.clone()
    }
}

impl SystemInfo for FakeHost {
    fn addresses(&self) -> Vec<InterfaceAddress> {
        self.world().nics.clone()
    }
    fn hostname(&self) -> String {
        "n1".to_owned()
    }
    fn resolved(&self, _: &BTreeSet<String>) -> BTreeMap<String, BTreeSet<IpAddr>> {
        self.world().resolved.clone()
    }
    fn resolve(&self, name: &str) -> Option<BTreeSet<IpAddr>> {
        self.world().resolved.get(name).cloned()
    }
    fn ceph_services(&self) -> BTreeSet<String> {
        self.world().ceph_services.clone()
    }
    fn is_qnetd_unreachable(&self, _: SocketAddr) -> bool {
        self.world().has(Fault::WitnessUnreachable)
    }
    fn lacks_ssh(&self) -> bool {
        self.world().has(Fault::NoSshListener)
    }
    fn root_login_refusal(&self) -> Option<RootLoginRefusal> {
        self.world().root_login_refusal.clone()
    }
    fn has_carrier(&self, _: IpAddr) -> bool {
        !self.world().has(Fault::NoCarrier)
    }
    fn machine_id(&self) -> Option<String> {
        self.world().machine_id.clone()
    }
    fn packages_changed(&self) -> Option<SystemTime> {
        Some(SystemTime::UNIX_EPOCH + Duration::from_secs(self.world().upgrades))
    }
    fn package_version(&self, _: &str) -> Option<String> {
        let world = self.world();
        (!world.has(Fault::PackagesMissing)).then(|| (3 + world.upgrades).to_string())
    }
    fn corosync_features(&self) -> Option<Vec<String>> {
        let is_upgraded = self.world().upgrades > 0;
        Some(is_upgraded.then(|| "enforce_encryption".to_owned()).into_iter().collect())
    }
}

impl Network for FakeHost {
    fn survey(&self, ways: &[NetworkPath<'_>], own: &[NetworkPath<'_>]) -> PathSurvey {
        let mut world = self.world();
        world.asked.extend(ways.iter().map(|way| (way.nic.to_owned(), way.address)));
        let measured = |way: &NetworkPath<'_>| {
            let sound = Measured { sent: 100, round_trips_us: vec![100; 100], large: None };
            let is_silent = world.silent.contains(&way.address);
            let usual = if is_silent { Reach::Absent } else { Reach::Ping(sound) };
            let reach = world.measured.get(&way.address).cloned().unwrap_or(usual);
            PathReport { interface: way.nic.to_owned(), reach }
        };
        PathSurvey {
            ways: ways.iter().map(|way| Ok(measured(way))).collect(),
            claimed: own
                .iter()
                .map(|own| world.claimed.get(&own.address).cloned().unwrap_or(Ok(None)))
                .map(|claimed| claimed.map_err(|message| failure(&message)))
                .collect(),
        }
    }
    fn answers(&self, at: SocketAddr) -> BoxFuture<'_, Result<(), HostError>> {
        let is_silent = self.world().device.refuses == Some(at.ip());
        let refused = Err(failure("connection refused"));
        ready(if is_silent { refused } else { Ok(()) }).boxed()
    }
}

impl Clock for FakeHost {
    fn now(&self) -> BootTime {
        BootTime { boot_id: "boot".to_owned(), millis: self.world().millis }
    }
    fn time(&self) -> jiff::Timestamp {
        let millis = i64::try_from(self.world().millis);
        jiff::Timestamp::from_millisecond(millis.unwrap_or(i64::MAX)).unwrap_or_default()
    }
    fn sleep_ms(&self, millis: u64) -> BoxFuture<'_, ()> {
        self.world().millis += millis;
        ready(()).boxed()
    }
}

impl SshTrust for FakeHost {
    fn is_shared(&self) -> bool {
        let world = self.world();
        !world.shared.is_empty() && !world.has(Fault::KeySharingFails)
    }
    fn share(&self, arrival: Arrival) -> BoxFuture<'_, Result<(), HostError>> {
        self.world().shared.push(arrival);
        let error = "pvecm updatecerts: exit status: 255: CA expires in less than 2 weeks";
        ready(if self.world().has(Fault::KeySharingFails) { Err(failure(error)) } else { Ok(()) })
            .boxed()
    }
    fn reload_daemons(&self) -> Result<(), HostError> {
        self.world().daemon_reloads += 1;
        Ok(())
    }
    fn root_key(&self) -> Option<Digest> {
        None
    }
    fn keep_keys(&self, _: &[RootKey]) -> io::Result<()> {
        self.world().root_keys.push("kept");
        Ok(())
    }
    fn take_kept_keys(&self) -> io::Result<()> {
        self.world().root_keys.push("taken");
        Ok(())
    }
}

impl Sources for FakeHost {
    fn run(&self, source: Source, request: Request) -> Result<(), NoAnswer> {
        let hangs = || self.world().has(Fault::Hangs(source));
        if !hangs() {
            request();
        }
        if hangs() { Err(NoAnswer(source)) } else { Ok(()) }
    }
}

/// Runs each job at once, so that a test can also assert that nothing was done.
pub struct Inline;

impl Workers for Inline {
    fn spawn(&self, job: BoxFuture<'static, ()>) {
        // An executor cannot be entered from within itself.
        std::thread::spawn(move || futures::executor::block_on(job)).join().unwrap();
    }
}

impl Workers for FakeHost {
    fn spawn(&self, job: BoxFuture<'static, ()>) {
        std::thread::spawn(move || futures::executor::block_on(job));
    }
}
