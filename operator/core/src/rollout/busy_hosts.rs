//! Holds back a stage that would take /etc/pve away from a backup, a migration or another long task.

use std::collections::BTreeMap;

use super::records::OpenChange;
use super::wait::Unready;
use crate::change::{Action, HostAction, HostEdit, Risk, Stage};
use crate::ids::HostName;
use crate::situation::observed::HostView;

/// Finds a task that the next stage has to wait for. The first stage also waits for the later ones, so
/// that the change does not rest halfway.
pub(super) fn running_task(
    change: &OpenChange,
    hosts: &BTreeMap<HostName, HostView>,
) -> Option<Unready> {
    // The fault may be what keeps the task from ending.
    if change.stages.iter().any(|stage| stage.repairs() || stage.risk == Risk::Recovery) {
        return None;
    }
    let is_writable = |host| hosts.get(host).is_some_and(|view| view.pmxcfs_writable);
    let ahead = if change.released == 0 { change.stages.len() } else { 1 };
    let stages = change.remaining().iter().take(ahead);
    // A task has nothing to lose on a host whose /etc/pve is gone already.
    let intact = stages.filter(|stage| stage.hosts().all(is_writable));
    let stopped: Vec<&HostName> = intact.flat_map(stopped_hosts).collect();
    let stops_member = stopped.iter().any(|host| hosts.get(*host).is_some_and(|it| it.quorate));
    for (host, view) in hosts.iter().filter(|(_, view)| view.connected) {
        for task in &view.health.long_tasks {
            if stopped.contains(&host) || stops_member && view.quorate && task.needs_other_node() {
                return Some(Unready::TaskRuns(host.clone(), task.name));
            }
        }
    }
    None
}

/// The hosts on which a stage stops corosync or pmxcfs.
fn stopped_hosts(stage: &Stage) -> Vec<&HostName> {
    if stage.restarts_all() {
        return stage.hosts().collect();
    }
    let acting = stage.actions_with_hosts().filter(|(_, action)| stops_daemons(action));
    acting.map(|(host, _)| host).chain(stage.joining.values()).collect()
}

/// An edit of a node's address or name counts on all its hosts, because the action names only the node.
const fn stops_daemons(action: &Action) -> bool {
    match action {
        Action::EditHost(HostAction { edit, only_checks }) => {
            !*only_checks && matches!(edit, HostEdit::UseAddress { .. } | HostEdit::Rename { .. })
        }
        Action::FormCluster {} | Action::Join { .. } | Action::RestartCorosync {} => true,
        other => other.stops_for_good() || other.leaves_for_good(),
    }
}
