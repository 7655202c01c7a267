//! The API form of the edits of a host's addresses and name.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An edit of the host's addresses or its name. A host refuses it unless it allows host edits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostAction {
    /// The edit.
    pub edit: HostEdit,
    /// Only find out whether the edit is possible.
    pub only_checks: bool,
}

/// An edit of a host. Exactly one field is set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum HostEdit {
    /// Give an interface an address, unless it has it.
    AddAddress {
        /// The interface.
        #[schemars(length(min = 1, max = 15))]
        interface: String,
        /// The address with its prefix length.
        #[schemars(length(min = 4, max = 49))]
        address: String,
        /// The interface's new MTU.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(range(min = 1280, max = 65535))]
        mtu_bytes: Option<i64>,
        /// The management address whose place it is to take.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(length(min = 2, max = 45))]
        replaces: Option<String>,
        /// Other nodes' addresses that must answer afterwards.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 8), inner(length(min = 2, max = 45)))]
        peers: Vec<String>,
        /// A gateway that must answer afterwards.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(length(min = 2, max = 45))]
        gateway: Option<String>,
    },
    /// Point a node's name at another of its addresses. That node also announces the address, and
    /// takes the gateway.
    UseAddress {
        /// The node's name.
        #[schemars(length(min = 1, max = 63))]
        node: String,
        /// Its other management addresses.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 8), inner(length(min = 2, max = 45)))]
        from: Vec<String>,
        /// The address to use.
        #[schemars(length(min = 2, max = 45))]
        to: String,
        /// The default gateway.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(length(min = 2, max = 45))]
        gateway: Option<String>,
    },
    /// Remove former management addresses.
    RemoveAddresses {
        /// The addresses.
        #[schemars(length(min = 1, max = 8), inner(length(min = 2, max = 45)))]
        addresses: Vec<String>,
    },
    /// Rename a node. The other nodes only edit /etc/hosts.
    Rename {
        /// Its present name.
        #[schemars(length(min = 1, max = 63))]
        from: String,
        /// Its new name.
        #[schemars(length(min = 1, max = 63))]
        to: String,
    },
}
