//! Why corosync does not work on this host.

use std::collections::BTreeMap;

use super::facts::{HostFacts, Program, UnitState};
use crate::conf::Document;
use crate::conf::lint::is_refused;
use crate::health::evidence::quote;
use crate::node::boot_check::Idle;
use crate::reason::STEP;
use crate::reason::code::Code;
use crate::situation::problem::Problem;

pub(in crate::health) const START: &str =
    "systemctl reset-failed corosync; systemctl start corosync";
const FETCH_AND_START: &str = "pvecm-agent gate && systemctl start corosync";

/// knet repeats a packet for as long as an interface does not take it, and corosync waits for that.
pub(super) fn hang(facts: &HostFacts<'_>) -> Option<Problem> {
    const SILENT: &str = "Its process exists, but answers no query.";
    const RESTART: &str = "systemctl kill --signal=SIGKILL corosync; systemctl restart corosync";
    if !facts.corosync_hangs {
        return None;
    }
    let headline = format!("corosync on {} does not answer", facts.name());
    let problem = facts.problem(Code::CorosyncHangs, headline);
    let Some(((link, _), evidence)) = facts.link_evidence.and_then(BTreeMap::first_key_value)
    else {
        return Some(problem.because(SILENT).then_run(RESTART));
    };
    let next =
        format!("check the network interface of link {link}. If corosync still hangs, run {STEP}");
    let problem = problem.because(format!("{SILENT} On link {link}, {evidence}."));
    Some(problem.then_use(next, [facts.shell(RESTART)]))
}

pub(super) fn retransmits(facts: &HostFacts<'_>) -> Option<Problem> {
    (facts.inspection.retransmits && !facts.corosync_hangs).then(|| {
        let headline = format!("corosync on {} keeps retransmitting", facts.name());
        facts
            .problem(Code::Retransmits, headline)
            .because("Other nodes miss its messages. That slows down every write to /etc/pve.")
            .then("move backup and storage traffic off the network of corosync's active link")
    })
}

fn ended_unit<'a>(facts: &HostFacts<'a>) -> Option<&'a UnitState> {
    facts.inspection.corosync_unit.as_ref().filter(|_| facts.state.corosync.is_none())
}

fn not_running(facts: &HostFacts<'_>, code: Code, state: &str) -> Problem {
    facts.problem(code, format!("corosync {state} on {}", facts.name()))
}

pub(super) fn mask(facts: &HostFacts<'_>) -> Option<Problem> {
    ended_unit(facts)?.is_masked.then(|| {
        not_running(facts, Code::CorosyncMasked, "is masked")
            .because("systemd does not start a masked unit.")
            .then_run("systemctl unmask corosync && systemctl start corosync")
    })
}

pub(super) fn block(facts: &HostFacts<'_>) -> Option<Problem> {
    let Idle::Held(held) = ended_unit(facts).and(facts.state.idle.as_ref())? else { return None };
    let problem = not_running(facts, Code::CorosyncHeld, "is blocked")
        .because(format!("The boot check found that {}.", held.because));
    let next = format!("if the cluster lists it again, run {STEP}");
    Some(problem.then_use(next, [facts.shell(FETCH_AND_START)]))
}

pub(super) fn newer_peers(facts: &HostFacts<'_>) -> Option<Problem> {
    let Idle::Outrun { theirs, mine } = ended_unit(facts).and(facts.state.idle.as_ref())? else {
        return None;
    };
    let evidence = format!(
        "Its corosync.conf has version {mine}, and the other members run version {theirs}."
    );
    let problem = not_running(facts, Code::CorosyncOutdated, "has exited").because(evidence);
    let next = format!(
        "run {STEP}. If it exits again, another member runs a corosync.conf of its own, which \
         `pvecm-agent doctor` shows there"
    );
    Some(problem.then_use(next, [facts.shell(FETCH_AND_START)]))
}

pub(super) fn stop(facts: &HostFacts<'_>) -> Option<Problem> {
    let unit = ended_unit(facts)?;
    let problem = not_running(facts, Code::CorosyncStopped, "is stopped");
    if facts.state.disk_conf.is_some() {
        return Some(unit.explain(facts, problem, START));
    }
    Some(
        problem
            .because("/etc/corosync/corosync.conf is missing.")
            .then_run("cp /etc/pve/corosync.conf /etc/corosync/ && systemctl start corosync"),
    )
}

