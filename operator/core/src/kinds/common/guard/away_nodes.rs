//! Safety checks (guards) for plans that run while an administrator has declared a member away,
//! that is, temporarily off.

use super::input::{GuardInput, ParsedConfig, Step};
use crate::change::StageKind;
use crate::reason::refusal::Refusal;

/// Refuses changes that need all members while one is away. A second missing vote could cost
/// quorum. After a new key or transport, the returning node could reach no member and never get the
/// new file.
pub(crate) fn check_away_nodes_not_needed(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let missed = case.nodes().find(|node| case.is_away(node));
    let Some(missed) = missed else { return Ok(()) };
    let joins = !case.joining().is_empty();
    match case.steps.iter().find(|step| !(can_run_while_away(step) || joins && only_joins(step))) {
        Some(step) => Err(Refusal::AwayIsNeeded { stage: step.number, host: missed.host.clone() }),
        None => Ok(()),
    }
}

/// Whether a stage can run while a member is away.
fn can_run_while_away(step: &Step<'_>) -> bool {
    let mut actions = step.stage.actions.values().flatten();
    match step.stage.kind() {
        StageKind::Local => step.only_refreshes(),
        StageKind::Reload { .. } => {
            let kept = step.before.as_ref().is_some_and(|before| keeps(before, &step.config));
            kept && actions.next().is_none()
        }
        // The away node reads the file when it returns.
        StageKind::Datacenter => true,
        _starts_daemons => false,
    }
}

/// Whether a stage of a join takes no running node and no key away, and changes no member's votes.
/// With plain votes, the guard `check_quorum_kept` counts the majority without the away node.
fn only_joins(step: &Step<'_>) -> bool {
    let keeps_members = step.before.as_ref().is_some_and(|before| {
        let after = step.config.votes();
        before.has_only(&[])
            && before.config.crypto() == step.config.config.crypto()
            && before.votes().iter().all(|(id, votes)| after.get(id) == Some(votes))
    });
    let stops = step.stage.restarts_one() || step.stage.restarts_all() || !step.stops.is_empty();
    keeps_members && !stops && !step.stage.exchanges_authkey()
}

/// Whether nodes, votes and encryption stay the same. Keys that corosync reads only at start need
/// no check here, because restarts are refused while a member is away.
fn keeps(before: &ParsedConfig, after: &ParsedConfig) -> bool {
    before.votes() == after.votes() && before.config.crypto() == after.config.crypto()
}
