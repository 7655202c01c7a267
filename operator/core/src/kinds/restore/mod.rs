//! Restores the running configuration after a manual edit that corosync has not loaded (ADR 22).

pub(crate) mod guard;
pub(crate) mod plan;
pub(crate) mod unmanaged;

use super::definition::{Definition, Rollback, guards};
use super::restart;
use super::waivers::SAME_NODELIST;
use crate::change::Risk;
use crate::guarding::config;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::Live,
    guards: guards![guard::check_restore],
    waives: &[
        SAME_NODELIST,
        guards![
            // Local stages replace the files.
            config::check_versions_increase,
            // No setting changes that udp or udpu could not verify.
            restart::guard::check_legacy_transport,
        ],
    ],
    rollback: Rollback::NO_FILE,
};
