//! Lints for `nodelist`: node IDs, names, addresses, and links that all nodes must share.
//!
//! They cover both what corosync 3 rejects and what it accepts although it splits the cluster.

use std::collections::BTreeMap;

use super::facts::Facts;
use super::nodes::{Host, LINKS, Node};
use crate::conf::Transport;
use crate::conf::lint::Code;
use crate::conf::lint::report::{Report, quoted};

static NODELIST_EMPTY: Code = Code {
    name: "nodelist-empty",
    title: "The file lists no node",
    explanation: "At start, corosync reports `No interfaces defined` or `No valid name found for \
                  local host`. A reload of such a file succeeds and removes every link. After 7 s \
                  all nodes are isolated, and no reload can repair that. `bindnetaddr` without a \
                  nodelist worked only in corosync 2.",
    source: "measured on corosync 3.1.7",
};
static NO_LINKS: Code = Code {
    name: "no-links",
    title: "No node has an address that corosync reads",
    explanation: "corosync reports `No interfaces defined`. It reads `ring0_addr` to \
                  `ring7_addr`. Only Proxmox VE reads `link0_addr`.",
    source: "measured on corosync 3.1.7; exec/totemconfig.c:totem_config_validate",
};
static FIRST_NODE_NAMELESS: Code = Code {
    name: "first-node-nameless",
    title: "The first node has neither `name` nor `ring0_addr`",
    explanation: "corosync reads the nodelist only if the first node has one of these keys. \
                  Otherwise each node starts with links that have no peers.",
    source: "exec/totemconfig.c:totem_config_read of 3.1.7; measured with `corosync -t`",
};
static NODE_UNFINDABLE: Code = Code {
    name: "node-unfindable",
    title: "A node cannot find itself in the nodelist",
    explanation: "corosync finds its own entry by `name` (the host name) or by `ring0_addr`. A \
                  node with neither says `No valid name found for local host` and does not start.",
    source: "measured on corosync 3.1.7; exec/totemconfig.c:find_local_node",
};
static NODEID_MISSING: Code = Code {
    name: "nodeid-missing",
    title: "A node's `nodeid` is missing or 0",
    explanation: "corosync reports `Knet requires an explicit nodeid to be specified for address \
                  'A'`, or `... for the local node`. With udp and udpu it derives the ID from an \
                  IPv4 address. For IPv6 it reports `An IPV6 network requires that a node ID be \
                  specified`.",
    source: "measured on corosync 3.1.7",
};
static NODEID_TOO_LARGE: Code = Code {
    name: "nodeid-too-large",
    title: "A `nodeid` is above 65535",
    explanation: "corosync reports `Knet requires nodeid to be less than 65536 for address 'A'`. \
                  Only udp, udpu and corosync 2 accept 32-bit IDs.",
    source: "measured on corosync 3.1.7",
};
static NODEID_TWICE: Code = Code {
    name: "nodeid-twice",
    title: "Two nodes have the same `nodeid`",
    explanation: "corosync reports `Nodeid N appears twice in corosync.conf` and does not start. \
                  A reload does not check this. With more than ten nodes, the check at start ends \
                  early because it sorts the indexes as strings (0, 1, 10, 2, ...). Some \
                  duplicates then pass, and the second node's packets are rejected.",
    source: "measured on corosync 3.1.7; exec/totemconfig.c:check_for_duplicate_nodeids",
};
static NAMES_NEEDED: Code = Code {
    name: "names-needed",
    title: "A node has no `name`, and there is more than one link",
    explanation: "corosync says `for a multi-link configuration, all nodes must have a 'name' \
                  attribute`.",
    source: "measured on corosync 3.1.7",
};
static NAME_TWICE: Code = Code {
    name: "name-twice",
    title: "Two nodes have the same name",
    explanation: "corosync accepts the file. A host with that name uses the first entry, so the \
                  second machine runs with the first one's ID and is rejected. Proxmox VE keeps \
                  only the last entry.",
    source: "measured on corosync 3.1.7; src/PVE/Corosync.pm of pve-cluster 9.1.6",
};
static LINKS_UNEVEN: Code = Code {
    name: "links-uneven",
    title: "A node lacks an address on a link that others have",
    explanation: "corosync reports `Not all nodes have the same number of links` at start and on \
                  reload. A link that has an `interface` section but no addresses also counts.",
    source: "measured on corosync 3.1.7",
};
static NODE_WITHOUT_ADDRESS: Code = Code {
    name: "node-without-address",
    title: "A node has no address at all",
    explanation: "With one link, corosync accepts such a nodelist. The other nodes expect this \
                  node's vote but cannot reach it, and the node itself does not start.",
    source: "measured on corosync 3.1.7",
};
static LINK_TOO_HIGH: Code = Code {
    name: "link-too-high",
    title: "A link's number is above 7",
    explanation: "corosync reports `interface ring number N is bigger than allowed maximum 7`. It \
                  supports links 0 to 7.",
    source: "measured on corosync 3.1.7",
};
static ADDRESS_UNUSABLE: Code = Code {
    name: "address-unusable",
    title: "A node address is not a usable IP address or host name",
    explanation: "corosync reports `failed to parse node address 'A'` (or `bindnet address`) and \
                  rejects the file. Causes include an IP family that `ip_version` excludes, a \
                  typo such as 192.0.2.300, and a trailing comment.",
    source: "measured on corosync 3.1.7",
};
static FAMILIES_MIXED: Code = Code {
    name: "families-mixed",
    title: "A link has IPv4 and IPv6 addresses",
    explanation: "corosync reports `Nodes for link N have different IP families (compared A with \
                  B)`. All addresses of a link must be in one family. Different links may use \
                  different families.",
    source: "exec/totemconfig.c:totem_volatile_config_validate; measured with `corosync -t`",
};
static ADDRESS_TWICE: Code = Code {
    name: "address-twice",
    title: "Two nodes have the same address",
    explanation: "corosync accepts the file, and one of the two nodes is isolated without an \
                  error. `corosync -t` does not detect this, and pvecm compares addresses only as \
                  strings.",
    source: "measured on corosync 3.1.7",
};
static LINKS_SHARE_ADDRESS: Code = Code {
    name: "links-share-address",
    title: "A node has the same address on two links",
    explanation: "This works because the links use different ports. There is no redundancy, \
                  because one network failure affects both links. This is expected while a \
                  cluster moves to new addresses.",
    source: "measured on corosync 3.1.7",
};
static ADDRESS_IS_LOOPBACK: Code = Code {
    name: "address-is-loopback",
    title: "A node address is a loopback address",
    explanation: "corosync accepts the file. Every other node sends its packets for that address to \
                  itself, so the node stays alone on that link. The address often comes from a \
                  line in /etc/hosts that maps the host name to 127.0.1.1.",
    source: "RFC 1122, section 3.2.1.3; measured with `corosync -t`",
};
static ADDRESS_IS_NAME: Code = Code {
    name: "address-is-name",
    title: "An address is a host name",
    explanation: "corosync resolves the name at start and on reload. A host that cannot resolve \
                  it rejects the file. If the name resolves to a different address than before, \
                  every node rejects the reload as an address change. Use IP addresses.",
    source: "measured on corosync 3.1.7; pve8to9 of pve-manager",
};

