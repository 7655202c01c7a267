//! The addresses and names that the spec wants the hosts to have (ADR 28).

use std::collections::BTreeMap;
use std::net::IpAddr;

use ipnet::{IpAdd as _, IpNet};

use crate::ids::{HostName, NodeName};
use crate::net::host_files::Settings;
use crate::situation::desired::DesiredCluster;
use crate::situation::observed::{HostView, ObservedCluster};
use crate::situation::removed_nodes::is_listed;

/// The planner's input for host edits. The released types of the spec and the reports cannot grow.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HostSetup {
    pub networks: Vec<Network>,
    pub management: Management,
    /// After [`Self::adjust`], only the unfinished ones.
    pub renames: BTreeMap<HostName, Rename>,
    /// The reports of the hosts that allow edits.
    pub settings: BTreeMap<HostName, Settings>,
}

/// A network in which every host is to have an address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Network {
    pub network: IpNet,
    pub interface: String,
    pub mtu: Option<u32>,
    /// The hosts whose interface has another name.
    pub interfaces: BTreeMap<HostName, String>,
    /// The hosts that do not keep the host part of their management address.
    pub addresses: BTreeMap<HostName, IpAddr>,
}

/// The addresses that the nodes' names resolve to.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Management {
    pub network: Option<IpNet>,
    pub gateway: Option<IpAddr>,
    pub addresses: BTreeMap<HostName, IpAddr>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rename {
    pub from: NodeName,
    pub to: NodeName,
    /// Set by [`HostSetup::adjust`].
    pub(crate) progress: Progress,
}

impl Rename {
    #[must_use]
    pub const fn new(from: NodeName, to: NodeName) -> Self {
        Self { from, to, progress: Progress::NotBegun }
    }
}

/// Where an unfinished rename has put the new name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Progress {
    NotBegun,
    /// corosync.conf has it, and the host does not.
    OnlyListed,
    /// The host has it, and corosync.conf does not. That is how the way back from `OnlyListed` begins.
    OnlyOnHost,
    /// Both have it, and the host has yet to move its files.
    FilesLeft,
    /// Only /etc/hosts of other members lacks it.
    PeersLeft,
}

impl HostSetup {
    /// Shows every other planner, guard and health check a consistent cluster. A member that is being
    /// renamed has the name that corosync.conf lists. A link follows a management address that moves
    /// within its network.
    pub fn adjust(&mut self, desired: &mut DesiredCluster, observed: &mut ObservedCluster) {
        for node in &mut desired.nodes {
            let Some(view) = observed.hosts.get(&node.host) else { continue };
            if let Some(target) = self.moving_to(&node.host, view) {
                let links = desired.links.iter();
                for link in links.filter(|it| it.network.is_some_and(|net| net.contains(&target))) {
                    node.addresses.entry(link.number).or_insert_with(|| target.to_string());
                }
            }
            let Some(rename) = self.renames.remove(&node.host) else { continue };
            // Another member may have taken the old name since.
            let lists_old = !view.is_empty()
                && is_listed(observed, rename.from.as_str())
                && !is_listed(observed, rename.to.as_str());
            let Some(progress) = self.progress(&node.host, &rename, lists_old, observed) else {
                continue;
            };
            node.name = if lists_old { &rename.from } else { &rename.to }.clone();
            self.renames.insert(node.host.clone(), Rename { progress, ..rename });
            if let Some(view) = observed.hosts.get_mut(&node.host) {
                view.hostname = node.name.to_string();
            }
        }
    }

