//! The losses and warnings that the summaries of a change's stages end with, however many they are.

use super::projection::Projection;
use crate::change::{Action, HostEdit, Plan, Proposed, Stage};
use crate::kinds::address::plan::lost_access;
use crate::kinds::join::review::JoinReview;
use crate::reason::Remark;
use crate::situation::Situation;
use crate::situation::observed::ObservedCluster;

/// The remarks on the next change, which has these stages.
pub fn remarks_on(stages: &[Stage], situation: Situation<'_>) -> Vec<Remark> {
    starting_from(situation.observed, stages, situation)
}

/// The remarks on each of the `changes` that follow these stages.
///
/// They depend on the changes before. For example, a storage may be restricted to some nodes, and a
/// host may be renamed before it joins.
pub fn later_remarks(
    present: Situation<'_>,
    stages: &[Stage],
    changes: &[Plan<Proposed>],
) -> Vec<Vec<Remark>> {
    let mut projection = Projection::of(present);
    projection.apply(stages);
    let mut remarks = Vec::new();
    for change in changes {
        remarks.push(starting_from(projection.situation().observed, &change.stages, present));
        projection.apply(&change.stages);
    }
    remarks
}

fn starting_from(
    observed: &ObservedCluster,
    stages: &[Stage],
    present: Situation<'_>,
) -> Vec<Remark> {
    let of_joins = JoinReview(present).remarks(stages, observed);
    let mut remarks: Vec<Remark> = of_joins.into_iter().flatten().collect();
    for (_, action) in stages.iter().flat_map(Stage::host_actions) {
        if let HostEdit::UseAddress { node, to, .. } = &action.edit {
            remarks.extend(lost_access(present, node, *to));
        }
    }
    for (host, actions) in stages.iter().flat_map(|stage| &stage.actions) {
        if actions.iter().any(|action| matches!(action, Action::Separate { .. })) {
            remarks.push(Remark::note(format!(
                "{host} keeps a copy of the cluster's users, API tokens, storage passwords and \
                 certificate authority"
            )));
        }
    }
    remarks.dedup();
    remarks
}
