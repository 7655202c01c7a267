//! Plans how the remaining members regain quorum, after a person has declared the missing machines dead.
//!
//! All the dead leave the nodelist at once: a reload sets the expected votes back to those of the nodelist
//! (corosync.md 9.2), so a single dead node left on it would cost quorum again. No vote is lent: everybody on
//! the shorter nodelist is there. A device and `two_node` leave in the same text: the device's votes are
//! missing like those of the dead, and a later plan brings it back once its witness answers
//! ([`super::qdevice`]).
//!
//! The cluster keeps what it has of the dead, above all their keys, until they join again. If a dead machine
//! is switched on, its gate uses those keys to ask the survivors before corosync starts (ADR 0009). Otherwise
//! several such machines together would be quorate by their old nodelist.

use super::baseline::{Baseline, Member};
use super::builder::PlanBuilder;
use super::report::{Blocker, Obstacle};
use super::{authkey, qdevice, transport, votes};
use crate::change::{Plan, Proposed, Tombstone};
use crate::desired::{DesiredCluster, DesiredNode};
use crate::ids::{HostName, NodeId};
use crate::observed::ObservedCluster;
use crate::qdevice::{DesiredDevice, DeviceWish, Voter, WitnessView};
use crate::quorum::{expected, is_quorate};

/// Whether quorum can only be regained without the dead: the running members are not quorate, hold too few
/// votes together, and everybody else on the nodelist is dead. Any other loss of quorum is mended by starting
/// what does not run. A living node that is to leave keeps its vote until then.
pub(super) fn is_due(ground: &Baseline<'_>) -> bool {
    let are_left = !ground.stopped.is_empty()
        && ground.stopped.iter().all(|id| ground.is_dead(*id))
        && ground.unstarted.is_none();
    let mut quorate = ground.up().map(|(_, member)| member.view.quorate);
    are_left && !quorate.any(|quorate| quorate) && !is_quorate(held(ground, false), all(ground))
}

/// Plans how those who are left get it back.
pub(super) fn plan(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    ground: &Baseline<'_>,
) -> Result<Plan<Proposed>, Obstacle> {
    refuse(ground)?;
    refuse_witness(desired, observed, ground)?;
    let of_living = held(ground, false);
    let Some(of_living) = u32::try_from(of_living).ok().filter(|votes| *votes > 0) else {
        let sentence = if ground.up().next().is_none() {
            "every member is declared dead: nobody is left to recover the cluster".to_owned()
        } else {
            format!("no vote is left on {}: there is nothing to be quorate by", living(ground))
        };
        return Obstacle::stop(Blocker::NoVotes, sentence);
    };
    let mut builder = PlanBuilder::new(desired, observed, ground)?;
    builder.lower(of_living, &ground.stopped);
    let gone: Vec<_> = dead(ground).map(|(id, member)| tombstone(ground, id, member)).collect();
    builder.remove_dead(&gone)?;
    qdevice::stop_without_text(&mut builder, observed);
    Ok(builder.finish(summary(ground)))
}

/// What is said of what comes next.
pub(super) fn later() -> Vec<String> {
    vec!["exchange the authkey, which the dead have".to_owned()]
}

/// Who would win comes first: to whom the dead would be a cluster, this is the moment to look at their plugs.
fn summary(ground: &Baseline<'_>) -> String {
    let (living, dead) =
        (living(ground), super::hosts(dead(ground).map(|(_, member)| member.node)));
    let (all, theirs, of_device) =
        (all(ground), held(ground, true), votes::of_device(&ground.config));
    let warning = if is_quorate(theirs, all) {
        format!(
            ", whose {theirs} of {all} votes are enough for a second quorate cluster, if running or switched on together"
        )
    } else if is_quorate(theirs + of_device, all) {
        format!(
            ", whose {theirs} of {all} votes and the witness are enough for a second quorate cluster, if running or \
             switched on"
        )
    } else if ground.config.quorum.two_node {
        ", which is a second quorate cluster if it runs, by `two_node`".to_owned()
    } else {
        String::new()
    };
    format!("Recover quorum on {living} without {dead}{warning}")
}

