//! Plans all changes that a spec needs in advance, so that none starts if the spec cannot be
//! reached.
//!
//! The same planner and safety checks (guards) that will run later run now, on the cluster state
//! that [`super::projection`] predicts.

use super::next::{Next, next_change};
use super::pending::Motive;
use super::projection::Projection;
use super::report::Report;
use crate::change::{Action, Plan, Proposed, Stage};
use crate::guard::prove;
use crate::kinds::join::review::JoinReview;
use crate::reason::Cause;
use crate::reason::Obstacle;
use crate::reason::refusal::Refusal;
use crate::situation::Situation;

/// Bounds the loop. A cluster has at most 64 nodes, and each takes one change to leave or to join.
const MOST_CHANGES: usize = 256;

/// The changes that follow a plan until the cluster matches its spec.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Forecast {
    /// The later changes, in order. Each is planned again when its turn comes.
    pub changes: Vec<Plan<Proposed>>,
    /// Why the change after the last of these cannot be planned, or `None` if they reach the spec.
    pub blocked: Option<Report>,
}

/// Predicts the changes that follow these stages.
pub fn later_changes(situation: Situation<'_>, stages: &[Stage]) -> Forecast {
    let mut found = Found::default();
    let end = follow(situation, stages, &mut found);
    Forecast { changes: found.changes, blocked: end.as_ref().err().map(Report::from) }
}

/// What blocks one of the changes that follow these stages, and does not end by itself.
///
/// Armed HA counts only for a move or a rename, which should not rest halfway. Other work, such as
/// the removal of a dead node, is of use even if the change after it has to wait.
pub fn later_obstacle(situation: Situation<'_>, stages: &[Stage]) -> Option<Obstacle> {
    let mut found = Found::default();
    let end = follow(situation, stages, &mut found).err();
    let minds_ha = situation.intent().is_some();
    let lasts = |obstacle: &Obstacle| match obstacle.cause {
        Cause::HaCannotDisarm => minds_ha,
        cause => !cause.is_temporary(),
    };
    end.filter(lasts).or_else(|| found.armed_ha.filter(|_| minds_ha))
}

#[derive(Default)]
struct Found {
    changes: Vec<Plan<Proposed>>,
    /// The refusal of the first change that has to wait until HA is idle.
    armed_ha: Option<Obstacle>,
}

fn follow(present: Situation<'_>, stages: &[Stage], found: &mut Found) -> Result<(), Obstacle> {
    let mut projection = Projection::of(present);
    projection.apply(stages);
    for _ in 0..MOST_CHANGES {
        let projected = projection.situation();
        let target = projected.target();
        let Some(mut next) = next_change(projected.with_spec(&target))? else { break };
        if next.is_only_reported(&target) {
            break;
        }
        JoinReview(present).review(&mut next.plan, projected.observed)?;
        let refusal = prove(next.plan.clone(), projected).err();
        if let Some(refusal @ Refusal::HaActive { .. }) = &refusal {
            found.armed_ha.get_or_insert_with(|| Obstacle::from(refusal));
        }
        // The projection does not predict when a temporary fault ends, but it does predict the votes.
        let is_certain = |refusal: &Refusal| {
            !refusal.cause().is_temporary() || matches!(refusal, Refusal::NotQuorate { .. })
        };
        if let Some(refusal) = refusal.filter(is_certain) {
            let (why, cure) = refusal.template();
            let message = format!(
                "the spec also needs the change \"{}\", which the guard {} refuses: {why}",
                next.plan.summary,
                refusal.cause()
            );
            return Err(Obstacle::new(Cause::LaterChangeRefused, message).cured_by(cure));
        }
        projection.apply(&next.plan.stages);
        found.changes.push(next.plan);
    }
    Ok(())
}

/// Refuses a plan if the changes that have to follow it cannot be made.
///
/// A temporary obstacle, such as a disconnected agent, only blocks a plan that removes a member or
/// the QDevice. The cluster would stay smaller for as long as the obstacle lasts.
pub(super) fn refuse_unreachable(
    present: Situation<'_>,
    Next { plan, motive, .. }: &Next,
) -> Result<(), Obstacle> {
    let must_wait = match motive {
        Motive::Repair => return Ok(()),
        Motive::ResumedRemoval => false,
        Motive::Spec => removes_a_voter(&plan.stages),
    };
    match follow(present, &plan.stages, &mut Found::default()) {
        Err(obstacle) if must_wait || !obstacle.cause.is_temporary() => {
            let first = &plan.summary;
            Err(obstacle.and(&format!(
                "no change starts until the whole spec can be applied (the first would be: {first})"
            )))
        }
        Ok(()) | Err(_) => Ok(()),
    }
}

fn removes_a_voter(stages: &[Stage]) -> bool {
    let has = |action: &Action| stages.iter().any(|stage| stage.has_action(action));
    stages.iter().any(|stage| stage.removals().next().is_some())
        || has(&Action::StopDevice {}) && !has(&Action::StartDevice {})
}
