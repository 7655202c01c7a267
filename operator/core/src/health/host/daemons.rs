//! Proxmox VE's own daemons, and its kernel.

use super::facts::HostFacts;
use crate::reason::code::Code;
use crate::situation::problem::{Problem, Subject};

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
    stopped.chain(stuck).chain(reboot).collect()
}
