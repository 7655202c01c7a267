//! The planner: compares the desired state with the observed state and plans the next safe change.
//!
//! It always returns a report, the same input gives the same bytes, and a cluster that matches its
//! spec gets no plan. The planner makes every choice and assigns every number, so the code that
//! executes a plan decides nothing. Safety is checked separately by [`crate::guard`], which does
//! not trust the planner.
//!
//! One plan changes one thing. The remaining work is listed in [`Report::waiting_for`]. Removals
//! come first, because nothing else can be planned for a node that is not in the spec. Then follow
//! links, totem options, logging options, the authkey, one join, votes, the QDevice,
//! datacenter.cfg, rolling restarts and full restarts. Changes that may need approval come last.
//!
//! A plan is only proposed if the changes after it can be planned too.
//!
//! Where to read next:
//! - the whole spec: `forecast` (plans all remaining changes), `projection` (the state after a
//!   plan);
//! - the starting point: `baseline` (whether anything can be planned), `current_config` (which
//!   corosync.conf is active), `away_nodes` (members that are declared away);
//! - repairs: `recover` (quorum is lost), `refresh` (a host differs from /etc/pve);
//! - members: `create`, `join`, `preflight` (join requirements), `remove`;
//! - settings: `pending` (the order above), `links`, `migrate_link`, `totem`, `logging`, `authkey`,
//!   `votes`, `qdevice` (removed while members or votes change), `datacenter`, `rolling_restart`,
//!   `full_restart`, `transport` (switches to knet before anything else);
//! - stages: `builder` (version numbers), `ha` (disarms HA around stages that may stall the
//!   cluster).

mod baseline;
mod builder;
mod forecast;
mod ha;
mod links;
mod managed_keys;
mod members;
mod pending;
mod projection;
mod qdevice;
mod refresh;
mod report;
mod settings;

#[cfg(test)]
pub(crate) mod tests;

pub use forecast::{Forecast, forecast};
pub use managed_keys::{ManagedKeys, is_managed, wishes};
pub use members::name_resolution::name_warnings;
pub use report::{Blocker, Class, Report, State};

use crate::change::{Plan, Proposed};
use crate::desired::{DesiredCluster, DesiredNode, Drift};
use crate::observed::ObservedCluster;
use crate::removed_nodes::{in_effect, leaving};
use baseline::{Baseline, StartingState, away_nodes};
use forecast::Motive;
use links::shared_nic;
use members::{create, join, preflight, recover, remove};
use report::Obstacle;
use settings::{authkey, datacenter, transport};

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

/// Plans the next change of a cluster.
#[must_use]
pub fn plan(desired: &DesiredCluster, observed: &ObservedCluster) -> Planned {
    let desired = &*in_effect(desired, observed);
    let mut planned = next(desired, observed);
    planned.report.waiting_for.extend(baseline::remarks(desired, observed));
    planned.report.waiting_for.extend(away_nodes::remarks(desired, observed));
    planned.report.waiting_for.extend(datacenter::remarks(desired, observed));
    planned.report.waiting_for.extend(qdevice::remarks(desired));
    planned.report.waiting_for.extend(preflight::remarks(desired, observed));
    planned.report.waiting_for.extend(shared_nic::remarks(desired, observed));
    if planned.report.state != State::Settled {
        planned.report.waiting_for.extend(name_warnings(desired, observed));
    }
    planned
}

