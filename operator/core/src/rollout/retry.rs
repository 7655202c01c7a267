//! Delays a new plan because of the changes before it: after failures, and until HA is active
//! again.

use std::time::Duration;

use super::outcome::Outcome;
use super::records::ChangeRecord;
use super::state::ManagedCluster;
use super::status::{StallReason, Status, WaitReason};
use crate::change::{Action, Plan, PlanIdentity, Proposed, Risk, Stage, Tombstone};
use crate::pve::ha::HaState;
use crate::reason::Cause;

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
    let is_same = |change: &ChangeRecord| is_attempt_at(state, change, proposed);
    let newest_first = state.changes.iter().rev().filter(|change| {
        let is_current = change.is_own && Some(change.generation) == generation;
        is_current && (!counts_only_own_failures(proposed) || is_same(change))
    });
    let mut failures = until_success(newest_first.clone());
    // A repair may succeed after each failure, which must not let the same plan fail forever.
    let own = until_success(newest_first.filter(|change| is_same(change)));
    if failures.is_empty() && own.len() > DELAYS.len() {
        failures = own;
    }
    let last = failures.first()?;
    let times = failures.len();
    let change = last.name.clone();
    let error = last.message.clone();
    let stalled = |reason| Some(Delay { status: Status::Stalled(reason), remaining: None });
    if last.outcome == Some(Outcome::Failed) {
        return stalled(StallReason::Failed { change, error });
    }
    // The measurement is repeated until its result is clear, so another attempt would add nothing.
    let mut applied = state.observed.hosts.values().filter_map(|view| view.applied.as_ref());
    if applied.any(|applied| applied.change == last.number && applied.unusable_path) {
        return stalled(StallReason::UnusablePath { change, error });
    }
    // Each attempt to edit a host could cut it off for a while, so the administrator starts the next.
    let edits_hosts = proposed.stages.iter().any(Stage::edits_hosts) && is_same(last);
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

/// Whether an earlier change was an attempt at the proposed one.
fn is_attempt_at(state: &ManagedCluster, change: &ChangeRecord, proposed: &Plan<Proposed>) -> bool {
    state.plan_identities.get(&change.name) == Some(&PlanIdentity::of(&proposed.stages))
}

/// Whether the failures of other changes do not count against the proposed plan.
///
/// Machines are declared dead outside the spec, so the generation stays the same. A plan that
/// removes them is held back only by its own failures. The
/// same holds for the repair of a manual edit or a link, which may have made the last change fail.
fn counts_only_own_failures(proposed: &Plan<Proposed>) -> bool {
    let mut removals = proposed.stages.iter().flat_map(Stage::removals);
    let is_dead = |removed: &Tombstone| removed.departure().is_dead();
    let refreshes = |stage: &Stage| stage.has_action(&Action::RefreshStaleConfig {});
    let repairs = proposed.stages.iter().any(|stage| stage.repairs() || refreshes(stage));
    repairs || removals.any(is_dead)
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
        .filter(|_| is_attempt_at(state, last, proposed))?;
    let message = format!("waiting for the health checks to confirm {}", last.name);
    wait(WaitReason::Blocked(Cause::ConfigUnknown, message), CHECKED_WITHIN, state.outcome_age)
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
        for (actions, by_others) in [(bury(Some(0)), false), (bury(None), true), (json!([]), true)]
        {
            assert_eq!(counts_only_own_failures(&plan("Live", &actions)), !by_others);
        }
    }

    /// Otherwise a node's damaged file would stay, and its corosync would not start again.
    #[test]
    fn the_failure_of_another_change_does_not_delay_the_repair_of_a_disk() {
        assert!(counts_only_own_failures(&plan("Live", &json!([{"refreshStaleConfig": {}}]))));
    }

    /// Otherwise an upgrade that rewords a plan would let a repair fail three more times.
    #[test]
    fn an_attempt_is_recognised_by_what_it_does_and_not_by_its_words() {
        let repair = |action: &str, version: u32| {
            let mut plan = plan("Live", &json!([{"repair": {action: {}}}]));
            plan.stages[0].config.text = format!("totem {{\n  config_version: {version}\n}}\n");
            plan
        };
        let failed = repair("restartPmxcfs", 4);
        let record = ChangeRecord::default();
        let mut state = ManagedCluster::default();
        state.plan_identities.insert(record.name.clone(), PlanIdentity::of(&failed.stages));

        let mut reworded = repair("restartPmxcfs", 6);
        (reworded.summary, reworded.stages[0].summary) = ("other".into(), "words".into());
        assert!(is_attempt_at(&state, &record, &reworded));
        assert!(!is_attempt_at(&state, &record, &repair("replaceDatabase", 4)));
        let mut elsewhere = failed.clone();
        elsewhere.stages[0].config.text += "nodelist {}";
        assert!(!is_attempt_at(&state, &record, &elsewhere));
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
