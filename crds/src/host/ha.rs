//! The part of a host's status that describes Proxmox VE's high availability.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Proxmox VE's high availability on one host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostHa {
    /// The HA state of this host. `Active` means that a watchdog is open or about to be opened.
    pub state: HaState,
    /// `ha-manager` is installed and supports `disarm-ha`.
    #[serde(default)]
    pub can_disarm: bool,
    /// Why `disarm-ha` would not finish now. Absent if this host sees no obstacle.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disarm_obstacle: Option<DisarmObstacle>,
}

/// Why high availability cannot be disarmed now.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum DisarmObstacle {
    /// pve-ha-lrm does not run on this host.
    LrmStopped,
    /// There are HA resources, and no CRM master has been active for a minute.
    CrmStopped,
    /// An HA resource is being fenced, recovered or migrated.
    ResourcesBusy,
}

/// The HA state of a host.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum HaState {
    /// No LRM has ever run on this host.
    Absent,
    /// No watchdog is open or about to be opened.
    Idle,
    /// The LRM or the CRM master has its watchdog open, or is about to open it. A stall of one
    /// minute resets the host.
    Active,
    /// The cluster is disarmed, and this host's watchdog is released.
    Disarmed,
    /// The HA status files cannot be parsed.
    #[default]
    Unknown,
}
