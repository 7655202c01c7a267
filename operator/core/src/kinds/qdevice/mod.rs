//! Adds, removes and renews the QDevice (ADR 15). Its section in corosync.conf is a reload.

pub(crate) mod guard;
pub mod host;
pub(crate) mod plan;
pub(crate) mod source;

use super::definition::{Approval, ArmedHa, Definition, Interrupts, Rollback, guards};
use crate::change::Risk;
use crate::health::Code;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::Live,
    approval: Approval::ByRisk,
    interrupts: Interrupts::Nothing,
    ha: ArmedHa::MustBeDisarmed,
    repairs: |code| matches!(code, Code::QdeviceStopped | Code::QdeviceNoCertificate),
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
