//! Restarts a pmxcfs that does not work, or replaces its damaged database (ADR 27).

pub(crate) mod guard;
pub(crate) mod plan;

use super::definition::{Approval, ArmedHa, Definition, Interrupts, Rollback, guards};
use super::waivers::{SAME_NODELIST, SAME_QUORUM};
use crate::change::Risk;
use crate::health::{Code, Effect};

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::NodeRestart,
    approval: Approval::Always,
    interrupts: Interrupts::Pmxcfs,
    ha: ArmedHa::MayStayArmed,
    repairs: |code| code.effect() == Effect::Files || code == Code::DatabaseLogDeleted,
    guards: guards![guard::check_pmxcfs],
    waives: &[SAME_NODELIST, SAME_QUORUM],
    rollback: Rollback::NO_FILE,
};
