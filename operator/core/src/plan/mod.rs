//! The planner: compares the wanted with the observed state and plans the next safe change, in full.
//!
//! It is total, deterministic and idempotent: it always returns a report, the same input gives the same
//! bytes, and a cluster that is as wanted gives no plan. It makes every choice and assigns every number; the
//! code that carries out a plan chooses nothing. It proves nothing: that is the job of [`crate::guard`],
//! which does not trust the planner.
//!
//! One plan changes one thing. What else the spec wants is in [`Report::waiting_for`]. The order is: a member
//! that leaves (nothing else can be planned for a node that the spec does not name), links, keys of totem,
//! keys of logging, the authkey, one joining node, votes, the QDevice, lines of datacenter.cfg, what takes a
//! restart, what takes an outage. What may wait for approval comes last.
//!
//! A plan is only proposed if the changes after it can be planned too.
//!
//! Where to read next:
//! - the whole spec: `forecast` (plans it to the end), `projection` (the state after a plan);
//! - the starting point: `ground` (whether anything can be planned), `texts` (which text is in force), `away`
//!   (members that nobody waits for);
//! - repairs: `recover` (quorum is lost), `refresh` (a host differs from /etc/pve);
//! - members: `form`, `join`, `preflight` (what stands in a joiner's way), `remove`;
//! - settings: `due` (the order above), `links` and `moves`, `totem`, `logging`, `keys`, `votes`, `device`
//!   (it is taken out before members or votes change), `datacenter`, `restarts`, `outage`, `transport` (a
//!   cluster that is not on knet is moved there first);
//! - stages: `draft` (how they are numbered), `ha` (what surrounds stages that may stall the cluster).

mod addresses;
mod authkey;
mod away_nodes;
mod baseline;
mod builder;
mod create;
mod current_config;
mod datacenter;
mod forecast;
mod full_restart;
mod ha;
mod help;
mod join;
mod links;
mod logging;
mod managed_keys;
mod membership;
mod migrate_link;
mod name_resolution;
mod pending;
mod preflight;
mod projection;
mod qdevice;
mod recover;
mod refresh;
mod remove;
mod report;
mod rolling_restart;
mod shared_nic;
mod totem;
mod transport;
mod votes;

#[cfg(test)]
pub(crate) mod tests;

pub use forecast::{Forecast, forecast};
pub use managed_keys::{ManagedKeys, is_managed, wishes};
pub use name_resolution::name_warnings;
pub use report::{Blocker, Class, Report, State};

use crate::change::{Plan, Proposed};
use crate::desired::{DesiredCluster, DesiredNode, Drift};
use crate::observed::ObservedCluster;
use crate::removed_nodes::{in_effect, leaving};
use baseline::{Baseline, StartingState};
use forecast::Motive;
use report::Obstacle;

#[allow(deprecated)]
#[doc(hidden)]
pub use crate::compat::Wishes;

/// The planner's answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Planned {
    /// What it says, always.
    pub report: Report,
    /// What would be done next; only with [`State::Proposing`].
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
            let there = desired.nodes.iter().filter(|node| !away_nodes::is_absent(node, observed));
            let sentence = if desired.dissolves {
                format!("no host has anything of {name} any more")
            } else {
                format!("{name} is as the spec wants it on {}", hosts(there))
            };
            Planned {
                report: Report { sentence, state: State::Settled, waiting_for: vec![] },
                plan: None,
            }
        }
        Ok(Some(next)) if next.is_only_reported(desired) => {
            let sentence =
                format!("drift is only reported; what would put it back: {}", next.plan.summary);
            let waiting_for =
                vec!["`rollout.drift` to be Correct, or the edit to be undone".to_owned()];
            Planned { report: Report { sentence, state: State::Reported, waiting_for }, plan: None }
        }
        Ok(Some(Next { plan, later, .. })) if desired.rollout.paused => {
            let sentence = format!("the rollout is paused; next would be: {}", plan.summary);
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

/// A plan, and what comes after it.
struct Next {
    plan: Plan<Proposed>,
    later: Vec<String>,
    /// It does nothing but put back what somebody changed beside the operator. Of an ordinary change
    /// that is only found out where it matters, with `rollout.drift: Report`.
    puts_back: bool,
    motive: Motive,
}

impl Next {
    /// Whether the plan only reverts drift, and the spec asks to report drift instead.
    fn is_only_reported(&self, desired: &DesiredCluster) -> bool {
        self.puts_back && desired.rollout.drift == Drift::Report
    }
}

/// The next change, unless a change that has to follow it cannot be made.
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
    let next = match baseline::look(desired, &leaving, observed)? {
        StartingState::Empty(_) if desired.dissolves => None,
        StartingState::Empty(nodes) => {
            let plan = create::plan(desired, observed, &nodes)?;
            let later = desired.nodes.iter().skip(1).map(join::summary).collect();
            Some(Next { plan, later, puts_back: false, motive: Motive::Spec })
        }
        StartingState::Cluster(ground) => {
            authkey::refuse_differing(desired, observed, &ground)?;
            let next = of_cluster(desired, observed, &ground)?;
            next.iter().try_for_each(|next| preflight::refuse_mixed(&ground, &next.plan))?;
            next
        }
    };
    if let Some(next) = &next {
        refuse_paused(observed, &next.plan)?;
        preflight::refuse_old_agents(observed, &next.plan)?;
    }
    Ok(next)
}

