//! Runs the guards that apply to a plan.

use crate::change::{Kind, Plan, Proposed, Proven, Stage};
use crate::kinds::common::guard::input::GuardInput;
use crate::kinds::common::guard::{
    actions, away_nodes, config, hosts, lint, merges, quorum_options, unmanaged_keys, votes,
};
use crate::kinds::definition::{ArmedHa, Guard, guards};
use crate::kinds::ha;
use crate::kinds::list::definition;
use crate::reason::refusal::Refusal;
use crate::situation::Situation;

/// Runs all guards on a plan. Returns the verified plan, or the first guard's refusal.
pub fn prove(plan: Plan<Proposed>, situation: Situation<'_>) -> Result<Plan<Proven>, Refusal> {
    let target = situation.target();
    let situation = situation.with_spec(&target);
    let leaving = situation.leaving();
    let case = GuardInput::read(&plan, situation, &leaving)?;
    guards_for(&plan.stages).try_for_each(|guard| (guard.check)(&case))?;
    Ok(plan.proven())
}

/// The guards that apply to a plan with these stages, in the order in which they run.
pub(super) fn guards_for(stages: &[Stage]) -> impl Iterator<Item = &'static Guard> {
    let repair = stages.iter().map(Stage::change_kind).filter(|kind| kind.is_repair()).min();
    let is_waived = move |guard: &Guard| repair.is_some_and(|kind| waives(kind, guard));
    let applies = move |kind: &Kind| !kind.is_repair() || Some(*kind) == repair;
    let kinds = Kind::ALL.iter().copied().filter(applies);
    kinds.flat_map(guards_at).filter(move |guard| !is_waived(guard))
}

/// Whether the definition of a repair exempts it from a guard.
fn waives(repair: Kind, guard: &Guard) -> bool {
    let repair = definition(repair);
    let for_ha: &[Guard] = match repair.ha {
        ArmedHa::MustBeDisarmed => &[],
        ArmedHa::MayStayArmed => guards![ha::guard::check_no_host_fenced],
    };
    let mut waived = repair.waives.iter().copied().flatten().chain(for_ha);
    waived.any(|other| other.name() == guard.name())
}

/// The guards of a kind, after the common ones that run before them.
pub(super) fn guards_at(kind: Kind) -> impl Iterator<Item = &'static Guard> {
    common_before(kind).iter().chain(definition(kind).guards)
}

/// The guards of no single kind. The first refusal is reported, so the basic ones come first.
const fn common_before(kind: Kind) -> &'static [Guard] {
    match kind {
        Kind::Form => guards![
            config::check_digests,
            config::check_cluster_name,
            config::check_versions_increase,
            check_rollback_configs,
            hosts::check_host_states,
            hosts::check_node_names,
            merges::check_no_guest_lost
        ],
        Kind::Recover => guards![away_nodes::check_away_nodes_not_needed],
        Kind::Qdevice => guards![
            hosts::check_stage_groups,
            hosts::check_addresses_exist,
            hosts::check_addresses_unique,
            votes::check_quorum_options,
            quorum_options::check_option_removal,
            votes::check_quorum_kept,
            votes::check_quorum_after_reload,
            votes::check_majorities_overlap
        ],
        Kind::Authkey => guards![actions::check_actions_allowed],
        Kind::Ha => guards![actions::check_changes_probed],
        Kind::Refresh => guards![
            actions::check_required_restarts,
            actions::check_declared_risks,
            lint::check_no_new_lint_errors,
            unmanaged_keys::check_no_key_lost
        ],
        _other => &[],
    }
}

/// Prevents a failed stage from ending in an unverified state. Hosts may be isolated when they roll
/// back, so the stage must carry the configuration for that.
fn check_rollback_configs(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let mut steps = case.steps.iter().filter(|step| !step.stage.is_local());
    steps.try_for_each(|step| (definition(step.stage.change_kind()).rollback.check)(case, step))
}
