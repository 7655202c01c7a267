//! A host's part of the table of guests.

use kube::KubeSchema;
pub use pvecm_core::pve::guest_needs::NeedKind;
use serde::{Deserialize, Serialize};

/// What guests need from the node on which they start.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostGuestTable {
    /// This host's network interfaces, without those of guests. Absent if they are unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024), inner(length(max = 15)))]
    pub interfaces: Option<Vec<String>>,
    /// This node and the nodes that it misses, with at most 4096 guests together.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub nodes: Vec<NodeGuests>,
    /// What in HA's status keeps it from recovering a guest. Absent if nothing does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ha: Option<HaStanding>,
}

/// The part of the CRM's status that a prediction needs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HaStanding {
    /// HA manages a guest on any node.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_resources: bool,
    /// The nodes in HA's maintenance mode.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 64)))]
    pub in_maintenance: Vec<String>,
    /// The listed guests that are in the state `freeze`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4096), inner(range(min = 1, max = 2_147_483_647_i64)))]
    pub frozen: Vec<i32>,
    /// The listed guests that are in the state `error`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4096), inner(range(min = 1, max = 2_147_483_647_i64)))]
    pub failed: Vec<i32>,
    /// Why the agent does not understand the status.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 256))]
    pub unknown: Option<String>,
}

/// The guests of one node, without its templates.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct NodeGuests {
    /// The node's name.
    #[schemars(length(max = 64))]
    pub name: String,
    /// The IDs of its guests.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4096), inner(range(min = 1, max = 2_147_483_647_i64)))]
    pub guests: Vec<i32>,
    /// The names of its guests. A host reports at most 512.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 512))]
    pub names: Vec<GuestName>,
    /// Those that are containers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4096), inner(range(min = 1, max = 2_147_483_647_i64)))]
    pub containers: Vec<i32>,
    /// Those that have `onboot` and that HA does not manage.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4096), inner(range(min = 1, max = 2_147_483_647_i64)))]
    pub started_at_boot: Vec<i32>,
    /// Those that HA keeps running.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4096), inner(range(min = 1, max = 2_147_483_647_i64)))]
    pub started_by_ha: Vec<i32>,
    /// The virtual machines with the lock of a backup. It starts a process for one that is stopped.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4096), inner(range(min = 1, max = 2_147_483_647_i64)))]
    pub in_backup: Vec<i32>,
    /// What limits the nodes on which they start.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    pub needs: Vec<GuestNeed>,
}

/// The name of a guest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
pub struct GuestName {
    /// The guest's ID.
    #[schemars(range(min = 1, max = 2_147_483_647_i64))]
    pub id: i32,
    /// The name of a virtual machine, or the host name of a container.
    #[schemars(length(max = 63))]
    pub name: String,
}

/// Something that limits the nodes on which guests start.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct GuestNeed {
    /// `Lock`: a lock that no task holds. `StrictRule`, `PreferenceRule` and `SeparationRule`: a rule
    /// of HA. `Storage` and `Mapping`: one that only `nodes` have. `LocalDisk`: a local storage, with
    /// replicas on `nodes`. `Bridge`. `LocalResource`: a device or a file of the node.
    /// `NoLiveMigration`: a device that prevents that. `HostProcessor`: the CPU type `host` or `max`.
    /// `Unknown`: any need that is not listed, or not understood.
    pub kind: NeedKind,
    /// Its name. For `Unknown`, the reason.
    #[schemars(length(max = 256))]
    pub name: String,
    /// The nodes that meet it. In a rule, a colon and a priority may follow the name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 72)))]
    pub nodes: Vec<String>,
    /// The guests that have it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4096), inner(range(min = 1, max = 2_147_483_647_i64)))]
    pub guests: Vec<i32>,
}
