//! The parts of a host's status that only a join with guests needs.

use kube::KubeSchema;
pub use pvecm_core::pve::guest_import::storage::StorageScope;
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

/// Guests and storages that a host brought into its join, and that are not in /etc/pve yet.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct PendingImport {
    /// Why the last attempt to write them failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub error: Option<String>,
}

/// A summary of /etc/pve. Its entries are named `KIND/NAME`, such as `alias/web`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostCatalog {
    /// The agent has read the files. The lists are unknown until then.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub complete: bool,
    /// Why the agent could not read them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub error: Option<String>,
    /// The storages, aliases and other things that guests can refer to.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 2048))]
    pub definitions: Vec<CatalogDefinition>,
    /// The names that this machine refers to, each with the guests that do.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 2048))]
    pub uses: Vec<CatalogGuests>,
    /// The jobs, pools and other entries that name guest IDs which no node has, with these IDs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 2048))]
    pub stale: Vec<CatalogGuests>,
    /// Descriptions of the configuration that no join imports, such as users.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 512)))]
    pub unimported: Vec<String>,
}

/// Something that a guest can refer to.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct CatalogDefinition {
    /// Its kind and name.
    #[schemars(length(max = 256))]
    pub name: String,
    /// Its settings, each as `KEY=VALUE`. A digest replaces a long value or a possible secret.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128), inner(length(max = 256)))]
    pub settings: Vec<String>,
}

/// An entry with the guests that it concerns.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct CatalogGuests {
    /// Its kind and name.
    #[schemars(length(max = 256))]
    pub name: String,
    /// The guest IDs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4096), inner(range(min = 1, max = 2_147_483_647_i64)))]
    pub guests: Vec<i32>,
}
