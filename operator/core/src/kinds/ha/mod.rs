//! Disarms HA around stages that may stall the cluster.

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
    guards: guards![
        guard::check_no_host_fenced,
        guard::check_disarm_needed,
        guard::check_rearmed,
        guard::check_disarm_can_finish,
        guard::check_token_fits_watchdog,
        guard::check_rollback_fits_watchdog
    ],
    waives: &[],
    rollback: Rollback::NO_FILE,
};
