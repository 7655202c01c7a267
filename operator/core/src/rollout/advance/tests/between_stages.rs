//! What happens between two stages.

use super::*;

/// corosync does not support a reload across versions, and an upgrade may begin while a change
/// waits between its stages.
#[test]
fn a_reload_waits_while_members_run_different_corosync_versions() {
    let mut all = hosts(5, applied(1, StageResult::Confirmed));
    assert_eq!(at(&change(1), &all), Next::Release(2));
    for (host, version) in all.values_mut().zip(["3.1.9-pve1", "3.1.10-pve1", "3.1.9-pve1"]) {
        host.fitness.corosync_version = Some(version.to_owned());
    }
    let Next::Wait(why) = at(&change(1), &all) else { panic!("it goes on") };
    assert!(
        why.to_string()
            .ends_with("n1 and n2 run different corosync versions: finish the upgrade first"),
        "{why}"
    );
}

/// Without corosync-qdevice, expected votes are missing, so the cluster tolerates one failure less.
#[test]
fn a_change_does_not_pause_while_the_qdevice_daemons_are_stopped() {
    let hosts = hosts(5, applied(1, StageResult::Confirmed));
    for (at, action) in [(0, Action::StopDevice {}), (1, Action::StartDevice {})] {
        let mut votes = change(1);
        votes.stages[at].actions.insert(host("n1"), vec![action]);
        for (generation, paused) in [(Some(3), true), (None, false)] {
            let around = AdvanceContext { generation, paused, ..usual(&hosts) };
            assert_eq!(advance(&votes, around), Next::Release(2), "{at} {generation:?}");
        }
    }
}

/// HA became active after planning, and the `Stalled` message advises the HA policy `Disarm`.
#[test]
fn a_change_that_would_wait_for_a_watchdog_makes_room_for_one_that_disarms_it() {
    let begun = hosts(5, applied(1, StageResult::Confirmed));
    for (released, mut hosts) in [(0, hosts(4, None)), (1, begun)] {
        let mut restarts = change(released);
        restarts.stages[1].risk = Risk::NodeRestart;
        let next = |change: &OpenChange, hosts: &Hosts| {
            advance(change, AdvanceContext { disarms: true, ..usual(hosts) })
        };
        assert_eq!(next(&restarts, &hosts), Next::Release(released + 1));
        hosts.get_mut(&host("n2")).unwrap().ha = HaState::Active;
        ends(&next(&restarts, &hosts), Outcome::Superseded);
        assert_eq!(next(&change(released), &hosts), Next::Release(released + 1), "all is live");
        if released == 0 {
            restarts.stages[0].actions.insert(host("n2"), vec![Action::DisarmHa {}]);
            assert_eq!(next(&restarts, &hosts), Next::Release(1), "it disarms");
        }
    }
}

/// The request that created this change timed out, but reached the API server after the next change
/// had started.
#[test]
fn a_change_that_appears_behind_a_newer_one_never_begins() {
    let late = OpenChange { overtaken: true, ..change(0) };
    ends(&at(&late, &hosts(4, None)), Outcome::Superseded);
    let before_a_restore = hosts(4, applied(1, StageResult::Prepared));
    ends(&at(&late, &before_a_restore), Outcome::Superseded);
}

/// n1 lost power during the stage, and a later change removed it. Its agent blocks corosync's
/// start, so the stage never ends there.
#[test]
fn a_restored_change_does_not_wait_for_a_host_without_quorum_that_the_others_have_left_behind() {
    let stuck = HostView {
        quorate: false,
        pmxcfs_writable: false,
        running_version: None,
        ring: None,
        ..view(5, Some(applied(1, StageResult::Acting)))
    };
    let newer = AppliedStage { change: ChangeNumber(12), ..applied(1, StageResult::Confirmed) };
    let mut moved_on = hosts(16, newer);
    moved_on.insert(host("n1"), stuck.clone());
    ends(&at(&change(1), &moved_on), Outcome::Superseded);

    let mut rolled_back = hosts(6, applied(1, StageResult::RolledBack));
    rolled_back.insert(host("n1"), stuck);
    waits_for(&at(&change(1), &rolled_back), "n1");
}

/// HA became active after the leaving node had stopped. Waiting would leave its quorum vote missing
/// forever.
#[test]
fn a_removal_that_meets_a_watchdog_after_the_stop_is_planned_again_with_disarming() {
    let mut hosts = hosts(5, applied(1, StageResult::Confirmed));
    hosts.get_mut(&host("n2")).unwrap().ha = HaState::Active;
    let removed = serde_json::from_value(serde_json::json!({"name": "n4", "nodeId": 4})).unwrap();
    let mut removal = change(1);
    removal.stages[1].risk = Risk::NodeRestart;
    removal.stages[1].actions.insert(host("n1"), vec![Action::Bury(removed)]);
    ends(
        &advance(&removal, AdvanceContext { disarms: true, ..usual(&hosts) }),
        Outcome::Superseded,
    );
}

/// n1 confirmed the stage and lost power, and a later change removed it. Its corosync never runs
/// the stage's configuration again.
#[test]
fn a_restored_change_does_not_wait_for_the_state_of_a_host_that_the_others_have_left_behind() {
    let confirmed = applied(1, StageResult::Confirmed);
    let stopped =
        HostView { quorate: false, running_version: None, ..view(5, Some(confirmed.clone())) };
    let mut moved_on = hosts(16, AppliedStage { change: ChangeNumber(12), ..confirmed.clone() });
    moved_on.insert(host("n1"), stopped.clone());
    ends(&at(&change(1), &moved_on), Outcome::Superseded);

    let mut current = hosts(5, confirmed);
    current.insert(host("n1"), stopped);
    waits_for(&at(&change(1), &current), "n1");
}
