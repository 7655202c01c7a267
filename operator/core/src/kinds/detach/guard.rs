//! The guard on nodes that become standalone without quorum.

use super::host::{ha_guests, moved_guest};
use crate::change::{RepairAction, Risk};
use crate::kinds::common::guard::input::GuardInput;
use crate::kinds::common::guard::repairs::{first_cause, parts};
use crate::reason::Cause;
use crate::reason::refusal::Refusal;

/// Prevents a quorate partition from losing a vote, and a guest from running on both sides.
pub(crate) fn check_detach(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let (parent, parts) = parts(case, Risk::Dissolution)?;
    let are_all = case.steps.len() == 1 && parts.len() == parent.config.nodes.len();
    parts.iter().try_for_each(|part| {
        let RepairAction::Detach { shared_storages, with_all } = part.action else {
            return Err(part.misplaced());
        };
        let host = part.host;
        let view = part.view;
        let is_asked = case.leaves(host) && case.separates(host).as_ref() == Some(shared_storages);
        if !is_asked || *with_all != are_all {
            return Err(part.misplaced());
        }
        first_cause(
            host,
            &[
                (view.quorate, Cause::RepairNotNeeded, "has quorum"),
                (view.inventory().is_none(), Cause::GuestsUnknown, "cannot list its guests"),
                (
                    !view.shared_storages.is_subset(shared_storages),
                    Cause::StorageShared,
                    "shares a storage with the others",
                ),
                (
                    !are_all && ha_guests(&view.references).next().is_some(),
                    Cause::GuestWouldRunTwice,
                    "has guests under HA",
                ),
                (
                    moved_guest(host, case.situation.observed).is_some(),
                    Cause::GuestWouldRunTwice,
                    "has a guest that another node has too",
                ),
                (view.ha.may_reset(), Cause::HaNotIdle, "runs an HA watchdog"),
            ],
        )
    })
}
