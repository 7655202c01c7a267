//! The nodelist together with the reports that can be trusted.

use std::collections::{BTreeMap, BTreeSet};

use crate::conf::{Config, Node};
use crate::health::host::Program;
use crate::ids::{HostName, LinkNumber, NodeId};
use crate::reason::Means;
use crate::reason::code::{Code, Effect};
use crate::situation::freshness::Freshness;
use crate::situation::guest_table::GuestTable;
use crate::situation::host_health::{HostHealth, PathTest, Warning};
use crate::situation::observed::{HostView, ObservedCluster};
use crate::situation::problem::Problem;
use crate::situation::renames::OpenRename;
use crate::situation::{NoSpec, Situation};

/// Whose reports a diagnosis has, and how its commands name the cluster.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent of each other")]
pub struct Scope {
    /// The reports of all enrolled agents are there, so a missing one is a fact.
    pub has_all_reports: bool,
    /// The namespace of the `PveHost` objects, if it is known.
    pub namespace: Option<String>,
    /// The name of the PveCluster, if one manages the hosts.
    pub cluster: Option<String>,
    /// A PveCluster may manage the hosts although its name is unknown, as without the API server.
    pub may_be_managed: bool,
    /// Problems that others have found and passed on.
    pub relayed: Vec<Problem>,
    /// How many seconds each host's clock is ahead of the others.
    pub clocks_ahead: BTreeMap<HostName, i64>,
    /// The repair that waits for approval.
    pub repair: Option<WaitingRepair>,
    /// The spec enables repairs.
    pub plans_repairs: bool,
    /// A change has begun and has not ended.
    pub is_changing: bool,
    /// The nodes without a report that answer at their management address.
    pub answering: BTreeSet<String>,
    /// The paths to nodes without a report on which ARP is answered, but neither ping nor TCP.
    pub answering_only_arp: BTreeSet<(LinkNumber, NodeId)>,
    /// What corosync-qnetd has logged on the witness.
    pub witness_warnings: Vec<Warning>,
}

/// A repair that the operator has planned.
#[derive(Debug, Clone)]
pub struct WaitingRepair {
    /// The nodes on which it acts.
    pub(crate) nodes: BTreeSet<String>,
    /// Whether it repairs a problem.
    pub(crate) repairs: fn(Code) -> bool,
    /// The command that approves it.
    pub(crate) command: Means,
}

/// A node of the nodelist.
#[derive(Debug, Clone, Copy)]
pub(super) struct Member<'a> {
    pub node: &'a Node,
    /// Its PveHost and last report, which may be history.
    pub host: Option<(&'a HostName, &'a HostView)>,
    /// The report, if it is current.
    pub view: Option<&'a HostView>,
    /// The findings and tests, if the agent is connected.
    pub health: Option<&'a HostHealth>,
}

impl<'a> Member<'a> {
    pub fn name(&self) -> &'a str {
        self.node.name.as_str()
    }

    /// The current report of a node that is in some membership.
    pub fn running(&self) -> Option<&'a HostView> {
        self.view.filter(|view| !view.members.is_empty())
    }

    /// Whether this node's corosync is not connected to `peer` on a link.
    pub fn is_down(&self, link: LinkNumber, peer: Self) -> bool {
        self.running().is_some_and(|view| view.link_faults.contains(&(link, peer.node.id)))
    }

    pub fn test(&self, link: LinkNumber, peer: NodeId) -> Option<PathTest> {
        self.health?.tests.get(&(link, peer)).copied()
    }
}

#[derive(Debug)]
pub(super) struct Cluster<'a> {
    pub config: &'a Config,
    pub observed: &'a ObservedCluster,
    pub scope: &'a Scope,
    pub renames: Vec<OpenRename<'a>>,
    pub members: Vec<Member<'a>>,
    pub guests: GuestTable,
    /// The problems so far.
    pub found: Vec<Problem>,
}

