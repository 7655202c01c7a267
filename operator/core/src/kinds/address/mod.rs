//! Gives the hosts addresses, and moves their management addresses (ADR 28).

pub(crate) mod guard;
pub mod host;
pub(crate) mod plan;

use super::definition::{Definition, Rollback, guards};
use crate::change::Risk;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::NodeRestart,
    guards: guards![guard::check_address_edits],
    waives: &[],
    rollback: Rollback::NO_FILE,
};
