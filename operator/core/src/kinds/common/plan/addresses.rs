//! Chooses a node's address on a link, and checks that it exists and is unique.
//!
//! corosync checks neither. With an address that is on no interface, it runs isolated and logs no
//! error. If two nodes share an address, it silently loses one of them (corosync.md 9.1).

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};

use compact_str::{CompactString, ToCompactString as _};
use ipnet::IpNet;

use super::baseline::{Member, is_away_and_disconnected};
use crate::conf::Config;
use crate::ids::{LinkNumber, NodeId, NodeName};
use crate::reason::Cause;
use crate::reason::{Field, Obstacle, STEP};
use crate::situation::desired::DesiredCluster;
use crate::situation::problem::listed;

/// Returns the network of a link in the spec.
pub fn network(desired: &DesiredCluster, link: LinkNumber) -> Option<&IpNet> {
    desired.links.iter().find(|wanted| wanted.number == link)?.network.as_ref()
}

/// Returns the address for a node on a link that is new to it.
pub fn wanted(
    desired: &DesiredCluster,
    member: Member<'_>,
    link: LinkNumber,
) -> Result<String, Obstacle> {
    let Member { node, view } = member;
    let host = &node.host;
    if let Some(stated) = node.addresses.get(&link) {
        is_on_host(member, link, stated)?;
        return Ok(stated.clone());
    }
    let Some(network) = network(desired, link) else {
        let message = format!("the spec gives {} no address on link {link}", node.name);
        return Obstacle::stop(Cause::AddressMissing, message);
    };
    let found: Vec<_> = view.addresses_in(network).map(|ip| ip.to_string()).collect();
    match found.as_slice() {
        [one] => Ok(one.clone()),
        [] if is_away_and_disconnected(view) => {
            let cure = Field::of_cluster(format!("nodes[{}].addresses", node.name)).choose();
            let message = format!(
                "{host} is away and had no address in {network}, the network of link {link}, in \
                 its last report; {STEP} to its future address"
            );
            Err(Obstacle::new(Cause::AddressMissing, message).cured_by([cure]))
        }
        [] => Obstacle::stop(
            Cause::AddressMissing,
            format!("{host} has no address in {network}, the network of link {link}"),
        ),
        several => Obstacle::stop(
            Cause::AddressAmbiguous,
            format!(
                "{host} has several addresses in {network}, the network of link {link}: {}",
                several.join(", ")
            ),
        ),
    }
}

/// Returns the addresses of these members on a link that is new to them, or the obstacles of all.
pub fn wanted_by_all<'a>(
    desired: &DesiredCluster,
    members: impl Iterator<Item = (NodeId, Member<'a>)>,
    link: LinkNumber,
    owners: &mut Owners,
) -> Result<BTreeMap<NodeId, String>, Obstacle> {
    let mut found = BTreeMap::new();
    let mut faults = Vec::new();
    let mut lacking = Vec::new();
    for (id, member) in members {
        let address = wanted(desired, member, link);
        match address.and_then(|address| owners.take(member, &address).map(|()| address)) {
            Ok(address) => _ = found.insert(id, address),
            Err(fault)
                if fault.cause == Cause::AddressMissing
                    && fault.cures.is_empty()
                    && network(desired, link).is_some() =>
            {
                lacking.push(&member.node.name);
            }
            Err(fault) => faults.push(fault),
        }
    }
    let missing = network(desired, link).filter(|_| !lacking.is_empty()).map(|network| {
        let cure = Field::of_cluster("networks").choose();
        let verb = if lacking.len() == 1 { "has" } else { "have" };
        let message = format!(
            "{} {verb} no address in {network}, the network of link {link}; configure one, or {STEP}",
            listed(&lacking)
        );
        Obstacle::new(Cause::AddressMissing, message).cured_by([cure])
    });
    missing.into_iter().chain(faults).reduce(Obstacle::along_with).map_or(Ok(found), Err)
}

/// Checks that an interface of the host has the address. Host names are left to corosync. For a
/// host that is away, the spec is trusted, because its future addresses cannot be checked.
pub fn is_on_host(member: Member<'_>, link: LinkNumber, address: &str) -> Result<(), Obstacle> {
    let Member { node, view } = member;
    let here = |ip: IpAddr| view.addresses.iter().any(|net| net.addr() == ip);
    match address.parse::<IpAddr>() {
        Ok(ip) if !here(ip) && !is_away_and_disconnected(view) => Obstacle::stop(
            Cause::AddressNotOnHost,
            format!("{} has no interface with the address {address} for link {link}", node.host),
        ),
        Ok(_) | Err(_) => Ok(()),
    }
}

/// Whether two strings denote the same address.
pub fn same(one: &str, other: &str) -> bool {
    normalized(one) == normalized(other)
}

/// Normalises an address. Only IPv6 addresses have several notations.
fn normalized(address: &str) -> CompactString {
    let ipv6 = address.contains(':').then(|| address.parse::<Ipv6Addr>().ok()).flatten();
    ipv6.map_or_else(
        || CompactString::from(address).to_ascii_lowercase(),
        |ip| ip.to_compact_string(),
    )
}

/// The node that uses each address.
#[derive(Debug, Default)]
pub struct Owners(BTreeMap<CompactString, NodeName>);

impl Owners {
    /// Collects the addresses of all nodes in a configuration.
    pub fn of(config: &Config) -> Self {
        let all = config.nodes.iter().flat_map(|node| {
            node.addresses.values().map(|address| (normalized(address), node.name.clone()))
        });
        Self(all.collect())
    }

    /// Records an address, or refuses it if another node has it.
    pub fn take(&mut self, member: Member<'_>, address: &str) -> Result<(), Obstacle> {
        let name = &member.node.name;
        match self.0.insert(normalized(address), name.clone()) {
            Some(other) if other != *name => Obstacle::stop(
                Cause::AddressTaken,
                format!("{name} and {other} would both have the address {address}"),
            ),
            Some(_) | None => Ok(()),
        }
    }
}
