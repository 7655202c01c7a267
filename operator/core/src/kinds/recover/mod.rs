//! Restores quorum without dead nodes. It is always rolled back, as there was no quorum before (ADR 11).

pub(crate) mod guard;
pub mod host;
pub(crate) mod plan;

use super::definition::{Approval, ArmedHa, Definition, Interrupts, Rollback, guards, no_problem};
use crate::change::Risk;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::Recovery,
    approval: Approval::ByRisk,
    interrupts: Interrupts::Membership,
    // The cluster would lose quorum again without the next stage.
    ha: ArmedHa::MayStayArmed,
    repairs: no_problem,
    guards: guards![
        guard::check_recovery_needed,
        guard::check_witness_cannot_vote,
        guard::check_only_dead_nodes_lose_votes
    ],
    waives: &[],
    rollback: Rollback { must_stay: |_, _, _| false, ..Rollback::PREVIOUS_FILE },
};
