//! Notifications about a cluster's problems.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

/// Notifications about the cluster's problems.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Notifications {
    /// Whether the agents send them.
    #[serde(default = "crate::protection::is_on_by_default")]
    pub enabled: bool,
    /// How long a problem must last before it is announced, 10 to 86400 seconds. Defaults to 30.
    /// Lost quorum is always announced after 5 seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 10, max = 86_400))]
    pub delay_seconds: Option<i32>,
}
