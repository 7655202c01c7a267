//! Makes nodes standalone that have no quorum, so that no ordinary removal can (ADR 27).

pub(crate) mod guard;
pub mod host;
pub(crate) mod plan;

use super::definition::{
    Approval, ArmedHa, Definition, Interrupts, Rollback, guards, is_corosync_problem,
};
use super::waivers::{SAME_NODELIST, SAME_QUORUM};
use crate::change::Risk;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::Dissolution,
    approval: Approval::Always,
    interrupts: Interrupts::Membership,
    ha: ArmedHa::MayStayArmed,
    repairs: is_corosync_problem,
    guards: guards![guard::check_detach],
    waives: &[SAME_NODELIST, SAME_QUORUM],
    rollback: Rollback::NO_FILE,
};
