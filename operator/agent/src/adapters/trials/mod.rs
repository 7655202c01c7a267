//! Tries SSH and pveproxy as Proxmox VE uses them (ADR 30).

pub(super) mod login;
mod old_member;
mod refusals;
mod tls;
mod tunnel;

use std::collections::BTreeSet;
use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use ipnet::IpNet;
use pvecm_core::health::trials::{Failure, Outcome, PROXY_PORT};
use pvecm_core::ids::NodeName;
use pvecm_core::pve::datacenter::{Document, Traffic, TransferType};

use self::refusals::Refusals;
use super::cluster_file::read_cluster_file;
use super::database::database_version;
use super::pmxcfs::RealPmxcfs;
use crate::ports::Trials;

/// Each of these counts with the files directly in it. sshd rewrites its PID file at each reload.
const LOCAL_INPUTS: [&str; 14] = [
    "/etc/ssh",
    "/etc/ssh/ssh_config.d",
    "/etc/ssh/sshd_config.d",
    "/run/sshd.pid",
    "/root/.ssh",
    "/root/.bashrc",
    "/etc/bash.bashrc",
    "/etc/pam.d",
    "/etc/security",
    "/etc/passwd",
    "/etc/shadow",
    "/etc/hosts.allow",
    "/etc/hosts.deny",
    "/etc/default/pveproxy",
];
/// The first one that exists is the certificate of a node's pveproxy.
const CERTIFICATES: [&str; 2] = ["pveproxy-ssl.pem", "pve-ssl.pem"];

/// Implements [`Trials`] for the local machine.
#[derive(Debug)]
pub(super) struct RealTrials(pub RealPmxcfs);

impl RealTrials {
    fn file_of(&self, node: &str, name: &str) -> PathBuf {
        self.0.root().join("nodes").join(node).join(name)
    }

    fn known_hosts(&self, node: &str) -> Option<PathBuf> {
        Some(self.file_of(node, "ssh_known_hosts")).filter(|path| path.is_file())
    }

    /// A migration of the type `insecure` sends the guest's memory past SSH.
    fn needs_tunnel(&self) -> bool {
        let file = read_cluster_file(&self.0.root().join("datacenter.cfg")).ok().flatten();
        let migration = Document::parse(&file.unwrap_or_default()).in_force(Traffic::Migration);
        migration.kind != TransferType::Insecure
    }
}

impl Trials for RealTrials {
    fn can_try(&self) -> bool {
        [login::SSH, "/usr/bin/pvecm"].iter().all(|program| Path::new(program).exists())
    }

    fn trial_inputs(&self) -> String {
        let mut inputs: Vec<String> = LOCAL_INPUTS.into_iter().flat_map(change_times).collect();
        // sshd refuses root's keys if others can write to its home.
        inputs.extend(fs::metadata("/root").map(|home| format!("{} {}", home.mode(), home.uid())));
        // The times in /etc/pve change whenever `pvecm updatecerts` writes the same bytes.
        let own = CERTIFICATES.into_iter().chain(["ssh_known_hosts"]);
        let own = own.map(|name| self.file_of(&self.0.hostname(), name));
        let shared = own.chain([self.0.root().join("priv/authorized_keys")]);
        let contents =
            shared.map(|path| read_cluster_file(&path).ok().flatten().unwrap_or_default());
        inputs.extend(contents.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()));
        inputs.join("\n")
    }

    fn may_ban(&self) -> bool {
        ["/etc/fail2ban", "/etc/sshguard", "/etc/crowdsec"].iter().any(|it| Path::new(it).exists())
    }

    fn shake_hands(&self, node: &str, address: IpAddr) -> Result<(), Failure> {
        let read = |name| read_cluster_file(&self.file_of(node, name)).ok().flatten();
        let stored = CERTIFICATES.into_iter().find_map(read).unwrap_or_default();
        tls::shake_hands(SocketAddr::new(address, PROXY_PORT), &stored)
    }

    fn log_in(&self, node: &str, address: IpAddr, networks: &[IpNet], may_ban: bool) -> Outcome {
        let known_hosts = self.known_hosts(node);
        let log_in =
            || login::log_in(node, address, known_hosts.as_deref(), networks, self.needs_tunnel());
        // fail2ban ignores the host's own addresses.
        if may_ban && node != self.0.hostname() {
            Refusals::of(node).limit(log_in)
        } else {
            Refusals::of(node).forget();
            log_in()
        }
    }

    fn have_try_back(&self, node: &str, address: IpAddr, own: IpAddr) -> Result<(), Failure> {
        let name: NodeName =
            self.0.hostname().parse().map_err(|_| Failure::other("the host name is invalid"))?;
        let script = format!("pvecm-agent try {name} {own}");
        login::run(node, address, self.known_hosts(node).as_deref(), None, &script).map(drop)
    }

    fn host_keys(&self, address: IpAddr) -> BTreeSet<String> {
        old_member::host_keys(address)
    }

    fn is_certified(&self, address: IpAddr, authority: &str, custom: &str) -> bool {
        old_member::is_certified(address, authority, custom) == Some(true)
    }

    fn database_version(&self) -> Option<u64> {
        database_version()
    }
}

/// When a file, or each file in a directory, last got other contents, another owner or another mode.
fn change_times(path: &str) -> Vec<String> {
    let entries = fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path());
    // Each login to a new machine extends root's known_hosts.
    let mut paths: Vec<PathBuf> =
        entries.filter(|it| !it.to_string_lossy().contains("/.ssh/known_hosts")).collect();
    paths.sort();
    paths.push(path.into());
    let time = |path: &PathBuf| {
        let file = fs::symlink_metadata(path).ok()?;
        let changed = if file.is_dir() { (0, 0) } else { (file.ctime(), file.ctime_nsec()) };
        Some(format!("{} {} {} {changed:?}", path.display(), file.mode(), file.uid()))
    };
    paths.iter().filter_map(time).collect()
}
