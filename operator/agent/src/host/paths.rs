//! The network paths from this host to the other nodes of a configuration, and their interfaces.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _};

use ipnet::IpNet;
use pvecm_core::conf::{Config, Node};
use pvecm_core::ids::{LinkNumber, NodeId};
use pvecm_core::net::link_quality::{Limits, Passage};

use crate::ports::{Host, HostError, InterfaceAddress, NetworkPath, Reach};

/// A peer's address on a link, and the local address that it is reached from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PathRequest {
    pub link: LinkNumber,
    /// This host's address, or a name of it.
    pub own: String,
    /// The other node.
    pub node: NodeId,
    pub name: String,
    /// Its address, or a name of it.
    pub address: String,
}

/// Why a network path could not be measured.
#[derive(Debug, thiserror::Error)]
pub enum PathError {
    /// This host lacks its own address.
    #[error("{own}, the address of this host on link {link}, is not on any network interface")]
    NoInterface {
        link: LinkNumber,
        /// The address.
        own: String,
    },
    /// The peer's address is a name that does not resolve.
    #[error("cannot resolve {address}, the address of {name} on link {link}")]
    Unresolved {
        link: LinkNumber,
        /// The peer.
        name: String,
        address: String,
    },
    /// Nothing could be sent.
    #[error(transparent)]
    Survey(#[from] HostError),
    /// The survey has no result for the path.
    #[error("the path was not measured")]
    NotMeasured,
}

impl PathRequest {
    /// Resolves the addresses and finds the local interface.
    pub fn way<'a>(
        &self,
        nics: &'a [InterfaceAddress],
        limits: &BTreeMap<LinkNumber, Limits>,
    ) -> Result<NetworkPath<'a>, PathError> {
        let Self { link, own, name, address, .. } = self;
        let Some((from, nic)) = resolved(own).zip(self.nic(nics)) else {
            return Err(PathError::NoInterface { link: *link, own: own.clone() });
        };
        let Some(peer) = resolved(address) else {
            return Err(PathError::Unresolved {
                link: *link,
                name: name.clone(),
                address: address.clone(),
            });
        };
        let limits = limits.get(link).copied().unwrap_or_default();
        Ok(NetworkPath { nic: &nic.interface, from, address: peer, limits })
    }

    pub(crate) fn nic<'a>(&self, nics: &'a [InterfaceAddress]) -> Option<&'a InterfaceAddress> {
        let own = resolved(&self.own)?;
        nics.iter().find(|nic| network(nic).is_some_and(|network| network.addr() == own))
    }

    /// Returns the traffic that a firewall must allow.
    pub fn passage(&self, config: &Config, nics: &[InterfaceAddress]) -> Passage {
        let Self { link, own, address, .. } = self;
        Passage {
            port: config.port(*link),
            own: own.clone(),
            other: address.clone(),
            network: self.nic(nics).and_then(network),
        }
    }
}

/// Returns this node's paths that are in `new` but not in `old`, or all paths if there is no `old`.
pub fn asks(new: &Config, old: Option<&Config>, me: NodeId) -> Vec<PathRequest> {
    let Some(own) = new.node(me) else { return Vec::new() };
    let before = |id: NodeId| old.and_then(|old| old.node(id));
    // A renumbered link keeps its path.
    let known = |id: NodeId, mine: &String, theirs: &String| {
        let pair = before(me).zip(before(id));
        pair.is_some_and(|(me, other)| {
            let at = |link| (me.addresses.get(link), other.addresses.get(link));
            me.addresses.keys().any(|link| at(link) == (Some(mine), Some(theirs)))
        })
    };
    let mut asks = Vec::new();
    for (link, own) in &own.addresses {
        for node in new.nodes.iter().filter(|node| node.id != me) {
            let Some(address) = node.addresses.get(link) else { continue };
            if !known(node.id, own, address) {
                let own = own.clone();
                let name = node.name.to_string();
                let address = address.clone();
                asks.push(PathRequest { link: *link, own, node: node.id, name, address });
            }
        }
    }
    asks
}

/// Returns this node's new local addresses, each with the first request that uses it.
pub fn own_new<'a>(
    asks: &'a [PathRequest],
    nics: &'a [InterfaceAddress],
    had: Option<&Node>,
) -> Vec<(&'a PathRequest, NetworkPath<'a>)> {
    let mut seen = BTreeSet::new();
    let mut new = Vec::new();
    for ask in asks {
        let is_known = had.is_some_and(|had| had.addresses.values().any(|own| *own == ask.own));
        let found = resolved(&ask.own).zip(ask.nic(nics));
        if let Some((address, nic)) = found.filter(|(own, _)| !is_known && seen.insert(*own)) {
            let nic = &nic.interface;
            let limits = Limits::default();
            new.push((ask, NetworkPath { nic, from: address, address, limits }));
        }
    }
    new
}

/// Measures paths that are in use. An error says why a path could not be measured.
pub fn measured(
    host: &Host,
    asks: &[PathRequest],
    nics: &[InterfaceAddress],
    limits: &BTreeMap<LinkNumber, Limits>,
) -> Vec<Result<Reach, PathError>> {
    let ways: Vec<_> = asks.iter().map(|ask| ask.way(nics, limits)).collect();
    let known: Vec<NetworkPath<'_>> = ways.iter().flatten().copied().collect();
    let mut found = host.network.survey(&known, &[]).ways.into_iter().map(|way| Ok(way?.reach));
    let unmeasured = || Err(PathError::NotMeasured);
    ways.into_iter().map(|way| way.and_then(|_| found.next().unwrap_or_else(unmeasured))).collect()
}

/// Connects to one of a server's addresses. The error is that of the first. No address is no error.
pub async fn any_answers(
    host: &Host,
    addresses: &[SocketAddr],
) -> Result<(), (SocketAddr, HostError)> {
    let mut result = Ok(());
    for &at in addresses {
        let Err(error) = host.network.answers(at).await else { return Ok(()) };
        result = result.and(Err((at, error)));
    }
    result
}

fn network(nic: &InterfaceAddress) -> Option<IpNet> {
    nic.cidr.parse().ok()
}

/// corosync resolves a name in the same way (pve.md 2.4).
fn resolved(address: &str) -> Option<IpAddr> {
    match address.parse() {
        Ok(ip) => Some(ip),
        Err(_) => (address, 0).to_socket_addrs().ok()?.next().map(|found| found.ip()),
    }
}
