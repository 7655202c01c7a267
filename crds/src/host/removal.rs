//! The parts of a host's status that only the removal of a node needs.

use kube::KubeSchema;
pub use pvecm_core::pve::node_settings::SettingKind;
use serde::{Deserialize, Serialize};

/// Root's public SSH key on one node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct NodeRootKey {
    /// The node's name.
    #[schemars(length(max = 64))]
    pub node: String,
    /// `machineId` in the status of the node's `PveHost`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub machine_id: Option<String>,
    /// `rootKeyDigest` in the status of the node's `PveHost`.
    #[schemars(length(min = 64, max = 64))]
    pub digest: String,
}

/// A setting in /etc/pve that names a node, and that the operator never edits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct NodeSetting {
    /// The kind of setting.
    pub kind: SettingKind,
    /// The name of its section, or the line number in vzdump.cron.
    #[schemars(length(max = 128))]
    pub name: String,
}