pub(super) static CODES: &[&Code] = &[
    &NODELIST_EMPTY,
    &NO_LINKS,
    &FIRST_NODE_NAMELESS,
    &NODE_UNFINDABLE,
    &NODEID_MISSING,
    &NODEID_TOO_LARGE,
    &NODEID_TWICE,
    &NAMES_NEEDED,
    &NAME_TWICE,
    &LINKS_UNEVEN,
    &NODE_WITHOUT_ADDRESS,
    &LINK_TOO_HIGH,
    &ADDRESS_UNUSABLE,
    &FAMILIES_MIXED,
    &ADDRESS_TWICE,
    &LINKS_SHARE_ADDRESS,
    &ADDRESS_IS_LOOPBACK,
    &ADDRESS_IS_NAME,
];

pub(super) fn check(facts: &Facts<'_, '_>, report: &mut Report) {
    let nodes = &facts.nodes;
    if nodes.all.is_empty() {
        return check_empty(facts, report);
    }
    check_findable(facts, report);
    if !nodes.is_read {
        return check_ids(facts, report);
    }
    if nodes.links().is_empty() {
        let message = "no node has a `ringN_addr`; corosync finds no link and does not start; \
                       give every node an address on link 0"
            .to_owned();
        report.refuses(&NO_LINKS, facts.stored.node_line(0), message);
    }
    for node in &nodes.all {
        check_id(node, facts, report);
        check_addresses(node, facts, report);
    }
    check_ids(facts, report);
    check_names(facts, report);
    check_links(facts, report);
    check_families(facts, report);
    check_repeated_addresses(facts, report);
}

