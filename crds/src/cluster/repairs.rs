//! The repairs of the problems that the health checks find.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

/// The repairs of the cluster's problems.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Repairs {
    /// Whether the operator plans them. Each is a `PveChange` that waits for approval.
    #[serde(default = "crate::protection::is_on_by_default")]
    pub enabled: bool,
    /// The corosync.conf that counts if the nodes have no quorum and their files differ: the first
    /// 12 or more digits of its SHA-256.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 12, max = 64))]
    pub chosen_config: Option<String>,
    /// The IDs of lost writes that are to replace a conflicting version. Each `PveHost` lists its
    /// lost writes in `status.health.lostWrites`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(min = 1, max = 64)))]
    pub keep_lost: Vec<String>,
    /// The IDs of lost writes that are given up, so that /etc/pve stays as it is.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(min = 1, max = 64)))]
    pub keep_current: Vec<String>,
    /// The IDs of earlier configurations of guests that are to be restored. Each `PveHost` offers
    /// them in `status.health.guestChanges`. An ID works once, and is ignored afterwards.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 64)))]
    pub restore_guests: Vec<String>,
    /// Whether the operator plans to reissue a certificate authority that strict clients reject. One
    /// that expires needs no such request.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reissue_authority: bool,
}

impl Default for Repairs {
    fn default() -> Self {
        Self {
            enabled: crate::protection::is_on_by_default(),
            chosen_config: None,
            keep_lost: Vec::new(),
            keep_current: Vec::new(),
            restore_guests: Vec::new(),
            reissue_authority: false,
        }
    }
}
