//! The guard on the restore of lost writes.

use crate::change::{RepairAction, Risk};
use crate::kinds::common::guard::input::GuardInput;
use crate::kinds::common::guard::repairs::{first_fault, parts};
use crate::pve::history::loss::Conflict;
use crate::reason::refusal::Refusal;

/// Prevents a restore into a database that will be dropped too, of an outdated version, and over a
/// version that the administrator has not given up.
pub(crate) fn check_restored_files(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let (_, parts) = parts(case, Risk::Live)?;
    let [part] = parts.as_slice() else { return Err(Refusal::WrongGroup { stage: 1 }) };
    let RepairAction::RestoreFiles { restore, overwrite, dismiss } = part.action else {
        return Err(part.misplaced());
    };
    let health = &part.view.health;
    let Some(chosen) = case.situation.symptoms else {
        return Err(part.misplaced());
    };
    let is_lost_guest = |id: &String, conflict: Option<Conflict>| {
        let mut reported = health.lost_writes.iter();
        reported.any(|it| it.id == *id && it.item.guest().is_some() && it.conflict == conflict)
    };
    let is_requested = |id: &String| {
        chosen.restore_guests.contains(id) && health.restorable_guests.contains_key(id)
    };
    let are_lost = restore.iter().all(|id| is_lost_guest(id, None) || is_requested(id))
        && overwrite.iter().all(|id| is_lost_guest(id, Some(Conflict::BothChanged)));
    let mut restored = health.lost_writes.iter().filter(|write| restore.contains(&write.id));
    let is_outdated = restored.any(|write| case.situation.has_later_loss(write));
    let are_chosen =
        overwrite.is_subset(&chosen.keep_lost) && dismiss.is_subset(&chosen.keep_current);
    first_fault(
        part.host,
        &[
            (!part.view.has_the_clusters_files(), "does not write to the cluster's /etc/pve"),
            (!are_lost, "does not report that lost write of a guest"),
            (is_outdated, "has an older version of a guest than another node"),
            (!are_chosen, "has a conflict that the spec does not decide"),
        ],
    )
}
