//! What the hosts remember of a `PveCluster`, because Git cannot hold it (ADR 34).

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use crate::changed_setting::ChangedSetting;

/// The state of a `PveCluster` that is in no manifest. The hosts keep it on their disks, and a new
/// `PveCluster` for the same cluster takes it over.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClusterMemory {
    /// Name of the cluster in corosync.
    #[schemars(length(max = 253))]
    pub cluster_name: String,
    /// `metadata.uid` of the `PveCluster`.
    #[schemars(length(max = 64))]
    pub uid: String,
    /// Grows with each update, also from one `PveCluster` to the next. A host that was off has a lower one.
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub revision: i64,
    /// The cluster's `status.changedSettings`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1024))]
    pub changed_settings: Vec<ChangedSetting>,
    /// The cluster's `spec.rollout.paused`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub paused: bool,
    /// The hosts that have `spec.paused`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128), inner(length(min = 1, max = 63)))]
    pub paused_hosts: Vec<String>,
    /// The node in maintenance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 63))]
    pub maintenance: Option<String>,
    /// Why the next change needs approval: an earlier `PveCluster` has held changes back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub hold: Option<String>,
}
