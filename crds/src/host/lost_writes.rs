//! What a host's history of /etc/pve has found. No content of a file is in the API.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::KubeSchema;
pub use pvecm_core::pve::history::loss::Conflict;
use serde::{Deserialize, Serialize};

/// A guest, or a file in /etc/pve that belongs to no guest. Exactly one field is set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
pub struct HistoryItem {
    /// The guest's ID.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 4_294_967_295_i64))]
    pub guest: Option<i64>,
    /// The path below /etc/pve.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 256))]
    pub file: Option<String>,
}

/// Changes that pmxcfs has dropped when it merged two databases, or the files of a deleted directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct LostWrite {
    /// The name for `spec.repairs.keepLost` and `keepCurrent` of the `PveCluster`.
    #[schemars(length(min = 1, max = 64))]
    pub id: String,
    /// What was changed.
    pub item: HistoryItem,
    /// `BothChanged`: the other side has changed it too, or the lost change had deleted or moved it,
    /// or had changed a guest's disks or snapshots.
    /// `IdInUse`: another guest has its ID. Without a conflict, a guest is restored after an approval.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conflict: Option<Conflict>,
    /// The last of the lost changes.
    pub lost: FileWritten,
    /// The last change to what /etc/pve has instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub current: Option<FileWritten>,
    /// The lost change had deleted the guest or the file. The agent deletes a guest only while it is stopped.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub deleted: bool,
    /// The node to which the lost change had moved the guest. The agent repeats that only while the
    /// guest runs on no other node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub moved_to: Option<String>,
}

/// When and where a file was written.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
pub struct FileWritten {
    /// The time.
    pub time: Time,
    /// The node, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub node: Option<String>,
}

/// A database of pmxcfs that follows no quorate cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
pub struct IdleDatabase {
    /// The number of its writes. When databases meet, pmxcfs keeps the one with the most.
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub version: i64,
    /// The changes that some nodes may lack, with the guests first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub unshared: Vec<UnsharedWrite>,
}

/// A change that not all nodes are known to have got.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct UnsharedWrite {
    /// What was changed.
    pub item: HistoryItem,
    /// The nodes that may lack it.
    #[schemars(length(max = 64), inner(range(min = 0, max = 4_294_967_295_i64)))]
    pub node_ids: Vec<i64>,
}
