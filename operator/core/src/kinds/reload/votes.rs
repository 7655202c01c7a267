//! Changes the votes of members, one vote per stage.

use crate::change::{Plan, Proposed};
use crate::conf::quorum::{Votes, expected};
use crate::ids::NodeId;
use crate::kinds::common::plan::baseline::Baseline;
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::kinds::common::plan::context::PlanContext;
use crate::kinds::common::plan::quorum_options;
use crate::kinds::common::plan::vote_steps::{Step, step};
use crate::kinds::qdevice;
use crate::reason::Cause;
use crate::reason::Obstacle;
use crate::situation::observed::ObservedCluster;

/// Limits the stages of one plan, because all its configurations must fit into one object.
const MOST_STAGES: usize = 8;

/// Returns the desired votes of the members that differ from the spec.
///
/// The votes of a single node are never lowered, as it has the majority with any number. corosync
/// lowers a node's votes before the expected votes, so it would briefly have one vote of two (seen
/// with 3.1.7).
pub fn goal(baseline: &Baseline<'_>) -> Result<Votes, Obstacle> {
    let now = baseline.config.node_votes();
    let mut then = now.clone();
    then.extend(baseline.members().filter_map(|(id, member)| Some((*id, member.node.votes?))));
    if then != now && expected(&then) == 0 {
        return Obstacle::stop(
            Cause::NoVotes,
            "the spec leaves no node with a vote; give at least one node a vote",
        );
    }
    let alone = now.len() == 1;
    then.retain(|id, votes| now.get(id).is_none_or(|now| now < votes || now > votes && !alone));
    Ok(then)
}

/// Returns the normal votes of members that kept temporary votes from an interrupted change. With
/// an extra vote, the failure of that one node could cost quorum. Members whose votes the spec sets
/// are skipped.
pub fn without_temporary_votes(observed: &ObservedCluster, baseline: &Baseline<'_>) -> Votes {
    let now = baseline.config.node_votes();
    let rest = |(id, lent): (&NodeId, &u32)| {
        baseline.member(*id).filter(|member| member.node.votes.is_none())?;
        let votes = now.get(id)?.checked_sub(*lent).filter(|left| *left > 0)?;
        Some((*id, votes))
    };
    if now.len() == 1 { Votes::new() } else { observed.lent.iter().filter_map(rest).collect() }
}

/// Plans the change. Votes are raised before any are lowered, so the total is never zero.
pub fn plan(context: PlanContext<'_>, goal: &Votes) -> Result<Plan<Proposed>, Obstacle> {
    quorum_options::refuse(context)?;
    let mut builder = PlanBuilder::new(context)?;
    qdevice::plan::suspend(&mut builder)?;
    for (up, direction) in [(true, Step::Raise), (false, Step::Lower)] {
        for (id, target) in goal {
            while builder.stages() < MOST_STAGES {
                let now = builder.config().node_votes().get(id).copied().unwrap_or(0);
                if now == *target || (now < *target) != up {
                    break;
                }
                step(&mut builder, Some(*id), direction)?;
            }
        }
    }
    qdevice::plan::restore(&mut builder)?;
    let names = goal.keys().filter_map(|id| context.baseline.member(*id));
    let names: Vec<_> = names.map(|member| member.node.host.to_string()).collect();
    Ok(builder.finish(format!("Change the votes of {}", names.join(", "))))
}
