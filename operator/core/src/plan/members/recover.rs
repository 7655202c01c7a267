//! Plans how the surviving members regain quorum after an administrator has declared the missing
//! machines dead.
//!
//! All dead nodes leave the nodelist at once. A reload resets the expected votes to those of the
//! nodelist (corosync.md 9.2), so one dead node left in it would cost quorum again. No temporary
//! vote is needed, because all remaining nodes run. The same write removes `two_node` and the
//! QDevice, whose votes are missing too. A later plan restores the QDevice once its witness answers
//! ([`crate::plan::qdevice`]).
//!
//! The cluster keeps the files of dead nodes, above all their SSH keys, until they join again. If
//! such a machine is switched on, its boot check uses these keys to ask the survivors before
//! corosync starts (ADR 0009). Otherwise several of them could form a quorum with their old
//! nodelist.

use super::votes;
use crate::change::{Plan, Proposed, Tombstone};
use crate::desired::{DesiredCluster, DesiredNode};
use crate::ids::{HostName, NodeId};
use crate::observed::ObservedCluster;
use crate::plan::baseline::{Baseline, Member};
use crate::plan::builder::PlanBuilder;
use crate::plan::qdevice;
use crate::plan::report::{Blocker, Obstacle};
use crate::plan::settings::authkey;
use crate::plan::settings::transport;
use crate::qdevice::{DesiredDevice, DeviceWish, Voter, WitnessView};
use crate::quorum::{expected, is_quorate};

/// Whether quorum can only be regained by removing dead nodes. The running members are not quorate,
/// have too few votes together, and all other listed nodes are dead. Any other loss of quorum is
/// fixed by starting the stopped nodes. A leaving node that is alive keeps its vote until then.
pub fn is_due(baseline: &Baseline<'_>) -> bool {
    let are_left = !baseline.stopped.is_empty()
        && baseline.stopped.iter().all(|id| baseline.is_dead(*id))
        && baseline.unstarted.is_none();
    let mut quorate = baseline.up().map(|(_, member)| member.view.quorate);
    are_left
        && !quorate.any(|quorate| quorate)
        && !is_quorate(votes_of_side(baseline, false), all(baseline))
}

/// Plans the recovery.
pub fn plan(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    baseline: &Baseline<'_>,
) -> Result<Plan<Proposed>, Obstacle> {
    refuse(baseline)?;
    refuse_witness(desired, observed, baseline)?;
    let of_living = votes_of_side(baseline, false);
    let Some(of_living) = u32::try_from(of_living).ok().filter(|votes| *votes > 0) else {
        let message = if baseline.up().next().is_none() {
            "every member is declared dead, so none is left to recover the cluster".to_owned()
        } else {
            format!("quorum cannot be recovered: no vote is left on {}", living(baseline))
        };
        return Obstacle::stop(Blocker::NoVotes, message);
    };
    let mut builder = PlanBuilder::new(desired, observed, baseline)?;
    builder.lower(of_living, &baseline.stopped);
    let gone: Vec<_> = dead(baseline).map(|(id, member)| tombstone(baseline, id, member)).collect();
    builder.remove_dead(&gone)?;
    qdevice::stop_after_removal(&mut builder, observed);
    Ok(builder.finish(summary(baseline)))
}

/// Describes the change that follows a recovery.
pub fn later() -> Vec<String> {
    vec!["Rotate the authkey, which dead nodes still have".to_owned()]
}

/// Describes the recovery. Warns if dead nodes could form a second quorum, so that the
/// administrator checks that they are powered off.
fn summary(baseline: &Baseline<'_>) -> String {
    let (living, dead) =
        (living(baseline), crate::plan::hosts(dead(baseline).map(|(_, member)| member.node)));
    let (all, theirs, of_device) =
        (all(baseline), votes_of_side(baseline, true), votes::of_device(&baseline.config));
    let warning = if is_quorate(theirs, all) {
        format!(
            ", whose {theirs} of {all} votes would form a second quorate cluster if they run \
             together"
        )
    } else if is_quorate(theirs + of_device, all) {
        format!(
            ", whose {theirs} of {all} votes plus the witness would form a second quorate cluster \
             if they run"
        )
    } else if baseline.config.quorum.two_node {
        ", which would form a second quorate cluster through `two_node` if it runs".to_owned()
    } else {
        String::new()
    };
    format!("Recover quorum on {living} without {dead}{warning}")
}

