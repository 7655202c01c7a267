//! Sends the authkey to a host, or rotates it (ADR 3).

pub(crate) mod guard;
pub mod host;
pub(crate) mod plan;

use super::definition::{Approval, ArmedHa, Definition, Interrupts, Rollback, guards, no_problem};
use crate::change::Risk;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::NodeRestart,
    approval: Approval::ByRisk,
    interrupts: Interrupts::Membership,
    ha: ArmedHa::MustBeDisarmed,
    repairs: no_problem,
    guards: guards![
        guard::check_key_recipients,
        guard::check_authkeys_match,
        guard::check_rotation_complete
    ],
    waives: &[],
    rollback: Rollback::PREVIOUS_FILE,
};
