//! Converts a `PveCluster`'s spec for the planner, and checks what the API server cannot.

mod host_setup;
mod logging;
mod migration;
mod numbers;
mod qdevice;
mod totem;

use std::collections::BTreeMap;
use std::net::IpAddr;

use kube::ResourceExt as _;
use pvecm_core::conf::LinkOptions;
use pvecm_core::ids::{IdError, LinkNumber, NodeId};
use pvecm_core::net::link_quality::Limits;
use pvecm_core::situation::desired::{
    DesiredCluster, DesiredLink, DesiredNode, HighAvailability, InvalidSpec, Rollout,
};

pub(super) use self::host_setup::host_setup;
use self::numbers::{network, number, optional};
use crate::cluster::{self, DeletionPolicy, Link, LinkAddress, LinkLimits, Node, PveCluster};

/// Validates and converts the spec.
pub fn desired(cluster: &PveCluster) -> Result<DesiredCluster, InvalidSpec> {
    let spec = &cluster.spec;
    let name = spec.cluster_name.clone().unwrap_or_else(|| cluster.name_any());
    let links = spec.links.iter().map(link).collect::<Result<Vec<_>, _>>()?;
    let nodes = spec.nodes.iter().map(node).collect::<Result<Vec<_>, _>>()?;
    if nodes.is_empty() {
        return Err(InvalidSpec::new("spec.nodes", "at least one node is needed"));
    }
    check_no_overlap(&links)?;
    check_unique_addresses(&nodes)?;
    addresses_fit_links(&nodes, &links)?;
    host_setup(spec, &nodes)?;
    let totem = spec.totem.as_ref().map(totem::options).transpose()?.unwrap_or_default();
    let key_generation = spec.totem.as_ref().and_then(|totem| totem.key_generation);
    let obsolete_keys = spec.totem.as_ref().and_then(|totem| totem.obsolete_keys);
    Ok(DesiredCluster {
        name: name
            .parse()
            .map_err(|why: IdError| InvalidSpec::new("spec.clusterName", why.to_string()))?,
        nodes,
        links,
        totem,
        removes_obsolete_keys: obsolete_keys == Some(cluster::ObsoleteKeys::Remove),
        logging: spec.logging.map(logging::options).unwrap_or_default(),
        datacenter: migration::desired_lines(spec)?,
        device: spec
            .quorum
            .as_ref()
            .and_then(|quorum| quorum.device.as_ref())
            .map(qdevice::desired_device)
            .transpose()?,
        key_generation: optional("spec.totem.keyGeneration", key_generation)?.unwrap_or(0),
        rollout: rollout(cluster)?,
        dissolves: dissolves(cluster),
        generation: cluster.metadata.generation.unwrap_or_default(),
    })
}

/// Whether the object is being deleted with the deletion policy `Dissolve`.
pub fn dissolves(cluster: &PveCluster) -> bool {
    let is_deleted = cluster.metadata.deletion_timestamp.is_some();
    is_deleted && cluster.spec.deletion_policy == DeletionPolicy::Dissolve
}

fn rollout(cluster: &PveCluster) -> Result<Rollout, InvalidSpec> {
    let wanted = &cluster.spec.rollout;
    let timeout = wanted.confirm_timeout_seconds;
    Ok(Rollout {
        approval: wanted.approval,
        max_risk: wanted.max_risk,
        high_availability: if cluster.may_disarm() {
            HighAvailability::Disarm
        } else {
            HighAvailability::RequireIdle
        },
        confirm_timeout_secs: number("spec.rollout.confirmTimeoutSeconds", timeout)?,
        drift: wanted.drift,
        removal: wanted.removal,
        paused: wanted.paused,
    })
}

fn id<T: TryFrom<u32, Error = IdError>>(field: &str, value: i32) -> Result<T, InvalidSpec> {
    T::try_from(number(field, value)?)
        .map_err(|why: IdError| InvalidSpec::new(field, why.to_string()))
}

fn link(link: &Link) -> Result<DesiredLink, InvalidSpec> {
    let field = format!("spec.links[{}]", link.number);
    let network = link.network.as_deref().map(|text| network(&format!("{field}.network"), text));
    Ok(DesiredLink {
        number: id(&field, link.number)?,
        network: network.transpose()?,
        options: LinkOptions {
            priority: optional(&format!("{field}.priority"), link.priority)?,
            ping_interval_millis: optional(
                &format!("{field}.pingIntervalMillis"),
                link.ping_interval_millis,
            )?,
            ping_timeout_millis: optional(
                &format!("{field}.pingTimeoutMillis"),
                link.ping_timeout_millis,
            )?,
            ping_precision: optional(&format!("{field}.pingPrecision"), link.ping_precision)?,
            pong_count: optional(&format!("{field}.pongCount"), link.pong_count)?,
            port: optional(&format!("{field}.port"), link.port)?,
        },
        limits: link.limits.map(|wanted| limits(&format!("{field}.limits"), wanted)).transpose()?,
    })
}

