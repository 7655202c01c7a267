//! Adds a link while the existing ones fail. Each host loads it and rolls it back alone (ADR 23).

pub(crate) mod guard;
pub mod host;
pub(crate) mod members;
pub(crate) mod plan;
pub mod stall;

use super::definition::{
    Approval, ArmedHa, Definition, Interrupts, Rollback, guards, is_corosync_or_address_problem,
};
use super::waivers::SAME_NODELIST;
use super::{ha, reload};
use crate::change::Risk;
use crate::kinds::common::guard::{config, votes};

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::Recovery,
    approval: Approval::ByRisk,
    interrupts: Interrupts::StalledDaemons,
    // HA cannot be disarmed without a working ring, and the watchdogs expire without the link.
    ha: ArmedHa::MayStayArmed,
    repairs: is_corosync_or_address_problem,
    guards: guards![guard::check_rescue],
    waives: &[
        SAME_NODELIST,
        guards![
            // The hosts may have no quorum and different files, so each writes in a local stage.
            config::check_versions_increase,
            votes::check_quorum_kept,
            // A new link 0 lengthens the token timeout, which matters less than a working ring.
            ha::guard::check_token_fits_watchdog,
            reload::guard::check_ping_times_updated,
        ],
    ],
    rollback: Rollback::NO_FILE,
};
