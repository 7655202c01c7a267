//! Restarts corosync on one member after the other, or on all at once (ADR 4).

pub(crate) mod full_restart;
pub(crate) mod guard;
pub mod host;
pub(crate) mod rolling_restart;

use super::definition::{Approval, ArmedHa, Definition, Interrupts, Rollback, guards, no_problem};
use crate::change::Risk;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::NodeRestart,
    approval: Approval::ByRisk,
    interrupts: Interrupts::Corosync,
    ha: ArmedHa::MustBeDisarmed,
    repairs: no_problem,
    guards: guards![
        guard::check_legacy_transport,
        guard::check_transport_matches_spec,
        guard::check_full_restarts
    ],
    waives: &[],
    rollback: Rollback { check: guard::check_rollback, ..Rollback::NO_FILE },
};
