//! Warns if the spec puts a link and other traffic on one network interface. If they share it
//! already, the health checks list that as a risk.

use std::collections::{BTreeMap, BTreeSet};

use crate::conf::Config;
use crate::health::other_traffic::{self, Load};
use crate::ids::LinkNumber;
use crate::kinds::common::plan::baseline;
use crate::situation::desired::{DesiredCluster, DesiredLink};
use crate::situation::observed::{HostView, ObservedCluster};

/// The warnings block nothing, because many clusters work with a single interface.
pub fn remarks(desired: &DesiredCluster, observed: &ObservedCluster) -> Vec<String> {
    let views = desired.nodes.iter().filter_map(|node| baseline::view(node, observed));
    let views: Vec<&HostView> = views.filter(|view| has_other_traffic(desired, view)).collect();
    let mut texts = views.iter().filter_map(|view| view.pmxcfs_file.as_ref()?.text.as_deref());
    let config = texts.find_map(|text| Config::parse(text).ok());
    let Some(config) = config else { return Vec::new() };
    let mut shared: BTreeMap<(LinkNumber, Load), BTreeSet<&str>> = BTreeMap::new();
    for view in views {
        for found in newly_shared(desired, view, &config) {
            shared.entry(found).or_default().insert(&view.hostname);
        }
    }
    let remark = |((link, load), hosts): (&(LinkNumber, Load), &BTreeSet<&str>)| {
        let hosts = hosts.iter().copied().collect::<Vec<_>>().join(", ");
        format!(
            "link {link} will share its interface with {load} on {hosts}, and heavy traffic there \
             delays corosync"
        )
    };
    shared.iter().map(remark).collect()
}

/// Whether any interface of a host is known to carry guest or storage traffic.
fn has_other_traffic(desired: &DesiredCluster, view: &HostView) -> bool {
    let addresses = view.cards.values().flatten().collect();
    !other_traffic::at_addresses(view, &addresses, &desired.datacenter).is_empty()
}

/// The links of a host that will share an interface, each with the other traffic.
fn newly_shared(
    desired: &DesiredCluster,
    view: &HostView,
    config: &Config,
) -> Vec<(LinkNumber, Load)> {
    let listed = config.nodes.iter().find(|node| node.name.as_str() == view.hostname);
    let stated = desired.nodes.iter().find(|node| node.name.as_str() == view.hostname);
    let mut found = Vec::new();
    for DesiredLink { number: link, network, .. } in &desired.links {
        let present = listed.and_then(|node| node.addresses.get(link));
        let in_network = || Some(view.addresses_in(network.as_ref()?).next()?.to_string());
        let address = stated.and_then(|node| node.addresses.get(link).cloned()).or_else(in_network);
        let Some(address) = address.or_else(|| present.cloned()) else { continue };
        let known = present.map(|it| other_traffic::beside(view, it, &BTreeMap::new()));
        let known = known.unwrap_or_default();
        let loads = other_traffic::beside(view, &address, &desired.datacenter).into_iter();
        found.extend(loads.filter(|load| !known.contains(load)).map(|load| (*link, load)));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::tests::world::World;
    use crate::pve::datacenter::{DatacenterView, Traffic, Transfer, TransferWish};

    /// Three nodes with these networks on these interfaces. The spec adds the migration network
    /// 10.9.0.0/24.
    fn world(interfaces: &[(&str, &[&str])]) -> World {
        let mut world = World::running(3, &[0, 1]);
        for (number, view) in (1..).zip(world.observed.hosts.values_mut()) {
            view.datacenter = Some(DatacenterView::of(b"migration: secure\n"));
            let addresses = |networks: &[&str]| {
                let address = |network: &&str| format!("{network}.{number}/24").parse().unwrap();
                networks.iter().map(address).collect()
            };
            let interface = |(interface, networks): &(&str, &[&str])| {
                ((*interface).to_owned(), addresses(networks))
            };
            view.cards = interfaces.iter().map(interface).collect();
        }
        let line = Transfer { network: "10.9.0.0/24".parse().ok(), ..Transfer::default() };
        world.desired.datacenter.insert(Traffic::Migration, TransferWish::Line(line));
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
        assert!(warnings(&world)[0].starts_with("link 1 will share"));
        world.desired.links.pop();
        assert_eq!(warnings(&world), [""; 0]);
    }

    #[test]
    fn warns_of_a_link_on_the_migration_interface() {
        let apart = world(&[("eth0", &["10.0.0"]), ("eth1", &["10.0.1"]), ("eth2", &["10.9.0"])]);
        assert!(warnings(&apart).is_empty());
        let expected = "link 1 will share its interface with migration (10.9.0.0/24) on n1, n2, \
                        n3, and heavy traffic there delays corosync";
        let shared = world(&[("eth0", &["10.0.0"]), ("eth1", &["10.0.1", "10.9.0"])]);
        assert_eq!(warnings(&shared), [expected]);
        let vlan =
            world(&[("eth0", &["10.0.0"]), ("eth1.7", &["10.0.1"]), ("eth1.8", &["10.9.0"])]);
        assert_eq!(warnings(&vlan), [expected]);
        let mut one = world(&[("eth0", &["10.0.0"]), ("eth1", &["10.0.1"])]);
        let first = one.observed.hosts.values_mut().next().unwrap();
        first.cards.get_mut("eth0").unwrap().insert("10.9.0.1/24".parse().unwrap());
        assert!(warnings(&one)[0].contains("link 0") && warnings(&one)[0].contains(" on n1, and"));
    }

    #[test]
    fn warns_of_a_storage_only_before_the_link_is_in_its_network() {
        let mut world =
            world(&[("eth0", &["10.0.0"]), ("eth1", &["10.0.1"]), ("eth2", &["10.0.2"])]);
        let first = world.observed.hosts.values_mut().next().unwrap();
        let servers = [("10.0.0.99", "nas"), ("10.0.2.99", "backup")];
        first.storage_servers =
            servers.map(|(server, name)| (server.parse().unwrap(), name.to_owned())).into();
        assert_eq!(warnings(&world), [""; 0]);
        world.desired.links[1].network = "10.0.2.0/24".parse().ok();
        world.host(1).addresses.extend(["10.0.2.1/24".parse::<ipnet::IpNet>().unwrap()]);
        let expected = "link 1 will share its interface with the storage backup (10.0.2.99) on n1, \
                        and heavy traffic there delays corosync";
        assert_eq!(warnings(&world), [expected]);
    }

    #[test]
    fn does_not_warn_without_a_migration_network() {
        let mut shared = world(&[("eth0", &["10.0.0", "10.9.0"])]);
        shared.desired.datacenter.clear();
        assert!(warnings(&shared).is_empty());
    }
}
