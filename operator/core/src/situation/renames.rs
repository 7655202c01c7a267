//! How far the renames of the spec have come (ADR 28).
//!
//! A rename changes corosync.conf first and the host afterwards. In between, the node has one name in
//! the nodelist and another as its host name.

use std::net::IpAddr;

use ipnet::IpNet;

use super::host_setup::Rename;
use super::input::Situation;
use super::observed::HostView;
use super::removed_nodes::is_listed;
use crate::ids::{HostName, NodeName};

/// A rename that has not ended.
#[derive(Debug, Clone, Copy)]
pub(crate) struct OpenRename<'a> {
    pub host: &'a HostName,
    pub from: &'a NodeName,
    pub to: &'a NodeName,
    pub progress: Progress,
    /// The name that corosync.conf lists, or that it will list when the host joins.
    pub listed: &'a NodeName,
}

/// Where a rename has put the new name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Progress {
    NotBegun,
    /// corosync.conf has it, and the host does not.
    OnlyListed,
    /// The host has it, and corosync.conf does not. Undoing `OnlyListed` begins in this state.
    OnlyOnHost,
    /// Both have it, and the host has yet to move its files.
    FilesLeft,
    /// Only /etc/hosts of other members lacks it.
    PeersLeft,
}

impl<'a, Spec: Copy> Situation<'a, Spec> {
    /// The name under which corosync.conf knows a host. It is the host name, except during a rename.
    pub fn node_name<'v>(self, view: &'v HostView) -> &'v str
    where
        'a: 'v,
    {
        let mut renamed = self.setup.renames.keys();
        let host = renamed.find(|host| self.observed.hosts.get(*host) == Some(view));
        match host.and_then(|host| self.open_rename(host)) {
            Some(rename) => rename.listed.as_str(),
            None => &view.hostname,
        }
    }

    /// Whether a host has the name of its node, or the other name of a rename.
    pub(crate) fn has_node_name(self, host: &HostName, node: &NodeName) -> bool {
        let has = |name: &NodeName| {
            self.observed.hosts.get(host).is_some_and(|view| view.hostname == name.as_str())
        };
        let rename = self.setup.renames.get(host);
        has(node) || rename.is_some_and(|Rename { from, to }| has(from) || has(to))
    }

    pub(crate) fn open_renames(self) -> impl Iterator<Item = OpenRename<'a>> {
        self.setup.renames.keys().filter_map(move |host| self.open_rename(host))
    }

    /// `None` if the host's rename has ended, or if the host has neither name.
    pub(crate) fn open_rename(self, host: &HostName) -> Option<OpenRename<'a>> {
        let (host, Rename { from, to }) = self.setup.renames.get_key_value(host)?;
        let view = self.observed.hosts.get(host)?;
        let lists = |name: &NodeName| !view.is_empty() && is_listed(self.observed, name.as_str());
        let lists_new = lists(to);
        let lists_old = lists(from);
        // Another member may have taken the old name since.
        let listed = if lists_old && !lists_new { from } else { to };
        let progress = if view.hostname == from.as_str() {
            if lists_new { Progress::OnlyListed } else { Progress::NotBegun }
        } else if view.hostname != to.as_str() {
            return None;
        } else if listed == from {
            Progress::OnlyOnHost
        } else if view.settings.as_ref().is_some_and(|settings| settings.is_renaming) {
            Progress::FilesLeft
        } else if !view.is_empty() && !lists_old && !self.peers_with_old_name(host).is_empty() {
            Progress::PeersLeft
        } else {
            return None;
        };
        Some(OpenRename { host, from, to, progress, listed })
    }

    /// The other running members whose /etc/hosts knows a renamed host only by its old name. Each host
    /// commits its edit alone, so one may have lost power while the others finished.
    pub(crate) fn peers_with_old_name(self, host: &HostName) -> Vec<&'a HostName> {
        let Some(Rename { from, to }) = self.setup.renames.get(host) else { return Vec::new() };
        let hosts = &self.observed.hosts;
        let own = hosts.get(host).into_iter().flat_map(|view| &view.addresses);
        let own: Vec<IpAddr> = own.map(IpNet::addr).collect();
        let mut peers = Vec::new();
        for (peer, view) in hosts {
            let Some(settings) = &view.settings else { continue };
            let runs = view.connected && view.quorate;
            if peer != host && runs && settings.lists(from, &own) && !settings.lists(to, &own) {
                peers.push(peer);
            }
        }
        peers
    }
}
