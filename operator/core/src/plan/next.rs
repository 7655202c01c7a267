//! Chooses the next change of a cluster, without looking at the changes after it.

use super::pending;
use super::pending::Motive;
use crate::change::{Plan, Proposed, Stage};
use crate::health::Code;
use crate::kinds::common::plan::baseline::{MemberState, StartingState, away_nodes};
use crate::kinds::common::plan::context::PlanContext;
use crate::kinds::common::plan::{baseline, preflight, transport};
use crate::kinds::reload::mtu;
use crate::kinds::{
    address, authkey, detach, form, ha, join, pmxcfs, qdevice, recover, refresh, rejoin, remove,
    rename, rescue, restore_config, restore_guests, reunite, trust,
};
use crate::reason::{Cause, Field, Obstacle, STEP};
use crate::situation::Situation;
use crate::situation::desired::{DesiredCluster, Drift};
use crate::situation::observed::ObservedCluster;
use crate::situation::renames::OpenRename;
use crate::situation::symptoms::Symptoms;

/// A plan and the summaries of the changes after it.
pub(super) struct Next {
    pub plan: Plan<Proposed>,
    pub later: Vec<String>,
    pub motive: Motive,
    /// The plan only reverts an out-of-band edit. For ordinary changes this is only computed with
    /// `rollout.drift: Report`.
    reverts_drift: bool,
}

/// The next change, `None` if the cluster matches the spec, or what stops the change.
type Choice = Result<Option<Next>, Obstacle>;

impl Next {
    const fn new(plan: Plan<Proposed>, motive: Motive) -> Self {
        Self { plan, later: Vec::new(), motive, reverts_drift: false }
    }

    const fn repair(plan: Plan<Proposed>) -> Self {
        Self::new(plan, Motive::Repair)
    }

    fn drift_repair(plan: Plan<Proposed>) -> Self {
        Self { reverts_drift: true, ..Self::repair(plan) }
    }

    const fn for_spec(plan: Plan<Proposed>) -> Self {
        Self::new(plan, Motive::Spec)
    }

    fn followed_by(mut self, later: Vec<String>) -> Self {
        self.later.extend(later);
        self
    }

    /// Whether the plan only reverts drift, and the spec asks to report drift instead.
    pub fn is_only_reported(&self, desired: &DesiredCluster) -> bool {
        self.reverts_drift && desired.rollout.drift == Drift::Report
    }
}

/// Chooses from the spec and the hosts' reports alone, without the health checks.
pub(super) fn next_change(situation: Situation<'_>) -> Choice {
    let next = match baseline_repair(situation)? {
        Some(repair) => Some(repair),
        None => change_from_baseline(situation)?,
    };
    refuse_unable_hosts(next, situation.observed)
}

/// Like [`next_change`]. A member that was reinstalled first has its new identity approved.
pub(super) fn next_with_identity_check(situation: Situation<'_>) -> Choice {
    let Some(mut next) = next_change(situation)? else { return Ok(None) };
    join::reinstall::confirm_identity(&mut next.plan, situation.desired, situation.observed);
    Ok(Some(next))
}

/// Like [`next_with_identity_check`], with the repairs that the health checks lead to.
pub(super) fn next_with_health_repairs(situation: Situation<'_>, symptoms: &Symptoms) -> Choice {
    let ordinary = next_with_identity_check(situation);
    let next = match health_repair(situation, symptoms, &ordinary)? {
        Some(plan) => Some(Next::repair(plan)),
        None => ordinary?,
    };
    refuse_unable_hosts(next, situation.observed)
}

