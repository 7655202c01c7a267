//! Changes what a reload of corosync applies: links, votes, totem and logging options.

pub(crate) mod guard;
pub(crate) mod links;
pub(crate) mod logging;
pub(crate) mod mtu;
pub(crate) mod obsolete_keys;
pub(crate) mod totem;
pub(crate) mod unset;
pub(crate) mod votes;

use super::definition::{Approval, ArmedHa, Definition, Interrupts, Rollback, guards, no_problem};
use crate::change::Risk;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::Live,
    approval: Approval::ByRisk,
    interrupts: Interrupts::Membership,
    ha: ArmedHa::MustBeDisarmed,
    repairs: no_problem,
    guards: guards![
        guard::check_addresses_unchanged,
        guard::check_ports_unchanged,
        guard::check_sockets_distinct,
        guard::check_ping_intervals,
        guard::check_pairs_keep_verified_link,
        guard::check_encryption_kept,
        guard::check_token_timeout_kept,
        guard::check_ping_times_updated
    ],
    waives: &[],
    rollback: Rollback::PREVIOUS_FILE,
};
