//! Faults of the paths between nodes. One pulled cable makes every node report a fault, so the
//! faulty pairs are reduced to a node, the whole link, or the pairs that remain.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ipnet::IpNet;

use super::view::{Cluster, Member};
use crate::conf::Config;
use crate::health::host::missing_address;
use crate::ids::LinkNumber;
use crate::net::link_quality::{Large, LinkClass, Passage};
use crate::reason::code::{Code, Severity};
use crate::reason::{Means, STEP};
use crate::situation::host_health::{HostHealth, PathTest};
use crate::situation::problem::{Problem, Subject, listed};

/// With more faulty pairs than this, the link as a whole is the subject.
const MOST_PAIRS: usize = 3;

/// Where on a link a fault is, with one pair that has it.
struct Place<'a, T> {
    subject: Subject,
    /// The link's number with the place, such as `1 of n3`.
    words: String,
    /// What to inspect, such as `n3`.
    ends: String,
    pair: (Member<'a>, Member<'a>),
    detail: T,
}

impl<T> Place<'_, T> {
    fn problem(&self, code: Code, state: &str) -> Problem {
        Problem::new(code, self.subject.clone(), format!("Link {} {state}", self.words))
    }
}

/// Finds the places of the pairs among `nodes` for which `fault` returns a detail in either
/// direction.
fn places<'a, T: Clone>(
    nodes: &[Member<'a>],
    link: LinkNumber,
    fault: impl Fn(Member<'a>, Member<'a>) -> Option<T>,
) -> Vec<Place<'a, T>> {
    let all = (0..nodes.len()).flat_map(|a| (a + 1..nodes.len()).map(move |b| (a, b)));
    let of_pair = |(a, b): (usize, usize)| {
        Some(((a, b), fault(nodes[a], nodes[b]).or_else(|| fault(nodes[b], nodes[a]))?))
    };
    let mut pairs: BTreeMap<(usize, usize), T> = all.filter_map(of_pair).collect();
    let place = |((a, b), detail): (&(usize, usize), &T),
                 subject: Subject,
                 words: String,
                 ends: String| Place {
        subject: subject.on(link),
        words: format!("{link}{words}"),
        ends,
        pair: (nodes[*a], nodes[*b]),
        detail: detail.clone(),
    };
    let degree = |at: usize| pairs.keys().filter(|(a, b)| *a == at || *b == at).count();
    let causes: Vec<usize> =
        (0..nodes.len()).filter(|at| nodes.len() > 2 && degree(*at) + 1 == nodes.len()).collect();
    let mut found = Vec::new();
    if causes.len() < nodes.len() {
        for at in causes.iter().copied() {
            let name = nodes[at].name();
            let example = pairs.iter().find(|((a, b), _)| *a == at || *b == at);
            found.extend(
                example.map(|it| {
                    place(it, Subject::node(name), format!(" of {name}"), name.to_owned())
                }),
            );
        }
        pairs.retain(|(a, b), _| !causes.contains(a) && !causes.contains(b));
    }
    if pairs.len() > MOST_PAIRS || causes.len() == nodes.len() {
        let names: BTreeSet<&str> =
            pairs.keys().flat_map(|(a, b)| [nodes[*a].name(), nodes[*b].name()]).collect();
        found.extend(
            pairs
                .iter()
                .next()
                .map(|it| place(it, Subject::default(), String::new(), listed(names))),
        );
        return found;
    }
    for pair @ ((a, b), _) in &pairs {
        let a = nodes[*a].name();
        let b = nodes[*b].name();
        let subject = Subject { peer: Some(b.to_owned()), ..Subject::node(a) };
        found.push(place(pair, subject, format!(" between {a} and {b}"), format!("{a} and {b}")));
    }
    found
}

/// The problems of links between nodes that run corosync and have no other known cause.
pub(super) fn check(cluster: &Cluster<'_>) -> Vec<Problem> {
    let mut found = Vec::new();
    for link in cluster.config.links() {
        let runs = |it: &Member<'_>| {
            it.running().is_some() || cluster.is_seen(it.node.id) || cluster.answers_elsewhere(*it)
        };
        let nodes = cluster.members.iter().copied().filter(runs);
        let nodes: Vec<_> = nodes
            .filter(|it| !cluster.is_broken(*it, link) && !is_locked_out(cluster, *it))
            .collect();
        found.extend(disconnected(cluster, &nodes, link));
        found.extend(degraded(&nodes, link));
        found.extend(flapping(&nodes, link));
    }
    merge_cut_off(cluster, found)
}

