//! Builds the node and link entries of the status.

use std::collections::BTreeMap;

use pvecm_core::conf::Config;
use pvecm_core::ids::{HostName, NodeId};
use pvecm_core::situation::Situation;
use pvecm_core::situation::freshness::Freshness;
use pvecm_core::situation::observed::HostView;
use pvecm_crds::cluster::{LinkAddress, LinkFault, Node, NodeStatus, PveClusterSpec};
use pvecm_crds::host::{Absence, HostLinkFault};

use crate::cluster_controller::read::Observation;

/// Returns the nodes of the spec, followed by those that only corosync.conf lists.
pub fn nodes(
    spec: &PveClusterSpec,
    config: Option<&Config>,
    seen: &Observation,
) -> Vec<NodeStatus> {
    // A node that is being renamed has the name that corosync.conf lists.
    let interim = seen.state.situation().map(Situation::interim_spec);
    let name_of = |node: &Node| {
        let mut desired = interim.iter().flat_map(|it| &it.nodes);
        desired
            .find(|it| it.host.as_str() == node.host())
            .map_or_else(|| node.name.clone(), |it| it.name.to_string())
    };
    let is_same = |node: &Node, name: &str| {
        node.previous_name.as_ref().map_or_else(|| node.name == name, |_| name_of(node) == name)
    };
    let wanted = spec.nodes.iter().map(|node| {
        let host = node.host().parse::<HostName>().ok();
        let view = host.and_then(|host| seen.state.observed.hosts.get(&host));
        let listed =
            config.and_then(|config| config.nodes.iter().find(|n| is_same(node, n.name.as_str())));
        (node.name.clone(), listed, Some(view))
    });
    let listed = config.into_iter().flat_map(|config| &config.nodes);
    let others = listed.filter(|n| spec.nodes.iter().all(|node| !is_same(node, n.name.as_str())));
    let others = others.map(|node| (node.name.to_string(), Some(node), None));
    let status = |(name, listed, view): (String, Option<&pvecm_core::conf::Node>, _)| NodeStatus {
        node_id: listed.map(|node| i64::from(node.id.get())),
        votes: listed.map(|node| i64::from(node.votes())),
        online: listed.is_some_and(|node| online(node.id, seen)),
        addresses: listed.map(addresses).unwrap_or_default(),
        message: match view {
            None => Some("this node is not in spec.nodes".to_owned()),
            Some(view) => trouble(view, seen),
        },
        absence: absence(&name, spec, seen),
        name,
    };
    wanted.chain(others).take(128).map(status).collect()
}

/// Returns the declared absence of a node in the spec, while the declaration is valid.
fn absence(name: &str, spec: &PveClusterSpec, seen: &Observation) -> Option<Absence> {
    let node = spec.nodes.iter().find(|node| node.name == name)?;
    let host = node.host().parse::<HostName>().ok()?;
    seen.state.observed.hosts.get(&host)?.absence.as_ref()?;
    seen.hosts.get(&host)?.spec.absence.clone()
}

fn addresses(node: &pvecm_core::conf::Node) -> Vec<LinkAddress> {
    let address = |(link, address): (&pvecm_core::ids::LinkNumber, &String)| LinkAddress {
        link: i32::from(link.get()),
        address: address.clone(),
    };
    node.addresses.iter().map(address).collect()
}

/// Whether a quorate host with a current report has this node in its membership.
fn online(node: NodeId, seen: &Observation) -> bool {
    seen.state.observed.current().any(|(_, view)| view.quorate && view.members.contains(&node))
}

/// Returns the problem with the host of a node in the spec, if any.
fn trouble(view: Option<&HostView>, seen: &Observation) -> Option<String> {
    let Some(view) = view else { return Some("this node is not enrolled".to_owned()) };
    match seen.state.observed.freshness(view) {
        Freshness::Current => reported_trouble(view),
        Freshness::Superseded => {
            Some("the agent has not reported since the membership changed".to_owned())
        }
        Freshness::Disconnected => Some("the agent is not connected".to_owned()),
        Freshness::Unreadable(error) => Some(format!("the PveHost is invalid: {error}")),
    }
}

fn reported_trouble(view: &HostView) -> Option<String> {
    if view.running_version.is_none() {
        let why = view.idle.as_deref().unwrap_or("corosync is not running");
        Some(why.to_owned())
    } else if !view.quorate {
        Some(NodeStatus::NOT_QUORATE.to_owned())
    } else if !view.pmxcfs_writable {
        Some("/etc/pve is not writable".to_owned())
    } else {
        None
    }
}

/// Returns the configured links that are broken or degraded, with the names of both nodes.
pub fn links(seen: &Observation, nodes: &[NodeStatus]) -> Vec<LinkFault> {
    let names: BTreeMap<i64, &String> =
        nodes.iter().filter_map(|node| Some((node.node_id?, &node.name))).collect();
    let faults = seen.state.observed.current().flat_map(|(host, view)| {
        let status = seen.hosts.get(host).and_then(|host| host.status.as_ref());
        let fault = |fault: &HostLinkFault| LinkFault {
            number: fault.link,
            from: seen.state.situation_of_hosts().node_name(view).to_owned(),
            to: names
                .get(&fault.node_id)
                .map_or_else(|| format!("node {}", fault.node_id), |name| (*name).clone()),
            class: fault.class,
            message: fault.message.clone(),
        };
        let faults = status.iter().flat_map(|status| &status.link_faults);
        faults.map(fault).collect::<Vec<_>>()
    });
    faults.take(256).collect()
}
