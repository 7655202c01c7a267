//! HA's master, its maintenance mode, and HA that was stopped or disarmed on purpose.

use super::view::{Cluster, Member};
use crate::pve::ha::{DisarmObstacle, HaState};
use crate::reason::code::{Code, Effect};
use crate::reason::{Means, STEP};
use crate::situation::observed::HostView;
use crate::situation::problem::{Problem, Subject, listed};

const END_MAINTENANCE: &str = "ha-manager crm-command node-maintenance disable";

pub(super) fn check(cluster: &mut Cluster<'_>) {
    let Some(main) = cluster.main_partition() else { return };
    match left_in_maintenance(cluster) {
        Some(problem) => cluster.found.push(problem),
        None => cluster.found.extend(nodes_in_maintenance(cluster)),
    }
    let is_stopped_on = |name: &str| {
        let is_lrm = |it: &Problem| {
            it.code == Code::DaemonStopped && it.stopped_unit() == Some("pve-ha-lrm")
        };
        cluster.found.iter().any(|it| is_lrm(it) && it.subject.concerns(name))
    };
    let mut inside = cluster.members.iter().filter(|it| main.members.contains(&it.node.id));
    if !inside.all(|member| is_stopped_on(member.name())) {
        cluster.found.extend(without_master(cluster, main));
        cluster.found.extend(disarmed(cluster, main));
        cluster
            .found
            .iter_mut()
            .filter(|it| it.is_of_ha_daemon())
            .for_each(|it| it.is_tentative = true);
        return;
    }
    // That is how an administrator closes every watchdog before work on the network.
    cluster.found.retain(|it| it.code == Code::DaemonFailed || !it.is_of_ha_daemon());
    let mut problem =
        Problem::new(Code::HaStopped, Subject::default(), "HA is stopped on all nodes")
            .because("No guest is recovered if its node fails.")
            .then(
                "when the work is done, run `systemctl start pve-ha-crm pve-ha-lrm` on each node",
            );
    problem.is_harmless = !cluster.guests.has_ha_resources();
    cluster.found.push(problem);
}

/// A change that has disarmed HA arms it again.
fn disarmed(cluster: &Cluster<'_>, main: &HostView) -> Option<Problem> {
    let is_by_hand = main.quorate && main.ha == HaState::Disarmed && !cluster.scope.is_changing;
    (is_by_hand && cluster.guests.has_ha_resources()).then(|| {
        Problem::new(Code::HaStopped, Subject::default(), "HA is disarmed")
            .because("No guest is recovered if its node fails.")
            .then("when the work is done, run `ha-manager crm-command arm-ha` on any node")
    })
}

/// A node that is down has a problem of its own.
fn nodes_in_maintenance(cluster: &Cluster<'_>) -> Vec<Problem> {
    let mut found = Vec::new();
    for member in cluster.members.iter().filter(|it| cluster.is_seen(it.node.id)) {
        let name = member.name();
        if cluster.guests.in_ha_maintenance().contains(name) {
            let headline = format!("{name} is in HA's maintenance mode");
            let command = format!("{END_MAINTENANCE} {name}");
            let problem = Problem::new(Code::NodeInHaMaintenance, Subject::node(name), headline);
            found.push(problem.because(format!("HA recovers no guest to {name}.")).then_use(
                format!("when the work on {name} is done, run {STEP}"),
                [Means::Shell { command, nodes: Vec::new() }],
            ));
        }
    }
    found
}

fn without_master(cluster: &Cluster<'_>, main: &HostView) -> Option<Problem> {
    let lacks_master = main.fitness.disarm_obstacle == Some(DisarmObstacle::CrmStopped);
    let has_cause =
        cluster.found.iter().any(|it| matches!(it.code.effect(), Effect::Absence | Effect::Files));
    (lacks_master && main.quorate && !has_cause).then(|| {
        Problem::new(Code::HaWithoutMaster, Subject::default(), "HA has no master")
            .because("There are HA resources, but no CRM is active, so no guest is recovered.")
            .then("wait two minutes if the master has just failed. Otherwise run `systemctl restart pve-ha-crm` on each node")
    })
}

/// One node in that mode is ordinary work. With more, HA soon has no node to recover a guest to.
fn left_in_maintenance(cluster: &Cluster<'_>) -> Option<Problem> {
    let names = cluster.members.iter().map(Member::name);
    let (nodes, others): (Vec<&str>, Vec<&str>) =
        names.partition(|name| cluster.guests.in_ha_maintenance().contains(*name));
    if nodes.len() < 2 || others.len() > 1 {
        return None;
    }
    let command = format!("for node in {}; do {END_MAINTENANCE} $node; done", nodes.join(" "));
    let headline =
        format!("{} of {} nodes are in HA's maintenance mode", nodes.len(), cluster.members.len());
    let evidence = format!(
        "HA recovers no guest to {}, so the guests of a failed node stay down.",
        listed(&nodes)
    );
    let problem = Problem::new(Code::HaMaintenanceMode, Subject::default(), headline);
    Some(problem.because(evidence).then_use(
        format!("when the work on those nodes is done, run {STEP}"),
        [Means::Shell { command, nodes: Vec::new() }],
    ))
}
