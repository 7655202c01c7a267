//! Plans the removal of a member. It stops, the others remove it from the nodelist, and it archives
//! its cluster files.
//!
//! The order matters. Removing a running node from the nodelist stalls all nodes for seconds
//! (corosync.md 5.1). A node that archived its files first could not resume after a rollback. Once
//! the node has stopped, its votes are expected but missing. So the others first get temporary
//! votes if they would be left with only half.
//!
//! A host that becomes standalone ([`crate::situation::separation`]) keeps its guests. It removes the cluster
//! from its own database instead of archiving that database.

use std::collections::BTreeSet;

use super::manual_removal;
use super::removal_checks::{
    orphaned_guests, refuse_references, refuse_settings, refuse_shared, refuse_unrecovered,
    truncated_list,
};
use crate::change::{Action, Departure, Plan, Proposed, Risk, Tombstone};
use crate::ids::{HostName, NodeId};
use crate::kinds::common::plan::baseline::{Baseline, Member, MemberState, host_list};
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::kinds::common::plan::context::PlanContext;
use crate::kinds::common::plan::preflight::{self, guests_unknown};
use crate::kinds::common::plan::{quorum_options, vote_steps};
use crate::kinds::{authkey, ha, qdevice};
use crate::pve::references::Reference;
use crate::reason::{Cause, Means, Obstacle, STEP};
use crate::situation::Situation;
use crate::situation::desired::{DesiredCluster, Removal};
use crate::situation::observed::HostView;
use crate::situation::removed_nodes::{was_dead, was_removed_by_operator, was_separated_manually};
use crate::situation::separation::{outlasts_removal, own_tombstones, separates};

/// Whether a removal comes next. An interrupted join is finished first, because its vote is already
/// missing. If a second vote is missing too, [`refuse`] reports that.
pub fn is_due(baseline: &Baseline<'_>) -> bool {
    baseline.stopped().next().is_some()
        || baseline.has(MemberState::Leaving) && !baseline.has(MemberState::NotStarted)
}

/// Describes the pending removals for the report. A plan's summary starts with the same words.
pub fn later(baseline: &Baseline<'_>, now: Option<NodeId>) -> Vec<String> {
    let others = baseline.leaving().rev().filter(|(id, _)| Some(**id) != now);
    others.map(|(_, member)| format!("Remove {} from the cluster", member.node.host)).collect()
}

/// Returns the node to remove next. A stopped node goes first, because its vote is already missing.
/// Otherwise the highest ID goes, because the lowest IDs write corosync.conf and lead rollbacks.
pub fn next<'a>(baseline: &Baseline<'a>) -> Option<(NodeId, Member<'a>)> {
    let next = baseline.stopped().next().or_else(|| baseline.leaving().next_back());
    next.map(|(id, member)| (*id, *member))
}

/// Plans the removal of one member. Returns `None` if no member is leaving.
pub fn plan(context: PlanContext<'_>) -> Result<Option<Plan<Proposed>>, Obstacle> {
    let PlanContext { situation: Situation { desired, observed, .. }, baseline } = context;
    let Some((id, Member { node, view })) = next(baseline) else { return Ok(None) };
    let alone = separates(desired, node, observed);
    let cleaned = cleaned(desired, view);
    let keeps_guests = was_separated_manually(view, observed) || alone.is_some();
    preflight::refuse(&obstacles(context, Member { node, view }))?;
    if baseline.members().count() == 1 {
        return dissolve(context, Member { node, view }).map(Some);
    }

    let mut builder = PlanBuilder::new(context)?;
    let is_dead = view.declared_dead().is_some();
    let with_device = is_dead && qdevice::plan::is_removed_with_dead_nodes(&builder, &node.host)?;
    // No vote is ever missing if the node is removed together with the QDevice or `two_node`.
    let lacks_vote = !with_device && !quorum_options::is_two_node_with_one_dead(baseline);
    let two_node = if lacks_vote {
        quorum_options::remove_two_node(&mut builder)?
    } else {
        quorum_options::refuse(context).map(|()| "")?
    };
    if with_device {
        refuse_leftovers_of_dead_nodes(desired, baseline)?;
    } else {
        qdevice::plan::suspend(&mut builder)?;
    }
    let host = &node.host;
    vote_steps::lower_to_one(&mut builder, id)?;
    let lent = lacks_vote.then(|| vote_steps::lend_without(&mut builder, id)).transpose()?;
    if !cleaned.is_empty() {
        builder.clean(id, &node.name, cleaned);
    }
    let acts = !view.is_empty() && !is_dead;
    if acts {
        builder.stop(id, host, alone.clone());
    }
    let departure = match (is_dead, keeps_guests) {
        (true, _) => Departure::Dead { authkey_generation: authkey::plan::generation(baseline) },
        (false, true) => Departure::Separated,
        (false, false) => Departure::Removed,
    };
    let tombstone = Tombstone::new(node.name.clone(), id, view.machine_id.clone(), departure);
    if with_device {
        builder.remove_with_device(&tombstone)?;
        qdevice::plan::stop(&mut builder);
    } else {
        builder.remove(&tombstone)?;
    }
    // Revoke the node's SSH key before its own cleanup. It may never answer again, and would then
    // keep access to all other nodes.
    builder.sweep(&tombstone);
    if acts {
        leave(&mut builder, host, alone.as_ref());
    }
    // A single remaining node keeps its temporary vote. Removing it would briefly cost quorum (see
    // `votes`), it does no harm, and the next join needs it again.
    if let Some(lent) = lent.filter(|_| builder.config().nodes.len() > 1) {
        vote_steps::take_back(&mut builder, lent)?;
    }
    qdevice::plan::restore(&mut builder)?;
    let mut summary = summary(host, desired, is_dead, alone.as_ref());
    if alone.is_some() {
        summary += context.situation.ended_copy([host]);
    }
    let plan = builder.finish(summary + two_node);
    ha::plan::with_ha_stages(plan, desired, baseline).map(Some)
}

