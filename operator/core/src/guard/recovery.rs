//! Guards on votes that are taken from those who are not there. Everything else keeps quorum; this makes some.

use std::collections::BTreeSet;

use super::authkey;
use super::input::{GuardInput, Step, Text};
use super::refusal::Refusal;
use crate::change::{Action, Course};
use crate::ids::HostName;
use crate::qdevice::{DeviceWish, Voter, WitnessView};
use crate::quorum::{Votes, expected, is_quorate};

/// If the remaining members are quorate, or would be as soon as they found each other, no votes have to be
/// taken from anybody: that would only let two parts hold a majority.
pub(super) fn is_needed(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let Some(parent) = case.parent.as_ref().filter(|_| case.recovers()) else { return Ok(()) };
    let members = authkey::members(case);
    let quorate = members.iter().find(|(_, view)| view.quorate);
    let enough = is_quorate(expected(&of_members(case, parent)), all(parent));
    match quorate.or(members.iter().next().filter(|_| enough)) {
        Some((host, _)) => Err(Refusal::RecoveryNotNeeded { host: (*host).clone() }),
        None => Ok(()),
    }
}

/// A witness that is only not heard may be on the other side, with those who are called dead: its vote is what makes them a
/// quorate cluster at this moment. And one that answers may be all that those who are left lack.
pub(super) fn no_witness_votes(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let Some(parent) = case.parent.as_ref().filter(|_| case.recovers()) else { return Ok(()) };
    let Some((host, witness)) = witness(case, parent) else { return Ok(()) };
    let with_it = expected(&of_members(case, parent)) + parent.device_votes();
    let may_vote = if witness.connected {
        is_quorate(with_it, all(parent))
    } else {
        witness.absence.is_none()
    };
    if may_vote { Err(Refusal::WitnessMayVote { host: host.clone() }) } else { Ok(()) }
}

/// The witness of ours that has the device of a text.
fn witness<'a>(case: &GuardInput<'a>, text: &Text) -> Option<(&'a HostName, &'a WitnessView)> {
    let address = text.config.quorum.device.as_ref()?.host.as_ref()?.parse().ok()?;
    let Some(DeviceWish::Present(wanted)) = &case.desired.device else { return None };
    let Voter::Managed { witness, address: _ } = &wanted.voter else { return None };
    let view = case.observed.witness.as_ref()?;
    view.addresses.contains(&address).then_some((witness, view))
}

/// A node that nobody declared dead may still run where nobody here sees it, with as many votes as the rest:
/// two clusters with the same guests. And if one of the dead stays on the nodelist, the reload that removes
/// the others sets the expected votes back, and quorum is lost again (corosync.md 9.2).
pub(super) fn only_dead_nodes_lose_votes(case: &GuardInput<'_>) -> Result<(), Refusal> {
    if !case.recovers() {
        return Ok(());
    }
    for step in &case.steps {
        let fits = match (step.number, &case.parent) {
            (1, Some(parent)) => lowers_rightly(case, step, parent),
            (2, Some(parent)) => drops_rightly(case, step, parent),
            (3, Some(_)) => silences(step),
            _more => false,
        };
        if !fits {
            return Err(Refusal::RecoveryNotWhole { stage: step.number });
        }
    }
    Ok(())
}

/// Every member, and nobody else, takes the votes of exactly those who are not there. That these are dead by a
/// person's word their tombstones show (`removal`).
fn lowers_rightly(case: &GuardInput<'_>, step: &Step<'_>, parent: &Text) -> bool {
    let wanted = u32::try_from(expected(&of_members(case, parent)))
        .ok()
        .map(|votes| vec![Action::SetExpectedVotes { votes, dead: case.stopped.clone() }]);
    let acting: BTreeSet<&HostName> = step.stage.actions.keys().collect();
    step.stage.course == Course::Local
        && acting == authkey::members(case).into_keys().collect()
        && step.stage.actions.values().all(|own| Some(own) == wanted.as_ref())
}

/// The same ones leave the list, all at once, and the others keep what they have.
fn drops_rightly(case: &GuardInput<'_>, step: &Step<'_>, parent: &Text) -> bool {
    step.stage.course == Course::Write
        && step.lowers().next().is_none()
        && step.config.votes() == of_members(case, parent)
}

/// What the device's daemons were running for is gone.
fn silences(step: &Step<'_>) -> bool {
    let mut actions = step.stage.actions.values().flatten();
    step.stage.course == Course::Local && actions.all(|action| *action == Action::StopDevice {})
}

/// The votes that corosync expects under a text.
fn all(text: &Text) -> u64 {
    expected(&text.votes()) + text.device_votes()
}

fn of_members(case: &GuardInput<'_>, parent: &Text) -> Votes {
    let mut votes = parent.votes();
    votes.retain(|id, _| case.members.contains(id));
    votes
}
