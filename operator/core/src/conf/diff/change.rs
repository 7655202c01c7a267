//! One difference between two files, and the result of reloading the new file.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::conf::effective::Encryption;
use crate::conf::keys::TakesEffect;

/// One change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Change {
    /// The subject of the change, with its old and new values.
    pub what: What,
    /// A readable summary, such as `priority of link 1: 10 -> 20`.
    pub summary: String,
    /// How the change takes effect, unless another change blocks the reload.
    pub takes_effect: TakesEffect,
    /// A short description of any interruption and required action.
    pub consequence: String,
}

/// The subject of a change. Nodes are identified by name, or by address if they have no name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum What {
    /// A node is added to the nodelist.
    NodeAdded {
        node: String,
        /// Its addresses by link.
        addresses: BTreeMap<u32, String>,
    },
    /// A node is removed from the nodelist.
    NodeRemoved { node: String },
    /// A node keeps its name but has a different ID.
    NodeIdChanged {
        node: String,
        /// The old ID, if any.
        from: Option<u32>,
        /// The new ID, if any.
        to: Option<u32>,
    },
    LinkAdded {
        link: u32,
        /// The addresses by node.
        addresses: BTreeMap<String, String>,
        /// The keys of its interface section, without its number.
        options: BTreeMap<String, String>,
    },
    /// No node has an address on the link any more.
    LinkRemoved { link: u32 },
    /// A remaining node's address on a remaining link is changed, added or removed.
    AddressChanged {
        node: String,
        link: u32,
        /// The old address.
        from: Option<String>,
        /// The new one.
        to: Option<String>,
    },
    /// The transport changes between knet, udp, udpu or a corosync 2 transport.
    TransportChanged {
        /// The old one.
        from: String,
        /// The new one.
        to: String,
    },
    /// The effective cipher or hash changes. Both depend on several keys.
    EncryptionChanged {
        /// The old one.
        from: Encryption,
        /// The new one.
        to: Encryption,
    },
    /// Any other key.
    Key {
        /// The key's dotted path, such as `totem.interface[1].mcastport`.
        key: String,
        /// The old value, or `None` if unset.
        from: Option<String>,
        /// The new value, or `None` if unset.
        to: Option<String>,
    },
    /// Only comments, order or spacing change, which corosync ignores.
    TextOnly,
}

/// The outcome of reloading the new file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reload {
    /// No change affects a running corosync.
    Nothing,
    /// All changes take effect.
    Applied,
    /// Live changes take effect, and the others wait for a restart. The reload still reports
    /// success.
    InPart,
    /// Every node rejects the whole file.
    Refused,
    /// Every running corosync that reads the file aborts on an assertion (corosync.md 1.10).
    Aborts,
}
