//! Finds, adds and removes the nodes of a spec.

use std::net::IpAddr;

use anyhow::{Context as _, ensure};
use ipnet::IpNet;
use kube::ResourceExt as _;
use pvecm_core::ids::NodeName;
use pvecm_crds::PveHost;
use pvecm_crds::cluster::{LinkAddress, Node, PveClusterSpec};
use pvecm_crds::reference::HostRef;

use crate::output;
use crate::source::live::{ClusterSnapshot, node_name};

/// The `PveHost` of a node of the spec.
pub fn host_of(spec: &PveClusterSpec, node: &str) -> anyhow::Result<String> {
    let found = spec.nodes.iter().find(|it| it.name == node).map(Node::host);
    found.with_context(|| {
        let names: Vec<_> = spec.nodes.iter().map(|it| it.name.as_str()).collect();
        format!("the cluster has no node {node}; its nodes are {}", names.join(", "))
    })
}

/// Names each storage of `--share-storage` that may be misspelled. It is no error, because a name
/// that matches no storage allows nothing.
pub fn note_unknown_storages(snapshot: &ClusterSnapshot, storages: &[String]) {
    let reports = || snapshot.hosts.values().filter_map(|host| host.status.as_ref());
    for storage in storages {
        if !reports().any(|report| report.shared_storages.contains(storage)) {
            output::note(format!(
                "no node reports a shared storage {storage}; check its ID with `pvesm status`"
            ));
        }
    }
}

/// A host's entry in `spec.nodes`.
pub fn entry(host: &PveHost) -> Node {
    let mut node = Node::named(node_name(host));
    if node.host() != host.name_any() {
        node.host_ref = Some(HostRef { name: host.name_any() });
    }
    node
}

/// Adds a host to the nodes. On a link without a network, it gets its address beside the first node's.
pub fn with(
    spec: &mut PveClusterSpec,
    host: &PveHost,
    name: Option<&NodeName>,
) -> anyhow::Result<()> {
    let mut entry = entry(host);
    if spec.nodes.iter().any(|node| node.host() == host.name_any()) {
        output::note(format!("the cluster lists {} already, so no node is added", entry.name));
        return Ok(());
    }
    if let Some(name) = name.filter(|name| entry.name != name.as_str()) {
        entry.host_ref = Some(HostRef { name: host.name_any() });
        entry.previous_name = Some(std::mem::replace(&mut entry.name, name.to_string()));
    }
    let name = &entry.name;
    ensure!(
        spec.nodes.iter().all(|node| node.name != *name),
        "the cluster already has a node {name}; choose another name with --name"
    );
    let own = host.status.iter().flat_map(|status| &status.addresses);
    let own: Vec<IpNet> = own.filter_map(|it| it.cidr.parse().ok()).collect();
    let has_network = |link| spec.links.iter().any(|it| it.number == link && it.network.is_some());
    for stated in spec
        .nodes
        .iter()
        .take(1)
        .flat_map(|node| &node.addresses)
        .filter(|it| !has_network(it.link))
    {
        let link = stated.link;
        let peer = stated.address.parse::<IpAddr>().ok();
        let beside: Vec<_> =
            own.iter().filter(|net| peer.is_some_and(|peer| net.contains(&peer))).collect();
        let [address] = beside.as_slice() else {
            anyhow::bail!(
                "the address of {} on link {link} is not clear; add the node with `kubectl pvecm edit`",
                host.name_any()
            );
        };
        entry.addresses.push(LinkAddress { link, address: address.addr().to_string() });
    }
    spec.nodes.push(entry);
    Ok(())
}

/// Takes a node out of the spec.
pub fn without(spec: &mut PveClusterSpec, node: &str) {
    spec.nodes.retain(|it| it.name != node);
}
