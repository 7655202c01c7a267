//! Gives the hosts addresses, and moves their management addresses (ADR 28).

pub(crate) mod guard;
pub mod host;
pub(crate) mod plan;

use super::definition::{Approval, ArmedHa, Definition, Interrupts, Rollback, guards, no_problem};
use super::need::Need;
use crate::change::{Action, HostEdit, Risk, Stage};

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::NodeRestart,
    approval: Approval::ByAction(need_of_action),
    interrupts: Interrupts::Pmxcfs,
    ha: ArmedHa::MustBeDisarmed,
    repairs: no_problem,
    guards: guards![guard::check_address_edits, guard::check_edits_wanted],
    waives: &[],
    rollback: Rollback::NO_FILE,
};

/// A further address interrupts nothing. Every other edit can cut off the administrator.
fn need_of_action(_: &Stage, action: &Action) -> Option<Need> {
    let Action::EditHost(action) = action else { return None };
    let only_adds = matches!(action.edit, HostEdit::AddAddress { .. });
    (!only_adds).then_some(Need::Always)
}
