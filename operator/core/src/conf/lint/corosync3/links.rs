//! Lints for transports and `interface` sections: options that need knet or multicast, ports,
//! multicast addresses, and the number of links.

use super::facts::Facts;
use super::nodes::{Host, LINKS};
use crate::conf::Transport;
use crate::conf::lint::Code;
use crate::conf::lint::report::{Report, quoted};

const VALIDATE: &str =
    "exec/totemconfig.c:totem_config_validate of 3.1.7; measured with `corosync -t`";

static ONE_LINK_ONLY: Code = Code {
    name: "one-link-only",
    title: "udp and udpu support only one link",
    explanation: "corosync reports `N is too many configured interfaces for non-Knet transport.` \
                  corosync 3 dropped the redundant rings of corosync 2. Multiple links need knet.",
    source: "measured on corosync 3.1.7",
};
static KNET_ONLY_OPTION: Code = Code {
    name: "knet-only-option",
    title: "A link priority without knet",
    explanation: "corosync says `Can only set link priority on knet transport type for interface \
                  N`.",
    source: VALIDATE,
};
static MULTICAST_ONLY_OPTION: Code = Code {
    name: "multicast-only-option",
    title: "A `ttl` without multicast",
    explanation: "corosync reports `Can only set ttl on multicast transport types for interface \
                  N`. Only udp uses multicast. With knet and udpu, `ttl` must be 1.",
    source: VALIDATE,
};
static PORT_MISSING: Code = Code {
    name: "port-missing",
    title: "A link's port is 0",
    explanation: "corosync reports `No multicast port specified for interface N` if the node has \
                  no address on that link. Otherwise 0 selects the default, 5405 plus the link \
                  number.",
    source: VALIDATE,
};
static MULTICAST_ADDRESS: Code = Code {
    name: "multicast-address",
    title: "The multicast address is missing or invalid",
    explanation: "With udp, corosync reports `No multicast address specified for interface N` (no \
                  `mcastaddr`, and no `cluster_name` to derive one), `mcastaddr is not a correct \
                  multicast address`, or `Multicast address family does not match bind address \
                  family`. With any transport, it reports `failed to parse mcast address` for a \
                  value that is not an address.",
    source: VALIDATE,
};
static BINDNETADDR_UNUSABLE: Code = Code {
    name: "bindnetaddr-unusable",
    title: "A `bindnetaddr` is not a valid address",
    explanation: "corosync reports `failed to parse bindnet address 'A'` and does not start. If \
                  the nodelist has an address for the node on that link, corosync uses that \
                  address instead.",
    source: VALIDATE,
};
static ZERO_PRIORITY: Code = Code {
    name: "zero-priority",
    title: "Link priority 0 is treated as 1",
    explanation: "corosync prefers the link with the highest priority and treats 0 as 1. Priority \
                  0 therefore does not rank a link below one with priority 1 or without a \
                  priority. Proxmox VE drops the value.",
    source: "measured on corosync 3.1.7; src/PVE/Corosync.pm of pve-cluster 9.1.6",
};

pub(super) static CODES: &[&Code] = &[
    &ONE_LINK_ONLY,
    &KNET_ONLY_OPTION,
    &MULTICAST_ONLY_OPTION,
    &PORT_MISSING,
    &MULTICAST_ADDRESS,
    &BINDNETADDR_UNUSABLE,
    &ZERO_PRIORITY,
];

pub(super) fn check(facts: &Facts<'_, '_>, report: &mut Report) {
    let links = facts.links();
    if facts.transport != Transport::Knet && links.len() > 1 {
        let message = format!(
            "there are {} links, but transport {} supports only one; corosync does not start; use \
             knet, or keep one link",
            links.len(),
            facts.transport
        );
        report.refuses(&ONE_LINK_ONLY, facts.stored.line("totem.transport"), message);
    }
    for link in links {
        if link >= LINKS {
            if !facts.nodes.links().contains_key(&link) {
                super::nodelist::link_too_high(link, facts.interface_line(link), report);
            }
            continue;
        }
        check_options(link, facts, report);
        check_addresses(link, facts, report);
        if facts.transport == Transport::Udp && !uses_broadcast(facts) {
            check_multicast(link, facts, report);
        }
    }
}

