//! The encrypted copy of /etc/pve and of the nodes' own files, outside the cluster.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::KubeSchema;
use serde::{Deserialize, Serialize};

/// The value of [`OutsideCopy::keep_daily`] if the spec has none.
pub const DEFAULT_KEEP_DAILY: i32 = 30;

/// Where the copies go, and who can read them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct OutsideCopy {
    /// `false` ends the copies. Removing this section does not: the nodes then keep its last settings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
    /// The ID of a Proxmox VE storage that has a directory, such as an NFS share. It must not be on a
    /// system disk, in the cluster's own Ceph, or on a share that a node serves.
    #[schemars(length(min = 2, max = 64), regex(pattern = "^[A-Za-z][A-Za-z0-9._-]*$"))]
    pub storage: String,
    /// The public key for which the copies are encrypted, as `age-keygen` prints it. Its private key
    /// can read every secret in /etc/pve.
    #[schemars(length(min = 62, max = 62), regex(pattern = "^age1[a-z0-9]*$"))]
    pub recipient: String,
    /// The number of days whose last copy is kept, 1 to 3650. Defaults to 30. Days without a copy do
    /// not count, and the ten newest copies are always kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 3650))]
    pub keep_daily: Option<i32>,
}

impl OutsideCopy {
    /// Whether these settings end the copies.
    pub fn is_ended(&self) -> bool {
        self.enabled == Some(false)
    }

    /// The settings as the nodes store and report them.
    pub fn on_nodes(&self) -> Self {
        Self { enabled: None, ..self.clone() }
    }
}

/// What a node knows about the outside copy of its cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct KnownCopy {
    /// The present settings, or the last ones of a disabled copy.
    pub settings: OutsideCopy,
    /// Whether copies are written.
    pub is_enabled: bool,
    /// They are written by earlier settings, because no spec has `outsideCopy`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_without_spec: bool,
    /// The public key with which they are signed, once that exists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub signer: Option<String>,
    /// The storage's share as `mount` takes it, or else its directory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub source: Option<String>,
}

/// The last attempt to bring the copy up to date.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct OutsideCopyStatus {
    /// The storage of that attempt.
    #[schemars(length(max = 64))]
    pub storage: String,
    /// Its recipient.
    #[schemars(length(max = 62))]
    pub recipient: String,
    /// When the newest copy was written. A cluster that does not change gets no new one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub written_at: Option<Time>,
    /// The public key with which it is signed, for the recovery sheet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub signer: Option<String>,
    /// Why the attempt has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub failure: Option<String>,
    /// When the node last restored the copy on a private pmxcfs, and found it complete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rehearsed_at: Option<Time>,
    /// Why its last attempt at that has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub rehearsal_failure: Option<String>,
}

impl OutsideCopyStatus {
    /// Whether the attempt had this storage and recipient.
    pub fn is_for(&self, copy: &OutsideCopy) -> bool {
        self.storage == copy.storage && self.recipient == copy.recipient
    }
}
