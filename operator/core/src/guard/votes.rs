//! Guards on quorum: nobody that stays loses it, and no two parts can both have it.

use std::collections::BTreeSet;

use super::input::{GuardInput, Step, Text};
use super::qdevice::is_removed_with_dead_nodes;
use super::refusal::Refusal;
use crate::change::Course;
use crate::ids::NodeId;
use crate::quorum::{expected, is_quorate, majorities_meet};

/// A QDevice, `two_node` or `expected_votes` changes what a majority is. Counting the nodelist alone
/// would release a stage that makes the whole cluster read-only.
pub(super) fn arithmetic_is_known(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let Some(before) = &step.before else { continue };
        let known = is_plain(before) && is_plain(&step.config);
        let moves = before.votes() != step.config.votes();
        if rules_go_with_the_dead(case, step, before) {
            continue;
        }
        let redefined = !is_same_but_device(before, &step.config);
        let goes = matches!(step.stage.course, Course::Restart | Course::Outage);
        let goes = goes || !step.stops.is_empty();
        if redefined || (moves || goes) && !known && !is_removed_with_dead_nodes(case, step) {
            return Err(Refusal::ArithmeticUnknown { stage: step.number });
        }
    }
    Ok(())
}

/// Whether a stage takes off the dead and, with them, all that gave anybody else than a majority of the nodes quorum.
/// Those who are left have been given it before, in a recovery, or are the other one of two with `two_node`: quorate by
/// its own vote under both texts.
fn rules_go_with_the_dead(case: &GuardInput<'_>, step: &Step<'_>, before: &Text) -> bool {
    let dropped = step.dropped();
    let is_pair = before.config.nodes.len() == 2;
    let is_widow = is_pair && before.has_only(&[b"two_node"]) && step.staying().len() == 1;
    let known: &[&[u8]] = if is_pair { &[b"device", b"two_node"] } else { &[b"device"] };
    is_plain(&step.config)
        && !dropped.is_empty()
        && dropped.iter().all(|id| case.is_dead(*id))
        && (is_widow || case.recovers() && before.has_only(known))
}

/// From the write that lists a joiner until it is up, its votes are expected and missing: a founder with one
/// of two votes is read-only, and with the watchdog armed it is reset (pmxcfs.md 4). The same happens to the
/// other one of two nodes while corosync restarts on one, and to the remaining members once a leaving one has
/// stopped. So the running nodes have to hold the majority under the stage's text and under the one that
/// undoes it.
pub(super) fn margin_is_kept(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        for text in step.texts() {
            let (votes, up) = (text.votes(), up(step, text));
            let counted = votes.iter().filter(|(id, _)| up.contains(id));
            let present = counted.map(|(_, votes)| u64::from(*votes)).sum();
            let expected = expected(&votes);
            // With options of its own the votes do not move: the members have the quorum they had. Those who have
            // lost it cannot lose it (see `recovery`).
            if is_plain(text) && !case.is_before_recovery(text) && !is_quorate(present, expected) {
                return Err(Refusal::NotQuorate { stage: step.number, present, expected });
            }
        }
    }
    Ok(())
}

/// The nodes that are up while the stage runs. A first node is up as soon as there is a cluster.
pub(super) fn up(step: &Step<'_>, text: &Text) -> BTreeSet<NodeId> {
    match step.before {
        Some(_) => step.staying(),
        None if text.config.nodes.len() == 1 => text.ids(),
        None => BTreeSet::new(),
    }
}

/// Whether two texts agree in what a majority is, whatever votes besides the nodes. A device comes and goes only
/// where nothing else is said.
fn is_same_but_device(before: &Text, after: &Text) -> bool {
    let [old, new] = [before, after].map(|text| {
        let mut quorum = text.config.quorum.clone();
        (quorum.device.take(), quorum)
    });
    let says_more = |text: &Text| !text.has_only(&[b"device"]);
    old.1 == new.1 && (old.0 == new.0 || !says_more(before) && !says_more(after))
}

/// Whether the text's `quorum` section names the provider and nothing else.
fn is_plain(text: &Text) -> bool {
    text.has_only(&[])
}

/// While a text spreads, some hosts count by the old list and some by the new one. With two votes
/// moved at once both halves of a partition can be quorate at the same time: a split brain
/// (corosync.md 9.2).
pub(super) fn move_by_one(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let moves = |step: &&Step<'_>| step.writes() || step.stage.course == Course::Start;
    for step in case.steps.iter().filter(moves) {
        let Some(before) = &step.before else { continue };
        // What the dead could do with their votes is what a person was asked about.
        let of = |text: &Text| {
            let mut votes = text.votes();
            votes.retain(|id, _| !(case.recovers() && case.stopped.contains(id)));
            votes
        };
        let new = of(&step.config);
        let back = step.back.as_ref().map(of);
        let safe = majorities_meet(&of(before), &new)
            && back.is_none_or(|back| majorities_meet(&new, &back));
        if !safe {
            return Err(Refusal::VotesMoveTooFar { stage: step.number });
        }
    }
    Ok(())
}
