//! Repairs how the nodes find and trust each other: /etc/hosts, SSH keys and certificates (ADR 27).

pub(crate) mod guard;
pub mod host;
pub(crate) mod plan;

use super::definition::{Definition, Rollback, guards};
use super::waivers::{SAME_NODELIST, SAME_QUORUM};
use crate::change::Risk;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::NodeRestart,
    guards: guards![guard::check_trust],
    waives: &[SAME_NODELIST, SAME_QUORUM],
    rollback: Rollback::NO_FILE,
};
