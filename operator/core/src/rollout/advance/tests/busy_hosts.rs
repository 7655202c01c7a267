//! A stage that stops corosync or pmxcfs, while a node runs a task.

use super::*;
use crate::change::RepairAction;
use crate::pve::tasks::LongTask;

/// A change whose second stage has this action on n2.
fn acting(released: u32, action: Action) -> OpenChange {
    let actions = [(host("n2"), vec![action])].into();
    let mut change = change(released);
    change.stages[1] = Stage { group: BTreeMap::new(), actions, ..stage(5, Course::Local) };
    change
}

fn restarting(released: u32) -> OpenChange {
    let mut change = acting(released, Action::RestartCorosync {});
    change.stages[1] =
        Stage { actions: change.stages[1].actions.clone(), ..stage(5, Course::Restart) };
    change
}

fn hosts_after(change: &OpenChange) -> Hosts {
    if change.released == 0 { hosts(4, None) } else { hosts(5, applied(1, StageResult::Confirmed)) }
}

fn beside(change: &OpenChange, hosts: &Hosts, name: &str, task: &str) -> Next {
    let mut hosts = hosts.clone();
    hosts.get_mut(&host(name)).unwrap().health.long_tasks = LongTask::among(&[task.to_owned()]);
    advance(change, usual(&hosts))
}

#[test]
fn a_stop_waits_for_the_hosts_own_tasks_and_for_every_migration() {
    for released in [0, 1] {
        let alone = Action::Separate { shared_storages: BTreeSet::new() };
        let stops = [Action::StopCorosync {}, alone].map(|action| acting(released, action));
        for change in stops.into_iter().chain([restarting(released)]) {
            let next = |name, task| beside(&change, &hosts_after(&change), name, task);
            waits_for(&next("n2", "vzdump"), "n2 runs a backup");
            waits_for(&next("n1", "qmigrate"), "n1 runs a migration");
            assert_eq!(next("n1", "vzdump"), Next::Release(released + 1));
            assert_eq!(next("n2", "aptupdate"), Next::Release(released + 1));
        }
    }
}

#[test]
fn a_full_restart_waits_for_every_node_and_a_reload_for_none() {
    let mut change = change(0);
    assert_eq!(beside(&change, &hosts(4, None), "n3", "qmigrate"), Next::Release(1));
    change.stages[1].course = Course::Outage;
    waits_for(&beside(&change, &hosts(4, None), "n3", "qmmove"), "n3 runs a disk move");
}

#[test]
fn no_task_holds_back_a_repair_or_a_missing_vote() {
    let mut repair = restarting(1);
    repair.stages[0].actions =
        [(host("n1"), vec![Action::Repair(RepairAction::RestartPmxcfs {})])].into();
    let mut join = acting(1, Action::Join { tombstones: BTreeSet::new() });
    join.stages[1].course = Course::Start;
    for change in [repair, join] {
        assert_eq!(beside(&change, &hosts_after(&change), "n2", "vzdump"), Next::Release(2));
    }
    let separation = acting(1, Action::Separate { shared_storages: BTreeSet::new() });
    let mut stopped = hosts_after(&separation);
    stopped.get_mut(&host("n2")).unwrap().pmxcfs_writable = false;
    assert_eq!(beside(&separation, &stopped, "n2", "vzdump"), Next::Release(2));
}
