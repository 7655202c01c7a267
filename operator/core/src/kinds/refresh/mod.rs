//! Brings a member's disk and daemon in line with /etc/pve.

pub mod host;
pub(crate) mod plan;

use super::definition::{Definition, Rollback};
use crate::change::Risk;

pub(super) const DEFINITION: Definition =
    Definition { risk: Risk::Live, guards: &[], waives: &[], rollback: Rollback::NO_FILE };
