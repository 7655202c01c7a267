//! The host's name, what it resolves to, and the names in `ringX_addr`.

use std::net::IpAddr;

use super::facts::HostFacts;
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
    let (own, (name, other)) = (&facts.state.hostname, facts.twin?);
    let problem =
        facts.problem(Code::DuplicateIdentity, format!("Two machines use the identity of {name}"));
    let (first, second) = (own.as_str().min(other), own.as_str().max(other));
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
    let (name, own) = (facts.name(), &facts.state.hostname);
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

fn own_name(facts: &HostFacts<'_>) -> Option<Problem> {
    let (name, state) = (facts.name(), facts.state);
    let resolved = facts.inspection.resolved.get(&state.hostname)?;
    let own: Vec<IpAddr> = state.addresses.iter().filter_map(InterfaceAddress::ip).collect();
    let edit = format!(
        "give {name} its management address in /etc/hosts, and run `systemctl restart pve-cluster` on {name}"
    );
    if resolved.iter().all(IpAddr::is_loopback) {
        let found = if resolved.is_empty() { "nothing".to_owned() } else { listed(resolved) };
        let problem =
            facts.problem(Code::HostNameUnresolved, format!("{name} cannot resolve its own name"));
        let evidence = format!(
            "The name resolves to {found}. pmxcfs does not start without an address outside 127.0.0.0/8."
        );
        return Some(problem.because(evidence).then(edit));
    }
    if let Some(foreign) = foreign_address(resolved, &own) {
        let problem = facts.problem(
            Code::HostNameWrong,
            format!("{name} resolves its own name to {foreign}, which it does not have"),
        );
        return Some(
            problem
                .because("The other nodes use that address for migrations and consoles.")
                .then(edit),
        );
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

/// corosync resolves a name again at each reload, and refuses the reload if the address has changed.
fn ring_names(facts: &HostFacts<'_>) -> Option<Vec<Problem>> {
    let (name, corosync) = (facts.name(), facts.state.corosync.as_ref()?);
    let mut found = Vec::new();
    for node in &facts.config()?.nodes {
        let Some(running) = corosync.values.get(&format!("runtime.members.{}.ip", node.id)) else {
            continue;
        };
        for (link, text) in &node.addresses {
            let Some(resolved) = facts.inspection.resolved.get(text) else { continue };
            let used = running
                .split_once(&format!("r({link}) ip("))
                .and_then(|(_, rest)| rest.split_once(')'));
            let used = used.and_then(|(ip, _)| ip.parse::<IpAddr>().ok());
            let Some(used) = used.filter(|ip| !resolved.contains(ip)) else { continue };
            let now = if resolved.is_empty() { "nothing".to_owned() } else { listed(resolved) };
            let subject = Subject::node(name).on(*link).part(text);
            let problem = Problem::new(
                Code::RingNameMoved,
                subject,
                format!("{name} resolves {text} to {now}"),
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