    /// `None` if the rename is finished, or if the host has neither name.
    fn progress(
        &self,
        host: &HostName,
        rename: &Rename,
        lists_old: bool,
        observed: &ObservedCluster,
    ) -> Option<Progress> {
        let (view, to) = (observed.hosts.get(host)?, rename.to.as_str());
        if view.hostname == rename.from.as_str() {
            let lists_new = !view.is_empty() && is_listed(observed, to);
            Some(if lists_new { Progress::OnlyListed } else { Progress::NotBegun })
        } else if view.hostname != to {
            None
        } else if lists_old {
            Some(Progress::OnlyOnHost)
        } else if self.settings.get(host).is_some_and(|settings| settings.is_renaming) {
            Some(Progress::FilesLeft)
        } else {
            let is_missed = !view.is_empty()
                && !self.peers_with_old_name(host, rename, observed).is_empty()
                && !is_listed(observed, rename.from.as_str());
            is_missed.then_some(Progress::PeersLeft)
        }
    }

    /// The other running members whose /etc/hosts knows a renamed host only by its old name. Each host
    /// commits its edit alone, so one may have lost power while the others finished.
    pub(crate) fn peers_with_old_name(
        &self,
        host: &HostName,
        rename: &Rename,
        observed: &ObservedCluster,
    ) -> Vec<&HostName> {
        let own = observed.hosts.get(host).into_iter().flat_map(|view| &view.addresses);
        let own: Vec<IpAddr> = own.map(IpNet::addr).collect();
        let mut peers = Vec::new();
        for (peer, settings) in &self.settings {
            let runs = observed.hosts.get(peer).is_some_and(|view| view.connected && view.quorate);
            if peer != host
                && runs
                && settings.lists(&rename.from, &own)
                && !settings.lists(&rename.to, &own)
            {
                peers.push(peer);
            }
        }
        peers
    }

    /// Whether the spec sets management addresses, so that the names follow their links.
    #[must_use]
    pub fn sets_management(&self) -> bool {
        self.management != Management::default()
    }

    /// The address of a host's name, with the prefix length of its interface.
    pub(crate) fn name_address(&self, host: &HostName, view: &HostView) -> Option<IpNet> {
        let own = |ip: &IpAddr| view.addresses.iter().find(|net| net.addr() == *ip).copied();
        match self.settings.get(host).and_then(|it| it.name_address) {
            Some(address) => own(&address),
            None => view.fitness.name_addresses.iter().flatten().find_map(own),
        }
    }

    /// The management addresses that a host has during a move. The one in use comes first.
    pub(crate) fn moving(&self, host: &HostName) -> &[IpAddr] {
        self.settings.get(host).map_or(&[], |it| &it.moving)
    }

    /// The management address that the spec wants. `None` if it names none, or none can be derived.
    pub(crate) fn management_address(&self, host: &HostName, view: &HostView) -> Option<IpAddr> {
        self.management.addresses.get(host).copied().or_else(|| {
            let (network, now) = (self.management.network?, self.name_address(host, view)?);
            let mut known = [now.addr()].into_iter().chain(self.moving(host).iter().copied());
            known.find(|ip| network.contains(ip)).or_else(|| with_host_part(network, now))
        })
    }

    fn moving_to(&self, host: &HostName, view: &HostView) -> Option<IpAddr> {
        let now = self.name_address(host, view)?.addr();
        self.management_address(host, view).filter(|to| *to != now || !self.moving(host).is_empty())
    }
}

/// The address in `network` that has the host part of `address`, if a host can use it.
pub(crate) fn with_host_part(network: IpNet, address: IpNet) -> Option<IpAddr> {
    let part = match address {
        IpNet::V4(net) => u128::from(net.addr().to_bits() & net.hostmask().to_bits()),
        IpNet::V6(net) => net.addr().to_bits() & net.hostmask().to_bits(),
    };
    let found: IpAddr = match network {
        IpNet::V4(net) => net.network().saturating_add(u32::try_from(part).ok()?).into(),
        IpNet::V6(net) => net.network().saturating_add(part).into(),
    };
    is_usable(network, found).then_some(found)
}

/// Whether a host can have this address in a network.
#[must_use]
pub fn is_usable(network: IpNet, address: IpAddr) -> bool {
    let is_point_to_point = network.max_prefix_len() - network.prefix_len() < 2;
    network.contains(&address)
        && (is_point_to_point || ![network.network(), network.broadcast()].contains(&address))
}