impl<'a> Cluster<'a> {
    pub fn new(config: &'a Config, situation: Situation<'a, NoSpec>, scope: &'a Scope) -> Self {
        let observed = situation.observed;
        let member = |node: &'a Node| {
            let name = node.name.as_str();
            let mut hosts = observed.hosts.iter();
            let host = hosts.clone().find(|(_, view)| situation.node_name(view) == name);
            let host =
                host.or_else(|| hosts.find(|(host, _)| host.as_str().eq_ignore_ascii_case(name)));
            let is_current = |view: &&HostView| observed.freshness(view) == Freshness::Current;
            let view = host.map(|(_, view)| view).filter(is_current);
            let health = host.filter(|(_, view)| view.connected).map(|(_, view)| &view.health);
            Member { node, host, view, health }
        };
        let members = config.nodes.iter().map(member).collect();
        let renames = situation.open_renames().collect();
        let guests = GuestTable::new(observed);
        let found = scope.relayed.clone();
        let mut cluster = Self { config, observed, scope, renames, members, guests, found };
        for at in 0..cluster.members.len() {
            let findings = cluster.findings(cluster.members[at]);
            // Such a report is old apart from the findings.
            let is_old =
                |it: &Problem| matches!(it.code, Code::CorosyncHangs | Code::DuplicateIdentity);
            if findings.iter().any(is_old) {
                cluster.members[at].view = None;
            }
            cluster.found.extend(findings);
        }
        cluster
    }

    /// A node that lost power stays connected for three heartbeats, with its last findings. They
    /// count only while its ring is current or it still answers.
    fn findings(&self, member: Member<'_>) -> Vec<Problem> {
        let is_alive =
            member.view.is_some() || self.is_seen(member.node.id) || !self.is_silent(member);
        let findings = member.health.iter().filter(|_| is_alive).flat_map(|it| &it.findings);
        let named = |finding: &Problem| {
            let mut problem = finding.clone();
            problem.subject.node = problem.subject.node.map(|_| member.name().to_owned());
            if problem.code == Code::OldSystemDisk && problem.subject.node.is_none() {
                problem.subject.node.clone_from(&problem.subject.component);
            }
            problem
        };
        // The check of the QDevice decides whether such a finding is the cause.
        let is_of_qdevice =
            |it: &Problem| it.code == Code::QdeviceStopped && self.config.quorum.device.is_some();
        findings.filter(|it| !is_of_qdevice(it)).map(named).collect()
    }

    /// The nodes that have a current report and are in some membership.
    pub fn running(&self) -> impl Iterator<Item = (Member<'a>, &'a HostView)> + Clone + '_ {
        self.members.iter().filter_map(|member| Some((*member, member.running()?)))
    }

    /// Whether a running node has this one in its membership.
    pub fn is_seen(&self, id: NodeId) -> bool {
        self.running().any(|(_, view)| view.members.contains(&id))
    }

    /// The results of all tests of a node's addresses, by nodes whose own end of the link works.
    pub fn tests_of(&self, member: Member<'_>) -> Vec<PathTest> {
        let of = |(tester, _): (Member<'_>, _)| {
            let links = member.node.addresses.keys().filter(|link| !self.is_broken(tester, **link));
            links.filter_map(|link| tester.test(*link, member.node.id)).collect::<Vec<_>>()
        };
        self.running().flat_map(of).collect()
    }

    fn is_silent(&self, member: Member<'_>) -> bool {
        let tests = self.tests_of(member);
        !tests.is_empty() && tests.iter().all(|test| *test == PathTest::Silent)
    }

    /// Whether a known problem breaks this node's end of a link.
    pub fn is_broken(&self, member: Member<'_>, link: LinkNumber) -> bool {
        self.found.iter().any(|it| {
            it.code.effect() == Effect::Link
                && it.subject.link == Some(link)
                && (it.subject.node.is_none() || it.subject.concerns(member.name()))
        })
    }

    /// Whether a problem is a failed precondition of a corosync that does not run.
    pub fn keeps_corosync_down(&self, problem: &Problem) -> bool {
        let is_down = |member: &Member<'_>| {
            problem.subject.concerns(member.name())
                && member
                    .view
                    .is_some_and(|view| view.running_version.is_none() && !view.is_empty())
        };
        problem.prevents_corosync_start() && self.members.iter().any(is_down)
    }

    /// Whether a problem is the broken package of a corosync-qdevice that does not run.
    pub fn keeps_qdevice_down(&self, problem: &Problem) -> bool {
        let is_down = |(member, view): (Member<'_>, &HostView)| {
            problem.subject.concerns(member.name()) && !view.device.alive
        };
        problem.code == Code::PackageBroken
            && problem.subject.component.as_deref() == Some(Program::Qdevice.unit())
            && self.running().any(is_down)
    }

    /// Whether a node is known to run although it is in no known membership.
    pub fn answers_elsewhere(&self, member: Member<'_>) -> bool {
        self.scope.answering.contains(member.name())
    }

    /// Whether a known problem keeps this node out of the membership.
    pub fn is_explained(&self, member: Member<'_>) -> bool {
        let keeps_out = |it: &Problem| {
            it.code.effect() == Effect::Absence
                || it.code == Code::DuplicateIdentity
                || self.keeps_corosync_down(it)
        };
        self.found.iter().any(|it| keeps_out(it) && it.subject.concerns(member.name()))
            || member.node.addresses.keys().all(|link| self.is_broken(member, *link))
    }

    /// The membership with quorum, or else the largest one.
    pub fn main_partition(&self) -> Option<&'a HostView> {
        let rank = |view: &&HostView| (!view.quorate, std::cmp::Reverse(view.members.len()));
        self.running().map(|(_, view)| view).min_by_key(rank)
    }

    /// The command for a missing node. `None` if no PveCluster is known to manage the hosts.
    pub fn repair(&self) -> Option<Means> {
        Some(self.plugin(&format!("repair {}", self.scope.cluster.as_ref()?)))
    }

    /// A command of the plugin, with the namespace if it is known.
    pub fn plugin(&self, words: &str) -> Means {
        let namespace = self.scope.namespace.as_ref().map(|name| format!(" -n {name}"));
        Means::command(format!("{words}{}", namespace.unwrap_or_default()))
    }
}
