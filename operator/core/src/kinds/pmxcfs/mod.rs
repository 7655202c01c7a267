//! Restarts a pmxcfs that does not work, or replaces its damaged database (ADR 27).

pub(crate) mod guard;
pub(crate) mod plan;

use super::definition::{Definition, Rollback, guards};
use super::waivers::{SAME_NODELIST, SAME_QUORUM};
use crate::change::Risk;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::NodeRestart,
    guards: guards![guard::check_pmxcfs],
    waives: &[SAME_NODELIST, SAME_QUORUM],
    rollback: Rollback::NO_FILE,
};
