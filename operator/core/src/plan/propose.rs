//! The planner's entry point: the next change with its report, or the reason why there is none.

use super::forecast::refuse_unreachable;
use super::merge_review;
use super::next::{Next, next_change, next_with_health_repairs, next_with_identity_check};
use super::pending::Motive;
use super::rehearsal;
use super::report::{Report, State};
use crate::change::{Plan, Proposed};
use crate::kinds::common::plan::baseline::{away_nodes, host_list};
use crate::kinds::common::plan::name_resolution::name_warnings;
use crate::kinds::common::plan::{baseline, corosync_build, preflight, quorum_options};
use crate::kinds::join::guest_import;
use crate::kinds::join::review::JoinReview;
use crate::kinds::reload::links::shared_nic;
use crate::kinds::{datacenter, qdevice};
use crate::reason::{Obstacle, Remark};
use crate::situation::Situation;
use crate::situation::desired::DesiredCluster;
use crate::situation::observed::ObservedCluster;

/// The planner's result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Proposal {
    /// The outcome, described for the administrator.
    pub report: Report,
    /// The next change. Only set with [`State::Proposing`].
    pub plan: Option<Plan<Proposed>>,
    /// Why there is no change. Only set with [`State::Blocked`].
    pub obstacle: Option<Obstacle>,
    /// The warnings and notes that end [`Report::waiting_for`].
    pub remarks: Vec<Remark>,
}

/// Plans the next change of a cluster.
pub fn propose(situation: Situation<'_>) -> Proposal {
    let target = situation.target();
    let next = next(situation.with_spec(&target));
    let next = next.and_then(|next| reachable(next, situation, &target));
    let next = rehearsal::review(next, situation);
    let obstacle = next.as_ref().err().cloned();
    let (mut report, plan) = report_next(next, &target, situation.observed);
    let remarks = remarks(&report, situation.with_spec(&target));
    report.waiting_for.extend(remarks.iter().map(|remark| remark.text.clone()));
    Proposal { report, plan, obstacle, remarks }
}

fn remarks(report: &Report, situation: Situation<'_>) -> Vec<Remark> {
    let Situation { desired, observed, setup, .. } = situation;
    let mut first = Vec::new();
    first.extend(baseline::remarks(situation));
    first.extend(away_nodes::remarks(desired, observed));
    first.extend(datacenter::plan::remarks(desired, observed));
    let mut last = Vec::new();
    last.extend(quorum_options::remark(observed));
    last.extend(corosync_build::remark(desired, observed));
    last.extend(preflight::remarks(desired, observed));
    last.extend(shared_nic::remarks(desired, observed));
    if report.state != State::Settled && !setup.sets_management() {
        last.extend(name_warnings(desired, observed));
    }
    let [first, last] = [first, last].map(|texts| texts.into_iter().map(Remark::warning));
    first.chain(qdevice::plan::remark(desired)).chain(last).collect()
}

/// The next change, if that restores quorum, votes or consistency. `None` if it only follows the spec.
pub(crate) fn planned_repair(situation: Situation<'_>) -> Option<Plan<Proposed>> {
    let next = next_change(situation.with_spec(&situation.target())).ok()??;
    (next.motive == Motive::Repair).then_some(next.plan)
}

fn next(situation: Situation<'_>) -> Result<Option<Next>, Obstacle> {
    let next = match situation.symptoms {
        Some(symptoms) => next_with_health_repairs(situation, symptoms)?,
        None => next_with_identity_check(situation)?,
    };
    if let Some(next) = &next {
        merge_review::review(&next.plan, situation)?;
    }
    Ok(next)
}

fn report_next(
    next: Result<Option<Next>, Obstacle>,
    desired: &DesiredCluster,
    observed: &ObservedCluster,
) -> (Report, Option<Plan<Proposed>>) {
    match next {
        Err(obstacle) => ((&obstacle).into(), None),
        Ok(None) => {
            let name = &desired.name;
            let present =
                desired.nodes.iter().filter(|node| !away_nodes::is_absent(node, observed));
            let sentence = if desired.dissolves {
                format!("the cluster {name} is dissolved on all hosts")
            } else {
                format!("{name} matches the spec on {}", host_list(present))
            };
            (Report { sentence, state: State::Settled, waiting_for: vec![] }, None)
        }
        Ok(Some(next)) if next.is_only_reported(desired) => {
            let sentence =
                format!("drift is only reported; the correction would be: {}", next.plan.summary);
            let waiting_for =
                vec!["`rollout.drift` to be Correct, or the edit to be reverted".to_owned()];
            (Report { sentence, state: State::Reported, waiting_for }, None)
        }
        Ok(Some(Next { plan, later, .. })) if desired.rollout.paused => {
            let sentence = format!("the rollout is paused; next change: {}", plan.summary);
            let waiting_for = [vec!["`rollout.paused` to end".to_owned()], later].concat();
            (Report { sentence, state: State::Waiting, waiting_for }, None)
        }
        Ok(Some(Next { plan, later, .. })) => {
            let sentence = match plan.stages.len() {
                1 => format!("{}, in one stage", plan.summary),
                several => format!("{}, in {several} stages", plan.summary),
            };
            let report = Report { sentence, state: State::Proposing, waiting_for: later };
            (report, Some(plan))
        }
    }
}

/// Returns the next change, unless a change that must follow it is impossible. An unfinished import
/// stops no change, but the cluster does not match its spec until it has ended.
fn reachable(
    mut next: Option<Next>,
    situation: Situation<'_>,
    target: &DesiredCluster,
) -> Result<Option<Next>, Obstacle> {
    if let Some(next) = next.as_mut().filter(|next| !next.is_only_reported(target)) {
        JoinReview(situation).review(&mut next.plan, situation.observed)?;
        refuse_unreachable(situation, next)?;
    }
    match guest_import::unfinished(target, situation.observed) {
        Some(obstacle) if next.is_none() => Err(obstacle),
        Some(_) | None => Ok(next),
    }
}
