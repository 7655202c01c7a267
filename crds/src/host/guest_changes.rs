//! The recent changes of guests in a host's history. They have names, and no value of a setting.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::KubeSchema;
pub use pvecm_core::pve::history::guest::GuestChangeKind;
use serde::{Deserialize, Serialize};

/// One change of a guest's configuration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct GuestChange {
    /// The guest's ID.
    #[schemars(range(min = 0, max = 4_294_967_295_i64))]
    pub guest: i64,
    /// The guest's name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub name: Option<String>,
    /// The guest's node after the change, or before its deletion.
    #[schemars(length(max = 64))]
    pub node: String,
    /// The time of the change.
    pub time: Time,
    /// `Created`, `Changed`, `Moved` to another node, `Deleted`, or `Restored` from the history.
    pub kind: GuestChangeKind,
    /// The names of the changed settings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(max = 32)))]
    pub settings: Vec<String>,
    /// The host was off or cut off before it, so this may stand for several changes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub follows_gap: bool,
    /// The offer to restore the configuration from before this change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore: Option<GuestRestore>,
    /// Why that configuration cannot be restored now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub obstacle: Option<String>,
}

impl GuestChange {
    /// The most changes that a host reports.
    pub const MOST: usize = 64;
}

/// The offer to restore an earlier configuration of a guest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
pub struct GuestRestore {
    /// The name for `spec.repairs.restoreGuests` of the `PveCluster`. It is valid until the
    /// guest's configuration is next written.
    #[schemars(length(min = 1, max = 64))]
    pub id: String,
    /// The names of the settings in which it differs from the present configuration.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(max = 32)))]
    pub settings: Vec<String>,
    /// How it may not fit the storage, which a restore does not change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8), inner(length(max = 256)))]
    pub warnings: Vec<String>,
}
