//! Chooses the next change of a cluster, without looking at the changes after it.

use super::pending;
use super::pending::Motive;
use crate::change::{Plan, Proposed, Stage};
use crate::health::Code;
use crate::kinds::common::plan::baseline::{MemberState, StartingState, away_nodes};
use crate::kinds::common::plan::context::PlanContext;
use crate::kinds::common::plan::{baseline, preflight, transport};
use crate::kinds::{
    address, authkey, detach, form, ha, join, pmxcfs, qdevice, recover, refresh, rejoin, remove,
    rename, rescue, restore_config, restore_guests, reunite, trust,
};
use crate::reason::blocker::Blocker;
use crate::reason::{Cause, Field, Obstacle};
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

impl Next {
    const fn new(plan: Plan<Proposed>, motive: Motive, later: Vec<String>) -> Self {
        Self { plan, later, motive, reverts_drift: false }
    }

    /// Whether the plan only reverts drift, and the spec asks to report drift instead.
    pub fn is_only_reported(&self, desired: &DesiredCluster) -> bool {
        self.reverts_drift && desired.rollout.drift == Drift::Report
    }
}

/// Returns the next change, or `None` if the cluster matches the spec.
pub(super) fn decide(situation: Situation<'_>) -> Result<Option<Next>, Obstacle> {
    let next = match repair(situation)? {
        Some(repair) => Some(repair),
        None => from_baseline(situation)?,
    };
    checked(next, situation.observed)
}

fn checked(next: Option<Next>, observed: &ObservedCluster) -> Result<Option<Next>, Obstacle> {
    if let Some(next) = &next {
        refuse_paused(observed, &next.plan)?;
        preflight::refuse_old_agents(observed, &next.plan)?;
    }
    Ok(next)
}

/// Like [`decide`]. A member that was reinstalled first has its new identity approved.
pub(super) fn decide_for_members(situation: Situation<'_>) -> Result<Option<Next>, Obstacle> {
    let mut next = decide(situation)?;
    // An agent from before the health checks cannot accept a new identity.
    let can_confirm =
        situation.symptoms.is_some() || situation.health.values().any(|it| it.checks_itself);
    if let Some(Next { plan, .. }) = next.as_mut().filter(|_| can_confirm) {
        join::reinstall::confirm_identity(plan, situation.desired, situation.observed);
    }
    Ok(next)
}

/// Like [`decide_for_members`], with the repairs that the health checks lead to. Those that every other change
/// needs come first. Keys and certificates come last, so that their approval delays nothing.
pub(super) fn decide_with_repairs(
    situation: Situation<'_>,
    symptoms: &Symptoms,
) -> Result<Option<Next>, Obstacle> {
    let observed = situation.observed;
    let proposed = |plan| checked(Some(Next::new(plan, Motive::Repair, Vec::new())), observed);
    let ordinary = decide_for_members(situation);
    // A rescue restarts a stuck pmxcfs itself.
    let rescues =
        matches!(&ordinary, Ok(Some(next)) if next.plan.stages.iter().any(Stage::rescues));
    if let Some(plan) = pmxcfs::plan::plan(situation, symptoms).filter(|_| !rescues) {
        return proposed(plan);
    }
    let is_stuck = ordinary.is_err() && !symptoms.problems.is_empty();
    if is_stuck && let Some(plan) = detach::plan::plan(situation)? {
        return proposed(plan);
    }
    // One restart replaces a temporary link and the changes after it, if there is no quorum to lose.
    let follows_addresses =
        rescues && symptoms.problems.iter().any(|it| it.code == Code::AddressMissing);
    if is_stuck || follows_addresses {
        match reunite::plan::plan(situation, symptoms) {
            Ok(Some(plan)) => return proposed(plan),
            Err(obstacle) if is_stuck => return Err(obstacle),
            Ok(None) | Err(_) => {}
        }
    }
    // A lost guest is more urgent than a change that only follows the spec.
    let has_repair = matches!(&ordinary, Ok(Some(next)) if next.motive == Motive::Repair);
    if let Some(plan) = restore_guests::plan::plan(situation, symptoms).filter(|_| !has_repair) {
        return proposed(plan);
    }
    match (ordinary, trust::plan::plan(situation, symptoms)) {
        (Ok(None) | Err(_), Some(plan)) => proposed(plan),
        (ordinary, _) => checked(ordinary?, observed),
    }
}

/// Plans a repair after which there is a consistent baseline again. A member that is locked out
/// comes first, and then failing links, because restoring /etc/pve needs all members.
fn repair(situation: Situation<'_>) -> Result<Option<Next>, Obstacle> {
    // With `Report`, the baseline names the missing member, and the cluster counts as stalled.
    let corrects = situation.desired.rollout.drift == Drift::Correct;
    let repair = |plan| Next::new(plan, Motive::Repair, Vec::new());
    let of_drift = |plan| Next { reverts_drift: true, ..repair(plan) };
    if let Some(plan) = corrects.then(|| rejoin::plan::plan(situation)).flatten() {
        return Ok(Some(of_drift(plan)));
    }
    if let Some(plan) = rescue::plan::plan(situation)? {
        return Ok(Some(repair(plan)));
    }
    Ok(restore_config::plan::plan(situation)?.map(of_drift))
}