/// Whether a known problem keeps the node out of the main partition, and so breaks all its links.
fn is_locked_out(cluster: &Cluster<'_>, member: Member<'_>) -> bool {
    let is_inside = |view: &crate::situation::observed::HostView| {
        view.quorate && view.members.contains(&member.node.id)
    };
    cluster.is_explained(member) && !cluster.main_partition().is_some_and(is_inside)
}

/// Whether `peer` may have died. knet then marks all its links down, but the peer stays a member
/// until the token and consensus timeouts have passed, and its last report shows a working link.
fn may_have_died(peer: Member<'_>, observer: Member<'_>) -> bool {
    let has_lost = |from: Member<'_>, to: Member<'_>| {
        to.node.addresses.keys().all(|link| from.is_down(*link, to))
    };
    observer.running().is_some_and(|view| view.members.contains(&peer.node.id))
        && has_lost(observer, peer)
        && !has_lost(peer, observer)
}

fn disconnected(cluster: &Cluster<'_>, nodes: &[Member<'_>], link: LinkNumber) -> Vec<Problem> {
    // Wait until such a peer confirms the fault or leaves the membership.
    let is_down = |from: Member<'_>, to: Member<'_>| {
        from.is_down(link, to) && !(to.running().is_some() && may_have_died(to, from))
    };
    // A filter for corosync's port lets the tests of both ends through.
    let is_blocked = |a: Member<'_>, b: Member<'_>| {
        let tests = [a.test(link, b.node.id), b.test(link, a.node.id)];
        tests.contains(&Some(PathTest::Answers)) && !tests.contains(&Some(PathTest::Silent))
    };
    let down = places(nodes, link, |a, b| (is_down(a, b) && !is_blocked(a, b)).then_some(()));
    let blocked = places(nodes, link, |a, b| (is_down(a, b) && is_blocked(a, b)).then_some(()));
    let down = down.iter().map(|place| link_down(place, link));
    down.chain(blocked.iter().map(|place| link_blocked(cluster, place, link))).collect()
}

impl<'a, T> Place<'a, T> {
    /// The pair, beginning with a node whose test is answered if there is one.
    fn answered_first(&self, link: LinkNumber) -> (Member<'a>, Member<'a>) {
        let (one, other) = self.pair;
        if one.test(link, other.node.id) == Some(PathTest::Answers) {
            self.pair
        } else {
            (other, one)
        }
    }
}

fn link_down(place: &Place<'_, ()>, link: LinkNumber) -> Problem {
    let (one, other) = place.answered_first(link);
    let tests = [one.test(link, other.node.id), other.test(link, one.node.id)];
    let is_one_way = tests[0] == Some(PathTest::Answers);
    let a = one.name();
    let b = other.name();
    let mut sentences = vec![match tests {
        _ if is_one_way => {
            format!(
                "Only one direction works: {a} gets answers from {b}, but {b} gets none from {a}."
            )
        }
        [None, None] => "corosync's packets do not get through.".to_owned(),
        _silent => "No packet gets through.".to_owned(),
    }];
    for (from, to) in [(one, other), (other, one)] {
        let is_silent = from.test(link, to.node.id) == Some(PathTest::Silent);
        let evidence = from.health.and_then(|it| it.link_evidence.get(&(link, to.node.id)));
        sentences
            .extend(evidence.filter(|_| is_silent).map(|it| format!("On {}, {it}.", from.name())));
    }
    let next = if is_one_way {
        format!("check the bridges, VLANs and routes of {b} on link {link}")
    } else {
        format!(
            "check the network interfaces, cables, switch ports and VLANs of {} on link {link}",
            place.ends
        )
    };
    // One end of a path that has just come back may have been tested before the other.
    let may_change = is_one_way || tests == [None; 2];
    place
        .problem(Code::LinkDown, "is down")
        .because(sentences.join(" "))
        .then(next)
        .tentative(may_change || may_have_died(one, other) || may_have_died(other, one))
}

