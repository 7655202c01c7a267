//! The network paths between the members of a running cluster, as their hosts report them.

use std::collections::{BTreeMap, BTreeSet};

use pvecm_crds::PveCluster;
use pvecm_crds::cluster::NodeStatus;
use pvecm_crds::host::{HostLinkFault, LinkClass, MeasuredWay, PveHostStatus};

use crate::commands::status::links;
use crate::source::live::ClusterSnapshot;

/// The members in the order of their node IDs.
#[derive(Debug)]
pub struct Mesh<'a> {
    pub members: Vec<Member<'a>>,
}

/// A node that is in the nodelist.
#[derive(Debug)]
pub struct Member<'a> {
    pub id: i64,
    pub node: &'a NodeStatus,
    /// The host's report, if it is current and corosync runs there.
    pub report: Option<&'a PveHostStatus>,
}

/// The state of one node's connection to one link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Port {
    /// The node has no current report.
    Unknown,
    Good,
    /// Some paths are down, slow or lossy.
    Degraded,
    /// The node reaches no other node.
    Down,
}

/// Whether a node in maintenance is offline while the others have quorum.
pub fn is_down_as_planned(cluster: &PveCluster, node: &NodeStatus) -> bool {
    cluster.status.as_ref().is_some_and(|status| {
        let has_quorum = status.nodes.iter().any(|node| node.online);
        !node.online && has_quorum && status.excused_node() == Some(node.name.as_str())
    })
}

impl<'a> Mesh<'a> {
    /// Uses the same reports as `status --links`. A node that is down as planned has no paths.
    pub fn of(snapshot: &'a ClusterSnapshot) -> Self {
        let hosts: BTreeMap<_, _> = links::hosts(snapshot).collect();
        let member = |node: &'a NodeStatus| {
            let id = node.node_id?;
            let report = hosts.get(&id).and_then(|host| host.status.as_ref());
            Some(Member { id, node, report: report.filter(|status| status.running.is_some()) })
        };
        let nodes = snapshot.cluster.status.iter().flat_map(|status| &status.nodes);
        let nodes = nodes.filter(|node| !is_down_as_planned(&snapshot.cluster, node));
        let mut members: Vec<_> = nodes.filter_map(member).collect();
        members.sort_by_key(|member| member.id);
        Self { members }
    }

    /// The numbers of the links.
    pub fn links(&self) -> BTreeSet<i32> {
        let addresses = self.members.iter().flat_map(|member| &member.node.addresses);
        addresses.map(|address| address.link).collect()
    }

    /// The state of each member on a link, by node ID.
    ///
    /// One pulled cable makes every node report a fault. The diagram should point at that cable,
    /// so a fault counts only for the node that has one with all its peers, if there is such a
    /// node. A node without a report is down if no other node reaches it.
    pub fn ports(&self, link: i32) -> BTreeMap<i64, Port> {
        let running = self.members.iter().filter(|one| one.report.is_some() || one.node.online);
        let running: BTreeSet<i64> = running.map(|member| member.id).collect();
        let faults = |member: &Member<'a>| {
            let mut faults = member.faults(link);
            faults.retain(|peer, _| running.contains(peer));
            faults
        };
        let faults: Vec<_> = self.members.iter().map(|one| (one, faults(one))).collect();
        let with_all_peers = |count: usize| count > 0 && count + 1 >= running.len();
        let causes = faults.iter().filter(|(_, faults)| with_all_peers(faults.len()));
        let causes: BTreeSet<i64> = causes.map(|(member, _)| member.id).collect();
        let is_lost = |id: i64| {
            let mut others = self.members.iter().filter(|one| one.report.is_some()).peekable();
            let is_broken = |one: &Member<'a>| {
                one.faults(link).get(&id).is_some_and(|it| it.class == LinkClass::Broken)
            };
            others.peek().is_some() && others.all(is_broken)
        };
        let port = |member: &Member<'_>, faults: &BTreeMap<i64, &HostLinkFault>| {
            let is_cause = causes.contains(&member.id);
            if member.report.is_none() {
                if is_lost(member.id) { Port::Down } else { Port::Unknown }
            } else if is_cause && faults.values().all(|fault| fault.class == LinkClass::Broken) {
                Port::Down
            } else if is_cause || faults.keys().any(|peer| !causes.contains(peer)) {
                Port::Degraded
            } else {
                Port::Good
            }
        };
        faults.iter().map(|(member, faults)| (member.id, port(member, faults))).collect()
    }
}

impl<'a> Member<'a> {
    /// The faulty paths from this node on a link, by the peer's node ID.
    pub fn faults(&self, link: i32) -> BTreeMap<i64, &'a HostLinkFault> {
        let all = self.report.map_or(&[][..], |report| &report.link_faults);
        all.iter().filter(|one| one.link == link).map(|one| (one.node_id, one)).collect()
    }

    /// The last measurements from this node on a link, by the peer's node ID.
    pub fn measurements(&self, link: i32) -> BTreeMap<i64, &'a MeasuredWay> {
        let measured = self.report.and_then(|report| report.measured.as_ref());
        let all = measured.map_or(&[][..], |measured| &measured.ways);
        all.iter().filter(|one| one.link == link).map(|one| (one.node_id, one)).collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::Port::{Degraded, Down, Good};
    use super::*;

    /// The ports of four nodes with these faulty pairs. The node `offline` has no report.
    fn ports(class: &str, pairs: &[(i64, i64)], offline: i64) -> Vec<Port> {
        let host = |id: i64| -> (i64, NodeStatus, PveHostStatus) {
            let own = pairs.iter().flat_map(|&(a, b)| [(a, b), (b, a)]).filter(|(a, _)| *a == id);
            let fault = |(_, peer)| json!({"link": 0, "nodeId": peer, "class": class});
            let report = json!({"linkFaults": own.map(fault).collect::<Vec<_>>()});
            let node = NodeStatus { online: id != offline, ..NodeStatus::default() };
            (id, node, from_value(report).unwrap())
        };
        let hosts = [1, 2, 3, 4].map(host);
        let members = hosts.iter().map(|(id, node, report)| Member {
            id: *id,
            node,
            report: node.online.then_some(report),
        });
        Mesh { members: members.collect() }.ports(0).into_values().collect()
    }

    #[test]
    fn a_fault_is_shown_at_the_node_that_causes_it() {
        let of_n4 = [(1, 4), (2, 4), (3, 4)];
        assert_eq!(ports("Broken", &[], 0), [Good; 4]);
        assert_eq!(ports("Broken", &of_n4, 0), [Good, Good, Good, Down]);
        assert_eq!(ports("Lossy", &of_n4, 0), [Good, Good, Good, Degraded]);
        assert_eq!(ports("Broken", &of_n4, 4), [Good, Good, Good, Down]);
        assert_eq!(ports("Broken", &[(1, 2)], 0), [Degraded, Degraded, Good, Good]);
    }
}
