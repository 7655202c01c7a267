//! Weak points of a cluster that works. `conf lint` covers single lines of the file.

use std::collections::{BTreeMap, BTreeSet};

use super::renames::is_directory_in_use;
use super::view::{Cluster, Member};
use crate::conf::stall::{ADVISED_STALL_MILLIS, URGENT_STALL_MILLIS};
use crate::conf::{Config, Node};
use crate::health::other_traffic::{self, Load};
use crate::ids::LinkNumber;
use crate::ids::NodeName;
use crate::ids::text::shell;
use crate::pve::history::guest::advice;
use crate::reason::STEP;
use crate::reason::code::{Code, Severity};
use crate::situation::observed::HostView;
use crate::situation::problem::{Problem, Subject, listed};
use crate::situation::watchdog::stall_millis;

pub(super) fn check(cluster: &Cluster<'_>) -> Vec<Problem> {
    let config = cluster.config;
    let single = [
        links(cluster, config),
        votes(cluster, config),
        expected_votes(config),
        timers(cluster),
        qnetd_on_member(cluster),
    ];
    let mut found: Vec<Problem> = single.into_iter().flatten().collect();
    found.extend(shared_interfaces(cluster));
    found.extend(versions(cluster));
    found.extend(leftover_directories(cluster));
    found
}

fn risk(code: Code, headline: impl Into<String>) -> Problem {
    Problem::new(code, Subject::default(), headline)
}

fn links(cluster: &Cluster<'_>, config: &Config) -> Option<Problem> {
    let transport = config.transport();
    let links = config.links();
    if !transport.is_knet() {
        let problem = risk(
            Code::OldTransport,
            format!("The cluster uses the transport {transport}"),
        )
        .because("It has one link and no encryption.")
        .then("set `totem.transport: Knet` in the spec, which stops corosync on all nodes at once");
        return Some(problem);
    }
    let only = links.first().filter(|_| links.len() == 1 && config.nodes.len() > 1)?;
    let problem = risk(Code::SingleLink, format!("Link {only} is the only link"));
    Some(problem.because("If its network fails, every node is isolated.").then_use(
        format!("add a second link on another network: {STEP}"),
        [cluster.plugin("link add NETWORK")],
    ))
}

fn shared_interfaces(cluster: &Cluster<'_>) -> Vec<Problem> {
    let mut by_link: BTreeMap<LinkNumber, (BTreeSet<Load>, BTreeSet<&str>)> = BTreeMap::new();
    for (member, view) in cluster.running() {
        for (link, address) in &member.node.addresses {
            for load in other_traffic::beside(view, address, &BTreeMap::new()) {
                let (loads, nodes) = by_link.entry(*link).or_default();
                loads.insert(load);
                nodes.insert(member.name());
            }
        }
    }
    let mut problems = Vec::new();
    for (link, (loads, nodes)) in by_link {
        let headline = format!("Link {link} shares its interface with {}", listed(loads));
        let problem = Problem::new(Code::SharedInterface, Subject::default().on(link), headline)
            .because(format!("Heavy traffic there delays corosync on {}.", listed(nodes)))
            .then_use(
                format!("give the link an interface of its own: {STEP}"),
                [cluster.plugin(&format!("link move {link} NETWORK"))],
            );
        problems.push(problem);
    }
    problems
}

fn total_votes(config: &Config) -> u32 {
    config.nodes.iter().map(Node::votes).fold(0, u32::saturating_add)
}

fn votes(cluster: &Cluster<'_>, config: &Config) -> Option<Problem> {
    let quorum = &config.quorum;
    let sum = total_votes(config);
    if quorum.two_node {
        let problem = risk(Code::TwoNodeOption, "corosync.conf has `two_node: 1`")
            .because(
                "A single node stays quorate, so guests may run twice if the nodes lose contact.",
            )
            .then_use(
                format!("add a third node or a QDevice, which also removes the option: {STEP}"),
                [cluster.plugin("qdevice add HOST")],
            );
        return Some(problem);
    }
    (quorum.device.is_none() && sum.is_multiple_of(2) && config.nodes.len() > 1).then(|| {
        let failure = if sum == 2 { "The loss of one node" } else { "A split into equal halves" };
        risk(Code::NoMargin, format!("The cluster has {sum} votes and no QDevice"))
            .because(format!("{failure} leaves no node with quorum."))
            .then_use(format!("add a QDevice: {STEP}"), [cluster.plugin("qdevice add HOST")])
    })
}

fn expected_votes(config: &Config) -> Option<Problem> {
    let problem = risk(
        Code::ExpectedVotesSet,
        format!("corosync.conf has `expected_votes: {}`", config.quorum.expected_votes?),
    )
    .because(format!("It overrides the nodelist's total of {}.", total_votes(config)))
    .then("remove it from /etc/pve/corosync.conf, and raise `config_version`");
    Some(problem)
}

