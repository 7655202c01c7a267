//! Restarts corosync on one member after the other, or on all at once (ADR 4).

pub(crate) mod full_restart;
pub(crate) mod guard;
pub mod host;
pub(crate) mod rolling_restart;

use super::definition::{Definition, Rollback, guards};
use crate::change::Risk;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::NodeRestart,
    guards: guards![
        guard::check_legacy_transport,
        guard::check_transport_matches_spec,
        guard::check_full_restarts
    ],
    waives: &[],
    rollback: Rollback { check: guard::check_rollback, ..Rollback::NO_FILE },
};