fn limits(field: &str, wanted: LinkLimits) -> Result<Limits, InvalidSpec> {
    let LinkLimits { round_trip_millis, loss_percent } = wanted;
    let round_trip = optional(&format!("{field}.roundTripMillis"), round_trip_millis)?;
    let loss = optional(&format!("{field}.lossPercent"), loss_percent)?;
    let defaults = Limits::default();
    Ok(Limits {
        round_trip_millis: round_trip.unwrap_or(defaults.round_trip_millis),
        loss_percent: loss.unwrap_or(defaults.loss_percent),
    })
}

fn node(node: &Node) -> Result<DesiredNode, InvalidSpec> {
    let field = format!("spec.nodes[{}]", node.name);
    let node_id = node.node_id.map(|n| id::<NodeId>(&format!("{field}.nodeId"), n));
    let votes = node.votes.map(|votes| number(&format!("{field}.votes"), votes));
    Ok(DesiredNode {
        name: node
            .name
            .parse()
            .map_err(|why: IdError| InvalidSpec::new(&field, why.to_string()))?,
        host: node.host().parse().map_err(|why: IdError| {
            InvalidSpec::new(format!("{field}.hostRef"), why.to_string())
        })?,
        node_id: node_id.transpose()?,
        votes: votes.transpose()?,
        addresses: node
            .addresses
            .iter()
            .map(|given| address(&format!("{field}.addresses[{}]", given.link), given))
            .collect::<Result<_, _>>()?,
    })
}

fn address(field: &str, given: &LinkAddress) -> Result<(LinkNumber, String), InvalidSpec> {
    let LinkAddress { link, address } = given;
    if address.parse::<IpAddr>().is_err() && !is_host_name(address) {
        let sentence = format!("`{address}` is neither an IP address nor a host name");
        return Err(InvalidSpec::new(field, sentence));
    }
    Ok((id(field, *link)?, address.clone()))
}

/// Accepts labels of letters, digits and inner dashes. The last label must not be all digits,
/// because `10.0.0.300` is a typo and not a host name.
fn is_host_name(text: &str) -> bool {
    let label = |label: &str| {
        (1..=63).contains(&label.len())
            && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
            && !label.starts_with('-')
            && !label.ends_with('-')
    };
    let last_is_number =
        text.rsplit('.').next().is_some_and(|last| last.chars().all(|c| c.is_ascii_digit()));
    text.len() <= 253 && text.split('.').all(label) && !last_is_number
}

/// If two networks overlapped, one address of a host could belong to both links.
fn check_no_overlap(links: &[DesiredLink]) -> Result<(), InvalidSpec> {
    for (at, later) in links.iter().enumerate() {
        for earlier in &links[..at] {
            let (Some(one), Some(other)) = (&earlier.network, &later.network) else { continue };
            if one.contains(other) || other.contains(one) {
                let sentence = format!("{other} overlaps {one} of link {}", earlier.number);
                let field = format!("spec.links[{}].network", later.number);
                return Err(InvalidSpec::new(field, sentence));
            }
        }
    }
    Ok(())
}

/// Compares addresses in canonical form, so that two spellings of one address conflict.
fn check_unique_addresses(nodes: &[DesiredNode]) -> Result<(), InvalidSpec> {
    let mut seen = BTreeMap::new();
    for node in nodes {
        for (link, address) in &node.addresses {
            let plain = match address.parse::<IpAddr>() {
                Ok(ip) => ip.to_canonical().to_string(),
                Err(_) => address.to_ascii_lowercase(),
            };
            if let Some(other) = seen.insert(plain, &node.name) {
                let sentence = format!("`{address}` is already assigned to node {other}");
                let field = format!("spec.nodes[{}].addresses[{link}]", node.name);
                return Err(InvalidSpec::new(field, sentence));
            }
        }
    }
    Ok(())
}

/// corosync refuses a link whose addresses are of both families.
fn addresses_fit_links(nodes: &[DesiredNode], links: &[DesiredLink]) -> Result<(), InvalidSpec> {
    let networks: BTreeMap<_, _> =
        links.iter().filter_map(|l| l.network.map(|network| (l.number, network))).collect();
    let mut families: BTreeMap<LinkNumber, bool> =
        networks.iter().map(|(link, network)| (*link, network.addr().is_ipv6())).collect();
    for node in nodes {
        for (link, address) in &node.addresses {
            let Ok(ip) = address.parse::<IpAddr>() else { continue };
            let field = format!("spec.nodes[{}].addresses[{link}]", node.name);
            if *families.entry(*link).or_insert(ip.is_ipv6()) != ip.is_ipv6() {
                let sentence =
                    format!("{ip} has a different address family than the rest of link {link}");
                return Err(InvalidSpec::new(field, sentence));
            }
            if let Some(network) = networks.get(link).filter(|network| !network.contains(&ip)) {
                let sentence = format!("{ip} is not inside {network}, the network of link {link}");
                return Err(InvalidSpec::new(field, sentence));
            }
        }
    }
    Ok(())
}