fn tombstone(
    ground: &Baseline<'_>,
    node_id: NodeId,
    Member { node, view }: Member<'_>,
) -> Tombstone {
    Tombstone {
        name: node.name.clone(),
        node_id,
        machine_id: view.machine_id.clone(),
        keeps_key: Some(authkey::generation(ground)),
        lives_alone: false,
    }
}

/// What is gone with the text, and what the running daemon keeps in force beyond that.
fn refuse(ground: &Baseline<'_>) -> Result<(), Obstacle> {
    let is_pair = ground.config.nodes.len() == 2;
    let goes = |name: &[u8]| name == b"device" || name == b"two_node" && is_pair;
    if let Some(option) = votes::option(ground, goes) {
        let sentence = format!(
            "quorum is lost with `quorum.{option}` in corosync.conf, which changes who has it: recover by hand \
             (`pvecm expected`), and take the option out"
        );
        return Obstacle::stop(Blocker::QuorumOptionsNotSupported, sentence);
    }
    if transport::is_old(ground) {
        let sentence = "quorum is lost, and the cluster is not on knet: nobody can see there whether a dead node \
                        is switched on; recover it by hand (`pvecm expected`)";
        return Obstacle::stop(Blocker::OldTransport, sentence);
    }
    match ground.strays.keys().next() {
        Some(host) => Obstacle::stop(
            Blocker::HostsDisagree,
            format!(
                "{host} differs from /etc/pve, which takes no writes without quorum: put it right first"
            ),
        ),
        None => Ok(()),
    }
}

/// Refuses a recovery while the witness may vote. A witness that is not heard may be on the other side, with
/// the machines that are called dead: they would be quorate at this moment. A witness that is heard may be
/// all that the members lack. A device without a witness of ours cannot be judged here.
fn refuse_witness(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    ground: &Baseline<'_>,
) -> Result<(), Obstacle> {
    let Some((witness, view)) = witness(desired, observed, ground) else { return Ok(()) };
    let living = living(ground);
    if !view.connected && view.absence.is_none() {
        let sentence = format!(
            "{witness}, the witness, is not heard, and may vote for the others at this moment: have it back, or, where \
             it is off, say so as well (`kubectl pvecm host away {witness}`)"
        );
        return Obstacle::stop(Blocker::HostNotConnected, sentence);
    }
    let with_it = held(ground, false) + votes::of_device(&ground.config);
    if view.connected && is_quorate(with_it, all(ground)) {
        let sentence = format!(
            "{living} lack nothing but the vote of {witness}, which answers: see that corosync-qnetd runs there, and \
             that corosync-qdevice on {living} reaches it at port 5403/tcp"
        );
        return Obstacle::stop(Blocker::NotQuorate, sentence);
    }
    Ok(())
}

/// The witness of ours that has the device in force.
fn witness<'a>(
    desired: &'a DesiredCluster,
    observed: &'a ObservedCluster,
    ground: &Baseline<'_>,
) -> Option<(&'a HostName, &'a WitnessView)> {
    let address = ground.config.quorum.device.as_ref()?.host.as_ref()?.parse().ok()?;
    let Some(DeviceWish::Present(DesiredDevice { voter, .. })) = &desired.device else {
        return None;
    };
    let Voter::Managed { witness, .. } = voter else { return None };
    let view = observed.witness.as_ref().filter(|view| view.addresses.contains(&address));
    Some((witness, view?))
}

fn dead<'g>(ground: &'g Baseline<'_>) -> impl Iterator<Item = (NodeId, Member<'g>)> {
    ground.stopped.iter().filter_map(|id| Some((*id, *ground.members.get(id)?)))
}

fn living(ground: &Baseline<'_>) -> String {
    super::hosts(ground.up().map(|(_, member)| -> &DesiredNode { member.node }))
}

/// The votes of the dead, or of the others.
fn held(ground: &Baseline<'_>, by_dead: bool) -> u64 {
    let mut votes = votes::of(&ground.config);
    votes.retain(|id, _| ground.stopped.contains(id) == by_dead);
    expected(&votes)
}

/// The votes that are expected, a device's included.
fn all(ground: &Baseline<'_>) -> u64 {
    expected(&votes::of(&ground.config)) + votes::of_device(&ground.config)
}
