//! Finds a link for which the spec names addresses that the nodes no longer have, and the network to
//! which it has moved. The repair of such a link begins with an edit of the spec.

use std::collections::BTreeSet;
use std::net::IpAddr;

use ipnet::IpNet;

use crate::health::Problem;
use crate::ids::LinkNumber;
use crate::situation::Situation;
use crate::situation::desired::{DesiredCluster, DesiredNode};
use crate::situation::observed::HostView;

/// Such a link, and the networks to which it may have moved.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StaleLink {
    pub link: LinkNumber,
    /// The networks in which every running node has one address. Never empty.
    pub candidates: Vec<IpNet>,
    /// The candidate in which each node that has lost its address reports a new one.
    pub evident: Option<IpNet>,
}

impl StaleLink {
    /// The candidate that the administrator has named, or else the evident one.
    pub fn new_network(&self, named: &[IpNet]) -> Option<IpNet> {
        named.iter().copied().find(|network| self.candidates.contains(network)).or(self.evident)
    }
}

/// The nodes of the spec that report their addresses.
struct RunningNodes<'a> {
    situation: Situation<'a>,
    nodes: Vec<(&'a DesiredNode, &'a HostView)>,
}

/// Returns the first such link for which all running nodes share a network that fits.
pub fn stale_link(situation: Situation<'_>) -> Option<StaleLink> {
    let Situation { desired, observed, .. } = situation;
    let nodes =
        desired.nodes.iter().filter_map(|node| Some((node, observed.hosts.get(&node.host)?)));
    let nodes = nodes.filter(|(_, view)| view.connected && !view.addresses.is_empty()).collect();
    let running = RunningNodes { situation, nodes };
    desired.links.iter().find_map(|link| running.stale_link(link.number))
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
            Some(Ok(_)) | None => subnet(self.situation.desired, node, view, link).is_none(),
        }
    }

    /// The report of a node's agent that its address on a link is missing.
    fn finding(&self, node: &DesiredNode, link: LinkNumber) -> Option<&Problem> {
        let health = &self.situation.observed.hosts.get(&node.host)?.health;
        health.findings.iter().find(|problem| problem.is_missing_address(link))
    }

    /// Only the agent knows which of its addresses is new.
    fn successor(&self, node: &DesiredNode, link: LinkNumber) -> Option<IpAddr> {
        self.finding(node, link)?.subject.component.as_ref()?.parse().ok()
    }

    /// The subnets of the nodes that have their address on a link.
    fn subnets(&self, link: LinkNumber) -> Vec<IpNet> {
        self.nodes
            .iter()
            .filter_map(|(node, view)| subnet(self.situation.desired, node, view, link))
            .collect()
    }

    /// The networks in which each node has one address, and which no other link uses.
    fn free_networks(&self, link: LinkNumber) -> Vec<IpNet> {
        let Some((_, first)) = self.nodes.first() else { return Vec::new() };
        let others = self.situation.desired.links.iter().filter(|other| other.number != link);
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

#[cfg(test)]
mod tests {

    use super::*;
    use crate::health::{Code, Subject};
    use crate::plan::tests::world::{World, link};

    /// These nodes have left 10.0.0.0/24 for 10.6.0.0/24. All nodes also have an address in 10.1.0.0/24.
    fn found(moved: &[u32], knows_successor: bool) -> Option<StaleLink> {
        let mut world = World::running(3, &[0]);
        for number in 1..=3 {
            let address = |network| format!("10.{network}.0.{number}/24").parse().unwrap();
            let has_moved = moved.contains(&number);
            world.host(number).addresses =
                [address(if has_moved { 6 } else { 0 }), address(1)].into();
            let component = knows_successor.then(|| format!("10.6.0.{number}"));
            let subject = Subject { link: Some(link(0)), component, ..Subject::default() };
            let findings =
                Vec::from_iter(has_moved.then(|| Problem::new(Code::AddressMissing, subject, "")));
            world.host(number).health.findings = findings;
        }
        stale_link(world.situation())
    }

    #[test]
    fn a_link_follows_the_successors_of_its_addresses() {
        let stale = found(&[1, 2, 3], true).unwrap();
        assert_eq!((stale.link, stale.new_network(&[])), (link(0), "10.6.0.0/24".parse().ok()));
    }

    #[test]
    fn without_successors_the_administrator_names_a_candidate() {
        let stale = found(&[1, 2, 3], false).unwrap();
        let [storage, new, other] = [1, 6, 7].map(|it| format!("10.{it}.0.0/24").parse().unwrap());
        assert_eq!(stale.candidates, [storage, new]);
        assert_eq!((stale.new_network(&[]), stale.new_network(&[other])), (None, None));
        assert_eq!(stale.new_network(&[other, new]), Some(new));
    }

    #[test]
    fn a_link_has_not_moved_while_a_node_keeps_its_address() {
        assert_eq!(found(&[], true), None);
        assert_eq!(found(&[2, 3], true), None);
    }
}
