//! Removes a node, or makes it standalone (ADR 5 and 10).

pub(crate) mod guard;
pub mod host;
pub(crate) mod manual_removal;
pub(crate) mod plan;
pub(crate) mod removal_checks;

use super::definition::{Approval, ArmedHa, Definition, Interrupts, Rollback, guards, no_problem};
use super::need::Need;
use crate::change::{Action, Risk, Stage};

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::NodeRestart,
    approval: Approval::ByAction(need_of_action),
    interrupts: Interrupts::Membership,
    ha: ArmedHa::MustBeDisarmed,
    repairs: no_problem,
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

/// The administrator may have other plans for a host that was removed manually.
fn need_of_action(stage: &Stage, _: &Action) -> Option<Need> {
    cleans_manual_removal(stage).then_some(Need::RemovedManually)
}

/// Whether a stage clears the cluster's files from a host that was removed manually.
pub(crate) fn cleans_manual_removal(stage: &Stage) -> bool {
    stage.risk == Risk::NodeRestart && stage.actions.values().flatten().any(Action::leaves_for_good)
}
