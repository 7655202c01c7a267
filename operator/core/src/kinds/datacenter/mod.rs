//! Edits datacenter.cfg. A rollback writes the old bytes, which every host has (ADR 13).

pub(crate) mod guard;
pub mod host;
pub(crate) mod plan;

use super::definition::{Approval, ArmedHa, Definition, Interrupts, Rollback, guards, no_problem};
use crate::change::Risk;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::Live,
    approval: Approval::ByRisk,
    interrupts: Interrupts::Nothing,
    ha: ArmedHa::MustBeDisarmed,
    repairs: no_problem,
    guards: guards![
        guard::check_same_edit_everywhere,
        guard::check_file_unchanged,
        guard::check_lines_match_spec,
        guard::check_one_address_per_member
    ],
    waives: &[],
    rollback: Rollback::NO_FILE,
};
