//! Why corosync does not work on this host.

use super::facts::{HostFacts, UnitState};
use crate::node::boot_check::Idle;
use crate::reason::code::Code;
use crate::situation::problem::Problem;

const START: &str = "systemctl reset-failed corosync; systemctl start corosync";

pub(super) fn check(facts: &HostFacts<'_>) -> Vec<Problem> {
    let name = facts.name();
    if facts.corosync_hangs {
        let problem =
            facts.problem(Code::CorosyncHangs, format!("corosync on {name} does not answer"));
        let command = "systemctl kill --signal=SIGKILL corosync; systemctl restart corosync";
        return vec![
            problem.because("Its process exists, but answers no query.").then_run(command),
        ];
    }
    let retransmits = facts.inspection.retransmits.then(|| {
        let problem =
            facts.problem(Code::Retransmits, format!("corosync on {name} keeps retransmitting"));
        problem
            .because("Other nodes miss its messages. That slows down every write to /etc/pve.")
            .then("move backup and storage traffic off the network of corosync's active link")
    });
    [stopped(facts), refusal(facts), authkey(facts), retransmits].into_iter().flatten().collect()
}

fn stopped(facts: &HostFacts<'_>) -> Option<Problem> {
    let (name, state) = (facts.name(), facts.state);
    let unit = facts.inspection.corosync_unit.as_ref().filter(|_| state.corosync.is_none())?;
    let problem = |code, what: &str| facts.problem(code, format!("corosync {what} on {name}"));
    Some(match &state.idle {
        _ if unit.is_masked => problem(Code::CorosyncMasked, "is masked")
            .because("systemd does not start a masked unit.")
            .then_run("systemctl unmask corosync && systemctl start corosync"),
        Some(Idle::Held(held)) => problem(Code::CorosyncHeld, "is blocked")
            .because(format!("The boot check found that {}.", held.because))
            .then(format!("if the cluster lists it again, run `pvecm-agent gate && systemctl start corosync` on {name}")),
        Some(Idle::Outrun { theirs, mine }) => problem(Code::CorosyncOutdated, "has exited")
            .because(format!("Its corosync.conf has version {mine}, and the other members run version {theirs}."))
            .then_run("pvecm-agent gate && systemctl start corosync"),
        None if state.disk_conf.is_none() => problem(Code::CorosyncStopped, "is stopped")
            .because("/etc/corosync/corosync.conf is missing.")
            .then_run("cp /etc/pve/corosync.conf /etc/corosync/ && systemctl start corosync"),
        None => problem(Code::CorosyncStopped, "is stopped").because(ending(unit)).then_run(START),
    })
}

/// How a daemon's last run ended, with its last error.
pub(super) fn ending(unit: &UnitState) -> String {
    let Some(failure) = &unit.failure else {
        return "It was stopped, and did not fail.".to_owned();
    };
    let error = unit.log.iter().rfind(|line| line.contains("crit:") || line.contains("rror"));
    let error =
        error.map(|line| format!(" Its last error was: {}.", line.trim().trim_end_matches('.')));
    format!("It {failure}.{}", error.unwrap_or_default())
}

fn refusal(facts: &HostFacts<'_>) -> Option<Problem> {
    let (name, state) = (facts.name(), facts.state);
    let reason = facts.inspection.config_refusal.as_ref()?.trim_end_matches('.');
    let is_own_edit = state.pmxcfs_conf.is_some() && state.pmxcfs_conf != state.disk_conf;
    let problem =
        facts.problem(Code::ConfigRefused, format!("corosync on {name} refuses its corosync.conf"));
    let runs = if state.corosync.is_some() {
        " It still runs an earlier file, so do not restart it."
    } else {
        ""
    };
    let problem = problem.because(format!("It says: {reason}.{runs}"));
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

fn authkey(facts: &HostFacts<'_>) -> Option<Problem> {
    let (name, config) = (facts.name(), facts.config()?);
    let is_missing = config.secauth && !config.key_elsewhere && facts.state.authkey.is_none();
    let peer = config.nodes.iter().find(|node| is_missing && node.name.as_str() != name)?;
    let address = peer.addresses.values().next()?;
    let problem = facts.problem(Code::AuthkeyMissing, format!("{name} has no authkey"));
    Some(
        problem
            .because("corosync does not start without /etc/corosync/authkey.")
            .then_run(&format!("{} && {START}", copy_authkey(peer.name.as_str(), address))),
    )
}

/// The command that fetches a node's authkey, with the SSH options that Proxmox VE uses.
pub(in crate::health) fn copy_authkey(node: &str, address: &str) -> String {
    let address = if address.contains(':') { format!("[{address}]") } else { address.to_owned() };
    format!(
        "scp -p -o HostKeyAlias={node} -o UserKnownHostsFile=/etc/pve/nodes/{node}/ssh_known_hosts \
         root@{address}:/etc/corosync/authkey /etc/corosync/"
    )
}