fn link_blocked(cluster: &Cluster<'_>, place: &Place<'_, ()>, link: LinkNumber) -> Problem {
    let address = |it: Member<'_>| it.node.addresses.get(&link).cloned().unwrap_or_default();
    let (one, other) = place.pair;
    let port = cluster.config.port(link);
    let network = network_of(one, link).or_else(|| network_of(other, link));
    let [enters, leaves] =
        Passage { port, own: address(one), other: address(other), network }.rules();
    let allow = format!(
        "allow them in the firewall of {}, with the rules `{enters}` and `{leaves}`",
        place.ends
    );
    // knet needs some seconds to use a path again, and a test in that time is answered too.
    let problem = |code, state: &str| place.problem(code, state).tentative(true);
    let (tester, peer) = place.answered_first(link);
    if peer.test(link, tester.node.id).is_some() {
        let evidence = format!(
            "The nodes reach each other and corosync runs on both ends, but its packets to UDP port \
             {port} do not arrive."
        );
        return problem(Code::LinkBlocked, "is blocked").because(evidence).then(allow);
    }
    let a = tester.name();
    let b = peer.name();
    let evidence = format!(
        "{a} gets answers from {b}, but corosync's packets to UDP port {port} do not arrive. Only \
         {b} can tell whether the other direction works."
    );
    let doctor =
        Means::Shell { command: "pvecm-agent doctor".to_owned(), nodes: vec![b.to_owned()] };
    // A node that can send no packet of its own still answers ARP.
    let may_be_one_way = cluster.scope.answering_only_arp.contains(&(link, peer.node.id));
    problem(if may_be_one_way { Code::LinkDown } else { Code::LinkBlocked }, "is down")
        .because(evidence)
        .then_use(format!("run {STEP}. If {b} gets answers too, {allow}"), [doctor])
}

fn degraded(nodes: &[Member<'_>], link: LinkNumber) -> Vec<Problem> {
    let kinds = [
        (LinkClass::Lossy, Code::LinkLossy, "loses packets"),
        (LinkClass::Slow, Code::LinkSlow, "is slow"),
    ];
    let of_kind = |(class, code, state): (LinkClass, Code, &str)| {
        let figures = |from: Member<'_>, to: Member<'_>| {
            let (found, figures) = from.health?.degraded.get(&(link, to.node.id))?;
            (*found == class).then(|| format!("From {} to {}, {figures}.", from.name(), to.name()))
        };
        let problem = |place: Place<'_, String>| {
            let next = format!(
                "check the cables and switch ports of {} on link {link}, and other traffic on them",
                place.ends
            );
            // The fault may be at one end, whose other paths have too few samples so far.
            let may_spread = place.subject.peer.is_some() && nodes.len() > 2;
            place.problem(code, state).because(&place.detail).then(next).tentative(may_spread)
        };
        places(nodes, link, figures).into_iter().map(problem).collect::<Vec<_>>()
    };
    kinds.into_iter().flat_map(of_kind).collect()
}

fn flapping(nodes: &[Member<'_>], link: LinkNumber) -> Vec<Problem> {
    let outages =
        |from: Member<'_>, to: Member<'_>| from.health?.outages.get(&(link, to.node.id)).copied();
    let problem = |place: Place<'_, crate::situation::host_health::Outages>| {
        let problem = place
            .problem(Code::LinkFlaps, &format!("went down {} times this week", place.detail.count))
            .because("It came back each time, and no node was restarted.")
            .then(format!(
                "check the cables, the switch ports and the load of {} on link {link}",
                place.ends
            ));
        Problem {
            severity: if place.detail.is_recent { Severity::Warning } else { Severity::Risk },
            ..problem
        }
    };
    places(nodes, link, outages).into_iter().map(problem).collect()
}

/// Replaces the problems of a node whose links are all down by one.
fn merge_cut_off(cluster: &Cluster<'_>, mut found: Vec<Problem>) -> Vec<Problem> {
    for name in cluster.members.iter().map(Member::name) {
        let is_own = |it: &Problem| {
            it.code == Code::LinkDown && it.subject.peer.is_none() && it.subject.concerns(name)
        };
        if found.iter().filter(|it| is_own(it)).count() == cluster.config.links().len() {
            let is_tentative = found.iter().any(|it| is_own(it) && it.is_tentative);
            let of_links = found.iter().filter(|it| is_own(it)).map(|it| it.evidence.clone());
            let of_links = Vec::from_iter(of_links.collect::<BTreeSet<_>>()).join(" ");
            found.retain(|it| !is_own(it));
            let problem =
                Problem::new(Code::NodeCutOff, Subject::node(name), format!("{name} is cut off"))
                    .because(format!(
                        "It runs and its interfaces have carrier, but no link works. {of_links}"
                    ))
                    .then(format!("check the bridges, switch ports and VLANs of {name}"));
            found.push(problem.tentative(is_tentative));
        }
    }
    found
}

