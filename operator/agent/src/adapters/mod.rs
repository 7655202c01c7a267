//! Implements the host access traits ([`crate::ports`]) for a real host. The implementations do I/O
//! and make no decisions.

mod archive;
mod atomic_file;
mod authority;
mod boot_log;
mod boot_query;
mod capacity;
mod ceph;
mod certificates;
mod cluster_file;
mod cluster_log;
mod command;
mod corosync;
mod database;
mod disk;
mod erasure;
mod file_history;
mod guest_cleanup;
mod guest_files;
mod guests;
mod ha;
mod inspector;
mod lock_directory;
mod membership;
mod netlink;
mod network;
mod node_references;
mod notes;
mod notification_queue;
mod notifier;
mod nss;
mod orders;
mod pmxcfs;
mod qnetd;
mod recycled_connection;
#[cfg(test)]
mod removal_tests;
mod resolver;
mod search;
pub mod server;
mod services;
mod settings;
mod source_threads;
mod ssh_keys;
mod sshd;
mod start_block;
mod system_info;
mod tcp_probe;
mod trials;
mod vmlist;

use std::sync::Arc;

use crate::ports::Host;
pub use archive::free_name;
pub use atomic_file::{FileStore, PublicFile, remove_unfinished, replace_file};
pub(crate) use atomic_file::{UNFINISHED, read_optional};
pub use boot_query::QUESTION;
pub use certificates::NodeCertificates;
pub use command::{run_with_input, run_within};
pub use corosync::{RealCorosync, watch};
pub use disk::RealDisk;
pub use ha::HaManager;
pub use network::Interfaces;
pub use orders::{KILLED, OrderFiles};
pub use pmxcfs::RealPmxcfs;
pub use qnetd::Qnetd;
pub use services::Systemd;
pub use settings::{ALLOWS_EDITS, stop_edit_timer};
pub use source_threads::SourceThreads;
pub use ssh_keys::NodeTrust;
pub use start_block::StartBlock;
pub use system_info::{HostName, RealClock, RealSystemInfo, Threads, hostname};

impl Host {
    /// Builds the adapters for the local machine.
    pub fn real() -> std::io::Result<Self> {
        let files = RealPmxcfs::new("/etc/pve", HostName::Current);
        Ok(Self {
            corosync: Arc::new(RealCorosync::default()),
            pmxcfs: Arc::new(files.clone()),
            datacenter: Arc::new(files.clone()),
            node_files: Arc::new(files.clone()),
            guest_files: Arc::new(guest_files::RealGuestFiles::new(files.clone())),
            guests: Arc::new(guests::RealGuests::new("/".into())),
            notes: Arc::new(notes::RealNotes),
            history: Arc::new(file_history::RealFileHistory::new(files.clone())),
            ha: Arc::new(HaManager::new("/etc/pve", HostName::Current)),
            ceph: Arc::new(ceph::RealCeph),
            orders: Arc::new(orders::RealOrders),
            disk: Arc::new(RealDisk),
            services: Arc::new(Systemd),
            inspector: Arc::new(inspector::RealInspector::new(files.clone())),
            trials: Arc::new(trials::RealTrials(files.clone())),
            boot_log: Arc::new(boot_log::RealBootLog),
            notifier: Arc::new(notifier::HostNotifier),
            trust: Arc::new(NodeTrust::new(files)),
            certificates: Arc::new(NodeCertificates::default()),
            issuer: Arc::new(Qnetd::default()),
            machine: Arc::new(RealSystemInfo::default()),
            settings: Arc::new(settings::RealSettings),
            network: Arc::new(Interfaces),
            clock: Arc::new(RealClock::new()?),
            workers: Arc::new(Threads),
            sources: Arc::new(SourceThreads::default()),
        })
    }
}
