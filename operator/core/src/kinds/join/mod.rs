//! Adds a node: list it, send it the authkey, start it, and import its guests (ADR 2 and 24).

pub(crate) mod guard;
pub(crate) mod guest_import;
pub mod host;
pub(crate) mod plan;
pub(crate) mod reinstall;
pub(crate) mod review;

use super::definition::{
    Approval, ArmedHa, Definition, Interrupts, Rollback, guards, is_corosync_problem,
};
use super::need::Need;
use crate::change::{Action, RepairAction, Risk, Stage};

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::Live,
    approval: Approval::ByAction(need_of_action),
    interrupts: Interrupts::Nothing,
    ha: ArmedHa::MustBeDisarmed,
    repairs: is_corosync_problem,
    guards: guards![guard::check_guest_import],
    waives: &[],
    rollback: Rollback { check: guard::check_rollback, must_stay: host::must_stay },
};

fn need_of_action(_: &Stage, action: &Action) -> Option<Need> {
    match action {
        // The host's own report is the only evidence that it replaces the member.
        Action::Repair(RepairAction::TrustMachine { .. }) => Some(Need::Always),
        Action::ImportGuests(_) => Some(Need::GuestImport),
        _ordinary_join => None,
    }
}
