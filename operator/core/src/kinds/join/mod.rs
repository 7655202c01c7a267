//! Adds a node: list it, send it the authkey, start it, and import its guests (ADR 2 and 24).

pub(crate) mod guard;
pub(crate) mod guest_import;
pub mod host;
pub(crate) mod plan;
pub(crate) mod reinstall;
pub(crate) mod review;

use super::definition::{Definition, Rollback, guards};
use crate::change::Risk;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::Live,
    guards: guards![guard::check_guest_import],
    waives: &[],
    rollback: Rollback { check: guard::check_rollback, must_stay: host::must_stay },
};
