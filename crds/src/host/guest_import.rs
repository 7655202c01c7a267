//! The parts of a host's status that only a join with guests needs.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An entry of /etc/pve/storage.cfg.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostStorage {
    /// The storage ID.
    #[schemars(length(max = 128))]
    pub name: String,
    /// Where it keeps its data.
    pub scope: StorageScope,
    /// SHA-256 of its type and of the keys that locate its volumes.
    #[schemars(length(min = 64, max = 64))]
    pub digest: String,
    /// Its content types that a guest's configuration can refer to.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(min = 1, max = 32)))]
    pub content: Vec<String>,
    /// It is enabled, and available on this machine.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub used: bool,
}

/// Where a storage keeps its data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum StorageScope {
    /// On each node's own disks.
    Local,
    /// On a server.
    Shared,
    /// In the Ceph that /etc/pve/ceph.conf describes.
    Ceph,
}

/// Guests and storages that a host brought into its join, and that are not in /etc/pve yet.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct PendingImport {
    /// Why the last attempt to write them failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub error: Option<String>,
}
