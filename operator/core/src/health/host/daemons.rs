//! Proxmox VE's own daemons, and its kernel.

use super::facts::{HostFacts, Unreadable};
use super::units::start_command;
use crate::node::ledger::ResultCode;
use crate::pve::ha::HaState;
use crate::pve::references::ReferenceKind;
use crate::reason::code::Code;
use crate::reason::{Means, STEP};
use crate::situation::problem::{Problem, Subject, listed};

const GREY: &str = "The web interface shows the node and its guests with a grey question mark.";

pub(super) fn check(facts: &HostFacts<'_>) -> Vec<Problem> {
    // Most of them need /etc/pve, and fail or wait without it.
    if !facts.has_current_files() {
        return Vec::new();
    }
    let name = facts.name();
    let stopped = facts.inspection.stopped_daemons.iter().map(|unit| not_running(facts, unit));
    let stuck = facts.inspection.is_status_stuck.then(|| {
        let problem =
            facts.problem(Code::StatusDaemonStuck, format!("pvestatd is stuck on {name}"));
        let evidence = format!("{GREY} A storage that does not answer is the usual cause.");
        problem
            .because(evidence)
            .then_run("systemctl kill --signal=SIGKILL pvestatd; systemctl restart pvestatd")
    });
    let reboot = facts.inspection.kernels.as_ref().map(|(running, next)| {
        let problem = facts.problem(Code::RebootPending, format!("{name} needs a reboot"));
        problem.because(format!("It runs the kernel {running}, and would start {next}.")).then_use(
            format!("run {STEP}, and reboot it"),
            [Means::command(format!("maintenance begin {name}"))],
        )
    });
    let others = [disabled_lrm(facts), stalled_ha(facts), unstarted_guests(facts), overload(facts)];
    stopped.chain(others.into_iter().flatten()).chain(stuck).chain(reboot).collect()
}

fn not_running(facts: &HostFacts<'_>, unit: &str) -> Problem {
    let effect = match unit {
        "pvestatd" => GREY,
        "pveproxy" | "pvedaemon" => "The node's web interface and API do not work.",
        "pvescheduler" => "The node runs no backup and replication jobs.",
        "pve-ha-lrm" => "HA starts and recovers no guest on the node.",
        _other => "Its unit is enabled.",
    };
    let name = facts.name();
    let ending = facts.inspection.ended_daemons.get(unit);
    let problem = |code, state: &str| {
        Problem::new(code, Subject::node(name).part(unit), format!("{unit} {state} on {name}"))
    };
    let stopped = problem(Code::DaemonStopped, "is stopped");
    let explained = match ending {
        Some(ending) if ending.failure.is_some() => {
            ending.explain(facts, problem(Code::DaemonFailed, "has failed"), &start_command(unit))
        }
        Some(ending) if !ending.failed_needs.is_empty() => {
            ending.explain(facts, stopped, &format!("systemctl start {unit}"))
        }
        Some(_) | None => stopped.then_run(&format!("systemctl start {unit}")),
    };
    let evidence = format!("{} {effect}", explained.evidence);
    explained.because(evidence.trim_start())
}

/// The resources that HA manages on this node, if there are any.
fn ha_guests(facts: &HostFacts<'_>) -> Option<String> {
    let references = facts.state.inventory.as_ref()?.references.iter();
    let under_ha = references.filter(|it| it.kind == ReferenceKind::HaResource);
    Some(listed(under_ha.map(|it| &it.name))).filter(|guests| !guests.is_empty())
}

fn stalled_ha(facts: &HostFacts<'_>) -> Option<Problem> {
    let name = facts.name();
    let inspection = facts.inspection;
    let mut idle = inspection.stopped_daemons.iter().chain(&inspection.disabled_daemons);
    // Without HA's resources, the node's HA guests are unknown. That has a finding of its own.
    let is_unexplained = inspection.is_ha_stalled
        && !inspection.unreadable.contains(&Unreadable::HaResources)
        && !idle.any(|unit| unit == "pve-ha-lrm");
    let guests = ha_guests(facts).filter(|_| is_unexplained)?;
    let fact = if facts.state.ha.state == HaState::Unknown {
        "its status files in /etc/pve cannot be parsed"
    } else {
        "its LRM has written no status for a minute"
    };
    let problem = facts.problem(Code::HaStalled, format!("HA does not work on {name}"));
    Some(
        problem
            .because(format!("It manages {guests} there, but {fact}. The cause is unknown."))
            .then(format!("read `ha-manager status; journalctl -u pve-ha-lrm -n 20` on {name}")),
    )
}

fn unstarted_guests(facts: &HostFacts<'_>) -> Option<Problem> {
    let guests = Some(&facts.inspection.unstarted_guests).filter(|guests| !guests.is_empty())?;
    let headline = format!("{} has not started its guests at boot", facts.name());
    let evidence =
        format!("The unit pve-guests has failed. `onboot` is set for {}.", listed(guests));
    let problem = facts.problem(Code::GuestsNotStarted, headline).because(evidence);
    Some(
        problem.then_run(
            "pvesh create /nodes/localhost/startall && systemctl reset-failed pve-guests",
        ),
    )
}

/// A busy host is the administrator's business, until a change has failed because it was late.
fn overload(facts: &HostFacts<'_>) -> Option<Problem> {
    let name = facts.name();
    let (load, cores) = facts.inspection.overload?;
    facts.ledger.last.as_ref().filter(|last| last.code == Some(ResultCode::GaveUp))?;
    let problem = facts.problem(Code::HostOverloaded, format!("{name} is overloaded"));
    Some(
        problem
            .because(format!(
                "Its load average is above {load} on {cores} cores, and the hosts gave up the last change before all were prepared."
            ))
            .then(format!("take load off {name}, or raise `rollout.confirmTimeoutSeconds` in the spec")),
    )
}

/// Scripts disable HA's daemons to save writes. That is harmless until the node gets an HA guest.
fn disabled_lrm(facts: &HostFacts<'_>) -> Option<Problem> {
    let unit = facts.inspection.disabled_daemons.iter().find(|unit| *unit == "pve-ha-lrm")?;
    let name = facts.name();
    let guests = ha_guests(facts)?;
    let subject = Subject::node(name).part(unit);
    let problem =
        Problem::new(Code::DaemonStopped, subject, format!("{unit} is disabled on {name}"))
            .because(format!(
                "HA manages {guests} on that node, but cannot start or migrate a guest there."
            ));
    Some(problem.then_run(&format!("systemctl unmask {unit}; systemctl enable --now {unit}")))
}