fn from_baseline(situation: Situation<'_>) -> Result<Option<Next>, Obstacle> {
    let Situation { desired, observed, .. } = situation;
    let leaving = situation.leaving();
    let next = match baseline::establish(situation, &leaving)? {
        StartingState::Empty(_) if desired.dissolves => None,
        StartingState::Empty(nodes) => {
            if let Some(OpenRename { host, .. }) = situation.open_renames().next() {
                let message = format!(
                    "{host} can only be renamed once the cluster exists; create that without {host} first"
                );
                return Obstacle::stop(Cause::RenameNeedsCluster, message);
            }
            let (plan, later) = form::plan::plan(desired, observed, &nodes)?;
            Some(Next::new(plan, Motive::Spec, later))
        }
        StartingState::Cluster(baseline) => {
            let context = PlanContext { situation, baseline: &baseline };
            authkey::plan::refuse_differing(context)?;
            let next = of_cluster(context)?;
            next.iter().try_for_each(|next| preflight::refuse_mixed(&baseline, &next.plan))?;
            next
        }
    };
    Ok(next)
}

/// Plans the next change of an existing cluster. Lost quorum and missing votes are repaired first.
fn of_cluster(context: PlanContext<'_>) -> Result<Option<Next>, Obstacle> {
    let PlanContext { situation: Situation { desired, .. }, baseline } = context;
    let removals = || remove::plan::later(baseline, None);
    if baseline.needs_recovery() {
        return Ok(Some(Next::new(
            recover::plan::plan(context)?,
            Motive::Repair,
            recover::plan::later(),
        )));
    }
    if let Some(plan) = qdevice::plan::start_for_quorum(context)? {
        return Ok(Some(Next::new(plan, Motive::Repair, Vec::new())));
    }
    if transport::is_old(baseline) {
        let next = change(context)?;
        let next = next.map(|next| Next { later: [next.later, removals()].concat(), ..next });
        return with_ha_stages(next, context);
    }
    if !baseline.drifted.is_empty() && !baseline.has(MemberState::NotStarted) {
        let next = Next::new(refresh::plan::plan(context)?, Motive::Repair, Vec::new());
        return Ok(Some(Next { reverts_drift: true, ..next }));
    }
    if let Some(gone) = baseline.gone.first().filter(|_| desired.dissolves) {
        let plan = remove::plan::finish_removal(context, *gone)?;
        return Ok(Some(Next::new(plan, Motive::Spec, removals())));
    }
    if remove::plan::is_due(baseline) {
        return removal(context);
    }
    let next = match baseline.not_started() {
        Some((id, joiner)) => {
            Some(Next::new(join::plan::resume(context, id, joiner)?, Motive::Repair, removals()))
        }
        None => change_with_hosts(context)?,
    };
    with_ha_stages(next, context)
}

fn removal(context: PlanContext<'_>) -> Result<Option<Next>, Obstacle> {
    let baseline = context.baseline;
    away_nodes::refuse(baseline, "Remove a member")?;
    let leaver = remove::plan::next(baseline).map(|(id, _)| id);
    let motive = match leaver.and_then(|id| baseline.state(id)) {
        Some(MemberState::Dead) => Motive::Repair,
        Some(MemberState::Stopped) => Motive::ResumedRemoval,
        _still_running => Motive::Spec,
    };
    Ok(remove::plan::plan(context)?
        .map(|plan| Next::new(plan, motive, remove::plan::later(baseline, leaver))))
}

fn with_ha_stages(next: Option<Next>, context: PlanContext<'_>) -> Result<Option<Next>, Obstacle> {
    let extended = |next: Next| {
        let plan =
            ha::plan::with_ha_stages(next.plan, context.situation.desired, context.baseline)?;
        Ok(Next { plan, ..next })
    };
    next.map(extended).transpose()
}

/// Plans the next change of a healthy cluster, with the edits of its hosts. A join or a link may need a
/// name or an address. A member is renamed last, so that all other changes know it by one name.
fn change_with_hosts(context: PlanContext<'_>) -> Result<Option<Next>, Obstacle> {
    let of_hosts = |plan: Option<_>| plan.map(|plan| Next::new(plan, Motive::Spec, Vec::new()));
    let steps: [&dyn Fn() -> Result<Option<Next>, Obstacle>; 5] = [
        &|| rename::plan::plan(context, false).map(of_hosts),
        &|| address::plan::add(context).map(of_hosts),
        &|| change(context),
        &|| address::plan::finish(context).map(of_hosts),
        &|| rename::plan::plan(context, true).map(of_hosts),
    ];
    steps.into_iter().find_map(|step| step().transpose()).transpose()
}

/// Plans the next change of corosync or /etc/pve.
fn change(context: PlanContext<'_>) -> Result<Option<Next>, Obstacle> {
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

/// Refuses a plan that involves a paused host. Its stage would time out and be rolled back.
fn refuse_paused(observed: &ObservedCluster, plan: &Plan<Proposed>) -> Result<(), Obstacle> {
    let mut paused = observed.hosts.iter().filter(|(_, view)| view.paused);
    let Some((host, _)) = paused.find(|(host, _)| plan.concerns(host)) else { return Ok(()) };
    let cure = Field::of_host(host, "paused").set(false);
    let message = format!("{host} is paused and cannot take part in the change; {cure}");
    Err(Obstacle::new(Blocker::HostPaused, message).cured_by([cure]))
}
