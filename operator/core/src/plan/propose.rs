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
use crate::reason::Obstacle;
use crate::situation::Situation;
use crate::situation::desired::DesiredCluster;
use crate::situation::observed::ObservedCluster;

/// The next change and the report on it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Planned {
    /// The outcome, described for the administrator.
    pub report: Report,
    /// The next change. Only set with [`State::Proposing`].
    pub plan: Option<Plan<Proposed>>,
}

/// The planner's result.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Proposal {
    /// The next change and the report on it.
    pub planned: Planned,
    /// Why there is no change. Only set with [`State::Blocked`].
    pub obstacle: Option<Obstacle>,
}

/// Plans the next change of a cluster.
#[must_use]
pub fn propose(situation: Situation<'_>) -> Proposal {
    let target = situation.target();
    let next = next(situation.with_spec(&target));
    let next = next.and_then(|next| reachable(next, situation, &target));
    let next = rehearsal::review(next, situation);
    let obstacle = next.as_ref().err().cloned();
    let mut planned = report_next(next, &target, situation.observed);
    add_remarks(&mut planned, situation.with_spec(&target));
    Proposal { planned, obstacle }
}

fn add_remarks(Planned { report, plan }: &mut Planned, situation: Situation<'_>) {
    let Situation { desired, observed, setup, .. } = situation;
    let remarks = &mut report.waiting_for;
    remarks.extend(baseline::remarks(situation));
    remarks.extend(away_nodes::remarks(desired, observed));
    remarks.extend(datacenter::plan::remarks(desired, observed));
    remarks.extend(qdevice::plan::remarks(desired));
    remarks.extend(quorum_options::remark(observed));
    remarks.extend(corosync_build::remark(desired, observed, plan.is_some()));
    remarks.extend(preflight::remarks(desired, observed));
    remarks.extend(shared_nic::remarks(desired, observed));
    if report.state != State::Settled && !setup.sets_management() {
        remarks.extend(name_warnings(desired, observed));
    }
}

/// The summary of the next change, if that restores quorum, votes or consistency. `None` if it only
/// follows the spec.
pub(crate) fn repair_summary(situation: Situation<'_>) -> Option<String> {
    let next = next_change(situation.with_spec(&situation.target())).ok()??;
    (next.motive == Motive::Repair).then_some(next.plan.summary)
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
) -> Planned {
    match next {
        Err(obstacle) => Planned { report: (&obstacle).into(), plan: None },
        Ok(None) => {
            let name = &desired.name;
            let present =
                desired.nodes.iter().filter(|node| !away_nodes::is_absent(node, observed));
            let sentence = if desired.dissolves {
                format!("the cluster {name} is dissolved on all hosts")
            } else {
                format!("{name} matches the spec on {}", host_list(present))
            };
            Planned {
                report: Report { sentence, state: State::Settled, waiting_for: vec![] },
                plan: None,
            }
        }
        Ok(Some(next)) if next.is_only_reported(desired) => {
            let sentence =
                format!("drift is only reported; the correction would be: {}", next.plan.summary);
            let waiting_for =
                vec!["`rollout.drift` to be Correct, or the edit to be reverted".to_owned()];
            Planned { report: Report { sentence, state: State::Reported, waiting_for }, plan: None }
        }
        Ok(Some(Next { plan, later, .. })) if desired.rollout.paused => {
            let sentence = format!("the rollout is paused; next change: {}", plan.summary);
            let waiting_for = [vec!["`rollout.paused` to end".to_owned()], later].concat();
            Planned { report: Report { sentence, state: State::Waiting, waiting_for }, plan: None }
        }
        Ok(Some(Next { plan, later, .. })) => {
            let sentence = match plan.stages.len() {
                1 => format!("{}, in one stage", plan.summary),
                several => format!("{}, in {several} stages", plan.summary),
            };
            let report = Report { sentence, state: State::Proposing, waiting_for: later };
            Planned { report, plan: Some(plan) }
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
