//! The host's own end of each link: address, interface, carrier, route and what lies below.

use std::collections::BTreeMap;
use std::net::IpAddr;

use ipnet::IpNet;

use super::facts::{Bond, HostFacts, Interface, Route};
use crate::conf::Node;
use crate::ids::LinkNumber;
use crate::net::host_files::MissingCard;
use crate::node::state::InterfaceAddress;
use crate::reason::STEP;
use crate::reason::code::Code;
use crate::situation::host_health::PathTest;
use crate::situation::problem::{Problem, Subject, listed};

/// With these modes a failed card cuts only some pairs of nodes, and HA may fence the others.
const BALANCING_MODES: [&str; 4] = ["balance-rr", "balance-xor", "balance-tlb", "balance-alb"];

/// One link of this node.
struct End<'a> {
    facts: &'a HostFacts<'a>,
    node: &'a Node,
    link: LinkNumber,
    ip: IpAddr,
}

pub(super) fn check(facts: &HostFacts<'_>) -> Vec<Problem> {
    let Some(node) = facts.node() else { return Vec::new() };
    let ends = node.addresses.iter().filter_map(|(link, text)| {
        let ip = facts.resolve(text).filter(|ip: &IpAddr| !ip.is_loopback())?;
        Some(End { facts, node, link: *link, ip })
    });
    let mut found = Vec::new();
    let mut cards = BTreeMap::<&str, Vec<LinkNumber>>::new();
    for end in ends {
        let Some(address) = facts.interface_of(end.ip) else {
            let cause = end.missing_card(Code::AddressMissing);
            found.push(cause.unwrap_or_else(|| end.missing_address()));
            continue;
        };
        found.extend(end.duplicate().or_else(|| end.rejected(address)));
        found.extend(end.route(address).or_else(|| end.wrong_route(address)));
        let Some(interface) = facts.inspection.interfaces.get(&address.interface) else { continue };
        // In a routed mesh, each card leads to one node, and loses its carrier when that is off.
        found.extend(end.interface(&address.interface, interface).filter(|_| !end.is_connected()));
        found.extend(interface.bond.as_ref().and_then(|bond| end.bond(bond)));
        let card = interface.cards.first().filter(|card| *card != "lo");
        if let (Some(card), 1) = (card, interface.cards.len()) {
            cards.entry(card).or_default().push(end.link);
        }
    }
    found.extend(degraded_bonds(facts));
    found.extend(crossed_links(facts, node));
    let shared = cards.iter().find(|(_, links)| links.len() == node.addresses.len().max(2));
    found.extend(shared.map(|(card, links)| {
        let headline =
            format!("Links {} of {} use the same network interface", listed(links), node.name);
        let problem = facts.problem(Code::SharedCard, headline);
        problem
            .because(format!("If {card} or its cable fails, {} loses all of them.", node.name))
            .then("move one link to a network on another interface")
    }));
    found
}

/// One problem for each bond that has lost some of its cards, however many links run over it.
fn degraded_bonds(facts: &HostFacts<'_>) -> Vec<Problem> {
    let name = facts.name();
    let mut found = BTreeMap::new();
    for interface in facts.inspection.interfaces.values() {
        let Some(Bond { name: bond, .. }) = &interface.bond else { continue };
        if !interface.has_carrier || interface.failed_cards.is_empty() {
            continue;
        }
        let cards = listed(&interface.failed_cards);
        let subject = Subject { component: Some(bond.clone()), ..Subject::node(name) };
        let headline = format!("{bond} on {name} has no carrier on {cards}");
        // The cards of a bond do not get their signal at the same moment.
        let problem = Problem::new(Code::BondDegraded, subject, headline)
            .because("The bond still works through another interface.")
            .then(format!("check the cable and the switch port of {cards} on {name}"))
            .tentative(true);
        found.insert(bond, problem);
    }
    found.into_values().collect()
}

/// Linux answers ARP for all its addresses on every card, so such links work until a cable fails.
fn crossed_links(facts: &HostFacts<'_>, node: &Node) -> Option<Problem> {
    let name = &node.name;
    let strays = &facts.inspection.stray_arrivals;
    let interface_of = |link: &LinkNumber| {
        Some(&facts.interface_of(facts.resolve(node.addresses.get(link)?)?)?.interface)
    };
    let (link, arrival, other) = strays.iter().find_map(|(link, arrival)| {
        let is_there = |other: &&LinkNumber| interface_of(other) == Some(arrival);
        Some((link, arrival, node.addresses.keys().find(is_there)?))
    })?;
    let own = interface_of(link)?;
    if strays.get(other) == Some(own) {
        let headline = format!("Links {link} and {other} of {name} are on each other's cables");
        return Some(facts.problem(Code::LinksCrossed, headline)
            .because(format!(
                "The packets of link {link} leave on {own} and arrive on {arrival}. Both links fail if either cable does."
            ))
            .then(format!("swap the cables or the addresses of {own} and {arrival} on {name}")));
    }
    let headline = format!("Links {link} and {other} of {name} use the same network interface");
    Some(facts.problem(Code::SharedCard, headline)
        .because(format!(
            "The packets of link {link} arrive on {arrival} and not on {own}, so both are in one Ethernet segment."
        ))
        .then(format!("give each link a VLAN or a switch of its own, or set the sysctl net.ipv4.conf.all.arp_ignore to 1 on {name}")))
}

