//! Finds a link for which the spec names addresses that the nodes no longer have.

use std::collections::BTreeSet;
use std::net::IpAddr;

use ipnet::IpNet;
use pvecm_core::health::Code;
use pvecm_core::ids::LinkNumber;
use pvecm_core::situation::desired::{DesiredCluster, DesiredNode};
use pvecm_core::situation::observed::HostView;
use pvecm_crds::convert;
use pvecm_crds::problem::Problem;
use serde_json::Value;

use crate::commands::spec::links::set_network;
use crate::source::live::ClusterSnapshot;
use crate::{output, prompt};

/// Such a link, and the networks to which it may have moved.
pub(super) struct StaleLink {
    pub link: LinkNumber,
    candidates: Vec<IpNet>,
    /// The candidate in which each node that has lost its address reports a new one.
    evident: Option<IpNet>,
}

/// The nodes of the spec that report their addresses.
struct RunningNodes<'a> {
    snapshot: &'a ClusterSnapshot,
    desired: &'a DesiredCluster,
    nodes: Vec<(&'a DesiredNode, &'a HostView)>,
}

/// Returns the first such link for which all running nodes share a network that fits.
pub(super) fn stale_link(snapshot: &ClusterSnapshot) -> anyhow::Result<Option<StaleLink>> {
    let (desired, observed) = (convert::desired(&snapshot.cluster)?, snapshot.observed());
    let nodes =
        desired.nodes.iter().filter_map(|node| Some((node, observed.hosts.get(&node.host)?)));
    let nodes = nodes.filter(|(_, view)| view.connected && !view.addresses.is_empty()).collect();
    let running = RunningNodes { snapshot, desired: &desired, nodes };
    Ok(desired.links.iter().find_map(|link| running.stale_link(link.number)))
}

/// Whether a problem says that a node lacks its address on this link.
pub(super) fn is_missing_address(problem: &Problem, link: LinkNumber) -> bool {
    problem.code == Code::AddressMissing.name() && problem.link == Some(link.get().into())
}

impl RunningNodes<'_> {
    fn stale_link(&self, link: LinkNumber) -> Option<StaleLink> {
        let lacking = self.nodes.iter().filter(|(node, view)| self.lacks_address(node, view, link));
        let successors: Vec<_> = lacking.map(|(node, _)| self.successor(node, link)).collect();
        if successors.is_empty() {
            return None;
        }
        let has_all_successors =
            |net: &IpNet| successors.iter().all(|new| new.is_some_and(|new| net.contains(&new)));
        let mut candidates = self.free_networks(link);
        // The link has not moved while some nodes keep their addresses. If the spec has names for
        // those, only the successors show the network.
        if successors.len() < self.nodes.len() {
            let kept = self.subnets(link);
            candidates
                .retain(|net| kept.contains(net) || kept.is_empty() && has_all_successors(net));
        }
        let evident = candidates.iter().copied().find(has_all_successors);
        (!candidates.is_empty()).then_some(StaleLink { link, candidates, evident })
    }

    fn lacks_address(&self, node: &DesiredNode, view: &HostView, link: LinkNumber) -> bool {
        match node.addresses.get(&link).map(|stated| stated.parse::<IpAddr>()) {
            // Only the host knows what a name resolves to.
            Some(Err(_)) => self.finding(node, link).is_some(),
            Some(Ok(_)) | None => subnet(self.desired, node, view, link).is_none(),
        }
    }

    /// The report of a node's agent that its address on a link is missing.
    fn finding(&self, node: &DesiredNode, link: LinkNumber) -> Option<&Problem> {
        let health = self.snapshot.hosts.get(&node.host)?.status.as_ref()?.health.as_ref()?;
        health.findings.iter().find(|problem| is_missing_address(problem, link))
    }

    /// Only the agent knows which of its addresses is new.
    fn successor(&self, node: &DesiredNode, link: LinkNumber) -> Option<IpAddr> {
        self.finding(node, link)?.component.as_ref()?.parse().ok()
    }

    /// The subnets of the nodes that have their address on a link.
    fn subnets(&self, link: LinkNumber) -> Vec<IpNet> {
        self.nodes
            .iter()
            .filter_map(|(node, view)| subnet(self.desired, node, view, link))
            .collect()
    }

    /// The networks in which each node has one address, and which no other link uses.
    fn free_networks(&self, link: LinkNumber) -> Vec<IpNet> {
        let Some((_, first)) = self.nodes.first() else { return Vec::new() };
        let others = self.desired.links.iter().filter(|other| other.number != link);
        let taken: Vec<IpNet> = others.flat_map(|other| self.subnets(other.number)).collect();
        let mut free: BTreeSet<IpNet> = first.addresses.iter().map(IpNet::trunc).collect();
        free.retain(|net| {
            !taken.contains(net)
                && self.nodes.iter().all(|(_, view)| view.addresses_in(net).count() == 1)
        });
        free.into_iter().collect()
    }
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
    /// The candidate that a flag names, the evident one, or the user's answer.
    pub fn choose(&self, given: &[IpNet], is_silent: bool) -> anyhow::Result<Option<IpNet>> {
        let Self { link, candidates, evident } = self;
        if let Some(network) =
            given.iter().find(|net| candidates.contains(net)).or(evident.as_ref())
        {
            return Ok(Some(*network));
        }
        let names: Vec<String> = candidates.iter().map(IpNet::to_string).collect();
        let question = format!("Which network has replaced that of link {link}?");
        let chosen = if is_silent { None } else { prompt::choose(&question, &names)? };
        if chosen.is_none() {
            output::note(format!(
                "if link {link} has moved to {}, name its network with --network; otherwise \
                 restore its addresses",
                names.join(" or ")
            ));
        }
        Ok(chosen.map(|at| candidates[at]))
    }

    pub fn set_network(&self, spec: &mut Value, network: IpNet) {
        set_network(spec, self.link.get(), network);
    }
}
