//! The record of a removed node.

use serde::{Deserialize, Serialize};

use crate::ids::{NodeId, NodeName};

/// The record of a node that has left the cluster. Every member keeps it in its agent's state file
/// (ledger), so that the node ID is never reused and the machine cannot rejoin by accident.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Tombstone {
    /// The node's name.
    pub name: NodeName,
    /// Its corosync node ID.
    pub node_id: NodeId,
    /// /etc/machine-id of its machine, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub machine_id: Option<String>,
    /// The generation of the authkey that is still on the removed machine because it could not be
    /// deleted there. The members must rotate their authkey.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keeps_key: Option<u32>,
    /// The node became standalone and kept its guests, so the cluster's copies of their
    /// configuration are obsolete.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lives_alone: bool,
}
