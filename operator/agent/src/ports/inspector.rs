//! The facts that only the health checks need. No call changes the host or writes to its logs.

use pvecm_core::health::host::{DiskSpace, Interface, TrustFiles, UnitState};

use super::services::Unit;

/// Reads the host for the health checks. `None` means that a fact is unknown.
pub trait Inspector: Send + Sync {
    /// A network interface, with the bridge, bond and cards below it.
    fn interface(&self, name: &str) -> Option<Interface>;
    /// The file system of config.db.
    fn database_disk(&self) -> Option<DiskSpace>;
    /// Whether the directory /etc/pve has files. Call it only while nothing is mounted there.
    fn has_files_below_mount(&self) -> bool;
    /// The units of Proxmox VE that are enabled and do not run. No process is started.
    fn stopped_daemons(&self) -> Vec<String>;
    /// How an installed unit has ended. `None` while it starts or runs. Runs programs.
    fn ended_unit(&self, unit: Unit) -> Option<UnitState>;
    /// The SSH keys and certificates. Reads /etc/pve.
    fn trust_files(&self) -> Option<TrustFiles>;
    /// A counter that grows with each round of pvestatd, while that runs. Reads /etc/pve.
    fn status_rounds(&self) -> Option<u64>;
}