fn check_empty(facts: &Facts<'_, '_>, report: &mut Report) {
    let line = facts.nodelist_line;
    let start = "the nodelist is empty; corosync does not start; list every node with name, \
                 nodeid and ring0_addr"
        .to_owned();
    report.refuses(&NODELIST_EMPTY, line, start);
    let reload = "the nodelist is empty; a reload succeeds, removes every link and permanently \
                  isolates all nodes; list every node with name, nodeid and ring0_addr"
        .to_owned();
    report.breaks(&NODELIST_EMPTY, line, reload);
}

/// Checks that each node can find its own entry, and that corosync reads the nodelist at all.
fn check_findable(facts: &Facts<'_, '_>, report: &mut Report) {
    let findable =
        |node: &&Node<'_>| node.name.is_some() || node.addresses.iter().any(|(link, _)| *link == 0);
    if !facts.nodes.all.iter().any(|node| findable(&node)) {
        let message = "no node has a `name` or a `ring0_addr`; corosync cannot find its own entry \
                       and does not start; set each node's `name` to its host name"
            .to_owned();
        return report.refuses(&NODE_UNFINDABLE, facts.stored.node_line(0), message);
    }
    for node in facts.nodes.all.iter().filter(|node| !findable(node)) {
        let message = format!(
            "{} has neither `name` nor `ring0_addr`; it cannot find its own entry and does not \
             start; set `name` to its host name",
            node.label()
        );
        report.breaks(&NODE_UNFINDABLE, node.line, message);
    }
    if !facts.nodes.is_read {
        let message = "the first node has neither `name` nor `ring0_addr`, so corosync ignores \
                       the nodelist and every node starts isolated; set `name` to its host name"
            .to_owned();
        report.breaks(&FIRST_NODE_NAMELESS, facts.stored.node_line(0), message);
    }
}

fn check_id(node: &Node<'_>, facts: &Facts<'_, '_>, report: &mut Report) {
    let id = node.id.and_then(|id| id.number).unwrap_or(0);
    let line = node.id.map_or(node.line, |id| Some(id.line));
    if node.id.is_some_and(|id| id.faulty) {
        return;
    }
    let is_knet = facts.transport == Transport::Knet;
    if id == 0 && is_knet {
        let what = format!("the `nodeid` of {} is missing or 0", node.label());
        let fix = "give it a unique ID from 1 to 65535";
        if node.addresses.is_empty() {
            report.breaks(&NODEID_MISSING, line, format!("{what}; it does not start; {fix}"));
        } else {
            report.refuses(
                &NODEID_MISSING,
                line,
                format!("{what}; corosync does not start; {fix}"),
            );
        }
    }
    if id > 65535 && is_knet && !node.addresses.is_empty() {
        let message = format!(
            "`nodeid: {id}` is above knet's maximum of 65535; corosync does not start; choose a \
             smaller ID"
        );
        report.refuses(&NODEID_TOO_LARGE, line, message);
    }
    let ring0 = node.addresses.iter().find(|(link, _)| *link == 0);
    let is_v6 = ring0.is_some_and(|(_, address)| Host::read(address.text).is_v6());
    if id == 0 && !is_knet && is_v6 {
        let message = format!(
            "{} has an IPv6 address and no `nodeid`; corosync derives IDs only from IPv4 and does \
             not start; add a `nodeid`",
            node.label()
        );
        report.refuses(&NODEID_MISSING, line, message);
    }
}

/// Returns the ID that corosync compares: the explicit one or, with udp and udpu, one derived from
/// the address.
fn compared_id(node: &Node<'_>, transport: Transport) -> Option<i128> {
    if let Some(id) = node.id.and_then(|id| id.number) {
        return Some(id);
    }
    let (_, address) = node.addresses.iter().find(|(link, _)| *link == 0)?;
    match Host::read(address.text) {
        Host::V4(address) if transport != Transport::Knet => Some(i128::from(address.to_bits())),
        Host::V4(_) | Host::V6(_) | Host::Name | Host::Impossible => None,
    }
}