/// Only the hosts' reports show whether HA is in use, which makes long timers a fencing risk.
fn timers(cluster: &Cluster<'_>) -> Option<Problem> {
    let stall = stall_millis(cluster.config);
    let uses_ha = cluster.running().any(|(_, view)| view.ha.is_in_use());
    (uses_ha && stall > ADVISED_STALL_MILLIS).then(|| {
        let problem = risk(Code::TimersTooLong, format!("One failed node stalls the cluster for {} s", stall / 1000))
            .because("HA is in use, and its watchdog may then reset the other nodes. Proxmox advises at most 30 s.")
            .then("lower `totem.tokenCoefficientMillis` or `totem.tokenMillis` in the spec");
        Problem { severity: if stall > URGENT_STALL_MILLIS { Severity::Warning } else { Severity::Risk }, ..problem }
    })
}

fn qnetd_on_member(cluster: &Cluster<'_>) -> Option<Problem> {
    let qnetd = cluster.config.quorum.device.as_ref()?.host.as_ref()?;
    let is_there = |member: &&Member<'_>| {
        member.node.addresses.values().any(|address| address == qnetd)
            || member.view.is_some_and(|view| {
                view.addresses.iter().any(|net| qnetd.parse() == Ok(net.addr()))
            })
    };
    let name = cluster.members.iter().find(is_there)?.name();
    let problem = Problem::new(
        Code::QnetdOnMember,
        Subject::node(name),
        format!("The QNetd host {qnetd} is the member {name}"),
    );
    Some(
        problem
            .because("The QDevice's vote is lost when that node fails.")
            .then("run corosync-qnetd on a machine outside the cluster"),
    )
}

/// Compares corosync's upstream versions, and the major versions of pve-cluster.
fn versions(cluster: &Cluster<'_>) -> Vec<Problem> {
    let of_package = |(package, ends): (&str, &[char])| {
        let mut releases: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (member, view) in cluster.running() {
            let version = if package == "corosync" {
                &view.fitness.corosync_version
            } else {
                &view.fitness.pmxcfs_version
            };
            if let Some(release) = version.as_ref().and_then(|it| it.split(ends).next()) {
                releases.entry(release).or_default().push(member.name());
            }
        }
        let each =
            releases.iter().map(|(release, nodes)| format!("{release} on {}", listed(nodes)));
        (releases.len() > 1).then(|| {
            Problem::new(
                Code::MixedVersions,
                Subject::default().part(package),
                format!("The nodes run different releases of {package}"),
            )
            .because(format!(
                "They have {}. That is meant only for the time of an upgrade.",
                each.collect::<Vec<_>>().join("; ")
            ))
            .then("upgrade the remaining nodes, one at a time")
        })
    };
    [("corosync", &['-'][..]), ("pve-cluster", &['.'][..])]
        .into_iter()
        .filter_map(of_package)
        .collect()
}

/// A host without quorum may have old files.
fn leftover_directories(cluster: &Cluster<'_>) -> Vec<Problem> {
    let quorate = cluster.running().filter(|(_, view)| view.quorate);
    let leftover = quorate.flat_map(|(_, view)| &view.node_directories.leftover);
    let leftover = leftover.filter(|(node, _)| !is_directory_in_use(cluster, node));
    // HA needs a file of a removed node for an hour, and the boot check needs the keys of a dead one.
    let removals = |node: &NodeName| {
        let node = node.clone();
        cluster.observed.tombstones().filter(move |gone| gone.name == node)
    };
    let leftover =
        leftover.filter(|(node, guests)| **guests > 0 || removals(node).next().is_none());
    let knows_all_names = cluster.members.iter().all(|member| member.host.is_some());
    let problem = |(node, guests): (&NodeName, &usize)| {
        let path = format!("/etc/pve/nodes/{node}");
        let remove = format!("run `cp -r {0} /root/ && rm -r {0}` on a member", shell::word(&path));
        let problem = Problem::new(
            Code::LeftoverDirectory,
            Subject::default().part(node),
            format!("{path} is left from a node that is not in the nodelist"),
        );
        let condition = if knows_all_names {
            String::new()
        } else {
            format!("unless a member has the host name {node} or is being renamed, ")
        };
        if *guests == 0 {
            return problem
                .because("The web interface may still show that node.")
                .then(format!("{condition}{remove}"));
        }
        let problem = problem.because(format!(
            "It has the configurations of {guests} guests. If {node} still runs them, they would \
             start twice in a member's directory."
        ));
        let mut views = cluster.observed.hosts.values().filter(|it| it.hostname == node.as_str());
        if let Some(repair) =
            cluster.repair().filter(|_| removals(node).any(|gone| gone.departure().is_dead()))
        {
            return problem.then_use(format!("run {STEP}, which offers to recover them"), [repair]);
        }
        if views.clone().any(|view| view.connected) {
            let command = cluster.plugin(&format!("node remove {node} --standalone"));
            return problem.then_use(format!("run {STEP}, which leaves it its guests"), [command]);
        }
        let whereabouts = views.next().map(HostView::whereabouts).unwrap_or_default();
        let keep = advice::move_guests(node.as_str(), &whereabouts);
        problem.then(format!("{condition}{remove}. To keep those guests, do this first: {keep}"))
    };
    leftover.map(problem).collect()
}