fn next(desired: &DesiredCluster, observed: &ObservedCluster) -> Planned {
    match decide(desired, observed).and_then(|next| reachable(next, desired, observed)) {
        Err(obstacle) => Planned { report: obstacle.into(), plan: None },
        Ok(None) => {
            let name = &desired.name;
            let present =
                desired.nodes.iter().filter(|node| !away_nodes::is_absent(node, observed));
            let sentence = if desired.dissolves {
                format!("the cluster {name} is dissolved on all hosts")
            } else {
                format!("{name} matches the spec on {}", hosts(present))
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

/// A plan and the summaries of the changes after it.
struct Next {
    plan: Plan<Proposed>,
    later: Vec<String>,
    /// The plan only reverts an out-of-band edit. For ordinary changes this is only computed with
    /// `rollout.drift: Report`.
    reverts_drift: bool,
    motive: Motive,
}

impl Next {
    /// Whether the plan only reverts drift, and the spec asks to report drift instead.
    fn is_only_reported(&self, desired: &DesiredCluster) -> bool {
        self.reverts_drift && desired.rollout.drift == Drift::Report
    }
}

/// Returns the next change, unless a change that must follow it is impossible.
fn reachable(
    next: Option<Next>,
    desired: &DesiredCluster,
    observed: &ObservedCluster,
) -> Result<Option<Next>, Obstacle> {
    if let Some(next) = next.as_ref().filter(|next| !next.is_only_reported(desired)) {
        forecast::refuse_unreachable(desired, observed, next)?;
    }
    Ok(next)
}

fn decide(desired: &DesiredCluster, observed: &ObservedCluster) -> Result<Option<Next>, Obstacle> {
    let leaving = leaving(desired, observed);
    let next = match baseline::establish(desired, &leaving, observed)? {
        StartingState::Empty(_) if desired.dissolves => None,
        StartingState::Empty(nodes) => {
            let plan = create::plan(desired, observed, &nodes)?;
            let later = desired.nodes.iter().skip(1).map(join::summary).collect();
            Some(Next { plan, later, reverts_drift: false, motive: Motive::Spec })
        }
        StartingState::Cluster(baseline) => {
            authkey::refuse_differing(desired, observed, &baseline)?;
            let next = of_cluster(desired, observed, &baseline)?;
            next.iter().try_for_each(|next| preflight::refuse_mixed(&baseline, &next.plan))?;
            next
        }
    };
    if let Some(next) = &next {
        refuse_paused(observed, &next.plan)?;
        preflight::refuse_old_agents(observed, &next.plan)?;
    }
    Ok(next)
}

/// Plans the next change of an existing cluster. Lost quorum and missing votes are repaired first.
fn of_cluster(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    baseline: &Baseline<'_>,
) -> Result<Option<Next>, Obstacle> {
    if baseline.is_lost {
        let plan = recover::plan(desired, observed, baseline)?;
        return Ok(Some(Next {
            plan,
            later: recover::later(),
            reverts_drift: false,
            motive: Motive::Repair,
        }));
    }
    if transport::is_old(baseline) {
        let next = change(desired, observed, baseline)?;
        let leave = remove::later(baseline, None);
        let next = next.map(|next| Next { later: [next.later, leave].concat(), ..next });
        return with_ha_stages(next, desired, baseline);
    }
    if !baseline.drifted.is_empty() && baseline.unstarted.is_none() {
        let plan = refresh::plan(desired, observed, baseline)?;
        return Ok(Some(Next {
            plan,
            later: Vec::new(),
            reverts_drift: true,
            motive: Motive::Repair,
        }));
    }
    if let Some(gone) = baseline.gone.first().filter(|_| desired.dissolves) {
        let plan = remove::finish_removal(desired, observed, baseline, *gone)?;
        return Ok(Some(Next {
            plan,
            later: remove::later(baseline, None),
            reverts_drift: false,
            motive: Motive::Spec,
        }));
    }
    if remove::is_due(baseline) {
        away_nodes::refuse(baseline, "Remove a member")?;
        let later = remove::later(baseline, remove::next(baseline));
        let plan = remove::plan(desired, observed, baseline)?;
        return Ok(plan.map(|plan| Next {
            plan,
            later,
            reverts_drift: false,
            motive: Motive::of_removal(baseline),
        }));
    }
    let next = match baseline.unstarted {
        Some((id, joiner)) => {
            away_nodes::refuse(baseline, &join::summary(joiner.node))?;
            let plan = join::resume(desired, observed, (baseline, id, joiner))?;
            Some(Next {
                plan,
                later: remove::later(baseline, None),
                reverts_drift: false,
                motive: Motive::Repair,
            })
        }
        None => change(desired, observed, baseline)?,
    };
    with_ha_stages(next, desired, baseline)
}

fn with_ha_stages(
    next: Option<Next>,
    desired: &DesiredCluster,
    baseline: &Baseline<'_>,
) -> Result<Option<Next>, Obstacle> {
    let with_ha_stages =
        |next: Next| Ok(Next { plan: ha::with_ha_stages(next.plan, desired, baseline)?, ..next });
    next.map(with_ha_stages).transpose()
}

/// Plans the next change of a healthy cluster.
fn change(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    baseline: &Baseline<'_>,
) -> Result<Option<Next>, Obstacle> {
    let mut pending =
        transport::first(pending::all(desired, observed, baseline)?, baseline)?.into_iter();
    let Some(first) = pending.next() else { return Ok(None) };
    if first.needs_all_members() {
        away_nodes::refuse(baseline, &first.summary().unwrap_or_default())?;
    }
    // Detecting drift parses configurations, so skip it unless the mode is `Report`.
    let reports = desired.rollout.drift == Drift::Report;
    let reverts_drift = reports && first.only_reverts_drift(desired, observed, &baseline.conf);
    let motive = first.motive(desired, baseline);
    let (plan, rest) = first.plan(desired, observed, baseline)?;
    let later = rest.into_iter().chain(pending.filter_map(|pending| pending.summary())).collect();
    Ok(Some(Next { plan, later, reverts_drift, motive }))
}

/// Refuses a plan that involves a paused host. Its stage would time out and be rolled back.
fn refuse_paused(observed: &ObservedCluster, plan: &Plan<Proposed>) -> Result<(), Obstacle> {
    let mut paused = observed.hosts.iter().filter(|(_, view)| view.paused);
    match paused.find(|(host, _)| plan.concerns(host)) {
        Some((host, _)) => Obstacle::stop(
            Blocker::HostPaused,
            format!(
                "{host} is paused and cannot take part in the change; set `spec.paused` of its \
                 PveHost to false"
            ),
        ),
        None => Ok(()),
    }
}

fn hosts<'a>(nodes: impl Iterator<Item = &'a DesiredNode>) -> String {
    nodes.map(|node| node.host.to_string()).collect::<Vec<_>>().join(", ")
}
