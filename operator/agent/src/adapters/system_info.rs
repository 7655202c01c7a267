//! Facts about the local machine, read from the kernel and from files. Also the clock and the
//! worker threads.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::process::Command;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use futures::FutureExt;
use futures::future::BoxFuture;
use nix::ifaddrs::getifaddrs;
use nix::net::if_::InterfaceFlags;
use nix::sys::socket::SockaddrStorage;
use nix::time::{ClockId, clock_gettime};
use pvecm_core::situation::join_requirements::RootLoginRefusal;

use super::command::output_within;
use super::netlink::{self, Address};
use super::resolver::{Resolver, resolve};
use super::sshd::RootLogin;
use super::tcp_probe::TcpProbe;
use crate::ports::{BootTime, Clock, InterfaceAddress, SystemInfo, Workers};

const SSH: u16 = 22;
/// How long a detected SSH listener is cached. Listing sockets walks a kernel table that grows with
/// the machine's memory. That takes milliseconds, more than the rest of an observation.
const SSH_CACHE_TIME: Duration = Duration::from_secs(20);
/// The main loop waits for `corosync -v`, which normally takes milliseconds.
const VERSION_TIMEOUT: Duration = Duration::from_secs(5);
/// dpkg's database of installed packages.
const PACKAGES: &str = "/var/lib/dpkg/status";

/// Implements [`SystemInfo`] for the local machine.
#[derive(Debug, Default)]
pub struct RealSystemInfo {
    resolver: Resolver,
    ssh_seen: Mutex<Option<Instant>>,
    root_login: RootLogin,
    qnetd: TcpProbe,
}

impl SystemInfo for RealSystemInfo {
    fn addresses(&self) -> Vec<InterfaceAddress> {
        let Ok(found) = netlink::addresses() else { return Vec::new() };
        let mut addresses: Vec<_> = found.into_iter().filter_map(interface_address).collect();
        addresses.sort();
        addresses.dedup();
        addresses
    }

    fn hostname(&self) -> String {
        hostname()
    }

    fn resolved(&self, others: &BTreeSet<String>) -> BTreeMap<String, BTreeSet<IpAddr>> {
        self.resolver.resolved(others.iter().cloned().chain([hostname()]).collect())
    }

    fn resolve(&self, name: &str) -> Option<BTreeSet<IpAddr>> {
        Some(resolve(name))
    }

    fn is_qnetd_unreachable(&self, address: SocketAddr) -> bool {
        self.qnetd.is_unreachable(address)
    }

    fn lacks_ssh(&self) -> bool {
        let mut seen = self.ssh_seen.lock().unwrap_or_else(PoisonError::into_inner);
        if seen.is_some_and(|at| at.elapsed() < SSH_CACHE_TIME) {
            return false;
        }
        let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(|table| File::open(table).ok());
        // The second table is missing without IPv6. If both are missing, assume that sshd listens.
        let mut tables = tables.into_iter().flatten().map(BufReader::new).peekable();
        let lacks = tables.peek().is_some() && !tables.any(|table| is_served(table, SSH));
        *seen = (!lacks).then(Instant::now);
        lacks
    }

    fn root_login_refusal(&self) -> Option<RootLoginRefusal> {
        self.root_login.refusal(self.addresses().iter().filter_map(InterfaceAddress::ip).collect())
    }

    fn has_carrier(&self, address: IpAddr) -> bool {
        getifaddrs().into_iter().flatten().any(|entry| {
            entry.address.as_ref().and_then(ip) == Some(address)
                && entry.flags.contains(InterfaceFlags::IFF_RUNNING)
        })
    }

    fn machine_id(&self) -> Option<String> {
        Some(fs::read_to_string("/etc/machine-id").ok()?.trim().to_owned())
    }

    fn ceph_services(&self) -> BTreeSet<String> {
        ceph_services(Path::new("/var/lib/ceph"))
    }

    fn packages_changed(&self) -> Option<SystemTime> {
        fs::metadata(PACKAGES).ok()?.modified().ok()
    }

    fn package_version(&self, package: &str) -> Option<String> {
        version(BufReader::new(File::open(PACKAGES).ok()?), package)
    }

