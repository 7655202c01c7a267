//! Tests of deriving node addresses in a new subnet.

use super::{entry, formed, link, node_id, three_nodes};
use crate::conf::{Config, carried};

/// The nodes n1, n2, ... with these addresses on link 0.
fn nodes(addresses: &[&str]) -> Config {
    let mut formation = three_nodes();
    let node = |(id, address): (u32, &&str)| {
        let mut node = entry(&format!("n{id}"), id, &[0]);
        node.addresses.insert(link(0), (*address).to_owned());
        node
    };
    formation.nodes = (1..).zip(addresses).map(node).collect();
    Config::read(&formed(&formation)).unwrap()
}

#[track_caller]
fn assert_derived(old: &[&str], network: &str, new: &[&str]) {
    let made = carried(&nodes(old), network.parse().unwrap()).unwrap();
    let ids = (1..).map(node_id);
    assert_eq!(made, ids.zip(new.iter().map(|one| (*one).to_owned())).collect());
}

#[track_caller]
fn assert_refused(old: &[&str], network: &str, message: &str) {
    let refused = carried(&nodes(old), network.parse().unwrap()).unwrap_err();
    assert_eq!(refused.to_string(), message);
}

#[test]
fn keeps_the_host_part_of_each_address() {
    assert_derived(&["10.0.0.1", "10.0.0.7"], "10.1.0.0/24", &["10.1.0.1", "10.1.0.7"]);
    assert_derived(&["10.0.3.1", "10.0.4.1"], "172.20.0.0/16", &["172.20.3.1", "172.20.4.1"]);
    assert_derived(&["fd00::1", "fd00::2"], "fd01:2::/64", &["fd01:2::1", "fd01:2::2"]);
    assert_derived(&["10.0.0.0", "10.0.0.1"], "10.9.0.2/31", &["10.9.0.2", "10.9.0.3"]);
}

#[test]
fn rejects_ambiguous_or_unusable_addresses() {
    assert_refused(
        &["10.0.0.1"],
        "10.1.0.9/24",
        "10.1.0.9/24 has host bits set; use the network address 10.1.0.0/24",
    );
    assert_refused(
        &["10.0.0.1", "node2"],
        "10.1.0.0/24",
        "cannot derive an address for node n2: link 0 uses the host name node2",
    );
    assert_refused(
        &["fd00::1"],
        "10.1.0.0/24",
        "node n1 has fd00::1 on link 0, but 10.1.0.0/24 is in a different IP family",
    );
    assert_refused(
        &["10.0.0.1", "10.0.1.1"],
        "10.1.0.0/24",
        "nodes n1 and n2 are in different /24 subnets on link 0 (10.0.0.0/24 and 10.0.1.0/24), so \
         their host parts could collide",
    );
    let last = "node n1 would get 10.1.0.15, which is not a usable host address in 10.1.0.0/28";
    assert_refused(&["10.0.0.15"], "10.1.0.0/28", last);
    let first = "node n1 would get 10.1.0.0, which is not a usable host address in 10.1.0.0/28";
    assert_refused(&["10.0.0.16"], "10.1.0.0/28", first);
}
