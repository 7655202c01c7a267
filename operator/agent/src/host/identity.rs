//! Properties of the host that rarely change.

use std::time::SystemTime;

use crate::ports::SystemInfo;

/// The versions of the packages that a cluster is made of.
#[derive(Debug, Clone, Default)]
pub struct Installed {
    /// When dpkg's database last changed.
    pub changed: Option<SystemTime>,
    /// Version of corosync's package.
    pub corosync: Option<String>,
    /// The build options of corosync, if they are known.
    pub corosync_features: Option<Vec<String>>,
    /// Version of pve-cluster's package.
    pub pmxcfs: Option<String>,
    /// Version of pve-manager's package.
    pub pve_manager: Option<String>,
    /// Version of pve-ha-manager's package.
    pub ha_manager: Option<String>,
    /// Version of corosync-qdevice's package.
    pub qdevice: Option<String>,
}

impl Installed {
    /// Reads the installed versions. The timestamp is read first, so that a concurrent upgrade
    /// triggers another read.
    pub fn read(machine: &dyn SystemInfo) -> Self {
        Self {
            changed: machine.packages_changed(),
            corosync: machine.package_version("corosync"),
            corosync_features: machine.corosync_features(),
            pmxcfs: machine.package_version("pve-cluster"),
            pve_manager: machine.package_version("pve-manager"),
            ha_manager: machine.package_version("pve-ha-manager"),
            qdevice: machine.package_version("corosync-qdevice"),
        }
    }
}

/// Properties of the host that rarely change.
#[derive(Debug, Clone, Default)]
pub struct Identity {
    /// Its packages.
    pub installed: Installed,
    /// /etc/machine-id.
    pub machine_id: Option<String>,
    /// The kernel's boot id.
    pub boot_id: String,
    /// Public sealing key.
    pub sealing_key: String,
    /// The agent's server runs on a node.
    pub has_server_on_node: bool,
    /// The agent's server runs on this host.
    pub runs_server: bool,
}

impl Identity {
    /// Rereads the package versions if dpkg's database has changed. An upgrade restarts corosync
    /// but not the agent, and changes wait while the hosts' versions differ.
    pub(crate) fn refresh_packages(&mut self, machine: &dyn SystemInfo) {
        if machine.packages_changed() != self.installed.changed {
            self.installed = Installed::read(machine);
        }
    }
}
