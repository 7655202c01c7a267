//! Derives node addresses in a new subnet from the current addresses.
//!
//! Any ambiguity is an error, because a wrong address isolates the node and corosync logs no error
//! (corosync.md 9.1).

use std::collections::BTreeMap;
use std::net::IpAddr;

use ipnet::IpNet;

use super::config::Config;
use crate::ids::{LinkNumber, NodeId};

/// The reason why addresses cannot be derived. Nodes are identified by name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CarryError {
    /// The subnet has host bits set.
    #[error("{0} has host bits set; use the network address {trunc}", trunc = .0.trunc())]
    NotANetwork(IpNet),
    /// A node has a host name instead of an IP address, so there are no host bits to reuse.
    #[error("cannot derive an address for node {node}: link {link} uses the host name {name}")]
    HostName {
        node: String,
        /// The host name that the node has instead of an address.
        name: String,
        /// The link that the host parts are taken from.
        link: LinkNumber,
    },
    /// The current address and the new subnet are in different IP families.
    #[error("node {node} has {address} on link {link}, but {network} is in a different IP family")]
    Family {
        node: String,
        address: IpAddr,
        /// The link that the host parts are taken from.
        link: LinkNumber,
        /// The new network.
        network: IpNet,
    },
    /// The nodes are in different subnets, so their host parts could collide.
    #[error(
        "nodes {one} and {other} are in different /{length} subnets on link {link} ({first} and \
         {second}), so their host parts could collide",
        length = .first.prefix_len()
    )]
    SeveralNetworks {
        /// A node.
        one: String,
        first: IpNet,
        /// A node in a different network.
        other: String,
        /// The other node's network.
        second: IpNet,
        /// The link that the host parts are taken from.
        link: LinkNumber,
    },
    /// The result would be the network address or the IPv4 broadcast address.
    #[error("node {node} would get {address}, which is not a usable host address in {network}")]
    NoHost {
        node: String,
        /// The derived address.
        address: IpAddr,
        /// The new network.
        network: IpNet,
    },
}

/// Derives an address in `network` for every node, by combining the network's prefix with the host
/// bits of the node's address on the lowest link.
///
/// All current addresses must be in one subnet of the same prefix length, so the results are
/// unique.
pub fn carried(config: &Config, network: IpNet) -> Result<BTreeMap<NodeId, String>, CarryError> {
    if network.trunc() != network {
        return Err(CarryError::NotANetwork(network));
    }
    let mut first: Option<(String, IpNet)> = None;
    let mut addresses = BTreeMap::new();
    for node in &config.nodes {
        let Some((link, written)) = node.addresses.first_key_value() else { continue };
        let link = *link;
        let name = node.name.to_string();
        let Ok(address) = written.parse::<IpAddr>() else {
            return Err(CarryError::HostName { node: name, name: written.clone(), link });
        };
        let Some((new, old)) = moved(address, network) else {
            return Err(CarryError::Family { node: name, address, link, network });
        };
        let (one, first) = first.get_or_insert_with(|| (name.clone(), old)).clone();
        if first != old {
            let other = name;
            let second = old;
            return Err(CarryError::SeveralNetworks { one, first, other, second, link });
        }
        if is_reserved(new, network) {
            return Err(CarryError::NoHost { node: name, address: new, network });
        }
        addresses.insert(node.id, new.to_string());
    }
    Ok(addresses)
}

/// Returns the address moved into `network`, and its previous subnet of the same prefix length.
fn moved(address: IpAddr, network: IpNet) -> Option<(IpAddr, IpNet)> {
    let old = IpNet::new(address, network.prefix_len()).ok()?.trunc();
    let new = match (address, network) {
        (IpAddr::V4(address), IpNet::V4(network)) => {
            let host = address.to_bits() & network.hostmask().to_bits();
            IpAddr::V4((network.addr().to_bits() | host).into())
        }
        (IpAddr::V6(address), IpNet::V6(network)) => {
            let host = address.to_bits() & network.hostmask().to_bits();
            IpAddr::V6((network.addr().to_bits() | host).into())
        }
        (IpAddr::V4(_), IpNet::V6(_)) | (IpAddr::V6(_), IpNet::V4(_)) => return None,
    };
    Some((new, old))
}

/// Detects a network or broadcast address. A /31, /32, /127 or /128 reserves neither.
fn is_reserved(address: IpAddr, network: IpNet) -> bool {
    let spare = network.max_prefix_len() - network.prefix_len() > 1;
    let last = matches!(network, IpNet::V4(_)) && address == network.broadcast();
    spare && (address == network.network() || last)
}