/// Why corosync-qdevice does not run, unless it was only stopped.
pub(super) fn ended_qdevice(facts: &HostFacts<'_>) -> Option<Problem> {
    const ENABLE: &str = "systemctl enable --now corosync-qdevice";
    facts.config()?.quorum.device.as_ref()?;
    let unit = facts.inspection.ended_daemons.get(Program::Qdevice.unit())?;
    let problem = |state: &str| {
        facts
            .problem(Code::QdeviceStopped, format!("corosync-qdevice {state} on {}", facts.name()))
            .because("The node does not count the QDevice's vote.")
    };
    if unit.is_masked {
        let command = format!("systemctl unmask corosync-qdevice && {ENABLE}");
        return Some(problem("is masked").then_run(&command));
    }
    let start = format!("systemctl reset-failed corosync-qdevice; {ENABLE}");
    let has_failed = unit.failure.is_some() || !unit.failed_needs.is_empty();
    has_failed.then(|| unit.explain(facts, problem("has failed"), &start))
}

pub(super) fn refusal(facts: &HostFacts<'_>) -> Option<Problem> {
    let name = facts.name();
    let state = facts.state;
    let reason = quote(facts.inspection.config_refusal.as_ref()?);
    let is_own_edit = state.pmxcfs_conf.is_some() && state.pmxcfs_conf != state.disk_conf;
    let problem =
        facts.problem(Code::ConfigRefused, format!("corosync on {name} refuses its corosync.conf"));
    let runs = if state.corosync.is_some() {
        " It still runs an earlier file, so do not restart it."
    } else {
        ""
    };
    let problem = problem.because(format!("It says: {reason}.{runs}"));
    if !state.disk_conf.as_ref().is_some_and(|file| is_refused(&Document::parse(file))) {
        return Some(refusal_of_host(facts, problem));
    }
    Some(if is_own_edit {
        problem.then_run(&format!("cp /etc/pve/corosync.conf /etc/corosync/ && {START}"))
    } else if state.quorate() {
        problem.then("correct /etc/pve/corosync.conf, and raise its `config_version`")
    } else {
        problem.then(format!(
            "correct /etc/corosync/corosync.conf and raise its `config_version`, on every node that \
             refuses it. Then run `{START}` there. Once they have quorum, copy that file to /etc/pve"
        ))
    })
}

/// corosync's test of a file also fails for the state of its host, such as a missing directory.
fn refusal_of_host(facts: &HostFacts<'_>, refusal: Problem) -> Problem {
    const NEXT: &str = "remove the cause that corosync names, and then run ";
    if facts.state.corosync.is_some() {
        return refusal.then_use(format!("{NEXT}{STEP}"), [facts.shell("corosync-cfgtool -R")]);
    }
    not_running(facts, Code::CorosyncStopped, "cannot start")
        .because(refusal.evidence)
        .then_use(format!("{NEXT}{STEP}"), [facts.shell(START)])
}

pub(super) fn authkey(facts: &HostFacts<'_>) -> Option<Problem> {
    let name = facts.name();
    let config = facts.config()?;
    let is_missing = config.secauth && !config.key_elsewhere && facts.state.authkey.is_none();
    let peer = config.nodes.iter().find(|node| is_missing && node.name.as_str() != name)?;
    let address = peer.addresses.values().next()?;
    let is_unreadable = facts.inspection.is_authkey_unreadable;
    let fault = if is_unreadable { "cannot read its" } else { "has no" };
    let problem = facts.problem(Code::AuthkeyMissing, format!("{name} {fault} authkey"));
    Some(
        problem
            .because("corosync does not start without /etc/corosync/authkey.")
            .then_run(&fetch_authkey(peer.name.as_str(), address, facts.state.quorate())),
    )
}

/// The command that fetches a node's authkey, with the SSH options that Proxmox VE uses.
///
/// pmxcfs keeps the database with more writes, and only the key keeps a foreign one out. So a node that
/// does not share the cluster's database at this moment moves its own to the backups first.
pub(in crate::health) fn fetch_authkey(node: &str, address: &str, shares_database: bool) -> String {
    let address = if address.contains(':') { format!("[{address}]") } else { address.to_owned() };
    let fetch = format!(
        "scp -p -o HostKeyAlias={node} -o UserKnownHostsFile=/etc/pve/nodes/{node}/ssh_known_hosts \
         root@{address}:/etc/corosync/authkey"
    );
    if shares_database {
        return format!("{fetch} /etc/corosync/");
    }
    format!(
        "{fetch} /etc/corosync/authkey.fetched && systemctl stop pve-cluster corosync && \
         cd /var/lib/pve-cluster && mkdir -p backup && mv --backup=numbered config.db* backup/ && \
         mv /etc/corosync/authkey.fetched /etc/corosync/authkey && systemctl start pve-cluster && {START}"
    )
}
