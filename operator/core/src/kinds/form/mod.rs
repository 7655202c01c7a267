//! Forms a new cluster. Its rollback leaves no cluster (ADR 21).

pub(crate) mod guard;
pub(crate) mod plan;

use super::definition::{Approval, ArmedHa, Definition, Interrupts, Rollback, guards, no_problem};
use crate::change::Risk;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::Live,
    approval: Approval::ByRisk,
    interrupts: Interrupts::Nothing,
    ha: ArmedHa::MustBeDisarmed,
    repairs: no_problem,
    guards: guards![guard::check_formation],
    waives: &[],
    rollback: Rollback::NO_FILE,
};
