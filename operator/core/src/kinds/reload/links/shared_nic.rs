//! Warns of links that share a network interface with migration, replication or storage traffic. A
//! saturated interface delays corosync's packets (duties.md G10).

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;

use ipnet::IpNet;

use crate::conf::Config;
use crate::ids::LinkNumber;
use crate::kinds::common::plan::baseline;
use crate::pve::datacenter::Traffic;
use crate::situation::desired::{DesiredCluster, DesiredLink};
use crate::situation::observed::{HostView, ObservedCluster};

/// Other traffic on an interface.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Load {
    Guests(Traffic, IpNet),
    Storage(IpAddr, String),
}

impl fmt::Display for Load {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Guests(traffic, network) => {
                write!(f, "`{}` ({})", traffic.key(), network.trunc())
            }
            Self::Storage(server, name) => write!(f, "storage {name} ({server})"),
        }
    }
}

/// Returns the warnings for the cluster as the spec wants it. They block nothing, because many clusters work with a single interface.
pub fn remarks(desired: &DesiredCluster, observed: &ObservedCluster) -> Vec<String> {
    let views = desired.nodes.iter().filter_map(|node| baseline::view(node, observed));
    let views: Vec<&HostView> = views.filter(|view| has_other_traffic(desired, view)).collect();
    let mut texts = views.iter().filter_map(|view| view.pmxcfs_file.as_ref()?.text.as_deref());
    let config = texts.find_map(|text| Config::parse(text).ok());
    let Some(config) = config else { return Vec::new() };
    let mut shared: BTreeMap<(LinkNumber, Load), BTreeSet<&str>> = BTreeMap::new();
    for view in views {
        for found in shared_by(desired, view, &config) {
            shared.entry(found).or_default().insert(&view.hostname);
        }
    }
    let remark = |((link, load), hosts): (&(LinkNumber, Load), &BTreeSet<&str>)| {
        let hosts = hosts.iter().copied().collect::<Vec<_>>().join(", ");
        format!(
            "link {link} shares a network interface with {load} on {hosts}: heavy traffic delays \
             corosync, so move one of them to another interface"
        )
    };
    shared.iter().map(remark).collect()
}

/// Whether any interface of a host is known to carry guest or storage traffic.
fn has_other_traffic(desired: &DesiredCluster, view: &HostView) -> bool {
    !loads(desired, view, &view.cards.values().flatten().collect()).is_empty()
}

/// Returns the links of a host that share an interface, each with the other traffic.
fn shared_by(
    desired: &DesiredCluster,
    view: &HostView,
    config: &Config,
) -> Vec<(LinkNumber, Load)> {
    let listed = config.nodes.iter().find(|node| node.name.as_str() == view.hostname);
    let stated = desired.nodes.iter().find(|node| node.name.as_str() == view.hostname);
    let mut found = Vec::new();
    for DesiredLink { number: link, network, .. } in &desired.links {
        let in_network = || Some(view.addresses_in(network.as_ref()?).next()?.to_string());
        let address = stated.and_then(|node| node.addresses.get(link).cloned()).or_else(in_network);
        let address = address.or_else(|| listed?.addresses.get(link).cloned());
        let has = |addresses: &BTreeSet<IpNet>| {
            addresses.iter().any(|own| Some(own.addr().to_string()) == address)
        };
        let interface = view
            .cards
            .iter()
            .find(|(_, own)| has(own))
            .map(|(interface, _)| parent_interface(interface));
        let beside =
            view.cards.iter().filter(|(other, _)| Some(parent_interface(other)) == interface);
        let beside: BTreeSet<_> = beside.flat_map(|(_, addresses)| addresses).collect();
        found.extend(loads(desired, view, &beside).into_iter().map(|load| (*link, load)));
    }
    found
}

