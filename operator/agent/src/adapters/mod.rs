//! The real host behind [`crate::ports`]. Decides nothing.

mod certificates;
mod cluster_log;
mod corosync;
mod disk;
mod guest_cleanup;
mod ha;
mod qnetd;
mod lock_directory;
mod system_info;
mod node_references;
mod network;
mod nss;
mod pmxcfs;
#[cfg(test)]
mod removal_tests;
mod recycled_connection;
mod resolver;
mod services;
mod sshd;
mod tcp_probe;
mod ssh_keys;
mod vmlist;

use std::sync::Arc;

use crate::ports::Host;
pub use certificates::NodeCertificates;
pub use corosync::{RealCorosync, watch};
pub use disk::{FileStore, PublicFile, RealDisk, remove_unfinished, replace_file};
pub use ha::HaManager;
pub use qnetd::Qnetd;
pub use system_info::{RealClock, RealMachine, Threads, hostname};
pub use network::Cards;
pub use pmxcfs::RealPmxcfs;
pub use resolver::resolve;
pub use services::{Systemd, run_within};
pub use ssh_keys::NodeTrust;

impl Host {
    /// This machine.
    pub fn real() -> std::io::Result<Self> {
        let hostname = hostname();
        let files = RealPmxcfs::new("/etc/pve", hostname.clone());
        Ok(Self {
            corosync: Arc::new(RealCorosync::default()),
            cluster_files: Arc::new(files.clone()),
            ha: Arc::new(HaManager::new("/etc/pve", hostname)),
            disk: Arc::new(RealDisk),
            services: Arc::new(Systemd),
            trust: Arc::new(NodeTrust::new(files)),
            certificates: Arc::new(NodeCertificates::default()),
            issuer: Arc::new(Qnetd::default()),
            machine: Arc::new(RealMachine::default()),
            network: Arc::new(Cards),
            clock: Arc::new(RealClock::new()?),
            workers: Arc::new(Threads),
        })
    }
}
