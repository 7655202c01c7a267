//! Guards on the stage that removes `two_node`, `wait_for_all` and `expected_votes`.
//!
//! That stage cannot cause a split brain. A partition that is quorate without the options either
//! was quorate with them, or holds a majority that overlaps every quorum under a higher
//! `expected_votes`.

use super::input::{GuardInput, ParsedConfig, Step};
use crate::change::{Action, Probe};
use crate::conf::quorum::{expected, needed_by};
use crate::reason::refusal::Refusal;

/// Whether a stage removes these options and changes nothing else that affects quorum.
pub(crate) fn only_removes_options(step: &Step<'_>) -> bool {
    let (Some(before), after) = (&step.before, &step.config) else { return false };
    step.stage.reloads()
        && !before.has_only(&[b"device"])
        && before.has_only(&[b"device", b"two_node", b"wait_for_all", b"expected_votes"])
        && after.has_only(&[b"device"])
        && before.config.quorum.device == after.config.quorum.device
        && before.votes() == after.votes()
}

/// Prevents a read-only cluster. A node that was quorate through `two_node` or a low
/// `expected_votes` loses quorum at the reload that removes the option. The options also protect a
/// cluster of two nodes, so they may only go if the plan adds a node or a QDevice. `two_node` may
/// also go if the plan stops a node, for which the votes have to be counted.
pub(crate) fn check_option_removal(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in case.steps.iter().filter(|step| only_removes_options(step)) {
        let stage = step.number;
        let later = &case.steps[stage..];
        let is_for_stop = removes_only_two_node(step) && later.iter().any(stops_node);
        if !is_for_stop && !later.iter().any(adds_voter) {
            return Err(Refusal::ArithmeticUnknown { stage });
        }
        step.configs().try_for_each(|parsed| check_quorate(step, parsed))?;
        let options = step.before.iter().flat_map(ParsedConfig::quorum_keys);
        let mut removed = options.filter(|(key, _)| *key != b"provider");
        removed.try_for_each(|(key, _)| check_probed(step, key))?;
    }
    Ok(())
}

/// `wait_for_all: 0` is the default without `two_node`, so it may go too.
fn removes_only_two_node(step: &Step<'_>) -> bool {
    let mut options = step.before.iter().flat_map(ParsedConfig::quorum_keys);
    options.all(|option| matches!(option, (b"provider" | b"two_node", _) | (b"wait_for_all", b"0")))
}

fn stops_node(step: &Step<'_>) -> bool {
    step.stage.restarts_one()
        || step.stage.restarts_all()
        || !step.dropped().is_empty()
        || step.stage.actions.values().flatten().any(Action::leaves_for_good)
}

fn adds_voter(step: &Step<'_>) -> bool {
    let before = step.before.as_ref().and_then(|before| before.config.quorum.device.as_ref());
    let after = step.config.config.quorum.device.as_ref();
    step.stage.starts_hosts() || after.is_some() && after != before
}

/// Counts no votes of the QDevice as present, because it may fail during the stage.
fn check_quorate(step: &Step<'_>, parsed: &ParsedConfig) -> Result<(), Refusal> {
    let mut votes = parsed.votes();
    let up = step.staying();
    let quorum = &parsed.config.quorum;
    let listed = expected(&votes) + parsed.device_votes();
    votes.retain(|id, _| up.contains(id));
    let present = expected(&votes);
    let expected = listed.max(quorum.expected_votes.map_or(0, u64::from));
    if present < needed_by(up.len(), expected, quorum.two_node) {
        return Err(Refusal::NotQuorate { stage: step.number, present, expected });
    }
    Ok(())
}

fn check_probed(step: &Step<'_>, option: &[u8]) -> Result<(), Refusal> {
    let key = format!("quorum.{}", String::from_utf8_lossy(option));
    if step.stage.probes.contains(&Probe::RunningValue { key: key.clone(), value: None }) {
        Ok(())
    } else {
        Err(Refusal::Unproven { stage: step.number, what: key })
    }
}
