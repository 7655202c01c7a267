//! Delays a new plan because of the changes before it: after failures, and until HA is active
//! again.

use std::time::Duration;

use super::outcome::Outcome;
use super::records::ChangeRecord;
use super::state::ManagedCluster;
use super::status::{StallReason, Status, WaitReason};
use crate::change::{Action, Plan, Proposed, Risk, Stage, Tombstone};
use crate::net::link_quality::reports_unfit_path;
use crate::plan::Blocker;
use crate::pve::ha::HaState;

/// How long to wait after the first and the second failure of a spec generation. There is no retry
/// after the third.
const DELAYS: [Duration; 2] = [Duration::from_secs(5), Duration::from_secs(15)];

/// The longest time that re-arming HA takes, with a margin over the measured 25 s.
const ARMS_WITHIN: Duration = Duration::from_secs(45);

/// How long a problem can stay listed after its repair.
const CHECKED_WITHIN: Duration = Duration::from_secs(20);

/// Why a plan does not become a change now.
#[derive(Debug)]
pub(super) struct Delay {
    pub status: Status,
    /// `None` if only an administrator can end the delay.
    pub remaining: Option<Duration>,
}

/// Returns why the earlier changes hold back this plan.
pub(super) fn delay(state: &ManagedCluster, proposed: &Plan<Proposed>) -> Option<Delay> {
    after_failures(state, proposed)
        .or_else(|| until_ha_is_armed(state, proposed))
        .or_else(|| until_checked_again(state, proposed))
}

/// Delays a plan whose generation has failed too often or too recently.
fn after_failures(state: &ManagedCluster, proposed: &Plan<Proposed>) -> Option<Delay> {
    let generation = state.cluster.as_ref()?.generation;
    let newest_first = state.changes.iter().rev().filter(|change| {
        change.is_own && Some(change.generation) == generation && counts_against(change, proposed)
    });
    let mut failures = until_success(newest_first.clone());
    // A repair may succeed after each failure, which must not let the same plan fail forever.
    let own = until_success(newest_first.filter(|change| change.summary == proposed.summary));
    if failures.is_empty() && own.len() > DELAYS.len() {
        failures = own;
    }
    let (last, times) = (failures.first()?, failures.len());
    let (change, error) = (last.name.clone(), last.message.clone());
    let stalled = |reason| Some(Delay { status: Status::Stalled(reason), remaining: None });
    if last.outcome == Some(Outcome::Failed) {
        return stalled(StallReason::Failed { change, error });
    }
    // The measurement is repeated until its result is clear, so another attempt would add nothing.
    if reports_unfit_path(&error) {
        return stalled(StallReason::UnfitPath { change, error });
    }
    // Each attempt to edit a host could cut it off for a while, so the administrator starts the next.
    let edits_hosts =
        last.summary == proposed.summary && proposed.stages.iter().any(Stage::edits_hosts);
    let Some(&delay) = DELAYS.get(times - 1).filter(|_| !edits_hosts) else {
        return stalled(StallReason::RetriesExhausted { change, error, times });
    };
    wait(WaitReason::RetryBackoff { change, error, delay }, delay, state.outcome_age)
}

/// The failures since the last success.
fn until_success<'a>(
    newest_first: impl Iterator<Item = &'a ChangeRecord>,
) -> Vec<&'a ChangeRecord> {
    newest_first
        .filter(|change| change.outcome != Some(Outcome::Superseded))
        .take_while(|change| change.outcome != Some(Outcome::Succeeded))
        .collect()
}

/// Whether the failure of a change counts against the proposed plan.
///
/// Machines are declared dead outside the spec, so the generation stays the same. A plan that
/// removes them is held back only by its own failures, which the stored summary identifies. The
/// same holds for the repair of a manual edit or a link, which may have made the last change fail.
fn counts_against(change: &ChangeRecord, proposed: &Plan<Proposed>) -> bool {
    let mut removals = proposed.stages.iter().flat_map(Stage::removals);
    let is_dead = |removed: &Tombstone| removed.departure().is_dead();
    let refreshes = |stage: &Stage| stage.has_action(&Action::RefreshStaleConfig {});
    let repairs = proposed.stages.iter().any(|stage| stage.repairs() || refreshes(stage));
    change.summary == proposed.summary || !(repairs || removals.any(is_dead))
}