fn option(link: u32, name: &str) -> String {
    format!("totem.interface.{link}.{name}")
}

fn check_options(link: u32, facts: &Facts<'_, '_>, report: &mut Report) {
    let number = |name: &str| {
        let name = option(link, name);
        Some((facts.stored.number(&name)?, facts.stored.line(&name)))
    };
    let ttl = number("ttl").filter(|(ttl, _)| *ttl != 1);
    if let Some((ttl, at)) = ttl.filter(|_| facts.transport != Transport::Udp) {
        let message = format!(
            "link {link} has `ttl: {ttl}`, which only transport udp supports; corosync does not \
             start; remove the key"
        );
        report.refuses(&MULTICAST_ONLY_OPTION, at, message);
    }
    match number("knet_link_priority") {
        Some((0, at)) => {
            let message = format!(
                "corosync treats priority 0 of link {link} as 1; to rank this link lower, raise \
                 the priority of the others"
            );
            report.misreads(&ZERO_PRIORITY, at, message);
        }
        Some((priority, at)) if priority != 1 && facts.transport != Transport::Knet => {
            let message = format!(
                "link {link} has priority {priority}, but transport {} does not support \
                 priorities; corosync does not start; remove the key",
                facts.transport
            );
            report.refuses(&KNET_ONLY_OPTION, at, message);
        }
        Some(_) | None => {}
    }
    if let Some((0, at)) = number("mcastport").filter(|_| !facts.nodes.links().contains_key(&link))
    {
        let message = format!(
            "link {link} has port 0 and no node addresses; corosync does not start; remove the \
             section"
        );
        report.refuses(&PORT_MISSING, at, message);
    }
}

fn check_addresses(link: u32, facts: &Facts<'_, '_>, report: &mut Report) {
    // If the nodelist has this link, corosync uses the node's address instead of `bindnetaddr`.
    if !facts.nodes.links().contains_key(&link) {
        unusable(link, "bindnetaddr", &BINDNETADDR_UNUSABLE, facts, report);
    }
    unusable(link, "mcastaddr", &MULTICAST_ADDRESS, facts, report);
}

fn unusable(
    link: u32,
    name: &str,
    code: &'static Code,
    facts: &Facts<'_, '_>,
    report: &mut Report,
) {
    let Some(entry) = facts.stored.get(&option(link, name)) else { return };
    if Host::read(entry.text).under(facts.ip_version).is_none() {
        let message = format!(
            "`{name}` of link {link} is {}, which is not a usable address; corosync does not \
             start; correct or remove the key",
            quoted(entry.text)
        );
        report.refuses(code, Some(entry.line), message);
    }
}

fn uses_broadcast(facts: &Facts<'_, '_>) -> bool {
    (0..LINKS).any(|link| facts.stored.text(&option(link, "broadcast")) == Some(b"yes"))
}

fn check_multicast(link: u32, facts: &Facts<'_, '_>, report: &mut Report) {
    let Some(entry) = facts.stored.get(&option(link, "mcastaddr")) else {
        if facts.stored.text("totem.cluster_name").is_none() {
            let message = format!(
                "transport udp needs a `mcastaddr` for link {link}, or a `cluster_name` to derive \
                 one; corosync does not start; set `cluster_name`"
            );
            report.refuses(&MULTICAST_ADDRESS, facts.stored.line("totem.transport"), message);
        }
        return;
    };
    let host = Host::read(entry.text).under(facts.ip_version);
    let wrong = match host {
        Some(Host::V4(address)) if !address.is_multicast() => "not a multicast address",
        Some(Host::V6(address)) if !address.is_multicast() => "not a multicast address",
        Some(Host::V4(_)) if facts.is_link_v6(link) == Some(true) => "not in the nodes' IP family",
        Some(Host::V6(_)) if facts.is_link_v6(link) == Some(false) => "not in the nodes' IP family",
        Some(Host::V4(_) | Host::V6(_) | Host::Name | Host::Impossible) | None => return,
    };
    let message = format!(
        "`mcastaddr` of link {link} is {}, which is {wrong}; corosync does not start; remove the \
         key to derive the address from the cluster name",
        quoted(entry.text)
    );
    report.refuses(&MULTICAST_ADDRESS, Some(entry.line), message);
}
