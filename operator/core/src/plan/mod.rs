//! The planner: compares the desired state with the observed state and plans the next safe change.
//!
//! It always returns a report, the same input gives the same bytes, and a cluster that matches its
//! spec gets no plan. The planner makes every choice and assigns every number, so the code that
//! executes a plan decides nothing. Safety is checked separately by [`crate::guard`], which does
//! not trust the planner.
//!
//! One plan changes one thing. The remaining work is listed in [`Report::waiting_for`]. Removals
//! come first, because nothing else can be planned for a node that is not in the spec. Then follow
//! links, totem options, logging options, obsolete keys, the authkey, one join, votes, the QDevice,
//! datacenter.cfg, rolling restarts and full restarts. Changes that may need approval come last.
//!
//! A plan is only proposed if the changes after it can be planned too.
//!
//! Where to read next:
//! - the choice: `next` (repairs first), `pending` (the order above), `forecast` (plans all
//!   remaining changes), `projection` (the state after a plan);
//! - the planners: `crate::kinds`, and what they share in `crate::kinds::common::plan`.

pub mod adopt;
mod differing_keys;
pub mod drift;
mod forecast;
pub(crate) mod manual_edits;
mod merge_review;
mod next;
mod pending;
mod projection;

#[cfg(test)]
pub(crate) mod tests;

pub use crate::kinds::common::plan::managed_keys::{ManagedKeys, is_managed};
pub use crate::kinds::common::plan::name_resolution::name_warnings;
pub use crate::reason::obstacle::{Blocker, Cause, Class, Report, State};
pub use crate::situation::symptoms::Symptoms;
pub use differing_keys::wishes;
pub use forecast::{Forecast, forecast, forecast_with_catalogs};

use crate::change::{Plan, Proposed};
use crate::kinds::common::plan::baseline::{away_nodes, host_list};
use crate::kinds::common::plan::preflight;
use crate::kinds::common::plan::{baseline, corosync_build, quorum_options};
use crate::kinds::datacenter;
use crate::kinds::join::guest_import;
use crate::kinds::join::review::JoinReview;
use crate::kinds::qdevice;
use crate::kinds::reload::links::shared_nic;
use crate::reason::obstacle::Obstacle;
use crate::situation::catalog::Catalogs;
use crate::situation::desired::DesiredCluster;
use crate::situation::host_setup::HostSetup;
use crate::situation::observed::ObservedCluster;
use crate::situation::removed_nodes::in_effect;
use next::{Next, decide, decide_with_repairs};

#[allow(deprecated, reason = "keeps the paths of the first release")]
#[doc(hidden)]
pub use crate::compat::Wishes;

/// The planner's result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Planned {
    /// The outcome, described for the administrator.
    pub report: Report,
    /// The next change. Only set with [`State::Proposing`].
    pub plan: Option<Plan<Proposed>>,
}

/// The planner's result, with the exact reason that its released type has no room for.
#[derive(Debug)]
pub(crate) struct Explained {
    pub planned: Planned,
    /// Only set with [`State::Blocked`], if the blocker only stands for this cause.
    pub cause: Option<Cause>,
}

/// Plans the next change of a cluster, without the hosts' catalogs.
#[must_use]
pub fn plan(desired: &DesiredCluster, observed: &ObservedCluster) -> Planned {
    plan_with(desired, observed, &Catalogs::new(), &HostSetup::default(), None).planned
}

/// Plans the next change of a cluster. The catalogs show what a joining host would lose. With
/// symptoms, it also plans their repairs.
pub(crate) fn plan_with(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    catalogs: &Catalogs,
    setup: &HostSetup,
    symptoms: Option<&Symptoms>,
) -> Explained {
    let desired = &*in_effect(desired, observed);
    let joins = JoinReview { desired, present: observed, catalogs };
    let next = next(joins, setup, symptoms).and_then(|next| reachable(next, joins, setup));
    let cause = next.as_ref().err().and_then(|obstacle| obstacle.cause);
    let mut planned = report_next(next, desired, observed);
    planned.report.waiting_for.extend(baseline::remarks(desired, observed));
    planned.report.waiting_for.extend(away_nodes::remarks(desired, observed));
    planned.report.waiting_for.extend(datacenter::plan::remarks(desired, observed));
    planned.report.waiting_for.extend(qdevice::plan::remarks(desired));
    planned.report.waiting_for.extend(quorum_options::remark(observed));
    let has_plan = planned.plan.is_some();
    planned.report.waiting_for.extend(corosync_build::remark(desired, observed, has_plan));
    planned.report.waiting_for.extend(preflight::remarks(desired, observed));
    planned.report.waiting_for.extend(shared_nic::remarks(desired, observed));
    if planned.report.state != State::Settled && !setup.sets_management() {
        planned.report.waiting_for.extend(name_warnings(desired, observed));
    }
    Explained { planned, cause }
}

/// The summary of the next change, if that restores quorum, votes or consistency. `None` if it only
/// follows the spec.
#[doc(hidden)]
#[must_use]
pub fn next_repair(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    setup: &HostSetup,
) -> Option<String> {
    let next = decide(&in_effect(desired, observed), observed, setup).ok()??;
    (next.motive == pending::Motive::Repair).then_some(next.plan.summary)
}

fn next(
    joins: JoinReview<'_>,
    setup: &HostSetup,
    symptoms: Option<&Symptoms>,
) -> Result<Option<Next>, Obstacle> {
    let JoinReview { desired, present: observed, catalogs } = joins;
    let Some(symptoms) = symptoms else { return decide(desired, observed, setup) };
    let next = decide_with_repairs(desired, observed, setup, symptoms)?;
    next.iter().try_for_each(|it| merge_review::review(&it.plan, observed, symptoms, catalogs))?;
    Ok(next)
}

fn report_next(
    next: Result<Option<Next>, Obstacle>,
    desired: &DesiredCluster,
    observed: &ObservedCluster,
) -> Planned {
    match next {
        Err(obstacle) => Planned { report: obstacle.into(), plan: None },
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
    joins: JoinReview<'_>,
    setup: &HostSetup,
) -> Result<Option<Next>, Obstacle> {
    let JoinReview { desired, present: observed, .. } = joins;
    if let Some(next) = next.as_mut().filter(|next| !next.is_only_reported(desired)) {
        joins.review(&mut next.plan, observed)?;
        forecast::refuse_unreachable(joins, setup, next)?;
    }
    match guest_import::unfinished(desired, observed) {
        Some(obstacle) if next.is_none() => Err(obstacle),
        Some(_) | None => Ok(next),
    }
}