/// The QDevice only returns after the last dead node is removed, so all of them are checked first.
fn refuse_leftovers_of_dead_nodes(
    desired: &DesiredCluster,
    baseline: &Baseline<'_>,
) -> Result<(), Obstacle> {
    for (_, Member { node, view }) in baseline.stopped() {
        refuse_references(&node.host, view, &cleaned(desired, view), false)?;
        refuse_settings(&node.host, view, false)?;
    }
    Ok(())
}

/// Refuses to remove the member that runs the server. A cluster that is dissolved needs none afterwards.
fn refuse_server(PlanContext { situation, baseline }: PlanContext<'_>) -> Result<(), Obstacle> {
    for (_, Member { node, view }) in baseline.leaving() {
        if view.health.runs_server
            && view.connected
            && !view.is_empty()
            && !situation.desired.dissolves
        {
            let adopt = Means::command("adopt");
            let message = format!(
                "{} runs the server, which has to move first; install the package pvecm-server on a \
                 node that stays, and {STEP} there",
                node.name
            );
            return Err(Obstacle::new(Cause::NodeRunsServer, message).cured_by([adopt]));
        }
    }
    Ok(())
}

/// The plan's summary. A node that leaves to run standalone has `shared_storages`.
fn summary(
    host: &HostName,
    desired: &DesiredCluster,
    is_dead: bool,
    shared_storages: Option<&BTreeSet<String>>,
) -> String {
    let dead = if is_dead { " (declared dead)" } else { "" };
    let names = shared_storages.map(|names| names.iter().cloned().collect::<Vec<_>>());
    let standalone = match names.as_deref() {
        None => String::new(),
        Some([]) => " and make it standalone".to_owned(),
        Some(some) => {
            format!(" and make it standalone (shared storages: {})", truncated_list(some))
        }
    };
    format!("Remove {host} from the cluster {}{dead}{standalone}", desired.name)
}

/// Plans the dissolution of a cluster with one member left. No other node can be affected.
fn dissolve(
    context: PlanContext<'_>,
    Member { node, view }: Member<'_>,
) -> Result<Plan<Proposed>, Obstacle> {
    if view.running_version.is_none() {
        let message = format!("corosync is not running on {}, the last member", node.host);
        return Obstacle::stop(Cause::NotQuorate, message);
    }
    let mut builder = PlanBuilder::new(context)?;
    let two_node = quorum_options::remove_two_node(&mut builder)?;
    let shared = view.inventory().map(|known| known.shared_storages.clone()).unwrap_or_default();
    leave(&mut builder, &node.host, Some(&shared));
    let message = format!(
        "Dissolve the cluster {} and make {} standalone{}{two_node}",
        context.situation.desired.name,
        node.host,
        context.situation.ended_copy([&node.host])
    );
    Ok(builder.finish(message))
}

/// All that keeps a member from leaving.
fn obstacles(context: PlanContext<'_>, Member { node, view }: Member<'_>) -> Vec<Obstacle> {
    let PlanContext { situation: Situation { desired, observed, .. }, baseline } = context;
    let host = &node.host;
    let mut found = Vec::from_iter(refuse_server(context).err());
    found.extend(refuse(context).err());
    // The advice to stop HA would keep it from recovering the guests of dead nodes.
    let mut dead = baseline.in_state(MemberState::Dead);
    if let Err(why) = dead.try_for_each(|(_, dead)| refuse_unrecovered(&dead.node.host, dead.view))
    {
        found.push(why);
        return found;
    }
    found.extend(ha::plan::refuse_removal(desired, baseline).err());
    if context.situation.lacks_inventory(view) {
        found.push(guests_unknown(host, view));
        return found;
    }
    if baseline.members().count() == 1 {
        return found;
    }
    let alone = separates(desired, node, observed);
    let is_standalone = was_separated_manually(view, observed);
    let keeps_guests = is_standalone || alone.is_some();
    // The view of a host that was separated manually has only the guests that its own database lacks.
    if is_standalone && !view.guests.is_empty() {
        found.push(orphaned_guests(host, view));
    }
    if is_standalone || !view.has_own_database() {
        found.extend(refuse_references(host, view, &cleaned(desired, view), keeps_guests).err());
        found.extend(refuse_settings(host, view, keeps_guests).err());
    }
    found.extend(refuse_shared(host, view, alone.as_ref()).err());
    found
}