/// Returns the other traffic on an interface with these addresses.
fn loads(desired: &DesiredCluster, view: &HostView, addresses: &BTreeSet<&IpNet>) -> Vec<Load> {
    let network = |traffic: Traffic| {
        let now = view.datacenter.as_ref()?.line(traffic).ok()?;
        let network =
            desired.datacenter.get(&traffic).map_or(now, |wish| wish.line(now))?.network?;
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

/// Returns the parent interface of a VLAN, which is the part of its name before the dot.
fn parent_interface(interface: &str) -> &str {
    interface.split('.').next().unwrap_or(interface)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::tests::world::World;
    use crate::pve::datacenter::{DatacenterView, Transfer, TransferWish};

    /// Three nodes with these networks on these interfaces, and migration network 10.9.0.0/24.
    fn world(interfaces: &[(&str, &[&str])]) -> World {
        let mut world = World::running(3, &[0, 1]);
        for (number, view) in (1..).zip(world.observed.hosts.values_mut()) {
            view.datacenter = Some(DatacenterView::of(b"migration: secure,network=10.9.0.0/24\n"));
            let addresses = |networks: &[&str]| {
                let address = |network: &&str| format!("{network}.{number}/24").parse().unwrap();
                networks.iter().map(address).collect()
            };
            let interface = |(interface, networks): &(&str, &[&str])| {
                ((*interface).to_owned(), addresses(networks))
            };
            view.cards = interfaces.iter().map(interface).collect();
        }
        world
    }

    fn warnings(world: &World) -> Vec<String> {
        remarks(&world.desired, &world.observed)
    }

    #[test]
    fn a_warning_describes_the_state_after_the_plan() {
        let mut world =
            world(&[("eth0", &["10.0.0"]), ("eth1", &["10.0.1"]), ("eth2", &["10.9.0"])]);
        let line = Transfer { network: "10.0.1.0/24".parse().ok(), ..Transfer::default() };
        world.desired.datacenter.insert(Traffic::Migration, TransferWish::Line(line));
        assert!(warnings(&world)[0].starts_with("link 1 shares"));
        world.desired.links.pop();
        assert_eq!(warnings(&world), [""; 0]);
    }

    #[test]
    fn warns_of_a_link_on_the_migration_interface() {
        let apart = world(&[("eth0", &["10.0.0"]), ("eth1", &["10.0.1"]), ("eth2", &["10.9.0"])]);
        assert!(warnings(&apart).is_empty());
        let expected = "link 1 shares a network interface with `migration` (10.9.0.0/24) on n1, \
                        n2, n3: heavy traffic delays corosync, so move one of them to another \
                        interface";
        let shared = world(&[("eth0", &["10.0.0"]), ("eth1", &["10.0.1", "10.9.0"])]);
        assert_eq!(warnings(&shared), [expected]);
        let vlan =
            world(&[("eth0", &["10.0.0"]), ("eth1.7", &["10.0.1"]), ("eth1.8", &["10.9.0"])]);
        assert_eq!(warnings(&vlan), [expected]);
        let mut one = world(&[("eth0", &["10.0.0"]), ("eth1", &["10.0.1"])]);
        let first = one.observed.hosts.values_mut().next().unwrap();
        first.cards.get_mut("eth0").unwrap().insert("10.9.0.1/24".parse().unwrap());
        assert!(warnings(&one)[0].contains("link 0") && warnings(&one)[0].contains(" on n1:"));
    }

    #[test]
    fn warns_of_a_storage_server_in_the_network_of_a_link() {
        let mut world = world(&[("eth0", &["10.0.0"]), ("eth1", &["10.0.1"])]);
        let first = world.observed.hosts.values_mut().next().unwrap();
        first.storage_servers = [("10.0.1.99".parse().unwrap(), "backup".to_owned())].into();
        let expected = "link 1 shares a network interface with storage backup (10.0.1.99) on n1: \
                        heavy traffic delays corosync, so move one of them to another interface";
        assert_eq!(warnings(&world), [expected]);
    }

    #[test]
    fn does_not_warn_without_a_migration_network() {
        let mut shared = world(&[("eth0", &["10.0.0", "10.9.0"])]);
        for view in shared.observed.hosts.values_mut() {
            view.datacenter = Some(DatacenterView::of(b"migration: secure\n"));
        }
        assert!(warnings(&shared).is_empty());
    }
}
