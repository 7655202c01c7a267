//! A node's guests, the entries that name it and its storages.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use crate::pve::guest_import::storage::Storage;
use crate::pve::node_settings::NodeSetting;
use crate::pve::references::Reference;

/// The parts of /etc/pve that belong to one node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Inventory {
    /// IDs of its guests.
    pub guests: BTreeSet<u32>,
    /// Jobs, HA entries and other configuration entries that name the node. An unreadable file
    /// counts as an entry, because it may name the node.
    pub references: BTreeSet<Reference>,
    /// SDN settings, resource mappings and cron jobs that name it. An unreadable file counts as
    /// one.
    pub node_settings: BTreeSet<NodeSetting>,
    /// Storages that both this node and another node use. An unreadable storage.cfg counts as one.
    pub shared_storages: BTreeSet<String>,
    /// Storages that it reaches over the network, by the server's address. Only used for advice.
    pub storage_servers: BTreeMap<IpAddr, String>,
    /// The entries of storage.cfg.
    pub storages: Vec<Storage>,
}
