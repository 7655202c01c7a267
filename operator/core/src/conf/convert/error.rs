//! Reasons why a file cannot be converted to knet.

use crate::conf::scan::Problem;

/// The reason why a file cannot be converted to knet. Lines are counted from 1.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ConvertError {
    /// corosync's parser rejects the file.
    #[error("corosync rejects this file: {0}")]
    Refused(#[from] Problem),
    /// corosync 2 can discover members by multicast, but knet needs a nodelist (corosync.md 11).
    #[error("the file lists no nodes; knet needs a nodelist with every node's ID and addresses")]
    NoNodelist,
    /// The transport is not knet, udp or udpu.
    #[error("line {line}: transport {transport} cannot be converted to knet")]
    Transport {
        /// The key's line.
        line: usize,
        /// Its value.
        transport: String,
    },
    /// A node has no ID. corosync 2 derives IDs from addresses, but those are too large for knet.
    #[error(
        "line {line}: node {node} has no nodeid; knet needs one from 1 to 65535, which must match \
         the ID stored in the node's own files"
    )]
    NoNodeId {
        /// The line that opens the node's section.
        line: usize,
        /// The node, by name or address.
        node: String,
    },
    /// `Knet requires nodeid to be less than 65536`.
    #[error("line {line}: node {node} has nodeid {id}, but knet only accepts 1 to 65535")]
    NodeIdTooLarge {
        /// The line that opens the node's section.
        line: usize,
        /// The node, by name or address.
        node: String,
        id: u32,
    },
    /// `Nodeid N appears twice in corosync.conf`.
    #[error("line {line}: duplicate nodeid {id}")]
    NodeIdTwice {
        /// The line that opens the second node's section.
        line: usize,
        id: u32,
    },
    /// `for a multi-link configuration, all nodes must have a 'name' attribute`.
    #[error(
        "line {line}: node {node} has no name, which knet requires with multiple links; set \
         `name` to its host name"
    )]
    NoName {
        /// The line that opens the node's section.
        line: usize,
        /// The node, by its address.
        node: String,
    },
    /// `Not all nodes have the same number of links`.
    #[error("line {line}: node {node} has no ring{link}_addr, which other nodes have")]
    UnevenLinks {
        /// The line that opens the node's section.
        line: usize,
        /// The node, by name or address.
        node: String,
        link: u32,
    },
    /// corosync 2 finds its own address from `bindnetaddr`, but knet needs every node's address.
    #[error(
        "line {line}: ring {ring} has an interface section, but no node has a ring{ring}_addr; \
         add one to every node"
    )]
    RingWithoutAddresses {
        /// The line that opens the section.
        line: usize,
        ring: u32,
    },
    /// corosync 2 uses the last section for a ring, whereas knet merges them.
    #[error("line {line}: ring {ring} has a second interface section")]
    RingTwice {
        /// The line that opens the second section.
        line: usize,
        ring: u32,
    },
}