/// Paths that drop large packets. corosync may not even answer then, so any agent's test counts.
pub(super) fn packet_sizes(cluster: &Cluster<'_>) -> Vec<Problem> {
    let of_link = |link: LinkNumber| {
        let only_small = |from: Member<'_>, to: Member<'_>| match from.test(link, to.node.id)? {
            PathTest::OnlySmall(large) => Some(large),
            PathTest::Answers | PathTest::Silent | PathTest::NoRoute => None,
        };
        let problem = move |place: Place<'_, Large>| {
            let Large { mtu, passes } = place.detail;
            let size = passes
                .map_or("Large packets".to_owned(), |bytes| format!("Packets above {bytes} bytes"));
            let lower = passes.map_or("a lower MTU".to_owned(), |bytes| format!("`mtu {bytes}`"));
            Problem::new(Code::PathMtu, place.subject, format!("{size} are dropped on link {}", place.words))
                .because(format!("The interface has an MTU of {mtu} bytes, which a switch or another node does not accept."))
                .then(format!("allow {mtu} bytes on the whole network, or set {lower} in \
                    /etc/network/interfaces on {}", place.ends))
        };
        places(&cluster.members, link, only_small).into_iter().map(problem)
    };
    let has_tests = |health: &HostHealth| !health.tests.is_empty();
    if !cluster.members.iter().any(|member| member.health.is_some_and(has_tests)) {
        return Vec::new();
    }
    cluster.config.links().into_iter().flat_map(of_link).collect()
}

pub(super) fn network_of(member: Member<'_>, link: LinkNumber) -> Option<IpNet> {
    let ip: IpAddr = member.node.addresses.get(&link)?.parse().ok()?;
    member.view?.addresses.iter().find(|net| net.addr() == ip).copied()
}

/// A node whose subnet is too small sends its packets for a neighbour to the gateway.
pub(super) fn prefixes(cluster: &Cluster<'_>) -> Vec<Problem> {
    let mut found = Vec::new();
    for (member, view) in cluster.running() {
        found.extend(view.link_faults.iter().filter_map(|(link, id)| {
            let peer = *cluster.members.iter().find(|peer| peer.node.id == *id)?;
            let (own, other) = network_of(member, *link).zip(network_of(peer, *link))?;
            let name = member.name();
            let bits = other.prefix_len();
            (!own.contains(&other.addr()) && other.contains(&own.addr())).then(|| {
                let headline = format!("{name} has the wrong prefix length on link {link}");
                Problem::new(Code::WrongPrefix, Subject::node(name).on(*link), headline)
                    .because(format!("It has {own}, which excludes {} at {other}.", peer.name()))
                    .then(format!(
                        "set {}/{bits} in /etc/network/interfaces, and run `ifreload -a` on {name}",
                        own.addr()
                    ))
            })
        }));
    }
    found
}

/// The listed addresses that a host lacks, if its agent does not report that itself. The agent may be
/// too old, or compare the interfaces with a local file that lists other addresses.
pub(super) fn missing_addresses(cluster: &Cluster<'_>) -> Vec<Problem> {
    let mut found = Vec::new();
    for (member, view) in cluster.running() {
        if view.addresses.is_empty() {
            continue;
        }
        let checks_itself = member.health.is_some_and(|it| it.checks_itself);
        let listed = member.node.addresses.iter();
        let listed = listed.filter(|(link, _)| !checks_itself || matches_own_file(member, **link));
        let listed = listed.filter_map(|(link, text)| Some((*link, text.parse::<IpAddr>().ok()?)));
        let lacking = listed.filter(|(link, _)| network_of(member, *link).is_none());
        found.extend(lacking.map(|(link, ip)| missing_address(member.name(), link, ip, None)));
    }
    found
}

/// Whether a node without quorum has the address that its own corosync.conf lists on this link.
fn matches_own_file(member: Member<'_>, link: LinkNumber) -> bool {
    let Some(view) = member.view.filter(|view| !view.quorate) else { return false };
    let own = view.disk_file.as_ref().and_then(|file| Config::parse(file.text.as_deref()?).ok());
    let node = own.as_ref().and_then(|own| own.node(member.node.id));
    node.is_some_and(|node| network_of(Member { node, ..member }, link).is_some())
}
