//! Restarts a cluster that has no quorum with one corosync.conf, which has the addresses that the
//! nodes have now (ADR 27).

pub(crate) mod guard;
pub mod host;
pub(crate) mod plan;

use super::definition::{
    Approval, ArmedHa, Definition, Interrupts, Rollback, guards, is_corosync_or_address_problem,
};
use super::waivers::{SAME_NODELIST, SAME_QUORUM};
use crate::change::Risk;
use crate::kinds::common::guard::config;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::Recovery,
    approval: Approval::Always,
    interrupts: Interrupts::Corosync,
    ha: ArmedHa::MayStayArmed,
    repairs: is_corosync_or_address_problem,
    guards: guards![guard::check_reunite],
    waives: &[
        SAME_NODELIST,
        SAME_QUORUM,
        guards![
            // Each host writes the file in a local stage.
            config::check_versions_increase,
            // No daemon reloads the file.
            super::reload::guard::check_addresses_unchanged,
        ],
    ],
    rollback: Rollback::NO_FILE,
};