fn tombstone(
    baseline: &Baseline<'_>,
    node_id: NodeId,
    Member { node, view }: Member<'_>,
) -> Tombstone {
    Tombstone {
        name: node.name.clone(),
        node_id,
        machine_id: view.machine_id.clone(),
        keeps_key: Some(authkey::generation(baseline)),
        lives_alone: false,
    }
}

/// Refuses a recovery with quorum options that would stay active, without knet, or with drifted
/// members.
fn refuse(baseline: &Baseline<'_>) -> Result<(), Obstacle> {
    let is_pair = baseline.config.nodes.len() == 2;
    let is_removed = |name: &[u8]| name == b"device" || name == b"two_node" && is_pair;
    if let Some(option) = votes::option(baseline, is_removed) {
        let message = format!(
            "quorum is lost, and `quorum.{option}` in corosync.conf changes how votes are \
             counted; recover by hand (`pvecm expected`) and remove the option"
        );
        return Obstacle::stop(Blocker::QuorumOptionsNotSupported, message);
    }
    if transport::is_old(baseline) {
        let message = "quorum is lost, and without knet the operator cannot check that dead \
                       nodes are off; recover by hand (`pvecm expected`)";
        return Obstacle::stop(Blocker::OldTransport, message);
    }
    match baseline.drifted.keys().next() {
        Some(host) => Obstacle::stop(
            Blocker::HostsDisagree,
            format!(
                "{host} differs from /etc/pve, which is read-only without quorum; correct the \
                 host's corosync.conf first"
            ),
        ),
        None => Ok(()),
    }
}

/// Refuses a recovery while the witness may vote. An unreachable witness may be in the partition of
/// the nodes declared dead, and make them quorate. A reachable witness may be all that the
/// survivors lack. An unmanaged QDevice cannot be checked.
fn refuse_witness(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    baseline: &Baseline<'_>,
) -> Result<(), Obstacle> {
    let Some((witness, view)) = witness(desired, observed, baseline) else { return Ok(()) };
    let living = living(baseline);
    if !view.connected && view.absence.is_none() {
        let message = format!(
            "the witness {witness} is unreachable and may be voting for the other nodes; bring it \
             back, or declare it away if it is off (`kubectl pvecm host away {witness}`)"
        );
        return Obstacle::stop(Blocker::HostNotConnected, message);
    }
    let with_it = votes_of_side(baseline, false) + votes::of_device(&baseline.config);
    // A change may have ended between writing the QDevice to corosync.conf and enabling its daemon.
    let asks_for_vote = baseline.up().any(|(_, member)| member.view.device.enabled);
    if view.connected && asks_for_vote && is_quorate(with_it, all(baseline)) {
        let message = format!(
            "{living} only lack the vote of {witness}, which is reachable; check that \
             corosync-qnetd runs there, and that corosync-qdevice on {living} reaches it on port \
             5403/tcp"
        );
        return Obstacle::stop(Blocker::NotQuorate, message);
    }
    Ok(())
}

/// Returns the operator-managed QNetd host (witness) that the current QDevice points to.
fn witness<'a>(
    desired: &'a DesiredCluster,
    observed: &'a ObservedCluster,
    baseline: &Baseline<'_>,
) -> Option<(&'a HostName, &'a WitnessView)> {
    let address = baseline.config.quorum.device.as_ref()?.host.as_ref()?.parse().ok()?;
    let Some(DeviceWish::Present(DesiredDevice { voter, .. })) = &desired.device else {
        return None;
    };
    let Voter::Managed { witness, .. } = voter else { return None };
    let view = observed.witness.as_ref().filter(|view| view.addresses.contains(&address));
    Some((witness, view?))
}

fn dead<'g>(baseline: &'g Baseline<'_>) -> impl Iterator<Item = (NodeId, Member<'g>)> {
    baseline.stopped.iter().filter_map(|id| Some((*id, *baseline.members.get(id)?)))
}

fn living(baseline: &Baseline<'_>) -> String {
    crate::plan::hosts(baseline.up().map(|(_, member)| -> &DesiredNode { member.node }))
}

/// Returns the total votes of all dead nodes, or of the others.
fn votes_of_side(baseline: &Baseline<'_>, by_dead: bool) -> u64 {
    let mut votes = votes::of(&baseline.config);
    votes.retain(|id, _| baseline.stopped.contains(id) == by_dead);
    expected(&votes)
}

/// Returns the expected votes, including the QDevice's.
fn all(baseline: &Baseline<'_>) -> u64 {
    expected(&votes::of(&baseline.config)) + votes::of_device(&baseline.config)
}
