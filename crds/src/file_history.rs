//! The history of /etc/pve.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

/// The value of [`FileHistory::max_age_days`] if the spec has none.
pub const DEFAULT_MAX_AGE_DAYS: i32 = 30;

/// The history of /etc/pve that each agent keeps on its own disk.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct FileHistory {
    /// Whether the agents record it. Defaults to true. Without it, they cannot find or restore
    /// lost writes. Switching it off deletes nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
    /// How long a version is kept after it was replaced, 1 to 3650 days. Defaults to 30.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 3650))]
    pub max_age_days: Option<i32>,
    /// The size of the history on each host, 1 to 65536 MiB. Defaults to 256. The oldest versions
    /// are deleted first.
    #[serde(default, rename = "maxSizeMiB", skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65_536))]
    pub max_size_mib: Option<i32>,
}
