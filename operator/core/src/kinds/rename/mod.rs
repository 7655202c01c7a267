//! Renames a node with its guests, or a host before it joins (ADR 28).

pub(crate) mod guard;
pub mod host;
mod matchers;
pub(crate) mod plan;

use super::definition::{Approval, ArmedHa, Definition, Interrupts, Rollback, guards, no_problem};
use crate::change::Risk;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::NodeRestart,
    approval: Approval::Always,
    interrupts: Interrupts::Pmxcfs,
    ha: ArmedHa::MustBeDisarmed,
    repairs: no_problem,
    guards: guards![guard::check_renames],
    waives: &[],
    rollback: Rollback::NO_FILE,
};
