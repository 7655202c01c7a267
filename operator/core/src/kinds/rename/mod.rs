//! Renames a node with its guests, or a host before it joins (ADR 28).

pub(crate) mod guard;
pub mod host;
pub(crate) mod plan;

use super::definition::{Definition, Rollback, guards};
use crate::change::Risk;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::NodeRestart,
    guards: guards![guard::check_renames],
    waives: &[],
    rollback: Rollback::NO_FILE,
};
