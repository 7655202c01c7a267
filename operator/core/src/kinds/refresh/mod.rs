//! Brings a member's disk and daemon in line with /etc/pve.

pub mod host;
pub(crate) mod plan;

use super::definition::{Approval, ArmedHa, Definition, Interrupts, Rollback, no_problem};
use crate::change::Risk;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::Live,
    approval: Approval::ByRisk,
    interrupts: Interrupts::Nothing,
    ha: ArmedHa::MustBeDisarmed,
    repairs: no_problem,
    guards: &[],
    waives: &[],
    rollback: Rollback::NO_FILE,
};
