//! Guards on the recovery of lost quorum, which takes the votes away from dead nodes.

use std::collections::BTreeSet;

use crate::change::Action;
use crate::conf::quorum::{Votes, expected, is_quorate};
use crate::ids::HostName;
use crate::kinds::common::guard::input::{GuardInput, ParsedConfig, Step, members};
use crate::reason::refusal::Refusal;
use crate::situation::qdevice::{DeviceWish, Voter, WitnessView};

/// Prevents a split brain through a needless recovery. If the survivors are quorate, or would be
/// once they reconnect, lowering the expected votes only lets two partitions have a majority.
pub(crate) fn check_recovery_needed(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let Some(parent) = case.parent.as_ref().filter(|_| case.recovers()) else { return Ok(()) };
    let members = members(case);
    let quorate = members.iter().find(|(_, view)| view.quorate);
    let enough = is_quorate(expected(&member_votes(case, parent)), all(parent));
    match quorate.or(members.iter().next().filter(|_| enough)) {
        Some((host, _)) => Err(Refusal::RecoveryNotNeeded { host: (*host).clone() }),
        None => Ok(()),
    }
}

/// Prevents a split brain through the witness (the QNetd host). If it is unreachable, its vote may
/// be keeping the supposedly dead nodes quorate right now. If it is reachable, its vote may be all
/// that the survivors need, provided that corosync-qdevice is enabled on one of them.
pub(crate) fn check_witness_cannot_vote(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let Some(parent) = case.parent.as_ref().filter(|_| case.recovers()) else { return Ok(()) };
    let Some((host, witness)) = witness(case, parent) else { return Ok(()) };
    let with_qdevice = expected(&member_votes(case, parent)) + parent.device_votes();
    let may_vote = if witness.connected {
        let asks_for_vote = members(case).values().any(|view| view.device.enabled);
        asks_for_vote && is_quorate(with_qdevice, all(parent))
    } else {
        witness.absence.is_none()
    };
    if may_vote { Err(Refusal::WitnessMayVote { host: host.clone() }) } else { Ok(()) }
}

/// Returns the managed witness that serves the QDevice of a configuration.
fn witness<'a>(
    case: &GuardInput<'a>,
    parsed: &ParsedConfig,
) -> Option<(&'a HostName, &'a WitnessView)> {
    let address = parsed.config.quorum.device.as_ref()?.host.as_ref()?.parse().ok()?;
    let Some(DeviceWish::Present(wanted)) = &case.situation.desired.device else { return None };
    let Voter::Managed { witness, address: _ } = &wanted.voter else { return None };
    let view = case.situation.observed.witness.as_ref()?;
    view.addresses.contains(&address).then_some((witness, view))
}

/// Prevents two clusters with the same guests. A node that was not declared dead may still run in
/// another partition. All dead nodes must also be removed at once, or the reload would reset the
/// expected votes and quorum would be lost again (corosync.md 9.2).
pub(crate) fn check_only_dead_nodes_lose_votes(case: &GuardInput<'_>) -> Result<(), Refusal> {
    if !case.recovers() {
        return Ok(());
    }
    for step in &case.steps {
        let fits = match (step.number, &case.parent) {
            (1, Some(parent)) => is_valid_lowering(case, step, parent),
            (2, Some(parent)) => is_valid_removal(case, step, parent),
            (3, Some(_)) => only_stops_qdevice(step),
            _more => false,
        };
        if !fits {
            return Err(Refusal::RecoveryNotWhole { stage: step.number });
        }
    }
    Ok(())
}

/// Whether all running members, and no other host, lower the expected votes by exactly the votes of
/// the stopped nodes. The `removal` module checks that these nodes were declared dead.
fn is_valid_lowering(case: &GuardInput<'_>, step: &Step<'_>, parent: &ParsedConfig) -> bool {
    let wanted = u32::try_from(expected(&member_votes(case, parent)))
        .ok()
        .map(|votes| vec![Action::SetExpectedVotes { votes, dead: case.stopped.clone() }]);
    let acting: BTreeSet<&HostName> = step.stage.actions.keys().collect();
    step.stage.is_local()
        && acting == members(case).into_keys().collect()
        && step.stage.actions.values().all(|own| Some(own) == wanted.as_ref())
}

/// Whether the stage removes all dead nodes at once and keeps the other members' votes.
fn is_valid_removal(case: &GuardInput<'_>, step: &Step<'_>, parent: &ParsedConfig) -> bool {
    step.stage.reloads()
        && step.lowers().next().is_none()
        && step.config.votes() == member_votes(case, parent)
}

/// Whether the stage only stops corosync-qdevice, which is no longer needed.
fn only_stops_qdevice(step: &Step<'_>) -> bool {
    let mut actions = step.stage.actions.values().flatten();
    step.stage.is_local() && actions.all(|action| *action == Action::StopDevice {})
}

/// Returns the votes that corosync expects, including those of the QDevice.
fn all(parsed: &ParsedConfig) -> u64 {
    expected(&parsed.votes()) + parsed.device_votes()
}

fn member_votes(case: &GuardInput<'_>, parent: &ParsedConfig) -> Votes {
    let mut votes = parent.votes();
    votes.retain(|id, _| case.members.contains(id));
    votes
}
