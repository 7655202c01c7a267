//! Brings back a member that its own corosync.conf or authkey locks out (ADR 22).

pub(crate) mod guard;
pub mod host;
pub(crate) mod plan;

use super::authkey;
use super::definition::{Definition, Rollback, guards};
use super::waivers::{SAME_NODELIST, SAME_QUORUM};
use crate::change::Risk;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::NodeRestart,
    guards: guards![guard::check_rejoin],
    // The member gets the key although it does not join.
    waives: &[SAME_NODELIST, SAME_QUORUM, guards![authkey::guard::check_key_recipients]],
    rollback: Rollback::NO_FILE,
};
