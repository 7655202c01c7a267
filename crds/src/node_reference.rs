//! The entries in /etc/pve that name a node. Hosts report them, and a change removes them.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A section of a file in /etc/pve that names a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Reference {
    /// The kind of section.
    pub kind: ReferenceKind,
    /// The section's name.
    #[schemars(length(max = 128))]
    pub name: String,
    /// The same list also names other nodes, so this node can be removed from it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub names_others: bool,
}

/// A kind of entry that can name a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ReferenceKind {
    /// A replication job.
    ReplicationJob,
    /// An HA rule.
    HaRule,
    /// An HA group, used before Proxmox VE 9.
    HaGroup,
    /// A storage that only some nodes have.
    Storage,
    /// A backup job of one node.
    BackupJob,
    /// An HA-managed guest of the node.
    HaResource,
    /// A Ceph daemon with data on the machine, by its Ceph name (`osd.3`).
    CephService,
}