    fn corosync_features(&self) -> Option<Vec<String>> {
        let mut command = Command::new("corosync");
        command.arg("-v");
        // A witness has no corosync, so a failure is not worth a warning.
        let output = output_within(command, VERSION_TIMEOUT)
            .inspect_err(|error| tracing::debug!(%error, "`corosync -v` failed"));
        built_in_features(&output.ok()?)
    }
}

/// Parses the output of `corosync -v`, within the limits of `status.corosyncFeatures`.
fn built_in_features(output: &str) -> Option<Vec<String>> {
    let list = output.lines().find_map(|line| line.strip_prefix("Built-in features:"))?;
    let names = list.split_whitespace().filter(|name| name.len() <= 64);
    Some(names.take(64).map(str::to_owned).collect())
}

/// Finds a package's version in dpkg's status file. The file has several megabytes, so it is
/// streamed.
fn version(packages: impl BufRead, package: &str) -> Option<String> {
    let mut lines = packages.lines().map_while(Result::ok);
    lines.find(|line| line.strip_prefix("Package: ") == Some(package))?;
    let mut entry = lines.take_while(|line| !line.is_empty());
    // A removed package keeps its entry and version while its configuration files remain.
    entry.find(|line| line.starts_with("Status: ")).filter(|it| !it.ends_with(" config-files"))?;
    entry.find_map(|line| line.strip_prefix("Version: ").map(str::to_owned))
}

/// Lists the Ceph services that have a data directory, such as `osd/ceph-3`. Empty directories are
/// skipped, because a destroyed OSD leaves its mount point behind.
fn ceph_services(root: &Path) -> BTreeSet<String> {
    let entries = |kind: &Path| fs::read_dir(kind).into_iter().flatten().flatten();
    let services = ["mon", "mgr", "mds", "osd"].into_iter().flat_map(|kind| {
        let all = entries(&root.join(kind)).filter(|found| entries(&found.path()).next().is_some());
        let name = |found: fs::DirEntry| {
            let name = found.file_name().into_string().ok()?;
            Some(format!("{kind}.{}", name.strip_prefix("ceph-")?))
        };
        all.filter_map(name).collect::<Vec<_>>()
    });
    services.collect()
}

/// Whether a socket in the kernel's TCP table listens on a port. Listening sockets come first, so
/// the others, possibly thousands, are not read.
fn is_served(table: impl BufRead, port: u16) -> bool {
    const LISTENS: &str = "0A";
    let sockets = table.lines().skip(1).map_while(Result::ok).map_while(|line| {
        let mut fields = line.split_whitespace().skip(1);
        let own = fields.next()?;
        let _ = fields.next()?;
        let state = fields.next()?;
        (state == LISTENS).then(|| own.rsplit(':').next().map(str::to_owned))?
    });
    let port_hex = format!("{port:04X}");
    sockets.into_iter().any(|own| own == port_hex)
}

/// This machine's name up to the first dot.
pub fn hostname() -> String {
    let full = nix::unistd::gethostname().unwrap_or_default();
    let full = full.to_string_lossy();
    full.split('.').next().unwrap_or_default().to_owned()
}

/// The name under which an adapter looks for this node's files.
#[derive(Debug, Clone)]
pub enum HostName {
    /// The kernel's, which changes when the node is renamed.
    Current,
    /// That of a test's host.
    Fixed(String),
}

impl HostName {
    pub(super) fn get(&self) -> String {
        match self {
            Self::Current => hostname(),
            Self::Fixed(name) => name.clone(),
        }
    }
}

impl From<String> for HostName {
    fn from(name: String) -> Self {
        Self::Fixed(name)
    }
}

fn interface_address(Address { interface, ip, prefix, .. }: Address) -> Option<InterfaceAddress> {
    let useless = match ip {
        IpAddr::V4(v4) => v4.is_loopback() || v4.is_link_local(),
        IpAddr::V6(v6) => v6.is_loopback() || v6.is_unicast_link_local(),
    };
    (!useless).then(|| InterfaceAddress { interface, cidr: format!("{ip}/{prefix}") })
}

fn ip(address: &SockaddrStorage) -> Option<IpAddr> {
    if let Some(v4) = address.as_sockaddr_in() {
        return Some(IpAddr::V4(v4.ip()));
    }
    address.as_sockaddr_in6().map(|v6| IpAddr::V6(v6.ip()))
}

