//! Guards on high availability (HA). A host with an open LRM watchdog is reset after a minute
//! without quorum (pve.md 7).

use std::collections::BTreeSet;

use crate::change::{Action, Stage};
use crate::ids::{HostName, NodeId};
use crate::kinds::common::guard::input::{GuardInput, Step};
use crate::pve::ha::MAX_STALL_MILLIS;
use crate::reason::refusal::Refusal;
use crate::situation::observed::HostView;
use crate::situation::watchdog::{MAX_CONFIRM_TIMEOUT_SECS, stall_millis};

/// Prevents the reset of all HA hosts and their guests by a stage that may stall the cluster while
/// watchdogs are open (pve.md 7).
pub(crate) fn check_no_host_fenced(case: &GuardInput<'_>) -> Result<(), Refusal> {
    // Without quorum, an open watchdog has already fired. The HA status is outdated, because
    // /etc/pve is read-only.
    if case.recovers() {
        return Ok(());
    }
    let exposed = |step: &&Step<'_>| step.stage.may_stall() && !is_disarmed(case, step);
    if !case.steps.iter().any(|step| exposed(&step)) {
        return Ok(());
    }
    match members(case).find(|(_, view)| view.ha.may_reset()) {
        Some((host, _)) => Err(Refusal::HaActive { host: host.clone() }),
        None => Ok(()),
    }
}

/// Prevents host resets during maintenance. If an administrator disarmed HA while the change waited
/// for approval, the change must not re-arm it.
pub(crate) fn check_disarm_needed(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let disarms = case.steps.iter().find(|step| step.stage.has_action(&Action::DisarmHa {}));
    match disarms {
        Some(step) if !members(case).any(|(_, view)| view.ha.may_reset()) => {
            Err(Refusal::DisarmNotNeeded { stage: step.number })
        }
        Some(_) | None => Ok(()),
    }
}

/// Prevents HA from staying disarmed, in which case the guests of a failed host would not be
/// recovered. Every member must take part in both actions, so that any of them can re-arm HA.
pub(crate) fn check_rearmed(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        // A member that has stopped in an earlier stage cannot arm.
        let running = case.members.intersection(&step.running).filter_map(|id| member(case, *id));
        let expected: BTreeSet<_> = running.map(|(host, _)| host).collect();
        for action in [Action::DisarmHa {}, Action::ArmHa {}] {
            let acting: BTreeSet<_> = step
                .stage
                .actions
                .iter()
                .filter(|(_, all)| all.contains(&action))
                .map(|(host, _)| host)
                .collect();
            if !acting.is_empty() && acting != expected {
                return Err(Refusal::DisarmHalf { stage: step.number });
            }
        }
    }
    match case.steps.last() {
        Some(last) if is_disarmed(case, last) => Err(Refusal::StaysDisarmed),
        Some(_) | None => Ok(()),
    }
}

/// Prevents a period without guest recovery. Disarming freezes all HA guests first. If it cannot
/// finish, they stay frozen until the stage times out.
pub(crate) fn check_disarm_can_finish(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let disarms = case.steps.iter().any(|step| step.stage.has_action(&Action::DisarmHa {}));
    let mut obstacles =
        members(case).filter_map(|(host, view)| Some((host, view.fitness.disarm_obstacle?)));
    match obstacles.next().filter(|_| disarms) {
        Some((host, obstacle)) => Err(Refusal::HaCannotDisarm { host: host.clone(), obstacle }),
        None => Ok(()),
    }
}

/// Prevents one failed node from getting all HA hosts reset. The failure stalls /etc/pve for the
/// token timeout plus `consensus`, which must not outlast the watchdog. A stage that does not
/// lengthen the stall passes, so that a cluster above the limit can still be repaired.
pub(crate) fn check_token_fits_watchdog(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let Some((host, _)) = members(case).find(|(_, view)| view.ha.is_in_use()) else {
        return Ok(());
    };
    for step in &case.steps {
        let before = step.before.as_ref().map_or(0, |before| stall_millis(&before.config));
        let stall_millis = stall_millis(&step.config.config);
        if stall_millis > MAX_STALL_MILLIS.max(before) {
            let stage = step.number;
            let host = host.clone();
            return Err(Refusal::TokenOutlastsWatchdog { stage, host, stall_millis });
        }
    }
    Ok(())
}

/// Prevents watchdog resets before a rollback. A reload that cuts hosts off is rolled back only
/// after its confirm timeout.
pub(crate) fn check_rollback_fits_watchdog(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let is_late = |step: &&Step<'_>| {
        step.stage.reloads()
            && step.stage.confirm_timeout_secs > MAX_CONFIRM_TIMEOUT_SECS
            && !is_disarmed(case, step)
    };
    let late = case.steps.iter().find(is_late).filter(|_| !case.recovers());
    match late.zip(members(case).find(|(_, view)| view.ha.may_reset())) {
        Some((step, (host, _))) => Err(Refusal::RollbackOutlastsWatchdog {
            stage: step.number,
            host: host.clone(),
            seconds: step.stage.confirm_timeout_secs,
        }),
        None => Ok(()),
    }
}

fn is_disarmed(case: &GuardInput<'_>, step: &Step<'_>) -> bool {
    let stages = case.steps.iter().take(step.number).map(|step| step.stage);
    Stage::disarmed_by(stages)
}

/// The running members. The last report of a dead or absent host is outdated, and a leaving host
/// that has stopped pmxcfs reports `Unknown`.
fn members<'c>(case: &'c GuardInput<'_>) -> impl Iterator<Item = (&'c HostName, &'c HostView)> {
    case.members.iter().filter_map(|id| member(case, *id))
}

fn member<'a>(case: &GuardInput<'a>, id: NodeId) -> Option<(&'a HostName, &'a HostView)> {
    let node = case.node(&case.parent.as_ref()?.config.node(id)?.name)?;
    Some((&node.host, case.view(node)?))
}
