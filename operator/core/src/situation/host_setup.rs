//! The addresses and names that the spec wants the hosts to have (ADR 28).

use std::collections::BTreeMap;
use std::net::IpAddr;

use ipnet::{IpAdd as _, IpNet};

use crate::ids::HostName;
use crate::situation::observed::HostView;
pub use crate::situation::rename::Rename;

/// The part of the spec that concerns host edits.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HostSetup {
    pub networks: Vec<Network>,
    pub management: Management,
    /// The nodes with a `previousName`, whether or not their rename has ended.
    pub renames: BTreeMap<HostName, Rename>,
    /// The places that may keep a former address or name.
    pub accepted_uses: Vec<String>,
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

impl HostSetup {
    /// The spec asks for no edit.
    pub(crate) const NONE: Self = Self {
        networks: Vec::new(),
        management: Management { network: None, gateway: None, addresses: BTreeMap::new() },
        renames: BTreeMap::new(),
        accepted_uses: Vec::new(),
    };

    /// Whether the spec sets management addresses, so that the names follow their links.
    pub fn sets_management(&self) -> bool {
        self.management != Management::default()
    }

    /// The management address that the spec wants. `None` if it names none, or none can be derived.
    pub(crate) fn management_address(&self, host: &HostName, view: &HostView) -> Option<IpAddr> {
        self.management.addresses.get(host).copied().or_else(|| {
            let network = self.management.network?;
            let now = view.name_address()?;
            let mut known = [now.addr()].into_iter().chain(view.moving().iter().copied());
            known.find(|ip| network.contains(ip)).or_else(|| with_host_part(network, now))
        })
    }

    /// The new management address of a host whose move has not ended.
    pub(super) fn moving_to(&self, host: &HostName, view: &HostView) -> Option<IpAddr> {
        let now = view.name_address()?.addr();
        self.management_address(host, view).filter(|to| *to != now || !view.moving().is_empty())
    }
}

/// The address in `network` that has the host part of `address`, if a host can use it. An IPv4 host
/// part keeps its digits in an IPv6 network, so 10.60.0.22 becomes `::22`.
pub(crate) fn with_host_part(network: IpNet, address: IpNet) -> Option<IpAddr> {
    let part = match address {
        IpNet::V4(net) if network.addr().is_ipv6() => {
            let octets = (net.addr() & net.hostmask()).octets().map(u128::from);
            let groups =
                octets.map(|octet| octet / 100 * 0x100 + octet / 10 % 10 * 0x10 + octet % 10);
            groups.into_iter().fold(0, |part, group| part << 16 | group)
        }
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
pub fn is_usable(network: IpNet, address: IpAddr) -> bool {
    let is_point_to_point = network.max_prefix_len() - network.prefix_len() < 2;
    network.contains(&address)
        && (is_point_to_point || ![network.network(), network.broadcast()].contains(&address))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_part_keeps_its_digits_in_ipv6() {
        for (address, network, expected) in [
            ("10.60.0.22/24", "fd00::/64", Some("fd00::22")),
            ("10.60.1.254/16", "fd00::/64", Some("fd00::1:254")),
            ("10.60.0.122/24", "fd00::/120", None),
            ("10.60.0.22/24", "10.7.0.0/24", Some("10.7.0.22")),
            ("fd60::2a/64", "fd00::/64", Some("fd00::2a")),
        ] {
            let found = with_host_part(network.parse().unwrap(), address.parse().unwrap());
            assert_eq!(found.map(|ip| ip.to_string()).as_deref(), expected, "{address}");
        }
    }
}
