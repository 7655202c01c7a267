//! What the next change has to reach, as it follows from the spec and the reports.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use super::desired::{DesiredCluster, DesiredNode};
use super::input::Situation;
use super::observed::{Claim, HostView};
use super::removed_nodes::{
    awaits_cleanup, in_effect, is_listed, was_dead, was_removed_by_operator,
};
use crate::ids::HostName;
use crate::pve::inventory::InventoryState;

impl<'a> Situation<'a> {
    /// What corosync.conf has to contain while hosts get other names and addresses.
    ///
    /// A member keeps the name that corosync.conf lists, because only its rename may change that. A
    /// link follows a management address that moves within the link's network, because the host has
    /// two addresses there for a while.
    pub fn interim_spec(self) -> Cow<'a, DesiredCluster> {
        let mut interim = Cow::Borrowed(self.desired);
        for (at, node) in self.desired.nodes.iter().enumerate() {
            let Some(view) = self.observed.hosts.get(&node.host) else { continue };
            if let Some(address) = self.setup.moving_to(&node.host, view) {
                for link in &self.desired.links {
                    if link.network.is_some_and(|network| network.contains(&address)) {
                        let addresses = &mut interim.to_mut().nodes[at].addresses;
                        addresses.entry(link.number).or_insert_with(|| address.to_string());
                    }
                }
            }
            if let Some(rename) = self.open_rename(&node.host) {
                interim.to_mut().nodes[at].name = rename.listed.clone();
            }
        }
        interim
    }

    /// The [interim spec](Self::interim_spec), without the nodes that have to leave although it
    /// lists them.
    pub(crate) fn target(self) -> Cow<'a, DesiredCluster> {
        let interim = self.interim_spec();
        if let Cow::Owned(fewer) = in_effect(&interim, self.observed) {
            return Cow::Owned(fewer);
        }
        interim
    }

    /// The leaving hosts: those that are no longer desired, but are still in the current nodelist,
    /// still have cluster files, or have left files in the cluster.
    pub fn leaving(self) -> Vec<DesiredNode> {
        let Self { desired, observed, .. } = self;
        let named: BTreeSet<_> = desired.nodes.iter().map(|node| &node.host).collect();
        let claimed = observed
            .hosts
            .iter()
            .filter(|(host, view)| view.claim == Claim::Ours && !named.contains(host))
            .filter(|(_, view)| {
                !view.is_empty() || self.is_listed(view) || awaits_cleanup(view, observed)
            });
        let node = |(host, view): (&HostName, &HostView)| {
            let name = self.node_name(view).parse().ok()?;
            let wanted = desired.nodes.iter().any(|node| node.name == name);
            (!wanted).then(|| DesiredNode {
                name,
                host: host.clone(),
                node_id: None,
                votes: None,
                addresses: BTreeMap::new(),
            })
        };
        claimed.filter_map(node).collect()
    }
}

impl<Spec: Copy> Situation<'_, Spec> {
    /// Whether any known corosync.conf lists a host.
    pub(crate) fn is_listed(self, view: &HostView) -> bool {
        is_listed(self.observed, self.node_name(view))
    }

    /// Whether a host must not leave because its guests and other entries in /etc/pve (inventory) are
    /// unknown.
    ///
    /// A removal itself stops pmxcfs, so it has to be able to resume without the inventory. That is
    /// safe for a stopped or dead member, because the other members check its guests before they remove
    /// it from the nodelist.
    pub fn lacks_inventory(self, view: &HostView) -> bool {
        let observed = self.observed;
        let is_dead = || view.declared_dead().is_some() && self.is_listed(view);
        match view.inventory_state {
            InventoryState::Read => false,
            InventoryState::Unreadable => !is_dead() && !was_dead(view, observed),
            InventoryState::NotMounted if self.is_listed(view) => {
                view.running_version.is_some() && !is_dead()
            }
            InventoryState::NotMounted => !was_removed_by_operator(view, observed),
        }
    }
}