/// The problem of a node that lacks the address `ip`, and may have another one in its place. That
/// successor is the component of the subject, from which `kubectl pvecm repair` reads it.
pub fn missing_address(
    name: &str,
    link: LinkNumber,
    ip: IpAddr,
    successor: Option<IpAddr>,
) -> Problem {
    let instead = successor.map_or("lacks that address".to_owned(), |new| format!("has {new}"));
    let headline = format!("{name} is listed as {ip} on link {link}, but {instead}");
    let component = successor.map(|new| new.to_string());
    Problem::new(
        Code::AddressMissing,
        Subject { component, ..Subject::node(name).on(link) },
        headline,
    )
    .because("None of its interfaces has the listed address.")
    .then(format!("restore {ip} in /etc/network/interfaces, and run `ifreload -a` on {name}"))
}

impl End<'_> {
    fn problem(&self, code: Code, headline: String) -> Problem {
        Problem::new(code, Subject::node(&self.node.name).on(self.link), headline)
    }

    fn is_connected(&self) -> bool {
        let corosync = self.facts.state.corosync.iter().filter(|it| it.has_links());
        corosync.flat_map(|it| &it.links).any(|((_, link), is_up)| *link == self.link && *is_up)
    }

    fn missing_address(&self) -> Problem {
        let own = self.facts.state.addresses.iter();
        let own = listed(own.map(|it| format!("{} on {}", it.cidr, it.interface)));
        let own = if own.is_empty() { "no address".to_owned() } else { own };
        missing_address(self.node.name.as_str(), self.link, self.ip, self.successor())
            .because(format!("It has {own}."))
    }

    /// The address that has replaced the listed one, if only one can have. An address that the host
    /// had beside the listed one has another purpose, such as storage. If the earlier addresses are
    /// unknown, that may be true of any address in another subnet.
    fn successor(&self) -> Option<IpAddr> {
        let earlier = &self.facts.ledger.own_addresses;
        let is_listed = |ip: IpAddr| self.node.addresses.values().any(|it| it.parse() == Ok(ip));
        let own = self.facts.state.addresses.iter().filter_map(|it| it.cidr.parse::<IpNet>().ok());
        let spare: Vec<IpNet> = own
            .filter(|net| net.addr().is_ipv4() == self.ip.is_ipv4() && !is_listed(net.addr()))
            .filter(|net| !earlier.contains(&net.addr()))
            .collect();
        let near: Vec<IpNet> = spare.iter().filter(|net| net.contains(&self.ip)).copied().collect();
        match (&near[..], &spare[..]) {
            ([only], _) => Some(only.addr()),
            ([], [only]) if earlier.contains(&self.ip) => Some(only.addr()),
            _ => None,
        }
    }

    fn used_twice(&self) -> Problem {
        let Self { link, ip, .. } = self;
        let headline =
            format!("Another machine uses {ip}, the address of {} on link {link}", self.node.name);
        self.problem(Code::DuplicateAddress, headline)
    }

    /// The cause of a missing address or carrier, if the cards below the address have other names.
    fn missing_card(&self, code: Code) -> Option<Problem> {
        let MissingCard { name: card, path } = self.facts.inspection.missing_cards.get(&self.ip)?;
        let name = &self.node.name;
        let link = self.link;
        let problem =
            self.problem(code, format!("{name} has no interface {card}, which link {link} needs"));
        Some(problem.because("An upgrade or new hardware can rename a network interface.").then(
            format!(
                "replace {card} in {path} with its present name from `ip -brief link`, and run \
             `ifreload -a` on {name}"
            ),
        ))
    }

    fn duplicate(&self) -> Option<Problem> {
        let mac = self.facts.inspection.duplicates.get(&self.ip)?;
        let problem = self.used_twice().because(format!("It has the MAC address {mac}."));
        Some(problem.then("give that machine another address"))
    }

    /// The kernel tests an IPv6 address only when it is added, so it must be added again.
    fn rejected(&self, InterfaceAddress { interface, cidr }: &InterfaceAddress) -> Option<Problem> {
        self.facts.inspection.rejected_addresses.get(&self.ip)?;
        let name = &self.node.name;
        let evidence = format!("The kernel of {name} has marked the address as dadfailed.");
        let command = format!(
            "ip address del {cidr} dev {interface} && ip address add {cidr} dev {interface}"
        );
        let next = format!("give that machine another address, and then run {STEP}");
        Some(self.used_twice().because(evidence).then_use(next, [self.facts.shell(&command)]))
    }

    /// A silent peer in the link's subnet, whose packets leave through an interface outside that
    /// subnet. A routed mesh has its address on `lo` or on each card, so it does not count.
    fn wrong_route(&self, address: &InterfaceAddress) -> Option<Problem> {
        let facts = self.facts;
        let name = &self.node.name;
        let link = self.link;
        let detour = |peer: &Node| {
            let far = facts.resolve(peer.addresses.get(&link)?)?;
            let route = facts.inspection.routes.get(&far)?;
            let is_direct = |own: &InterfaceAddress| {
                own.interface == route.interface
                    && own.cidr.parse::<IpNet>().is_ok_and(|net| net.contains(&far))
            };
            let is_silent = facts.tests.get(&(link, peer.id)) == Some(&PathTest::Silent);
            (is_silent && !facts.state.addresses.iter().any(is_direct)).then_some((far, route))
        };
        let own = Some(&address.interface).filter(|own| *own != "lo")?;
        let (far, Route { interface, table }) = facts.config()?.nodes.iter().find_map(detour)?;
        let headline = format!("{name} sends link {link} through {interface} instead of {own}");
        let problem = self.problem(Code::WrongRoute, headline);
        let Some(table) = table else {
            return Some(problem.because(format!("A route leads {far} to {interface}.")).then(
                format!("delete the route that `ip route get fibmatch {far}` prints on {name}"),
            ));
        };
        let network = address.cidr.parse::<IpNet>().ok()?.trunc();
        let ip = if far.is_ipv4() { "ip" } else { "ip -6" };
        let evidence = format!("A policy rule looks up {far} in the routing table {table}.");
        let command = format!("{ip} rule add to {network} lookup main priority 1");
        let next =
            format!("take {network} out of the routes of {interface}. Until then, run {STEP}");
        Some(problem.because(evidence).then_use(next, [facts.shell(&command)]))
    }

    fn route(&self, address: &InterfaceAddress) -> Option<Problem> {
        let name = &self.node.name;
        let link = self.link;
        let lacks =
            |peer: &&Node| self.facts.tests.get(&(link, peer.id)) == Some(&PathTest::NoRoute);
        let peers: Vec<&Node> = self.facts.config()?.nodes.iter().filter(lacks).collect();
        let first = peers.first()?;
        let InterfaceAddress { interface, cidr } = address;
        let names = listed(peers.iter().map(|peer| &peer.name));
        let problem =
            self.problem(Code::NoRoute, format!("{name} has no route to {names} on link {link}"));
        let far = first.addresses.get(&link)?;
        Some(problem.because(format!("It has {cidr} on {interface}, and {} has {far}.", first.name)).then(format!(
            "correct the prefix length or the routes of {interface} in /etc/network/interfaces, \
             and run `ifreload -a` on {name}"
        )))
    }

    fn interface(&self, interface: &str, state: &Interface) -> Option<Problem> {
        let name = &self.node.name;
        let link = self.link;
        let down = format!("Link {link} of {name} is down");
        let missing_card = self.missing_card(Code::BridgeWithoutPort);
        if missing_card.is_some() && !state.has_carrier {
            missing_card
        } else if state.lacks_port {
            let problem =
                self.problem(Code::BridgeWithoutPort, format!("{interface} on {name} has no port"));
            Some(problem.because(format!("{down}. An upgrade or new hardware can rename a network interface.")).then(format!(
                "write the interface's present name into `bridge-ports` in /etc/network/interfaces, \
                 and run `ifreload -a` on {name}"
            )))
        } else if !state.is_up {
            let problem = self.problem(Code::InterfaceDown, down);
            let problem = problem.because(format!("Its interface {interface} is switched off."));
            Some(problem.then_run(&format!("ip link set {interface} up")))
        } else if !state.has_carrier {
            let cards =
                if state.cards.is_empty() { interface.to_owned() } else { listed(&state.cards) };
            let problem = self
                .problem(Code::NoCarrier, down)
                .because(format!("There is no carrier on {cards}."));
            Some(problem.then(format!("check the cable and the switch port of {cards} on {name}")))
        } else {
            None
        }
    }

    fn bond(&self, Bond { name: bond, mode, is_lacp_slow }: &Bond) -> Option<Problem> {
        let name = &self.node.name;
        let link = self.link;
        let (setting, evidence, fix) = if BALANCING_MODES.contains(&mode.as_str()) {
            let evidence = "If one interface fails silently, only some nodes reach each other, and HA may fence the wrong ones.";
            (format!("the mode {mode}"), evidence, "bond-mode active-backup")
        } else if mode == "802.3ad" && *is_lacp_slow {
            let evidence =
                "It takes 90 s to give up a failed interface, and HA fences a node after 60 s.";
            ("the slow LACP rate".to_owned(), evidence, "bond-lacp-rate fast")
        } else {
            return None;
        };
        let problem = self.problem(
            Code::BondMode,
            format!("Link {link} of {name} runs over a bond with {setting}"),
        );
        Some(
            problem
                .because(evidence)
                .then(format!("set `{fix}` for {bond} in /etc/network/interfaces on {name}")),
        )
    }
}
