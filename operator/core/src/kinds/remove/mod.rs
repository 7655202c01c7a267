//! Removes a node, or makes it standalone (ADR 5 and 10).

pub(crate) mod guard;
pub mod host;
pub(crate) mod manual_removal;
pub(crate) mod plan;
pub(crate) mod removal_checks;

use super::definition::{Definition, Rollback, guards};
use crate::change::Risk;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::NodeRestart,
    guards: guards![
        guard::check_only_leaving_nodes_removed,
        guard::check_single_removal,
        guard::check_dead_nodes_offline,
        guard::check_reference_cleanup,
        guard::check_leaving_nodes_unreferenced,
        guard::check_tombstones_recorded,
        guard::check_node_ids_not_reused,
        guard::check_joiners_get_tombstones,
        guard::check_node_file_cleanup,
        guard::check_shared_storages
    ],
    waives: &[],
    rollback: Rollback::PREVIOUS_FILE,
};
