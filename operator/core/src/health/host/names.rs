//! The host's name, what it resolves to, and the names in `ringX_addr`.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::corosync::START;
use super::facts::HostFacts;
use crate::conf::Config;
use crate::node::conf_file::ConfFile;
use crate::node::state::InterfaceAddress;
use crate::reason::code::Code;
use crate::reason::{Means, STEP};
use crate::situation::join_requirements::foreign_address;
use crate::situation::problem::{Problem, Subject, listed};

pub(super) fn check(facts: &HostFacts<'_>) -> Vec<Problem> {
    let mut found: Vec<_> =
        [twin(facts), renamed(facts), own_name(facts)].into_iter().flatten().collect();
    found.extend(ring_names(facts).into_iter().flatten());
    found
}

fn twin(facts: &HostFacts<'_>) -> Option<Problem> {
    let own = &facts.state.hostname;
    let (name, other) = facts.twin?;
    let problem =
        facts.problem(Code::DuplicateIdentity, format!("Two machines use the identity of {name}"));
    let first = own.as_str().min(other);
    let second = own.as_str().max(other);
    let evidence = format!(
        "Both report with its token, under the host names {first} and {second}. One of them \
         probably boots from a copy of its disk."
    );
    Some(
        problem
            .because(evidence)
            .then("switch the copy off, and install Proxmox VE on it from scratch"),
    )
}

fn renamed(facts: &HostFacts<'_>) -> Option<Problem> {
    let name = facts.name();
    let own = &facts.state.hostname;
    (name != own).then(|| {
        let problem = facts.problem(Code::NodeRenamed, format!("{name} has the host name {own}"));
        let problem =
            problem.because("Proxmox VE finds a node's guests and certificates by its host name.");
        match &facts.inspection.renaming {
            // A new host name alone would leave the guests in the old directory.
            Some([from, to]) if from.as_str() == own && to.as_str() == name => problem.then_use(
                format!("finish its rename with {STEP}"),
                [Means::command(format!("node rename {from} {to}"))],
            ),
            Some(_) | None => problem.then_run(&format!("hostnamectl set-hostname {name}")),
        }
    })
}

fn correct_hosts(facts: &HostFacts<'_>, problem: Problem) -> Problem {
    let next =
        format!("give {} its management address in /etc/hosts, and run {STEP}", facts.name());
    problem.then_use(next, [facts.shell("systemctl restart pve-cluster")])
}

pub(super) fn unresolved_own_name(facts: &HostFacts<'_>) -> Option<Problem> {
    let resolved = facts.inspection.resolved.get(&facts.state.hostname)?;
    resolved.iter().all(IpAddr::is_loopback).then(|| {
        let found = if resolved.is_empty() { "nothing".to_owned() } else { listed(resolved) };
        let headline = format!("{} cannot resolve its own name", facts.name());
        let evidence = format!(
            "The name resolves to {found}. pmxcfs does not start without an address outside 127.0.0.0/8."
        );
        correct_hosts(facts, facts.problem(Code::HostNameUnresolved, headline).because(evidence))
    })
}

fn own_name(facts: &HostFacts<'_>) -> Option<Problem> {
    let name = facts.name();
    let state = facts.state;
    let resolved = facts.inspection.resolved.get(&state.hostname)?;
    if resolved.iter().all(IpAddr::is_loopback) {
        return None;
    }
    let own: Vec<IpAddr> = state.addresses.iter().filter_map(InterfaceAddress::ip).collect();
    if let Some(foreign) = foreign_address(resolved, &own) {
        let headline = format!("{name} resolves its own name to {foreign}, which it does not have");
        let problem = facts
            .problem(Code::HostNameWrong, headline)
            .because("The other nodes use that address for migrations and consoles.");
        return Some(correct_hosts(facts, problem));
    }
    let announced = facts.inspection.announced_address.filter(|it| !resolved.contains(it))?;
    let problem = facts
        .problem(Code::MembersAddressStale, format!("The other nodes know {name} as {announced}"));
    let evidence = format!(
        "Its name now resolves to {}. pmxcfs reads it only at its start.",
        listed(resolved)
    );
    Some(problem.because(evidence).then_run("systemctl restart pve-cluster"))
}

/// A mistyped address, or a name that only this host's own file has, is a fault of that file.
pub(super) fn unresolved_ring_names(facts: &HostFacts<'_>) -> Option<Problem> {
    let name = facts.name();
    let own = facts.config()?;
    let shared = facts.state.pmxcfs_conf.as_ref().and_then(ConfFile::config);
    let addresses = |config: &Config| -> BTreeSet<String> {
        config.nodes.iter().flat_map(|node| node.addresses.values().cloned()).collect()
    };
    let mut unresolved = &addresses(own) & &addresses(shared.unwrap_or(own));
    unresolved.retain(|text| {
        let is_name = text.contains(char::is_alphabetic) && !text.contains(':');
        is_name && facts.inspection.resolved.get(text).is_some_and(BTreeSet::is_empty)
    });
    let lookup =
        format!("getent hosts {}", unresolved.iter().cloned().collect::<Vec<_>>().join(" "));
    let next = format!(
        "add the lines that `{lookup}` prints on another node to /etc/hosts on {name}, and run {STEP}"
    );
    (!unresolved.is_empty()).then(|| {
        facts
            .problem(Code::RingNameMoved, format!("{name} cannot resolve {}", listed(&unresolved)))
            .because("corosync.conf has names as addresses. corosync neither starts nor reloads without them.")
            .then_use(next, [facts.shell(START)])
    })
}

/// corosync resolves a name again at each reload, and refuses the reload if the address has changed.
fn ring_names(facts: &HostFacts<'_>) -> Option<Vec<Problem>> {
    let name = facts.name();
    let corosync = facts.state.corosync.as_ref()?;
    let mut found = Vec::new();
    for node in &facts.config()?.nodes {
        let Some(running) = corosync.values.get(&format!("runtime.members.{}.ip", node.id)) else {
            continue;
        };
        for (link, text) in &node.addresses {
            let resolved = facts.inspection.resolved.get(text).filter(|it| !it.is_empty());
            let Some(resolved) = resolved else { continue };
            let used = running
                .split_once(&format!("r({link}) ip("))
                .and_then(|(_, rest)| rest.split_once(')'));
            let used = used.and_then(|(ip, _)| ip.parse::<IpAddr>().ok());
            let Some(used) = used.filter(|ip| !resolved.contains(ip)) else { continue };
            let subject = Subject::node(name).on(*link).part(text);
            let problem = Problem::new(
                Code::RingNameMoved,
                subject,
                format!("{name} resolves {text} to {}", listed(resolved)),
            );
            let evidence = format!(
                "corosync uses {used} for {} on link {link}. Its next reload or start fails on that link.",
                node.name
            );
            found.push(
                problem
                    .because(evidence)
                    .then(format!("put `{used} {text}` into /etc/hosts on {name}")),
            );
        }
    }
    Some(found)
}
