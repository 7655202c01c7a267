//! What a host reports of its files.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::hosts::{self, name_address};
use super::interfaces::{INTERFACES, NetworkFiles, OWN_INTERFACES, OWN_INTERFACES_BESIDE};
use super::{Files, HOSTS, RENAMING, renaming};
use crate::ids::NodeName;

/// What a host that allows edits reports of its files.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Settings {
    /// The address of its name in /etc/hosts.
    pub name_address: Option<IpAddr>,
    pub gateways: Vec<IpAddr>,
    pub mtus: BTreeMap<String, u32>,
    /// Its management addresses during a move. The one in use comes first.
    pub moving: Vec<IpAddr>,
    /// It has its new name, and has yet to move its files.
    pub is_renaming: bool,
    /// The names in /etc/hosts without their domains, each with its address.
    pub known_names: BTreeSet<(String, IpAddr)>,
}

impl Settings {
    pub const PATHS: &[&str] =
        &[INTERFACES, OWN_INTERFACES, OWN_INTERFACES_BESIDE, HOSTS, RENAMING];

    pub fn of(files: &Files, hostname: &str) -> Self {
        let network = NetworkFiles::read(files);
        Self {
            name_address: name_address(files, hostname),
            gateways: network.gateways().map(|(_, gateway)| gateway).collect(),
            mtus: network.mtus(),
            moving: network.moving(),
            is_renaming: renaming(files).is_some_and(|[_, to]| to.as_str() == hostname),
            known_names: hosts::known_names(files, hostname),
        }
    }

    /// Whether /etc/hosts gives a node one of these addresses.
    pub(crate) fn lists(&self, node: &NodeName, addresses: &[IpAddr]) -> bool {
        self.known_names.iter().any(|(name, ip)| name == node.as_str() && addresses.contains(ip))
    }
}
