//! A node's guests, the entries that name it and its shared storages, as its agent read them from
//! /etc/pve.
//!
//! The agent cannot read them while pmxcfs is down, and then reports empty lists. Decisions
//! therefore use [`crate::situation::observed::HostView::inventory`], which distinguishes "none" from
//! "unknown".

use std::collections::BTreeSet;

use crate::pve::node_settings::NodeSetting;
use crate::pve::references::Reference;

/// Whether the agent could read a host's guests, storages and other entries from /etc/pve.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InventoryState {
    /// The inventory was read.
    Read,
    /// pmxcfs is not mounted at /etc/pve, or the agent has not reported yet.
    NotMounted,
    /// pmxcfs is mounted, but reading its list of guests failed.
    Unreadable,
}

/// The parts of /etc/pve that belong to one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Inventory<'a> {
    /// IDs of the node's guests. On a standalone host these are all guests in its database.
    pub guests: &'a BTreeSet<u32>,
    /// Entries of the cluster's configuration that name the node.
    pub references: &'a BTreeSet<Reference>,
    /// SDN settings, resource mappings and cron jobs that name the node.
    pub node_settings: &'a BTreeSet<NodeSetting>,
    /// Storages that both this node and another node use.
    pub shared_storages: &'a BTreeSet<String>,
}

impl<'a> Inventory<'a> {
    /// The settings that prevent the node from leaving.
    pub fn blocking_settings(self, separates: bool) -> impl Iterator<Item = &'a NodeSetting> {
        self.node_settings.iter().filter(move |setting| setting.blocks_removal(separates))
    }
}