/// Plans the rest of a removal that ended after the nodelist changed, because it was done manually
/// or the host failed.
pub fn finish_removal(
    context: PlanContext<'_>,
    gone: Member<'_>,
) -> Result<Plan<Proposed>, Obstacle> {
    let PlanContext { situation: Situation { desired, observed, .. }, .. } = context;
    let Member { node, view } = gone;
    if context.situation.lacks_inventory(view) {
        return Err(guests_unknown(&node.host, view));
    }
    let alone = separates(desired, node, observed);
    let is_standalone = view.is_empty();
    if !is_standalone && !was_dead(view, observed) {
        let obsolete = view.references.iter().filter(|reference| !outlasts_removal(reference));
        refuse_references(&node.host, view, &obsolete.cloned().collect(), alone.is_some())?;
    }
    refuse_shared(&node.host, view, alone.as_ref())?;
    let mut builder = PlanBuilder::new(context)?;
    let is_manual = !was_removed_by_operator(view, observed);
    if is_manual {
        manual_removal::clean_up_cluster(&mut builder, gone, is_standalone || alone.is_some())?;
    }
    if !is_standalone {
        leave(&mut builder, &node.host, alone.as_ref());
    }
    // The removal may have ended before it revoked the node's keys. This comes last, because a
    // failure to clean up must not keep the host from leaving.
    if let Some(tombstone) = own_tombstones(view, observed).find(|it| !it.departure().is_dead()) {
        builder.sweep(tombstone);
    }
    let mut plan = builder.finish(finish_summary(gone));
    // With this risk the stage always waits for approval: see `approval::need_of_stages`.
    for stage in plan.stages.iter_mut().filter(|stage| is_manual && stage.concerns(&node.host)) {
        stage.risk = Risk::NodeRestart;
    }
    Ok(plan)
}

/// Describes the rest of an unfinished removal.
pub fn finish_summary(gone: Member<'_>) -> String {
    format!("Finish the removal of {} (no longer in the nodelist)", gone.node.host)
}

fn leave(builder: &mut PlanBuilder<'_>, host: &HostName, alone: Option<&BTreeSet<String>>) {
    let (summary, action) = match alone {
        None => (format!("Remove the cluster's files from {host}"), Action::LeaveCluster {}),
        Some(shared_storages) => (
            format!("Remove the cluster and the other nodes from the database of {host}"),
            Action::Separate { shared_storages: shared_storages.clone() },
        ),
    };
    builder.leave(summary, host, action);
}

/// Returns the references that the operator removes before the node stops: those that also name
/// other nodes. An empty node list would mean all nodes, and an entry for this node alone may still
/// be needed.
fn cleaned(desired: &DesiredCluster, view: &HostView) -> BTreeSet<Reference> {
    let references = view.inventory().into_iter().flat_map(|inventory| inventory.references);
    let references = references.filter(|reference| reference.names_others);
    match desired.rollout.removal {
        Removal::CleanReferences => references.cloned().collect(),
        Removal::RefuseIfReferenced => BTreeSet::new(),
    }
}

fn refuse(context: PlanContext<'_>) -> Result<(), Obstacle> {
    let PlanContext { situation: Situation { desired, .. }, baseline } = context;
    quorum_options::refuse_all_but_two_node(context)?;
    if baseline.leaving().count() == baseline.members().count() && !desired.dissolves {
        let message =
            "the spec keeps none of the current members; keep one until a new node has joined";
        return Obstacle::stop(Cause::NobodyStays, message);
    }
    let missing = baseline.stopped().chain(baseline.in_state(MemberState::NotStarted));
    let missing: Vec<_> = missing.map(|(_, member)| member.node).collect();
    // Removing a dead node costs no vote, however many of them are listed. A reinstalled node
    // starts after they are removed.
    if missing.len() > 1 && baseline.has(MemberState::Stopped) {
        let hosts = host_list(missing.into_iter());
        let cure = Means::command("host dead NAME --because REASON");
        let message = format!(
            "a member cannot be removed while {hosts} are in the nodelist but not running; start \
             all except one leaving node, or declare lost hosts dead ({STEP})"
        );
        return Err(Obstacle::new(Cause::NotQuorate, message).cured_by([cure]));
    }
    Ok(())
}
