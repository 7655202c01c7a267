//! Proxmox VE's own daemons, and its kernel.

use super::facts::HostFacts;
use crate::pve::references::ReferenceKind;
use crate::reason::code::Code;
use crate::situation::problem::{Problem, Subject, listed};

const GREY: &str = "The web interface shows the node and its guests with a grey question mark.";

pub(super) fn check(facts: &HostFacts<'_>) -> Vec<Problem> {
    // Most of them need /etc/pve, and fail or wait without it.
    if !facts.has_current_files() {
        return Vec::new();
    }
    let name = facts.name();
    let stopped = facts.inspection.stopped_daemons.iter().map(|unit| {
        let evidence = match unit.as_str() {
            "pvestatd" => GREY,
            "pveproxy" | "pvedaemon" => "The node's web interface and API do not work.",
            "pvescheduler" => "The node runs no backup and replication jobs.",
            "pve-ha-lrm" => "HA starts and recovers no guest on the node.",
            _other => "Its unit is enabled.",
        };
        Problem::new(
            Code::DaemonStopped,
            Subject::node(name).part(unit),
            format!("{unit} is stopped on {name}"),
        )
        .because(evidence)
        .then_run(&format!("systemctl start {unit}"))
    });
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
        problem
            .because(format!("It runs the kernel {running}, and would start {next}."))
            .then(format!("run `kubectl pvecm maintenance begin {name}`, and reboot it"))
    });
    stopped.chain(disabled_lrm(facts)).chain(stuck).chain(reboot).collect()
}

/// Scripts disable HA's daemons to save writes. That is harmless until the node gets an HA guest.
fn disabled_lrm(facts: &HostFacts<'_>) -> Option<Problem> {
    let (name, references) = (facts.name(), &facts.state.inventory.as_ref()?.references);
    let unit = facts.inspection.disabled_daemons.iter().find(|unit| *unit == "pve-ha-lrm")?;
    let under_ha = references.iter().filter(|it| it.kind == ReferenceKind::HaResource);
    let guests = Some(listed(under_ha.map(|it| &it.name))).filter(|guests| !guests.is_empty())?;
    let subject = Subject::node(name).part(unit);
    let problem =
        Problem::new(Code::DaemonStopped, subject, format!("{unit} is disabled on {name}"))
            .because(format!(
                "HA manages {guests} on that node, but cannot start or migrate a guest there."
            ));
    Some(problem.then_run(&format!("systemctl unmask {unit}; systemctl enable --now {unit}")))
}
