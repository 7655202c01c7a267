//! `spec.networks`, `spec.management` and the nodes' fields for their addresses and names.

use std::collections::BTreeMap;
use std::net::IpAddr;

use ipnet::IpNet;
use pvecm_core::ids::IdError;
use pvecm_core::situation::desired::{DesiredNode, InvalidSpec};
use pvecm_core::situation::host_setup::{HostSetup, Network, Rename, is_usable};

use super::numbers::{network, optional};
use crate::cluster::{HostNetwork, Node, PveClusterSpec};

/// Converts these fields. `nodes` are those of the spec, in its order.
pub(in crate::convert) fn host_setup(
    spec: &PveClusterSpec,
    nodes: &[DesiredNode],
) -> Result<HostSetup, InvalidSpec> {
    let mut setup = HostSetup {
        networks: spec.networks.iter().map(of_network).collect::<Result<_, _>>()?,
        accepted_uses: spec.accepted_uses.clone(),
        ..HostSetup::default()
    };
    if let Some(wanted) = &spec.management {
        let within = wanted
            .network
            .as_deref()
            .map(|text| network("spec.management.network", text))
            .transpose()?;
        if within.is_none() && wanted.gateway.is_some() {
            return Err(InvalidSpec::new("spec.management", "`gateway` needs `network`"));
        }
        setup.management.network = within;
        setup.management.gateway =
            address("spec.management.gateway", wanted.gateway.as_deref(), within)?;
    }
    spec.nodes
        .iter()
        .zip(nodes)
        .try_for_each(|(node, desired)| add_node(&mut setup, node, desired))?;
    Ok(setup)
}

fn of_network(wanted: &HostNetwork) -> Result<Network, InvalidSpec> {
    let field = format!("spec.networks[{}]", wanted.network);
    Ok(Network {
        network: network(&field, &wanted.network)?,
        interface: wanted.interface.clone(),
        mtu: optional(&field, wanted.mtu_bytes)?,
        interfaces: BTreeMap::new(),
        addresses: BTreeMap::new(),
    })
}

fn add_node(
    setup: &mut HostSetup,
    node: &Node,
    DesiredNode { name, host, .. }: &DesiredNode,
) -> Result<(), InvalidSpec> {
    let field = |name: &str| format!("spec.nodes[{}].{name}", node.name);
    let stated = address(
        &field("managementAddress"),
        node.management_address.as_deref(),
        setup.management.network,
    )?;
    setup.management.addresses.extend(stated.map(|address| (host.clone(), address)));
    for own in &node.interfaces {
        let field = field(&format!("interfaces[{}]", own.network));
        let wanted = network(&field, &own.network)?;
        let listed = setup.networks.iter_mut().find(|it| it.network == wanted);
        let listed = listed.ok_or_else(|| {
            InvalidSpec::new(&field, format!("`spec.networks` has no entry for {wanted}"))
        })?;
        listed.interfaces.extend(own.name.clone().map(|name| (host.clone(), name)));
        listed.addresses.extend(
            address(&field, own.address.as_deref(), Some(wanted))?.map(|it| (host.clone(), it)),
        );
    }
    if let Some(previous) = node.previous_name.as_ref().filter(|previous| **previous != node.name) {
        let from = previous
            .parse()
            .map_err(|why: IdError| InvalidSpec::new(field("previousName"), why.to_string()))?;
        setup.renames.insert(host.clone(), Rename::new(from, name.clone()));
    }
    Ok(())
}

fn address(
    field: &str,
    text: Option<&str>,
    within: Option<IpNet>,
) -> Result<Option<IpAddr>, InvalidSpec> {
    let Some(text) = text else { return Ok(None) };
    let address = text
        .parse()
        .map_err(|_| InvalidSpec::new(field, format!("`{text}` is not an IP address")))?;
    match within.filter(|network| !is_usable(*network, address)) {
        Some(network) => {
            Err(InvalidSpec::new(field, format!("{address} is not a host address in {network}")))
        }
        None => Ok(Some(address)),
    }
}
