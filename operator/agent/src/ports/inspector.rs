//! The facts that only the health checks need. No call changes the host or writes to its logs.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use pvecm_core::health::evidence::{LogLine, Server};
use pvecm_core::health::host::{
    DiskSpace, Interface, Program, ProgramFault, Route, TrustFiles, UnitState,
};

use super::services::Unit;

/// Reads the host for the health checks. `None` means that a fact is unknown.
pub trait Inspector: Send + Sync {
    /// A network interface, with the bridge, bond and cards below it.
    fn interface(&self, name: &str) -> Option<Interface>;
    /// The names of all interfaces but those of guests.
    fn interface_names(&self) -> Option<BTreeSet<String>> {
        None
    }
    /// The host's own interfaces, each with the bridge or bond whose port it is. Empty if they are unknown.
    fn interfaces(&self) -> BTreeMap<String, Option<String>> {
        BTreeMap::new()
    }
    /// The IPv6 addresses that have failed the kernel's duplicate address detection.
    fn rejected_addresses(&self) -> BTreeSet<IpAddr>;
    /// The route of a socket that is bound to `from`.
    fn route(&self, from: IpAddr, to: IpAddr) -> Option<Route>;
    /// The file system of config.db.
    fn database_disk(&self) -> Option<DiskSpace>;
    /// Whether that file system is mounted read-only.
    fn is_disk_read_only(&self) -> Option<bool>;
    /// Whether corosync keeps its state on that file system too.
    fn is_disk_shared(&self) -> bool {
        false
    }
    /// Why a daemon's program cannot start. Runs a program only if the daemon does not run, or after
    /// a package of a library has changed.
    fn program_fault(&self, _program: Program, _is_running: bool) -> Option<ProgramFault> {
        None
    }
    /// Whether the directory /etc/pve has files. Call it only while nothing is mounted there.
    fn has_files_below_mount(&self) -> bool;
    /// Whether pmxcfs reports no cluster. Reads /etc/pve.
    fn is_in_local_mode(&self) -> bool;
    /// The units of Proxmox VE that are enabled, and neither run nor wait for their start. Runs a
    /// program only if one does not run.
    fn stopped_daemons(&self) -> Vec<String>;
    /// The units of Proxmox VE that are installed, and neither enabled nor running.
    fn disabled_daemons(&self) -> Vec<String>;
    /// Whether pve-guests has failed to start the guests at boot. Runs a program if it is not active.
    fn has_guest_start_failed(&self) -> bool;
    /// A lower bound of the load average, and the number of cores, if the host is overloaded.
    fn overload(&self) -> Option<(u32, u32)>;
    /// The running kernel and the one that would boot, if they differ.
    fn kernels(&self) -> Option<(String, String)>;
    /// The paths of the recovery sheets in root's home directory.
    fn recovery_sheets(&self) -> BTreeSet<String> {
        BTreeSet::new()
    }
    /// Whether the machine is starting or shutting down. Runs a program.
    fn is_in_transition(&self) -> bool;
    /// How an installed unit has ended. `None` while it starts or runs. Runs programs.
    fn ended_unit(&self, unit: Unit) -> Option<UnitState>;
    /// The same for a daemon that the agent never touches, such as `pveproxy`.
    fn ended_daemon(&self, _daemon: &str) -> Option<UnitState> {
        None
    }
    /// What a server has logged in the last minute. Runs programs.
    fn server_log(&self, _server: Server) -> Vec<LogLine> {
        Vec::new()
    }
    /// The warnings and errors that a unit has logged in the last seconds, since its start if it runs.
    /// Runs a program.
    fn unit_warnings(&self, _unit: Unit, _secs: u64) -> Vec<LogLine> {
        Vec::new()
    }
    /// The kernel's warnings of the last hour. Runs a program.
    fn kernel_warnings(&self) -> Vec<String> {
        Vec::new()
    }
    /// How many packets an interface has sent, and how many it has received.
    fn packets(&self, _interface: &str) -> Option<[u64; 2]> {
        None
    }
    /// The SSH keys and certificates. Reads /etc/pve.
    fn trust_files(&self) -> Option<TrustFiles>;
    /// When each guest's configuration was written, in seconds since 1970. Reads /etc/pve.
    fn guests_written(&self) -> Option<BTreeMap<u32, i64>>;
    /// A counter that grows with each round of pvestatd, while that runs. Reads /etc/pve.
    fn status_rounds(&self) -> Option<u64>;
}