/// Plans the repair that takes the place of the ordinary change. Those that every other change needs
/// come first.
fn health_repair(
    situation: Situation<'_>,
    symptoms: &Symptoms,
    ordinary: &Choice,
) -> Result<Option<Plan<Proposed>>, Obstacle> {
    let planned = ordinary.as_ref().ok().and_then(Option::as_ref);
    let is_repair = planned.is_some_and(|next| next.motive == Motive::Repair);
    let is_rescue = planned.is_some_and(|next| next.plan.stages.iter().any(Stage::rescues));
    let is_stuck = ordinary.is_err() && !symptoms.problems.is_empty();
    let lacks_address = symptoms.problems.iter().any(|it| it.code == Code::AddressMissing);

    // A rescue restarts a stuck pmxcfs itself.
    if !is_rescue && let Some(plan) = pmxcfs::plan::plan(situation, symptoms) {
        return Ok(Some(plan));
    }
    if is_stuck && let Some(plan) = detach::plan::plan(situation)? {
        return Ok(Some(plan));
    }
    if is_stuck && let Some(plan) = reunite::plan::plan(situation, symptoms)? {
        return Ok(Some(plan));
    }
    // One restart replaces a temporary link and the changes after it, if there is no quorum to lose.
    let prefers_restart = is_rescue && lacks_address;
    if prefers_restart && let Ok(Some(plan)) = reunite::plan::plan(situation, symptoms) {
        return Ok(Some(plan));
    }
    // A lost guest is more urgent than a change that only follows the spec.
    if !is_repair && let Some(plan) = restore_guests::plan::plan(situation, symptoms) {
        return Ok(Some(plan));
    }
    // Keys, certificates and a deleted log come last, so that their approval delays nothing.
    if planned.is_some() {
        return Ok(None);
    }
    let of_trust = trust::plan::plan(situation, symptoms);
    Ok(of_trust.or_else(|| pmxcfs::plan::renew_log(situation, symptoms)))
}

/// Plans a repair after which there is a consistent baseline again. A member that is locked out
/// comes first, and then failing links, because restoring /etc/pve needs all members.
fn baseline_repair(situation: Situation<'_>) -> Choice {
    // With `Report`, the baseline names the missing member, and the cluster counts as stalled.
    let corrects_drift = situation.desired.rollout.drift == Drift::Correct;
    if corrects_drift && let Some(plan) = rejoin::plan::plan(situation) {
        return Ok(Some(Next::drift_repair(plan)));
    }
    if let Some(plan) = rescue::plan::plan(situation)? {
        return Ok(Some(Next::repair(plan)));
    }
    Ok(restore_config::plan::plan(situation)?.map(Next::drift_repair))
}

fn change_from_baseline(situation: Situation<'_>) -> Choice {
    let Situation { desired, observed, .. } = situation;
    let leaving = situation.leaving();
    match baseline::establish(situation, &leaving)? {
        StartingState::Empty(_) if desired.dissolves => Ok(None),
        StartingState::Empty(nodes) => {
            refuse_rename_without_cluster(situation)?;
            let (plan, later) = form::plan::plan(desired, observed, &nodes)?;
            mtu::refuse_too_large(None, &plan, observed)?;
            Ok(Some(Next::for_spec(plan).followed_by(later)))
        }
        StartingState::Cluster(baseline) => {
            let context = PlanContext { situation, baseline: &baseline };
            authkey::plan::refuse_differing(context)?;
            let Some(next) = change_of_cluster(context)? else { return Ok(None) };
            preflight::refuse_mixed(&baseline, &next.plan)?;
            if next.motive != Motive::Repair {
                mtu::refuse_too_large(Some(&baseline.config), &next.plan, observed)?;
            }
            Ok(Some(next))
        }
    }
}

/// Plans the next change of an existing cluster. Lost quorum and missing votes are repaired first.
fn change_of_cluster(context: PlanContext<'_>) -> Choice {
    let baseline = context.baseline;
    if baseline.needs_recovery() {
        let plan = recover::plan::plan(context)?;
        return Ok(Some(Next::repair(plan).followed_by(recover::plan::later())));
    }
    if let Some(plan) = qdevice::plan::start_for_quorum(context)? {
        return Ok(Some(Next::repair(plan)));
    }
    if transport::is_old(baseline) {
        let Some(next) = first_pending_change(context)? else { return Ok(None) };
        return with_ha_stages(next.followed_by(remove::plan::later(baseline, None)), context);
    }
    if !baseline.drifted.is_empty() && !baseline.has(MemberState::NotStarted) {
        return Ok(Some(Next::drift_repair(refresh::plan::plan(context)?)));
    }
    change_with_quorum(context)
}

/// Removals and an interrupted join come before the other differences from the spec.
fn change_with_quorum(context: PlanContext<'_>) -> Choice {
    let PlanContext { situation: Situation { desired, .. }, baseline } = context;
    let removals = || remove::plan::later(baseline, None);
    if desired.dissolves
        && let Some(gone) = baseline.gone.first()
    {
        let plan = remove::plan::finish_removal(context, *gone)?;
        return Ok(Some(Next::for_spec(plan).followed_by(removals())));
    }
    if remove::plan::is_due(baseline) {
        return next_removal(context);
    }
    if let Some((id, joiner)) = baseline.not_started() {
        let plan = join::plan::resume(context, id, joiner)?;
        return with_ha_stages(Next::repair(plan).followed_by(removals()), context);
    }
    let Some(next) = change_of_healthy_cluster(context)? else { return Ok(None) };
    with_ha_stages(next, context)
}

