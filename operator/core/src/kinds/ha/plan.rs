//! Disarms HA before stages that may stall the cluster, and re-arms it afterwards.
//!
//! This happens only if the rollout settings ask for it and a watchdog is active. HA that the
//! administrator has disarmed stays disarmed.
//!
//! Only running members count. The last report of a dead or absent host is outdated, and a leaving
//! host that has stopped pmxcfs cannot read the HA files.

use crate::change::{Action, Plan, Proposed, Stage};
use crate::ids::HostName;
use crate::kinds::common::plan::baseline::{Baseline, Member};
use crate::kinds::common::plan::builder::empty_stage;
use crate::pve::ha::{DISARM_SINCE, HaState, STOP_BY_HAND};
use crate::reason::Cause;
use crate::reason::{Cure, Field, Obstacle, STEP};
use crate::situation::desired::{DesiredCluster, HighAvailability};

/// How long the hosts wait for Proxmox VE. Its CRM and LRMs poll every 10 s, one after the other
/// (pve.md 7), and running migrations must finish first.
const DISARM_TIMEOUT_SECS: u32 = 120;

/// Adds a disarm stage before the risky stages and a re-arm stage after them, if HA requires it.
pub(crate) fn with_ha_stages(
    plan: Plan<Proposed>,
    desired: &DesiredCluster,
    baseline: &Baseline<'_>,
) -> Result<Plan<Proposed>, Obstacle> {
    let risky = Stage::may_stall;
    let range = plan.stages.iter().position(risky).zip(plan.stages.iter().rposition(risky));
    let runs = with_watchdog(baseline).is_some();
    let Some((first, last)) = range.filter(|_| runs && should_disarm(desired)) else {
        return Ok(plan);
    };
    baseline.up().try_for_each(|(_, member)| can_disarm(member))?;
    // Re-arm HA only after the removed node's files are cleaned up. A failure to arm ends the
    // change, and no later change would do the cleanup.
    let cleans_up = |stage: &Stage| {
        stage.actions.values().flatten().any(|action| matches!(action, Action::Sweep(_)))
    };
    let last = plan.stages.iter().rposition(cleans_up).map_or(last, |cleanup| cleanup.max(last));
    let before = first.checked_sub(1).and_then(|at| plan.stages.get(at));
    let config = before.map_or(&baseline.conf, |stage| &stage.config).clone();
    let stage = |summary: &str, action: &Action, config| Stage {
        actions: baseline
            .up()
            .map(|(_, member)| (member.node.host.clone(), vec![action.clone()]))
            .collect(),
        confirm_timeout_secs: DISARM_TIMEOUT_SECS.max(desired.rollout.confirm_timeout_secs),
        ..empty_stage(desired, summary.to_owned(), config)
    };
    let disarm = stage("Disarm high availability", &Action::DisarmHa {}, config);
    let mut arm =
        stage("Re-arm high availability", &Action::ArmHa {}, plan.stages[last].config.clone());
    arm.actions.retain(|host, _| !stops(&plan.stages, host));
    let Plan { parent, generation, summary, mut stages, .. } = plan;
    stages.insert(last + 1, arm);
    stages.insert(first, disarm);
    Ok(Plan::proposed(parent, generation, summary, stages))
}

/// Refuses a removal while a watchdog is open, unless the removal disarms HA itself.
pub(crate) fn refuse_removal(
    desired: &DesiredCluster,
    baseline: &Baseline<'_>,
) -> Result<(), Obstacle> {
    let Some(member) = with_watchdog(baseline).filter(|_| !should_disarm(desired)) else {
        return Ok(());
    };
    let could_disarm =
        !desired.dissolves && baseline.up().all(|(_, member)| member.view.can_disarm);
    let cure = could_disarm.then(|| Field::of_cluster("rollout.highAvailability").set("Disarm"));
    let remedy = if could_disarm { STEP.to_string() } else { STOP_BY_HAND.to_owned() };
    let message = format!(
        "a member cannot be removed while the HA watchdog is active on {}; {remedy}",
        member.node.host
    );
    Err(Obstacle::new(Cause::HaNotIdle, message).cured_by(cure))
}

/// Returns a running member that would be fenced if it lost quorum.
fn with_watchdog<'g, 'a>(baseline: &'g Baseline<'a>) -> Option<&'g Member<'a>> {
    baseline.up().map(|(_, member)| member).find(|member| member.view.ha.may_reset())
}

fn stops(stages: &[Stage], host: &HostName) -> bool {
    stages.iter().filter_map(|stage| stage.actions.get(host)).flatten().any(Action::stops_for_good)
}

/// Dissolving a cluster never disarms HA, because no cluster is left to arm it again.
fn should_disarm(desired: &DesiredCluster) -> bool {
    match desired.rollout.high_availability {
        HighAvailability::Disarm => !desired.dissolves,
        HighAvailability::RequireIdle => false,
    }
}

fn can_disarm(Member { node, view }: &Member<'_>) -> Result<(), Obstacle> {
    let host = &node.host;
    let mut cure = None;
    let cause = if !view.can_disarm {
        format!(
            "{host} needs pve-ha-manager {DISARM_SINCE} or newer for that; upgrade it, or \
             {STOP_BY_HAND}"
        )
    } else if view.ha == HaState::Unknown {
        format!(
            "the agent on {host} cannot read the HA status files; check `ha-manager status` there"
        )
    } else if let Some(obstacle) = view.fitness.disarm_obstacle {
        cure = Cure::of_ha(obstacle, host);
        format!("{}{STEP}", obstacle.before_command(host))
    } else {
        return Ok(());
    };
    let message = format!("high availability cannot be disarmed: {cause}");
    Err(Obstacle::new(Cause::HaCannotDisarm, message).cured_by(cure))
}