/// Delays a risky plan until HA, which the last change disarmed, is active again.
///
/// Proxmox VE's CRM and LRMs poll every 10 s, one after the other (pve.md 7). Until a watchdog runs
/// again, every host reports that it cannot be fenced. A plan made in that time would not disarm
/// HA, so its risky stages would wait forever or trigger the watchdog.
fn until_ha_is_armed(state: &ManagedCluster, proposed: &Plan<Proposed>) -> Option<Delay> {
    let last = state.changes.last().filter(|last| last.disarms_ha)?;
    let mut hosts = state.observed.hosts.values();
    let is_armed = hosts.any(|view| view.connected && view.ha == HaState::Active);
    if is_armed || Stage::worst(&proposed.stages) == Risk::Live {
        return None;
    }
    wait(WaitReason::HaRearm(last.name.clone()), ARMS_WITHIN, state.outcome_age)
}

/// Delays a repair that has just succeeded, until the health checks have seen its effect.
fn until_checked_again(state: &ManagedCluster, proposed: &Plan<Proposed>) -> Option<Delay> {
    let last = state.changes.last().filter(|last| last.outcome == Some(Outcome::Succeeded))?;
    proposed
        .stages
        .first()?
        .repair_actions()
        .next()
        .filter(|_| last.summary == proposed.summary)?;
    let message = format!("waiting for the health checks to confirm {}", last.name);
    wait(WaitReason::Blocked(Blocker::ConfigUnknown, message), CHECKED_WITHIN, state.outcome_age)
}

fn wait(reason: WaitReason, total: Duration, elapsed: Duration) -> Option<Delay> {
    let remaining = total.checked_sub(elapsed).filter(|left| !left.is_zero())?;
    Some(Delay { status: Status::Waiting(reason), remaining: Some(remaining) })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::super::advance::tests::{host, view};
    use super::*;
    use crate::ids::Digest;
    use crate::situation::observed::HostView;

    fn plan(risk: &str, actions: &Value) -> Plan<Proposed> {
        let stage = json!({
            "summary": "", "risk": risk, "course": "Write", "group": {},
            "actions": {"n1": actions},
            "config": {"version": 1, "digest": Digest::of(b""), "text": ""},
            "confirmTimeoutSecs": 5,
        });
        let stages = vec![serde_json::from_value(stage).unwrap()];
        Plan::proposed(None, 1, "n4 leaves".to_owned(), stages)
    }

    /// Otherwise a link that failed to be added weeks ago would block the recovery of quorum.
    #[test]
    fn only_its_own_failures_delay_the_removal_of_dead_nodes() {
        let bury =
            |keeps_key| json!([{"bury": {"name": "n4", "nodeId": 4, "keepsKey": keeps_key}}]);
        let failed = |summary: &str| ChangeRecord { summary: summary.into(), ..Default::default() };
        for (actions, by_others) in [(bury(Some(0)), false), (bury(None), true), (json!([]), true)]
        {
            let plan = plan("Live", &actions);
            assert!(counts_against(&failed("n4 leaves"), &plan));
            assert_eq!(counts_against(&failed("add link 1"), &plan), by_others);
        }
    }

    /// Otherwise a node's damaged file would stay, and its corosync would not start again.
    #[test]
    fn the_failure_of_another_change_does_not_delay_the_repair_of_a_disk() {
        let failed = ChangeRecord { summary: "add link 1".into(), ..Default::default() };
        assert!(!counts_against(&failed, &plan("Live", &json!([{"refreshStaleConfig": {}}]))));
    }

    /// Otherwise a retry after five seconds would restart corosync under a re-armed watchdog.
    #[test]
    fn a_risky_plan_waits_until_the_watchdogs_run_again() {
        let after = |disarms_ha, secs, ha, risk| {
            let mut state = ManagedCluster {
                changes: vec![ChangeRecord { disarms_ha, ..ChangeRecord::default() }],
                outcome_age: Duration::from_secs(secs),
                ..ManagedCluster::default()
            };
            state.observed.hosts.insert(host("n1"), HostView { ha, ..view(4, None) });
            Some(delay(&state, &plan(risk, &json!([])))?.remaining?.as_secs())
        };
        assert_eq!(after(true, 5, HaState::Disarmed, "NodeRestart"), Some(40));
        assert_eq!(after(true, 5, HaState::Active, "NodeRestart"), None, "it is disarmed again");
        assert_eq!(after(true, 5, HaState::Disarmed, "Live"), None);
        assert_eq!(after(true, 45, HaState::Disarmed, "NodeRestart"), None);
        assert_eq!(after(false, 5, HaState::Disarmed, "NodeRestart"), None);
    }
}
