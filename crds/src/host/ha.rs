//! The part of a host's status that describes Proxmox VE's high availability.

use kube::KubeSchema;
pub use pvecm_core::pve::ha::{DisarmObstacle, HaState};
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
