//! Finds what is wrong with the running cluster. Each cause gets one finding, with its repair.

use std::collections::BTreeSet;

use super::finding::{Findings, Kind};
use super::member::Member;
use crate::conf::{Config, Node};
use crate::diagnosis::{NodeDirectories, Problem};
use crate::ids::NodeId;

/// The cluster as the hosts with a current report and a running corosync see it.
#[derive(Debug)]
pub(super) struct Health<'a> {
    config: &'a Config,
    running: Vec<Member<'a>>,
    directories: NodeDirectories,
}

impl<'a> Health<'a> {
    pub(super) fn of(config: &'a Config, members: &[Member<'a>]) -> Self {
        let runs =
            |member: &Member<'_>| member.is_current() && member.view.running_version.is_some();
        let running: Vec<_> = members.iter().copied().filter(runs).collect();
        // A host without quorum may have old files, and an older agent reports no directories.
        let has_quorum = running.iter().any(|member| member.view.quorate);
        let newest = running.iter().filter(|member| member.view.quorate == has_quorum);
        let mut reports = newest.map(|member| &member.view.node_directories);
        let directories = reports.find(|report| **report != NodeDirectories::default());
        Self { config, directories: directories.cloned().unwrap_or_default(), running }
    }

    /// The problem of a node that no running host has in its membership.
    pub(super) fn absence(&self, node: &Node) -> Option<Problem> {
        self.is_offline(node.id).then(|| self.directories.absent(&node.name))
    }

    fn is_offline(&self, id: NodeId) -> bool {
        let sees = |member: &Member<'_>| member.node.id == id || member.view.members.contains(&id);
        !self.running.is_empty() && !self.running.iter().any(sees)
    }

    /// Reports everything except the offline nodes themselves.
    pub(super) fn check(&self, found: &mut Findings) {
        let listed = self.config.nodes.iter().map(|node| node.id);
        let online: BTreeSet<NodeId> = listed.filter(|id| !self.is_offline(*id)).collect();
        let lost_quorum = self.lost_quorum(&online);
        for member in &self.running {
            self.check_membership(member, &online, found);
            self.check_links(member, found);
            if lost_quorum.is_none() {
                check_writable(member, found);
            }
        }
        if let Some(problem) = lost_quorum {
            found.add(Kind::Refusal, problem.to_string());
        }
        let devices = self.running.iter().map(|member| (member.host.as_str(), &member.view.device));
        let qdevice = Problem::of_qdevice(self.config.quorum.device.is_some(), devices);
        for problem in qdevice.into_iter().chain(self.directories.leftovers()) {
            found.add(Kind::Risk, problem.to_string());
        }
    }

    /// Returns a problem if all running hosts see each other and still have no quorum. If they are
    /// partitioned, the advice to lower the expected votes could cause a split brain.
    fn lost_quorum(&self, online: &BTreeSet<NodeId>) -> Option<Problem> {
        let is_lost = |member: &Member<'_>| !member.view.quorate && member.view.members == *online;
        let nodes = self.config.nodes.iter().filter(|node| online.contains(&node.id));
        let votes = nodes.map(Node::votes).fold(0, u32::saturating_add);
        let has_qdevice = self.config.quorum.device.is_some();
        (online.len() < self.config.nodes.len() && self.running.iter().all(is_lost))
            .then_some(Problem::NoQuorum { votes, has_qdevice })
    }

    fn check_membership(
        &self,
        Member { host, view, .. }: &Member<'_>,
        online: &BTreeSet<NodeId>,
        found: &mut Findings,
    ) {
        let ids =
            |ids: Vec<NodeId>| ids.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ");
        let problem = if view.members == *online {
            let first = self.running.iter().find(|other| other.view.members == *online);
            let other = first.filter(|first| first.view.ring != view.ring);
            other.map(|first| format!("{} and {host} are in different memberships", first.host))
        } else {
            let sees = ids(view.members.iter().copied().collect());
            let lists = ids(self.config.nodes.iter().map(|node| node.id).collect());
            Some(format!("{host} sees the nodes {sees}, corosync.conf lists {lists}"))
        };
        if let Some(problem) = problem {
            let repair = "if that lasts, fix the links that `corosync-cfgtool -s` shows as down";
            found.add(Kind::Refusal, format!("{problem}; {repair} on {host}"));
        }
    }

    fn check_links(&self, Member { host, view, .. }: &Member<'_>, found: &mut Findings) {
        for (link, to) in view.link_faults.iter().filter(|(_, to)| !self.is_offline(*to)) {
            let name = self.config.node(*to).map_or_else(|| to.to_string(), |n| n.name.to_string());
            let message = format!(
                "link {link} from {host} to {name} is not connected; check its network and the \
                 firewall"
            );
            found.add(Kind::Risk, message);
        }
    }
}

fn check_writable(Member { host, view, .. }: &Member<'_>, found: &mut Findings) {
    if !view.quorate {
        let message = format!(
            "{host} is not quorate; `pvecm status` there shows which votes are missing; restore \
             its connection to those nodes"
        );
        found.add(Kind::Refusal, message);
    } else if !view.pmxcfs_writable {
        let message = format!(
            "/etc/pve is read-only on {host}; check that its disk is not full, and run `systemctl \
             restart pve-cluster` there"
        );
        found.add(Kind::Refusal, message);
    }
}
