//! The guard on plans that reconnect partitions.

use super::input::GuardInput;
use crate::reason::Cause;
use crate::reason::refusal::Refusal;

/// Prevents the loss of a guest's configuration when pmxcfs drops one partition's database.
pub(crate) fn check_no_guest_lost(case: &GuardInput<'_>) -> Result<(), Refusal> {
    if !case.steps.iter().any(|step| step.stage.merges_partitions()) {
        return Ok(());
    }
    let Some(loss) = case.situation.merge_loss() else { return Ok(()) };
    let why = "has a guest configuration that the merge of the partitions could lose";
    Err(Refusal::of_host(Cause::MergeLosesGuests, loss.host, why))
}
