//! Plans how the surviving members regain quorum after an administrator has declared the missing
//! machines dead.
//!
//! All dead nodes leave the nodelist at once. A reload resets the expected votes to those of the
//! nodelist (corosync.md 9.2), so one dead node left in it would cost quorum again. No temporary
//! vote is needed, because all remaining nodes run. The same write removes `two_node` and the
//! QDevice, whose votes are missing too. A later plan restores the QDevice once its witness answers
//! ([`crate::kinds::qdevice::plan`]).
//!
//! The cluster keeps the files of dead nodes, above all their SSH keys, until they join again. If
//! such a machine is switched on, its boot check uses these keys to ask the survivors before
//! corosync starts (ADR 0009). Otherwise several of them could form a quorum with their old
//! nodelist.

use crate::change::{Departure, Plan, Proposed, Tombstone};
use crate::conf::quorum::{expected, is_quorate};
use crate::ids::{HostName, NodeId};
use crate::kinds::common::plan::baseline::{Baseline, Member, MemberState, host_list};
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::kinds::common::plan::context::PlanContext;
use crate::kinds::common::plan::{quorum_options, transport};
use crate::kinds::{authkey, qdevice};
use crate::reason::Cause;
use crate::reason::{Means, Obstacle, STEP};
use crate::situation::Situation;
use crate::situation::qdevice::{DesiredDevice, DeviceWish, Voter, WitnessView};

/// Plans the recovery of a cluster that [`Baseline::needs_recovery`].
pub fn plan(context: PlanContext<'_>) -> Result<Plan<Proposed>, Obstacle> {
    let baseline = context.baseline;
    refuse(baseline)?;
    refuse_witness(context)?;
    let of_living = baseline.surviving_votes();
    let Some(of_living) = u32::try_from(of_living).ok().filter(|votes| *votes > 0) else {
        let message = if baseline.up().next().is_none() {
            "every member is declared dead, so none is left to recover the cluster".to_owned()
        } else {
            format!("quorum cannot be recovered: no vote is left on {}", baseline.hosts_up())
        };
        return Obstacle::stop(Cause::NoVotes, message);
    };
    let mut builder = PlanBuilder::new(context)?;
    let dead = || baseline.in_state(MemberState::Dead);
    builder.lower(of_living, &dead().map(|(id, _)| *id).collect());
    let departure = Departure::Dead { authkey_generation: authkey::plan::generation(baseline) };
    let tombstone = |(id, Member { node, view }): (&NodeId, &Member<'_>)| {
        Tombstone::new(node.name.clone(), *id, view.machine_id.clone(), departure)
    };
    let gone: Vec<_> = dead().map(tombstone).collect();
    builder.remove_dead(&gone)?;
    qdevice::plan::stop(&mut builder);
    Ok(builder.finish(summary(baseline)))
}

/// Describes the change that follows a recovery.
pub fn later() -> Vec<String> {
    vec!["Rotate the authkey, which dead nodes still have".to_owned()]
}

/// Describes the recovery. Warns if dead nodes could form a second quorum, so that the
/// administrator checks that they are powered off.
fn summary(baseline: &Baseline<'_>) -> String {
    let living = baseline.hosts_up();
    let dead = host_list(baseline.in_state(MemberState::Dead).map(|(_, member)| member.node));
    let all = baseline.expected_votes();
    let of_device = baseline.config.qdevice_votes();
    let theirs = expected(&baseline.config.node_votes()) - baseline.surviving_votes();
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

/// Refuses a recovery with quorum options that would stay active, without knet, or with drifted
/// members.
fn refuse(baseline: &Baseline<'_>) -> Result<(), Obstacle> {
    let is_pair = baseline.config.nodes.len() == 2;
    let is_removed = |name: &[u8]| name == b"device" || name == b"two_node" && is_pair;
    if let Some(option) = quorum_options::unknown(baseline, is_removed).first() {
        let message = format!(
            "quorum is lost, and `quorum.{option}` in corosync.conf changes how votes are \
             counted; recover by hand (`pvecm expected`) and remove the option"
        );
        return Obstacle::stop(Cause::QuorumOptionsNotSupported, message);
    }
    if transport::is_old(baseline) {
        let message = "quorum is lost, and without knet pvecm-operator cannot check that dead \
                       nodes are off; recover by hand (`pvecm expected`)";
        return Obstacle::stop(Cause::OldTransport, message);
    }
    match baseline.drifted.keys().next() {
        Some(host) => Obstacle::stop(
            Cause::HostsDisagree,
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
fn refuse_witness(context: PlanContext<'_>) -> Result<(), Obstacle> {
    let baseline = context.baseline;
    let Some((witness, view)) = witness(context) else { return Ok(()) };
    let living = baseline.hosts_up();
    if !view.connected && view.absence.is_none() {
        let cure = Means::command(format!("host away {witness} --because REASON"));
        let message = format!(
            "the witness {witness} is unreachable and may be voting for the other nodes; bring it \
             back, or declare it away if it is off ({STEP})"
        );
        return Err(Obstacle::new(Cause::HostNotConnected, message).cured_by([cure]));
    }
    let with_it = baseline.surviving_votes() + baseline.config.qdevice_votes();
    // A change may have ended between writing the QDevice to corosync.conf and enabling its daemon.
    let asks_for_vote = baseline.up().any(|(_, member)| member.view.device.enabled);
    if view.connected && asks_for_vote && is_quorate(with_it, baseline.expected_votes()) {
        let message = format!(
            "{living} only lack the vote of {witness}, which is reachable; check that \
             corosync-qnetd runs there, and that corosync-qdevice on {living} reaches it on port \
             {}/tcp",
            baseline.document.qnetd_port()
        );
        return Obstacle::stop(Cause::NotQuorate, message);
    }
    Ok(())
}

/// Returns the operator-managed QNetd host (witness) that the current QDevice points to.
fn witness(context: PlanContext<'_>) -> Option<(&HostName, &WitnessView)> {
    let PlanContext { situation: Situation { desired, observed, .. }, baseline } = context;
    let address = baseline.config.quorum.device.as_ref()?.host.as_ref()?.parse().ok()?;
    let Some(DeviceWish::Present(DesiredDevice { voter, .. })) = &desired.device else {
        return None;
    };
    let Voter::Managed { witness, .. } = voter else { return None };
    let view = observed.witness.as_ref().filter(|view| view.addresses.contains(&address));
    Some((witness, view?))
}