/// The kernel's `CLOCK_BOOTTIME`, which keeps counting during suspend.
#[derive(Debug, Clone)]
pub struct RealClock {
    boot_id: String,
}

impl RealClock {
    /// Reads the boot ID once, because it cannot change while the process runs.
    pub fn new() -> std::io::Result<Self> {
        let boot_id = fs::read_to_string("/proc/sys/kernel/random/boot_id")?.trim().to_owned();
        Ok(Self { boot_id })
    }
}

impl Clock for RealClock {
    fn now(&self) -> BootTime {
        // Every supported kernel has CLOCK_BOOTTIME, so the fallback of 0 is never used.
        let since_boot = clock_gettime(ClockId::CLOCK_BOOTTIME).map(Duration::from);
        let millis = since_boot.map_or(0, |time| time.as_millis());
        BootTime {
            boot_id: self.boot_id.clone(),
            millis: u64::try_from(millis).unwrap_or(u64::MAX),
        }
    }

    fn time(&self) -> jiff::Timestamp {
        jiff::Timestamp::now()
    }

    fn sleep_ms(&self, millis: u64) -> BoxFuture<'_, ()> {
        async move { std::thread::sleep(Duration::from_millis(millis)) }.boxed()
    }
}

/// Runs each job in its own thread. Jobs may block on /etc/pve or systemd, and the main loop must
/// not.
#[derive(Debug, Clone, Copy, Default)]
pub struct Threads;

impl Workers for Threads {
    fn spawn(&self, job: BoxFuture<'static, ()>) {
        std::thread::spawn(move || futures::executor::block_on(job));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_has_carrier_only_on_a_running_interface() {
        let has_carrier =
            |address: &str| RealSystemInfo::default().has_carrier(address.parse().unwrap());
        assert!(has_carrier("127.0.0.1"));
        assert!(!has_carrier("203.0.113.77"));
    }

    #[test]
    fn a_removed_package_has_no_version() {
        let packages = "Package: corosync\nStatus: install ok installed\nVersion: 3.1.9-2\n\n\
                        Package: corosync-qdevice\nStatus: deinstall ok config-files\n\
                        Version: 3.0.3-2\n";
        assert_eq!(version(packages.as_bytes(), "corosync").as_deref(), Some("3.1.9-2"));
        assert_eq!(version(packages.as_bytes(), "corosync-qdevice"), None);
    }

    #[test]
    fn an_empty_list_of_features_differs_from_none() {
        let output = "Corosync Cluster Engine, version '3.2.0'\n\nBuilt-in features: \
                      enforce_encryption pie\nAvailable crypto models: nss\n";
        assert_eq!(built_in_features(output).unwrap(), ["enforce_encryption", "pie"]);
        assert_eq!(built_in_features("Built-in features:\n"), Some(Vec::new()));
        assert_eq!(built_in_features("Corosync Cluster Engine, version '2.4.6'\n"), None);
    }

    #[test]
    fn ceph_services_are_those_with_data() {
        let directory = tempfile::tempdir().unwrap();
        assert!(ceph_services(directory.path()).is_empty());
        for made in ["mon/ceph-n4/store.db", "osd/ceph-3/keyring", "osd/ceph-4", "osd/lost/x"] {
            fs::create_dir_all(directory.path().join(made)).unwrap();
        }
        let found: Vec<_> = ceph_services(directory.path()).into_iter().collect();
        assert_eq!(found, ["mon.n4", "osd.3"]);
    }

    #[test]
    fn only_listening_sockets_serve_a_port() {
        let head = "  sl  local_address rem_address   st tx_queue rx_queue\n";
        let listens = "   0: 0100007F:0019 00000000:0000 0A 00000000:00000000\n";
        let ssh = "   1: 00000000000000000000000000000000:0016 \
                   00000000000000000000000000000000:0000 0A 0:0\n";
        let client = "   2: 0132320A:0016 0232320A:C350 01 00000000:00000000\n";
        let served = |lines: &[&str]| is_served(lines.concat().as_bytes(), SSH);
        assert!(served(&[head, listens, ssh, client]));
        assert!(!served(&[head, listens, client]));
        assert!(!served(&[head]) && !served(&[]));
    }
}