pub(in super::super) fn check_ids(facts: &Facts<'_, '_>, report: &mut Report) {
    let mut seen: BTreeMap<i128, &Node<'_>> = BTreeMap::new();
    for node in &facts.nodes.all {
        let Some(id) = compared_id(node, facts.transport).filter(|id| *id != 0) else { continue };
        let Some(first) = seen.get(&id) else {
            seen.insert(id, node);
            continue;
        };
        let line = node.id.map_or(node.line, |id| Some(id.line));
        let what = format!("nodeid {id} of {} is also used by {}", node.label(), first.label());
        if is_pair_compared(&facts.nodes.all, first.index, node.index) {
            let message = format!(
                "{what}; corosync does not start, although a reload succeeds; give each node a \
                 unique ID"
            );
            report.refuses(&NODEID_TWICE, line, message);
        } else {
            let message = format!(
                "{what}; with more than ten nodes, corosync 3 misses this and rejects the second \
                 node's packets; give each node a unique ID"
            );
            report.breaks(&NODEID_TWICE, line, message);
        }
    }
}

/// Whether corosync compares these two nodes. It visits the indexes in string order and stops at
/// the first one that is not numerically below `second`.
fn is_pair_compared(nodes: &[Node<'_>], first: u32, second: u32) -> bool {
    let mut indexes: Vec<_> =
        nodes.iter().map(|node| (node.index.to_string(), node.index)).collect();
    indexes.sort();
    let before: Vec<_> =
        indexes.iter().map(|(_, index)| *index).take_while(|index| *index < second).collect();
    before.contains(&first)
}

fn check_names(facts: &Facts<'_, '_>, report: &mut Report) {
    let links = facts.links().len();
    // corosync checks as many nodes as the first link has addresses.
    let checked =
        facts.links().first().map_or(0, |link| facts.nodes.links().get(link).copied().unwrap_or(0));
    for index in (0..checked).filter(|_| links > 1) {
        let node = facts.nodes.all.iter().find(|node| usize::try_from(node.index) == Ok(index));
        if node.is_none_or(|node| node.name.is_none()) {
            let label = node.map_or_else(|| format!("node entry {}", index + 1), Node::label);
            let message = format!(
                "{label} has no `name`, which is required with {links} links; corosync does not \
                 start; set `name` to its host name"
            );
            report.refuses(&NAMES_NEEDED, node.and_then(|node| node.line), message);
        }
    }
    let mut seen: BTreeMap<&[u8], &Node<'_>> = BTreeMap::new();
    for node in &facts.nodes.all {
        let Some(name) = node.name else { continue };
        if let Some(first) = seen.insert(name.text, node) {
            let message = format!(
                "{} has the same name as node entry {}; a host with that name uses the first \
                 entry, so the other ID never joins; set each node's `name` to its host name",
                node.label(),
                first.index + 1
            );
            report.breaks(&NAME_TWICE, Some(name.line), message);
        }
    }
}

fn check_addresses(node: &Node<'_>, facts: &Facts<'_, '_>, report: &mut Report) {
    for (link, address) in &node.addresses {
        let line = Some(address.line);
        if *link >= LINKS {
            let message = format!(
                "{} uses link {link}, but the maximum is 7; corosync does not start; use links 0 \
                 to 7",
                node.label()
            );
            report.refuses(&LINK_TOO_HIGH, line, message);
            continue;
        }
        let host = Host::read(address.text);
        match host.under(facts.ip_version) {
            None => report.refuses(&ADDRESS_UNUSABLE, line, unusable(address.text, host)),
            Some(Host::Name) => {
                let message = format!(
                    "{} is a host name that must resolve identically on every host, or corosync \
                     fails to start or reload; use the IP address",
                    quoted(address.text)
                );
                report.advises(&ADDRESS_IS_NAME, line, message);
            }
            Some(host) if host.is_loopback() => {
                let message = format!(
                    "{} has the loopback address {} on link {link}, which other nodes cannot \
                     reach; use an address of one of its network interfaces",
                    node.label(),
                    quoted(address.text)
                );
                // A cluster for tests may run on one machine.
                let all = facts.nodes.all.iter().flat_map(|node| &node.addresses);
                let mut of_link = all.filter(|(number, _)| number == link);
                if of_link.all(|(_, it)| Host::read(it.text).is_loopback()) {
                    report.advises(&ADDRESS_IS_LOOPBACK, line, message);
                } else {
                    report.breaks(&ADDRESS_IS_LOOPBACK, line, message);
                }
            }
            Some(Host::V4(_) | Host::V6(_) | Host::Impossible) => {}
        }
    }
}

fn unusable(address: &[u8], host: Host) -> String {
    let why = match host {
        Host::V4(_) | Host::V6(_) => "in an IP family that `ip_version` or the transport excludes",
        Host::Name | Host::Impossible if address.contains(&b'#') => {
            "not an address (a `#` after a value does not start a comment)"
        }
        Host::Name | Host::Impossible => "neither an address nor a host name",
    };
    format!("{} is {why}; corosync rejects the file; correct the address", quoted(address))
}

fn check_links(facts: &Facts<'_, '_>, report: &mut Report) {
    let members = facts.nodes.links();
    let links = facts.links();
    for node in facts.nodes.all.iter().filter(|node| node.addresses.is_empty()) {
        let message = format!(
            "{} has no `ringN_addr`; it does not start, and the other nodes still expect its \
             vote; give it an address on every link",
            node.label()
        );
        report.breaks(&NODE_WITHOUT_ADDRESS, node.line, message);
    }
    let counts: Vec<_> = links.iter().map(|link| members.get(link).copied().unwrap_or(0)).collect();
    if counts.windows(2).all(|pair| pair[0] == pair[1]) {
        return;
    }
    for link in links.iter().filter(|link| **link < LINKS) {
        if !members.contains_key(link) {
            let message = format!(
                "link {link} has an `interface` section but no node addresses; corosync does not \
                 start; remove the section, or give every node a `ring{link}_addr`"
            );
            report.refuses(&LINKS_UNEVEN, facts.interface_line(*link), message);
            continue;
        }
        let lacks = |node: &&Node<'_>| node.addresses.iter().all(|(other, _)| other != link);
        for node in facts.nodes.all.iter().filter(lacks) {
            let message = format!(
                "{} has no `ring{link}_addr`, but other nodes do; corosync rejects the file; give \
                 every node an address on every link",
                node.label()
            );
            report.refuses(&LINKS_UNEVEN, node.line, message);
        }
    }
    if !report.is_refused() {
        let message = "the links have different numbers of addresses; corosync rejects the file; \
                       write each `ringN_addr` once per node"
            .to_owned();
        report.refuses(&LINKS_UNEVEN, facts.nodelist_line, message);
    }
}

fn check_families(facts: &Facts<'_, '_>, report: &mut Report) {
    let mut first: BTreeMap<u32, (bool, &[u8])> = BTreeMap::new();
    let addresses = facts.nodes.all.iter().flat_map(|node| &node.addresses);
    for (link, address) in addresses {
        let host = Host::read(address.text).under(facts.ip_version);
        let Some(host @ (Host::V4(_) | Host::V6(_))) = host else { continue };
        let (is_v6, other) = *first.entry(*link).or_insert((host.is_v6(), address.text));
        if is_v6 != host.is_v6() {
            let message = format!(
                "{} and {} on link {link} are in different IP families; corosync rejects the \
                 file; use one family per link",
                quoted(address.text),
                quoted(other)
            );
            report.refuses(&FAMILIES_MIXED, Some(address.line), message);
        }
    }
}

pub(in super::super) fn check_repeated_addresses(facts: &Facts<'_, '_>, report: &mut Report) {
    let mut seen: BTreeMap<&[u8], (u32, u32)> = BTreeMap::new();
    for node in &facts.nodes.all {
        for (link, address) in &node.addresses {
            let Some((index, other)) = seen.insert(address.text, (node.index, *link)) else {
                continue;
            };
            let what = format!("{} of {} on link {link}", quoted(address.text), node.label());
            if index == node.index {
                let message = format!(
                    "{what} is also its address on link {other}, so one network failure affects \
                     both links; give each link its own network"
                );
                report.advises(&LINKS_SHARE_ADDRESS, Some(address.line), message);
            } else {
                let message = format!(
                    "{what} is also used by node entry {}; corosync accepts this, but one of the \
                     two nodes is unreachable; give each node its own address",
                    index + 1
                );
                report.breaks(&ADDRESS_TWICE, Some(address.line), message);
            }
        }
    }
}

/// Reports an `interface` section whose link number exceeds corosync's maximum.
pub(super) fn link_too_high(link: u32, opened_at: Option<usize>, report: &mut Report) {
    let message = format!(
        "an `interface` section uses link {link}, but the maximum is 7; corosync does not start; \
         use links 0 to 7"
    );
    report.refuses(&LINK_TOO_HIGH, opened_at, message);
}
