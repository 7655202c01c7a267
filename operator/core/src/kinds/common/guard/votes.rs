//! Guards on quorum: the remaining members keep it, and two partitions never both have it.

use super::input::{GuardInput, ParsedConfig, Step, members};
use super::quorum_options::only_removes_options;
use crate::change::Action;
use crate::conf::QuorumDevice;
use crate::conf::quorum::{expected, is_quorate, majorities_meet, needed_by, parts_meet};
use crate::reason::refusal::Refusal;

/// Prevents a read-only cluster caused by miscounted votes. A QDevice, `two_node` or
/// `expected_votes` changes the majority, so counting the nodelist is not enough.
pub(crate) fn check_quorum_options(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let Some(before) = &step.before else { continue };
        let known = is_plain(before) && is_plain(&step.config);
        let moves = before.votes() != step.config.votes();
        if drops_options_with_dead_nodes(case, step, before) || only_removes_options(step) {
            continue;
        }
        let redefined = !is_same_but_device(before, &step.config);
        let stops_a_node = step.stage.restarts_one() || step.stage.restarts_all();
        let stops_a_node = stops_a_node || !step.stops.is_empty();
        if redefined || (moves || stops_a_node) && !known && !is_removed_with_dead_nodes(case, step)
        {
            return Err(Refusal::ArithmeticUnknown { stage: step.number });
        }
    }
    Ok(())
}

/// Whether a stage removes dead nodes together with all special quorum options. The survivors must
/// already be quorate, either through a recovery or as the last node of a `two_node` cluster. That
/// node's own vote is enough under both configurations.
fn drops_options_with_dead_nodes(
    case: &GuardInput<'_>,
    step: &Step<'_>,
    before: &ParsedConfig,
) -> bool {
    let dropped = step.dropped();
    let is_pair = before.config.nodes.len() == 2;
    let is_sole_survivor = is_pair && before.has_only(&[b"two_node"]) && step.staying().len() == 1;
    let known: &[&[u8]] = if is_pair { &[b"device", b"two_node"] } else { &[b"device"] };
    is_plain(&step.config)
        && !dropped.is_empty()
        && dropped.iter().all(|id| case.is_dead(*id))
        && (is_sole_survivor || case.recovers() && before.has_only(known))
}

/// Prevents the loss of quorum while a node joins, restarts or leaves. That node's votes are
/// expected but missing. A first node with one of two votes would be read-only, and an armed
/// watchdog would reset it (pmxcfs.md 4). The running nodes must therefore have a majority under
/// both the stage's configuration and its rollback configuration.
pub(crate) fn check_quorum_kept(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        for text in step.configs() {
            let votes = text.votes();
            let up = step.up(text);
            let counted = votes.iter().filter(|(id, _)| up.contains(id));
            let present = counted.map(|(_, votes)| u64::from(*votes)).sum();
            let expected = expected(&votes);
            // With quorum options such as `two_node`, no plan may change votes, so the members keep
            // their quorum. Before a recovery there is no quorum to lose (see `recovery`).
            if is_plain(text) && !case.is_before_recovery(text) && !is_quorate(present, expected) {
                return Err(Refusal::NotQuorate { stage: step.number, present, expected });
            }
        }
    }
    Ok(())
}

/// Prevents the loss of a quorum that was forced with `pvecm expected` while nodes wait for their
/// removal. A reload resets the expected votes to those of the file (corosync.md 9.2). Unlike
/// [`check_quorum_kept`], this also covers files with quorum options.
pub(crate) fn check_quorum_after_reload(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let reload = case.steps.iter().find(|step| step.stage.has_action(&Action::Reload {}));
    let Some(step) = reload.filter(|_| !case.stopped.is_empty()) else { return Ok(()) };
    let mut votes = step.config.votes();
    let of_device = step.config.device_votes();
    let quorum = &step.config.config.quorum;
    let all = (expected(&votes) + of_device).max(quorum.expected_votes.map_or(0, u64::from));
    votes.retain(|id, _| case.members.contains(id));
    let casts = members(case).values().all(|view| view.device.casts);
    let present = expected(&votes) + if casts { of_device } else { 0 };
    if present < needed_by(votes.len(), all, quorum.two_node) {
        return Err(Refusal::NotQuorate { stage: step.number, present, expected: all });
    }
    Ok(())
}

/// Whether two configurations have the same quorum settings, apart from the QDevice. The QDevice
/// may differ only if neither has other quorum options.
fn is_same_but_device(before: &ParsedConfig, after: &ParsedConfig) -> bool {
    let [old, new] = [before, after].map(|text| (&text.config.quorum.device, text.quorum_keys()));
    let has_other_options = |text: &ParsedConfig| !text.has_only(&[b"device"]);
    old.1 == new.1 && (old.0 == new.0 || !has_other_options(before) && !has_other_options(after))
}

/// Whether the `quorum` section contains only `provider`.
fn is_plain(text: &ParsedConfig) -> bool {
    text.has_only(&[])
}

/// Prevents a split brain while a new file propagates. Some hosts then count by the old nodelist
/// and some by the new one. If two votes change at once, two partitions can both be quorate
/// (corosync.md 9.2).
pub(crate) fn check_majorities_overlap(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let moves = |step: &&Step<'_>| step.writes() || step.stage.starts_hosts();
    for step in case.steps.iter().filter(moves) {
        let Some(before) = &step.before else { continue };
        // Ignore dead nodes in a recovery: the administrator has confirmed that they are off.
        let live_votes = |text: &ParsedConfig| {
            let mut votes = text.votes();
            votes.retain(|id, _| !(case.recovers() && case.stopped.contains(id)));
            votes
        };
        let new = live_votes(&step.config);
        let back = step.back.as_ref().map(live_votes);
        let safe = majorities_meet(&live_votes(before), &new)
            && back.is_none_or(|back| majorities_meet(&new, &back));
        if !safe {
            return Err(Refusal::VotesMoveTooFar { stage: step.number });
        }
    }
    Ok(())
}

/// Whether the stage safely removes the QDevice together with a dead node. Every running node must
/// have the QDevice's vote, and every quorum before the stage must overlap with every quorum after
/// it.
pub(crate) fn is_removed_with_dead_nodes(case: &GuardInput<'_>, step: &Step<'_>) -> bool {
    let Some(before) = &step.before else { return false };
    let device = before.config.quorum.device.as_ref();
    // The write loses quorum briefly. With `wait_for_all` it only returns if no node is missing.
    let is_complete = step.staying() == step.config.ids();
    let casts = step.staying().iter().all(|id| {
        let node = before.config.node(*id).and_then(|node| case.node(&node.name));
        node.and_then(|node| case.view(node)).is_some_and(|view| {
            view.device.casts && (is_complete || !view.started_with_wait_for_all())
        })
    });
    // A node that is not known to be off counts as running. The removal is then unsafe, because two
    // partitions could both be quorate.
    let running = u64::try_from(step.staying().len()).unwrap_or(u64::MAX);
    let [old, new] = [before, &step.config].map(|parsed| expected(&parsed.votes()));
    let meets = |device: &QuorumDevice| parts_meet((old, device.votes_of(old)), new, running);
    casts
        && device.is_some_and(meets)
        && step.config.config.quorum.device.is_none()
        && !step.dropped().is_empty()
}
