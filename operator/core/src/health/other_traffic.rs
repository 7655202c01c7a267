//! The migration, replication and storage traffic on the network interface of a link. A saturated
//! interface delays corosync's packets (duties.md G10).

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;

use ipnet::IpNet;

use crate::pve::datacenter::{Traffic, TransferWish};
use crate::situation::observed::HostView;

/// Other traffic on an interface.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Load {
    Guests(Traffic, IpNet),
    Storage(IpAddr, String),
}

impl fmt::Display for Load {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Guests(traffic, network) => write!(f, "{} ({})", traffic.key(), network.trunc()),
            Self::Storage(server, name) => write!(f, "the storage {name} ({server})"),
        }
    }
}

/// The pending edits of datacenter.cfg.
type Edits = BTreeMap<Traffic, TransferWish>;

/// The other traffic on the interface that has this address, once the edits are made.
pub(crate) fn beside(view: &HostView, address: &str, edits: &Edits) -> Vec<Load> {
    let has_address = |own: &BTreeSet<IpNet>| own.iter().any(|it| address.parse() == Ok(it.addr()));
    let Some((interface, _)) = view.cards.iter().find(|(_, own)| has_address(own)) else {
        return Vec::new();
    };
    let shared = view.cards.iter().filter(|(other, _)| parent(other) == parent(interface));
    at_addresses(view, &shared.flat_map(|(_, addresses)| addresses).collect(), edits)
}

/// The other traffic that uses one of these addresses of a host.
pub(crate) fn at_addresses(
    view: &HostView,
    addresses: &BTreeSet<&IpNet>,
    edits: &Edits,
) -> Vec<Load> {
    let network = |traffic: Traffic| {
        let now = view.datacenter.as_ref()?.line(traffic).ok()?;
        let network = edits.get(&traffic).map_or(now, |edit| edit.line(now))?.network?;
        let is_here = addresses.iter().any(|own| network.contains(&own.addr()));
        is_here.then_some(Load::Guests(traffic, network))
    };
    let storage = |(server, name): (&IpAddr, &String)| {
        let is_here = addresses.iter().any(|own| own.contains(server));
        is_here.then(|| Load::Storage(*server, name.clone()))
    };
    let guests = Traffic::ALL.into_iter().filter_map(network);
    guests.chain(view.storage_servers.iter().filter_map(storage)).collect()
}

/// The parent interface of a VLAN is the part of its name before the dot.
fn parent(interface: &str) -> &str {
    interface.split('.').next().unwrap_or(interface)
}
