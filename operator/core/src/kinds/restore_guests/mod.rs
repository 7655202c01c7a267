//! Puts back the guests' files that a merge of databases or a deleted directory has lost (ADR 29),
//! and the earlier configurations that the spec asks for.

pub(crate) mod guard;
pub(crate) mod plan;

use super::definition::{Approval, ArmedHa, Definition, Interrupts, Rollback, guards};
use super::waivers::{SAME_NODELIST, SAME_QUORUM};
use crate::change::Risk;
use crate::health::Code;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::Live,
    approval: Approval::Always,
    interrupts: Interrupts::Nothing,
    ha: ArmedHa::MayStayArmed,
    repairs: |code| matches!(code, Code::GuestChangesLost | Code::FilesDeleted),
    guards: guards![guard::check_restored_files],
    waives: &[SAME_NODELIST, SAME_QUORUM],
    rollback: Rollback::NO_FILE,
};
