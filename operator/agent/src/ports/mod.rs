//! The traits through which the agent accesses its host. [`crate::adapters`] has the real
//! implementations, and the simulation and the tests have their own.
//!
//! Calls are short and blocking. Slow ones return a future instead. The real implementations block
//! inside it on the job's thread ([`Workers`]), while the simulation runs other events meanwhile.
//!
//! corosync and /etc/pve can hang. Whatever must not hang with them calls them through [`Host::ask`].

mod block_record;
mod boot_log;
mod ceph;
mod certificates;
mod clock;
mod corosync;
mod datacenter_file;
mod disk;
mod error;
mod file_history;
mod guest_files;
mod guests;
mod ha;
mod host;
mod inspector;
mod ledger_store;
mod metrics_sink;
mod network;
mod node_files;
mod notes;
mod notifier;
mod orders;
mod pmxcfs;
mod qnetd;
mod server;
mod services;
mod settings;
mod sources;
mod ssh_trust;
mod system_info;
mod trials;
mod workers;

pub use pvecm_core::node::ledger::{Arrival, BootTime};
pub use pvecm_core::node::state::{
    CorosyncView, DeviceState, InstalledCertificates, InterfaceAddress, StoredCertificate, Votes,
};

pub use block_record::BlockRecord;
pub use boot_log::BootLog;
pub use ceph::Ceph;
pub use certificates::{Certificates, RequestFor};
pub use clock::Clock;
pub use corosync::{Corosync, CorosyncError, CorosyncEvent};
pub use datacenter_file::DatacenterFile;
pub use disk::{Disk, DiskFile, Rejected};
pub use error::{CommandError, FileOperation, HostError};
pub use file_history::{Content, FileHistory, Snapshot, UnknownLayout};
pub use guest_files::GuestFiles;
pub use guests::{Guests, SetCommand};
pub use ha::HighAvailability;
pub use host::Host;
pub use inspector::Inspector;
pub use ledger_store::LedgerStore;
pub use metrics_sink::MetricsSink;
pub use network::{Network, NetworkPath, PathReport, PathSurvey, Reach};
pub use node_files::{MovePermit, NodeFiles};
pub use notes::{Note, Notes};
pub use notifier::{Channel, Notification, Notifier};
pub use orders::Orders;
pub use pmxcfs::{ConfLock, LogEntry, Pmxcfs};
pub use qnetd::{QnetdClients, QnetdServer};
pub use server::LocalServer;
pub use services::{Services, Unit};
pub use settings::{FileMetadata, HostSettings};
pub use sources::{NoAnswer, Request, Source, Sources};
pub use ssh_trust::SshTrust;
pub use system_info::SystemInfo;
pub use trials::Trials;
pub use workers::Workers;
