//! The guards: every stage of a plan is proven again, from its texts and from what the hosts say,
//! without trusting the planner.
//!
//! Owns the only way from a [`Plan`]`<`[`Proposed`]`>` to a [`Plan`]`<`[`Proven`]`>`. Each guard names the outage that
//! it prevents and has a [`Refusal`] of its own. Never plans, never mends a plan: a wrong one is
//! refused as a whole. Where to read next: `case` (texts read once), `texts`, `votes`, `device`, `links`,
//! `totem`, `transport`, `datacenter`, `hosts`, `removal`, `separation`, `away`, `recovery`, `actions`, `keys`.

mod actions;
mod authkey;
mod away_nodes;
mod config;
mod datacenter;
mod ha;
mod help;
mod hosts;
mod input;
mod links;
mod lint;
mod qdevice;
mod recovery;
mod refusal;
mod removal;
mod separation;
mod totem;
mod transport;
mod votes;

#[cfg(test)]
mod tests;

pub use refusal::Refusal;

use crate::change::{Plan, Proposed, Proven};
use crate::desired::DesiredCluster;
use crate::observed::ObservedCluster;
use crate::removed_nodes::{in_effect, leaving};
use input::GuardInput;

/// Proves a plan, or says which outage it might cause.
pub fn guard(
    plan: Plan<Proposed>,
    desired: &DesiredCluster,
    observed: &ObservedCluster,
) -> Result<Plan<Proven>, Refusal> {
    let desired = &*in_effect(desired, observed);
    let leaving = leaving(desired, observed);
    prove(&GuardInput::read(&plan, (desired, &leaving), observed)?)?;
    Ok(plan.proven())
}

fn prove(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let guards = [
        config::digests_match,
        config::one_cluster,
        config::versions_ascend,
        config::rollback_configs_are_valid,
        hosts::view_is_consistent,
        hosts::names_are_host_names,
        removal::only_leaving_nodes_are_dropped,
        removal::removes_one_node_and_adds_none,
        removal::dead_nodes_are_offline,
        removal::only_leaving_nodes_are_cleaned,
        removal::leaving_nodes_are_unreferenced,
        removal::removed_nodes_get_tombstones,
        removal::removed_ids_are_not_reused,
        removal::joiners_receive_tombstones,
        removal::only_removed_nodes_are_cleaned_up,
        separation::separation_shares_only_declared_storage,
        away_nodes::away_nodes_are_not_needed,
        recovery::is_needed,
        recovery::no_witness_votes,
        recovery::only_dead_nodes_lose_votes,
        hosts::groups_are_the_members,
        hosts::addresses_are_on_hosts,
        hosts::addresses_are_unique,
        votes::arithmetic_is_known,
        votes::margin_is_kept,
        votes::move_by_one,
        qdevice::daemons_start,
        qdevice::devices_are_asked_for,
        qdevice::qdevice_does_not_vote_during_change,
        qdevice::nodes_have_quorum_alone,
        qdevice::certificates_are_of_the_witness,
        qdevice::given_keys_go_to_their_owners,
        links::addresses_stay,
        links::ports_stay,
        links::links_have_sockets_of_their_own,
        links::pings_come_in_time,
        links::pairs_keep_a_verified_link,
        transport::old_ones_only_move,
        transport::moves_are_asked_for,
        totem::encryption_is_kept,
        totem::token_is_kept,
        totem::pings_follow_the_token,
        actions::are_in_their_place,
        authkey::keys_go_to_their_owners,
        authkey::keys_are_the_same,
        authkey::exchanges_are_whole,
        datacenter::all_write_the_same,
        datacenter::the_file_is_the_parent,
        datacenter::lines_are_wanted,
        datacenter::members_have_one_address,
        actions::changes_are_proven,
        ha::no_host_is_fenced,
        ha::disarming_is_needed,
        ha::disarming_ends,
        ha::disarming_can_finish,
        ha::token_fits_watchdog,
        ha::rollback_fits_watchdog,
        transport::stops_are_right,
        actions::restarts_follow,
        actions::risks_are_declared,
        lint::adds_no_error,
    ];
    guards.iter().try_for_each(|guard| guard(case))
}