/// The next change of a cluster. With quorum lost, or a vote missing, nothing else is begun.
fn of_cluster(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    ground: &Baseline<'_>,
) -> Result<Option<Next>, Obstacle> {
    if ground.is_lost {
        let plan = recover::plan(desired, observed, ground)?;
        return Ok(Some(Next {
            plan,
            later: recover::later(),
            puts_back: false,
            motive: Motive::Repair,
        }));
    }
    if transport::is_old(ground) {
        let next = change(desired, observed, ground)?;
        let leave = remove::later(ground, None);
        let next = next.map(|next| Next { later: [next.later, leave].concat(), ..next });
        return bracketed(next, desired, ground);
    }
    if !ground.strays.is_empty() && ground.unstarted.is_none() {
        let plan = refresh::plan(desired, observed, ground)?;
        return Ok(Some(Next { plan, later: Vec::new(), puts_back: true, motive: Motive::Repair }));
    }
    if let Some(gone) = ground.gone.first().filter(|_| desired.dissolves) {
        let plan = remove::put_away(desired, observed, ground, *gone)?;
        return Ok(Some(Next {
            plan,
            later: remove::later(ground, None),
            puts_back: false,
            motive: Motive::Spec,
        }));
    }
    if remove::is_due(ground) {
        away_nodes::refuse(ground, "a member leaves")?;
        let later = remove::later(ground, remove::next(ground));
        let plan = remove::plan(desired, observed, ground)?;
        return Ok(plan.map(|plan| Next {
            plan,
            later,
            puts_back: false,
            motive: Motive::of_removal(ground),
        }));
    }
    let next = match ground.unstarted {
        Some((id, joiner)) => {
            away_nodes::refuse(ground, &join::summary(joiner.node))?;
            let plan = join::resume(desired, observed, (ground, id, joiner))?;
            Some(Next {
                plan,
                later: remove::later(ground, None),
                puts_back: false,
                motive: Motive::Repair,
            })
        }
        None => change(desired, observed, ground)?,
    };
    bracketed(next, desired, ground)
}

fn bracketed(
    next: Option<Next>,
    desired: &DesiredCluster,
    ground: &Baseline<'_>,
) -> Result<Option<Next>, Obstacle> {
    let bracketed =
        |next: Next| Ok(Next { plan: ha::bracketed(next.plan, desired, ground)?, ..next });
    next.map(bracketed).transpose()
}

/// The next change of a sound cluster.
fn change(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    ground: &Baseline<'_>,
) -> Result<Option<Next>, Obstacle> {
    let mut due = transport::first(pending::all(desired, observed, ground)?, ground)?.into_iter();
    let Some(first) = due.next() else { return Ok(None) };
    if first.needs_everybody() {
        away_nodes::refuse(ground, &first.summary().unwrap_or_default())?;
    }
    // Texts are read for it, and only with `Report` does it matter.
    let reports = desired.rollout.drift == Drift::Report;
    let puts_back = reports && first.only_puts_back(desired, observed, &ground.conf);
    let motive = first.motive(desired, ground);
    let (plan, rest) = first.plan(desired, observed, ground)?;
    let later = rest.into_iter().chain(due.filter_map(|due| due.summary())).collect();
    Ok(Some(Next { plan, later, puts_back, motive }))
}

/// A paused host does nothing: a stage that needs it would time out and be undone.
fn refuse_paused(observed: &ObservedCluster, plan: &Plan<Proposed>) -> Result<(), Obstacle> {
    let mut paused = observed.hosts.iter().filter(|(_, view)| view.paused);
    match paused.find(|(host, _)| plan.concerns(host)) {
        Some((host, _)) => Obstacle::stop(
            Blocker::HostPaused,
            format!("{host} is paused and takes part in no change"),
        ),
        None => Ok(()),
    }
}

fn hosts<'a>(nodes: impl Iterator<Item = &'a DesiredNode>) -> String {
    nodes.map(|node| node.host.to_string()).collect::<Vec<_>>().join(", ")
}
