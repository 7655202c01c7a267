//! The addresses that the agents give to the hosts' interfaces.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use super::rules;

/// A network in which every node is to have an address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostNetwork {
    /// The network in CIDR form. A node without an address in it gets one with the host part of its
    /// management address.
    #[schemars(length(min = 1, max = 43))]
    #[x_kube(validation = rules::is_network())]
    pub network: String,
    /// The interface that gets the address. It must exist, and must not be a port of a bridge or bond.
    #[schemars(length(min = 1, max = 15), regex(pattern = r"^[a-zA-Z0-9][a-zA-Z0-9_.-]*$"))]
    pub interface: String,
    /// The interface's MTU, 1280 to 65535. It cannot change while a corosync link uses the interface.
    /// Not managed if unset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1280, max = 65535))]
    pub mtu_bytes: Option<i32>,
}

/// How one node differs from an entry of `networks`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct NodeInterface {
    /// The `network` of that entry.
    #[schemars(length(min = 1, max = 43))]
    pub network: String,
    /// The interface on this node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 15), regex(pattern = r"^[a-zA-Z0-9][a-zA-Z0-9_.-]*$"))]
    pub name: Option<String>,
    /// The node's IP address in the network.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 2, max = 45))]
    pub address: Option<String>,
}

/// The network of the addresses that the nodes' names resolve to.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Management {
    /// The network in CIDR form. A node outside it moves there, and keeps its interface and the host
    /// part of its address. Not managed if unset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 43))]
    #[x_kube(validation = rules::is_network())]
    pub network: Option<String>,
    /// The default gateway, an address in `network`. Not managed if unset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 2, max = 45))]
    pub gateway: Option<String>,
}
