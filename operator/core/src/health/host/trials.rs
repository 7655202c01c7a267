//! The problems that this host's trials have shown, and the address that migrations need.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::facts::HostFacts;
use crate::health::trials::{Failure, Function, PROXY_PORT, Stop, Trial};
use crate::node::state::InterfaceAddress;
use crate::pve::datacenter::{Document, Traffic};
use crate::reason::code::Code;
use crate::reason::{Means, STEP};
use crate::situation::problem::{Problem, Subject, listed};

pub(super) fn check(facts: &HostFacts<'_>) -> Vec<Problem> {
    let mut found = transfer_addresses(facts);
    let Some(report) = facts.trials else { return found };
    let own = facts.name();
    // The login to itself only confirms a node's own checks. sshd may admit just the other nodes.
    let of_peers = report.failures.iter().filter(|(trial, _)| trial.node != own);
    for (trial, failure) in of_peers {
        let far_end = (trial.node.clone(), trial.function.server());
        let log = facts.server_logs.and_then(|logs| logs.get(&far_end));
        found.push(failed_trial(own, trial, failure, log.map_or("", String::as_str)));
    }
    found.extend(report.is_behind.iter().map(|other| {
        facts
            .problem(Code::PmxcfsOutdated, format!("/etc/pve on {own} is outdated"))
            .because(format!("It has not received a write that {other} has. The cause is unknown."))
            .then_run("systemctl restart pve-cluster")
    }));
    found
}

/// The headline of a failed trial. `from` and `to` may each name several nodes.
pub(in crate::health) fn headline(code: Code, port: &str, from: &str, to: &str) -> String {
    match code {
        Code::PortUnreachable => format!("TCP port {port} of {to} does not answer {from}"),
        Code::ProxyFails => format!("The web interface of {from} cannot reach {to}"),
        _login => format!("Migrations from {from} to {to} fail"),
    }
}

/// The problem of a trial of the node `own`. `log` is what the far end has logged about it.
pub fn failed_trial(own: &str, trial: &Trial, failure: &Failure, log: &str) -> Problem {
    let Trial { node, function, address } = trial;
    let Failure { stop, error } = failure;
    let problem = |code, port: Option<String>| {
        let headline = headline(code, port.as_deref().unwrap_or_default(), own, node);
        let subject = Subject { peer: Some(node.clone()), component: port, ..Subject::node(own) };
        Problem::new(code, subject, headline)
    };
    let needs = match function {
        Function::Proxy => "The web interface needs it to manage that node.",
        Function::Login => "Migrations, replication and consoles need it.",
        Function::Transfer => "That is its address for migration or replication.",
    };
    let on = |node: &str, command| Means::Shell { command, nodes: vec![node.to_owned()] };
    let test = on(own, trial.command());
    if let Stop::NoAnswer(port) = stop {
        let evidence = format!(
            "A connection from {own} to {address} gets no answer, although both nodes are members. {needs}"
        );
        let next = format!(
            "allow TCP port {port} between the nodes in the firewalls of {own} and {node}, and test \
             it with {STEP}. If that fails, check the route with {STEP}"
        );
        let problem = problem(Code::PortUnreachable, Some(port.to_string())).because(evidence);
        return problem.then_use(next, [test, on(own, format!("ip route get {address}"))]);
    }
    let (code, attempt, server, unit) = match function {
        Function::Proxy => {
            let attempt = format!("A TLS handshake of {own} with port {PROXY_PORT} of {address}");
            (Code::ProxyFails, attempt, "pveproxy", "pveproxy")
        }
        Function::Login | Function::Transfer => {
            (Code::LoginFails, format!("Root's SSH login from {own} to {address}"), "sshd", "ssh")
        }
    };
    let logged =
        if log.is_empty() { String::new() } else { format!(" {server} on {node} logged: {log}.") };
    let next = format!(
        "remove the cause that this error names, and test it with {STEP}. If it names none, read {STEP}"
    );
    problem(code, None)
        .because(format!("{attempt} fails: {error}.{logged}"))
        .then_use(next, [test, on(node, format!("journalctl -u {unit} -n 20"))])
}

/// Proxmox VE asks the target of a migration for its address in the network, and needs exactly one.
fn transfer_addresses(facts: &HostFacts<'_>) -> Vec<Problem> {
    let is_member = facts.config().is_some_and(|config| config.nodes.len() > 1);
    let file = facts.state.datacenter.as_ref().filter(|_| is_member && facts.has_current_files());
    let Some(document) = file.map(|bytes| Document::parse(bytes)) else { return Vec::new() };
    let name = facts.name();
    let of_traffic = |traffic: Traffic| {
        let network = document.in_force(traffic).network?;
        let key = traffic.key();
        let own = facts.state.addresses.iter().filter_map(InterfaceAddress::ip);
        let own: BTreeSet<IpAddr> = own.filter(|ip| network.contains(ip)).collect();
        let (has, next) = match own.len() {
            1 => return None,
            0 => ("no address".to_owned(), format!("give {name} an address in {network}")),
            _ => (listed(&own), format!("keep only one of those addresses on {name}")),
        };
        let subject = Subject::node(name).part(network);
        let headline = format!("{name} has {has} in the {key} network");
        let evidence =
            format!("Proxmox VE needs exactly one address in {network}, so {key} to {name} fails.");
        Some(Problem::new(Code::TransferAddress, subject, headline).because(evidence).then(next))
    };
    Traffic::ALL.into_iter().filter_map(of_traffic).collect()
}