fn next_removal(context: PlanContext<'_>) -> Choice {
    let baseline = context.baseline;
    away_nodes::refuse(baseline, "Remove a member")?;
    let leaver = remove::plan::next(baseline).map(|(id, _)| id);
    let motive = match leaver.and_then(|id| baseline.state(id)) {
        Some(MemberState::Dead) => Motive::Repair,
        Some(MemberState::Stopped) => Motive::ResumedRemoval,
        _still_running => Motive::Spec,
    };
    let Some(plan) = remove::plan::plan(context)? else { return Ok(None) };
    Ok(Some(Next::new(plan, motive).followed_by(remove::plan::later(baseline, leaver))))
}

fn with_ha_stages(next: Next, context: PlanContext<'_>) -> Choice {
    let plan = ha::plan::with_ha_stages(next.plan, context.situation.desired, context.baseline)?;
    Ok(Some(Next { plan, ..next }))
}

/// Plans the next change of a healthy cluster, with the edits of its hosts. A join or a link may need a
/// name or an address. A member is renamed last, so that all other changes know it by one name.
fn change_of_healthy_cluster(context: PlanContext<'_>) -> Choice {
    if let Some(plan) = rename::plan::plan(context, false)? {
        return Ok(Some(Next::for_spec(plan)));
    }
    if let Some(plan) = address::plan::add(context)? {
        return Ok(Some(Next::for_spec(plan)));
    }
    if let Some(next) = first_pending_change(context)? {
        return Ok(Some(next));
    }
    if let Some(plan) = address::plan::finish(context)? {
        return Ok(Some(Next::for_spec(plan)));
    }
    Ok(rename::plan::plan(context, true)?.map(Next::for_spec))
}

/// Plans the next change of corosync or /etc/pve.
fn first_pending_change(context: PlanContext<'_>) -> Choice {
    let PlanContext { situation: Situation { desired, .. }, baseline } = context;
    let mut pending = pending::transport_first(pending::all(context)?, baseline)?.into_iter();
    let Some(first) = pending.next() else { return Ok(None) };
    if first.needs_all_members() {
        away_nodes::refuse(baseline, &first.summary().unwrap_or_default())?;
    }
    // Detecting drift parses configurations, so skip it unless the mode is `Report`.
    let reverts_drift = desired.rollout.drift == Drift::Report && first.only_reverts_drift(context);
    let motive = first.motive(context);
    let (plan, rest) = first.plan(context)?;
    let later = rest.into_iter().chain(pending.filter_map(|pending| pending.summary())).collect();
    Ok(Some(Next { plan, later, motive, reverts_drift }))
}

fn refuse_rename_without_cluster(situation: Situation<'_>) -> Result<(), Obstacle> {
    let Some(OpenRename { host, .. }) = situation.open_renames().next() else { return Ok(()) };
    let message = format!(
        "{host} can only be renamed once the cluster exists; create that without {host} first"
    );
    Obstacle::stop(Cause::RenameNeedsCluster, message)
}

/// Refuses a change in which one of its hosts cannot take part.
fn refuse_unable_hosts(next: Option<Next>, observed: &ObservedCluster) -> Choice {
    if let Some(next) = &next {
        refuse_paused(observed, &next.plan)?;
        preflight::refuse_old_agents(observed, &next.plan)?;
    }
    Ok(next)
}

/// Refuses a plan that involves a paused host. Its stage would time out and be rolled back.
fn refuse_paused(observed: &ObservedCluster, plan: &Plan<Proposed>) -> Result<(), Obstacle> {
    let mut paused = observed.hosts.iter().filter(|(_, view)| view.paused);
    let Some((host, _)) = paused.find(|(host, _)| plan.concerns(host)) else { return Ok(()) };
    let cure = Field::of_host(host, "paused").set(false);
    let message = format!("{host} is paused and cannot take part in the change; {STEP}");
    Err(Obstacle::new(Cause::HostPaused, message).cured_by([cure]))
}
