//! What a host that allows host edits reports of its network configuration.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

/// The parts of /etc/network/interfaces and /etc/hosts that host edits depend on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostSettings {
    /// The address of the host's name in /etc/hosts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 2, max = 45))]
    pub name_address: Option<String>,
    /// The configured default gateways.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8), inner(length(min = 2, max = 45)))]
    pub gateways: Vec<String>,
    /// The interfaces that have a configured MTU.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub mtus: Vec<InterfaceMtu>,
    /// The management addresses during a move. The one in use comes first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8), inner(length(min = 2, max = 45)))]
    pub moving: Vec<String>,
    /// The host has its new name, and has yet to move its files in /etc/pve.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub renaming: bool,
    /// The names in /etc/hosts. They show whether the host has missed another node's new name or address.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    pub known_names: Vec<KnownName>,
}

/// A name in /etc/hosts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct KnownName {
    /// The name without its domain.
    #[schemars(length(min = 1, max = 63))]
    pub name: String,
    /// Its address.
    #[schemars(length(min = 2, max = 45))]
    pub address: String,
}

/// The configured MTU of an interface.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct InterfaceMtu {
    /// The interface.
    #[schemars(length(min = 1, max = 64))]
    pub interface: String,
    /// Its MTU.
    #[schemars(range(min = 0, max = 4_294_967_295_i64))]
    pub bytes: i64,
}
