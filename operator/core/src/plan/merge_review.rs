//! Stops a plan that would merge partitions which have both changed guests.

use crate::change::{Plan, Proposed, Stage};
use crate::reason::{Cause, Field, Means, Obstacle, STEP};
use crate::situation::Situation;
use crate::situation::merge_losses::MergeLoss;

/// Refuses the merge unless each host's `acceptedLosses` names the guests that it could lose.
pub(super) fn review(plan: &Plan<Proposed>, situation: Situation<'_>) -> Result<(), Obstacle> {
    if !plan.stages.iter().any(Stage::merges_partitions) {
        return Ok(());
    }
    let Some(MergeLoss { host, peer, guest }) = situation.merge_loss() else { return Ok(()) };
    let keep = Means::command(format!("repair --standalone {host}"));
    let accept = Field::of_host(host, "acceptedLosses").add(vec![format!("guest/{guest}")]);
    let message = format!(
        "{host} and {peer} have both changed /etc/pve since they lost contact, and only one side's \
         changes would stay: {peer} lacks the configuration of guest {guest} that {host} has; to keep \
         it, {STEP} and join that node again with its guests, or {STEP}"
    );
    Err(Obstacle::new(Cause::MergeLosesGuests, message).cured_by([keep, accept.into()]))
}
