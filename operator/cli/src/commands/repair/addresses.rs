//! Finds a link for which the spec names addresses that the nodes no longer have.

use std::collections::BTreeSet;
use std::net::IpAddr;

use ipnet::IpNet;
use pvecm_core::desired::{DesiredCluster, DesiredNode};
use pvecm_core::health::Code;
use pvecm_core::ids::LinkNumber;
use pvecm_core::observed::HostView;
use pvecm_crds::convert;
use serde_json::Value;

use crate::commands::spec::links::set_network;
use crate::source::live::ClusterSnapshot;
use crate::{output, prompt};

/// Such a link, and the networks to which it may have moved.
pub(super) struct StaleLink {
    pub link: LinkNumber,
    candidates: Vec<IpNet>,
}

/// Returns the first such link for which all running nodes share another network.
pub(super) fn stale_link(snapshot: &ClusterSnapshot) -> anyhow::Result<Option<StaleLink>> {
    let (desired, observed) = (convert::desired(&snapshot.cluster)?, snapshot.observed());
    let nodes =
        desired.nodes.iter().filter_map(|node| Some((node, observed.hosts.get(&node.host)?)));
    let nodes: Vec<_> =
        nodes.filter(|(_, view)| view.connected && !view.addresses.is_empty()).collect();
    let problems = || snapshot.cluster.reported().into_iter().flat_map(|status| &status.problems);
    let is_stale = |link: LinkNumber| {
        nodes.iter().any(|(node, view)| {
            match node.addresses.get(&link).map(|it| it.parse::<IpAddr>()) {
                // Only the host knows what a name resolves to.
                Some(Err(_)) => problems().any(|it| {
                    it.code == Code::AddressMissing.name()
                        && it.link == Some(link.get().into())
                        && it.node.as_deref() == Some(node.name.as_str())
                }),
                Some(Ok(_)) | None => subnet(&desired, node, view, link).is_none(),
            }
        })
    };
    let links: Vec<LinkNumber> = desired.links.iter().map(|link| link.number).collect();
    Ok(links.iter().copied().filter(|link| is_stale(*link)).find_map(|link| {
        let of = |link| {
            nodes
                .iter()
                .filter_map(|(node, view)| subnet(&desired, node, view, link))
                .collect::<Vec<_>>()
        };
        let taken: Vec<IpNet> =
            links.iter().filter(|it| **it != link).flat_map(|it| of(*it)).collect();
        let mut shared: BTreeSet<IpNet> =
            nodes.first()?.1.addresses.iter().map(IpNet::trunc).collect();
        shared.retain(|net| {
            !taken.contains(net)
                && nodes.iter().all(|(_, view)| view.addresses_in(net).count() == 1)
        });
        // The nodes that have kept their addresses show the network.
        let kept = of(link).into_iter().find(|net| shared.contains(net));
        let candidates: Vec<_> = kept.map_or_else(|| shared.into_iter().collect(), |net| vec![net]);
        (!candidates.is_empty()).then_some(StaleLink { link, candidates })
    }))
}

/// The subnet of the address that the spec gives a node on a link, if the host has that address.
fn subnet(
    desired: &DesiredCluster,
    node: &DesiredNode,
    view: &HostView,
    link: LinkNumber,
) -> Option<IpNet> {
    let network = desired.links.iter().find(|it| it.number == link)?.network;
    let is_meant = |net: &&IpNet| match node.addresses.get(&link) {
        Some(stated) => stated.parse() == Ok(net.addr()),
        None => network.is_some_and(|network| network.contains(&net.addr())),
    };
    view.addresses.iter().find(is_meant).map(IpNet::trunc)
}

impl StaleLink {
    /// The only candidate, the one that a flag names, or the user's answer.
    pub fn choose(&self, given: &[IpNet], is_silent: bool) -> anyhow::Result<Option<IpNet>> {
        let Self { link, candidates } = self;
        let only = candidates.first().filter(|_| candidates.len() == 1);
        if let Some(network) = given.iter().find(|net| candidates.contains(net)).or(only) {
            return Ok(Some(*network));
        }
        let names: Vec<String> = candidates.iter().map(IpNet::to_string).collect();
        let question = format!("Which network has replaced that of link {link}?");
        let chosen = if is_silent { None } else { prompt::choose(&question, &names)? };
        if chosen.is_none() {
            output::note(format!(
                "link {link} may have moved to {}; name its network with --network",
                names.join(" or ")
            ));
        }
        Ok(chosen.map(|at| candidates[at]))
    }

    pub fn set_network(&self, spec: &mut Value, network: IpNet) {
        set_network(spec, self.link.get(), network);
    }
}
