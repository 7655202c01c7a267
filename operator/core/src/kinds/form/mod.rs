//! Forms a new cluster. Its rollback leaves no cluster (ADR 21).

pub(crate) mod guard;
pub(crate) mod plan;

use super::definition::{Definition, Rollback, guards};
use crate::change::Risk;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::Live,
    guards: guards![guard::check_formation],
    waives: &[],
    rollback: Rollback::NO_FILE,
};
