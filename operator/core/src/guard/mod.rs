//! Guards: safety checks that verify every stage of a plan without trusting the planner.
//!
//! [`guard`] is the only way to turn a [`Plan`]`<`[`Proposed`]`>` into a [`Plan`]`<`[`Proven`]`>`.
//! The guards use only the spec, the plan and the hosts' reports. Each guard's comment names the
//! outage that it prevents, and a [`Refusal`] reports which one failed. Guards never repair a plan.
//! They refuse it as a whole.
//!
//! Start with `input`, which parses the plan once. The guards are grouped into modules by topic.

mod actions;
mod authkey;
mod away_nodes;
mod config;
mod datacenter;
mod formation;
mod guest_import;
mod ha;
mod hosts;
mod input;
mod links;
mod lint;
mod qdevice;
mod quorum_options;
mod recovery;
mod refusal;
mod removal;
mod repairs;
mod rescue;
mod separation;
mod totem;
mod transport;
mod votes;

#[cfg(test)]
mod tests;

pub use refusal::Refusal;

use crate::change::{Plan, Proposed, Proven, Stage};
use crate::desired::DesiredCluster;
use crate::observed::ObservedCluster;
use crate::removed_nodes::{in_effect, leaving};
use input::GuardInput;

/// Runs all guards on a plan. Returns the verified plan, or the first guard's refusal.
pub fn guard(
    plan: Plan<Proposed>,
    desired: &DesiredCluster,
    observed: &ObservedCluster,
) -> Result<Plan<Proven>, Refusal> {
    let desired = &*in_effect(desired, observed);
    let leaving = leaving(desired, observed);
    let case = GuardInput::read(&plan, desired, &leaving, observed)?;
    if plan.stages.iter().any(Stage::restores_config) {
        repairs::check_restore(&case)?;
    } else if plan.stages.iter().any(Stage::rejoins) {
        repairs::check_rejoin(&case)?;
    } else if plan.stages.iter().any(Stage::rescues) {
        rescue::check_rescue(&case)?;
    } else {
        run_guards(&case)?;
    }
    Ok(plan.proven())
}

impl Refusal {
    /// The prefix of every refusal message. It distinguishes a refused plan from a failure to plan
    /// (blocker) with the same reason name.
    pub const BEGINS: &str = "the plan is refused: ";

    /// Returns the message, including the prefix.
    #[must_use]
    pub fn sentence(&self) -> String {
        format!("{}{self}", Self::BEGINS)
    }

    /// Whether the cause may be temporary, so that waiting can be enough.
    #[must_use]
    pub const fn may_pass(&self) -> bool {
        matches!(
            self,
            Self::ViewNotSound { .. }
                | Self::NoVerifiedLink { .. }
                | Self::HaActive { .. }
                | Self::HaCannotDisarm { .. }
        )
    }
}

fn run_guards(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let guards = [
        config::check_digests,
        config::check_cluster_name,
        config::check_versions_increase,
        config::check_rollback_configs,
        hosts::check_host_states,
        hosts::check_node_names,
        formation::check_formation,
        guest_import::check_guest_import,
        removal::check_only_leaving_nodes_removed,
        removal::check_single_removal,
        removal::check_dead_nodes_offline,
        removal::check_reference_cleanup,
        removal::check_leaving_nodes_unreferenced,
        removal::check_tombstones_recorded,
        removal::check_node_ids_not_reused,
        removal::check_joiners_get_tombstones,
        removal::check_node_file_cleanup,
        separation::check_shared_storages,
        away_nodes::check_away_nodes_not_needed,
        recovery::check_recovery_needed,
        recovery::check_witness_cannot_vote,
        recovery::check_only_dead_nodes_lose_votes,
        hosts::check_stage_groups,
        hosts::check_addresses_exist,
        hosts::check_addresses_unique,
        votes::check_quorum_options,
        quorum_options::check_option_removal,
        votes::check_quorum_kept,
        votes::check_quorum_after_reload,
        votes::check_majorities_overlap,
        qdevice::check_qdevice_can_start,
        qdevice::check_qdevice_matches_spec,
        qdevice::check_qdevice_stopped_for_change,
        qdevice::check_quorum_without_qdevice,
        qdevice::check_certificates,
        qdevice::check_imported_key_recipients,
        links::check_addresses_unchanged,
        links::check_ports_unchanged,
        links::check_sockets_distinct,
        links::check_ping_intervals,
        links::check_pairs_keep_verified_link,
        transport::check_legacy_transport,
        transport::check_transport_matches_spec,
        totem::check_encryption_kept,
        totem::check_token_timeout_kept,
        totem::check_ping_times_updated,
        actions::check_actions_allowed,
        authkey::check_key_recipients,
        authkey::check_authkeys_match,
        authkey::check_rotation_complete,
        datacenter::check_same_edit_everywhere,
        datacenter::check_file_unchanged,
        datacenter::check_lines_match_spec,
        datacenter::check_one_address_per_member,
        actions::check_changes_probed,
        ha::check_no_host_fenced,
        ha::check_disarm_needed,
        ha::check_rearmed,
        ha::check_disarm_can_finish,
        ha::check_token_fits_watchdog,
        ha::check_rollback_fits_watchdog,
        transport::check_full_restarts,
        actions::check_required_restarts,
        actions::check_declared_risks,
        lint::check_no_new_lint_errors,
    ];
    guards.iter().try_for_each(|guard| guard(case))
}
