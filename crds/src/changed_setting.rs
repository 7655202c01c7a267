//! A setting with its earlier value, which a `PveCluster` and its hosts both keep.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

/// A setting that the spec has changed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ChangedSetting {
    /// Its path, such as `spec.links[1].priority`.
    #[schemars(length(min = 1, max = 128))]
    pub field: String,
    /// Its value before the first change. Absent if it was not set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 512))]
    pub before: Option<String>,
    /// Whether it is reverted while `spec.rollout.removedSettings` is unset. It is not if it has left the
    /// spec under `Keep`, or before version 0.4.0.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reverts_by_default: bool,
}
