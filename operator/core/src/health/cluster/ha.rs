//! HA's master, its maintenance mode, and HA that was stopped on purpose.

use super::view::{Cluster, Member};
use crate::pve::ha::DisarmObstacle;
use crate::reason::code::{Code, Effect};
use crate::reason::{Means, STEP};
use crate::situation::observed::HostView;
use crate::situation::problem::{Problem, Subject, listed};

pub(super) fn check(cluster: &mut Cluster<'_>) {
    let Some(main) = cluster.main_partition() else { return };
    cluster.found.extend(left_in_maintenance(cluster));
    let is_stopped_on = |name: &str| {
        let is_lrm = |it: &Problem| {
            it.code == Code::DaemonStopped && it.stopped_unit() == Some("pve-ha-lrm")
        };
        cluster.found.iter().any(|it| is_lrm(it) && it.subject.concerns(name))
    };
    let mut inside = cluster.members.iter().filter(|it| main.members.contains(&it.node.id));
    if !inside.all(|member| is_stopped_on(member.name())) {
        cluster.found.extend(without_master(cluster, main));
        cluster
            .found
            .iter_mut()
            .filter(|it| it.is_of_ha_daemon())
            .for_each(|it| it.is_tentative = true);
        return;
    }
    // That is how an administrator closes every watchdog before work on the network.
    cluster.found.retain(|it| it.code == Code::DaemonFailed || !it.is_of_ha_daemon());
    cluster.found.push(
        Problem::new(Code::HaStopped, Subject::default(), "HA is stopped on all nodes")
            .because("No guest is recovered if its node fails.")
            .then(
                "when the work is done, run `systemctl start pve-ha-crm pve-ha-lrm` on each node",
            ),
    );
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
    let disable = "ha-manager crm-command node-maintenance disable";
    let command = format!("for node in {}; do {disable} $node; done", nodes.join(" "));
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
