//! Adds, removes and renews the QDevice (ADR 15). Its section in corosync.conf is a reload.

pub(crate) mod guard;
pub mod host;
pub(crate) mod plan;
pub(crate) mod source;

use super::definition::{Definition, Rollback, guards};
use crate::change::Risk;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::Live,
    guards: guards![
        guard::check_qdevice_can_start,
        guard::check_qdevice_matches_spec,
        guard::check_qdevice_stopped_for_change,
        guard::check_quorum_without_qdevice,
        guard::check_certificates,
        guard::check_imported_key_recipients
    ],
    waives: &[],
    rollback: Rollback::NO_FILE,
};
