//! Plans how one node joins a running cluster.
//!
//! The authkey is sent first, then the nodelist is changed, and corosync starts last (pmxcfs.md 1).
//! Once the nodelist names the joiner, its votes are expected but missing, so all preparation
//! happens before that.

use std::collections::BTreeMap;

use super::guest_import::Importer;
use super::reinstall;
use crate::change::{Action, Plan, Proposed, Tombstone};
use crate::conf::quorum;
use crate::conf::{NodeEntry, edit};
use crate::ids::NodeId;
use crate::kinds::common::plan::addresses::Owners;
use crate::kinds::common::plan::baseline::{Baseline, Member, away_nodes, present, sealing_key};
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::kinds::common::plan::context::PlanContext;
use crate::kinds::common::plan::preflight::node_id;
use crate::kinds::common::plan::{
    addresses, corosync_build, preflight, quorum_options, vote_steps,
};
use crate::kinds::{authkey, qdevice};
use crate::reason::Obstacle;
use crate::situation::Situation;
use crate::situation::desired::{DesiredCluster, DesiredNode};

/// Plans the join of a node that is not in the current nodelist.
pub fn plan(context: PlanContext<'_>, node: &DesiredNode) -> Result<Plan<Proposed>, Obstacle> {
    let PlanContext { situation: Situation { desired, observed, .. }, baseline } = context;
    refuse_away(baseline, node)?;
    preflight::refuse_deleted(node, context.situation)?;
    let joiner = present(node, context.situation)?;
    preflight::refuse_separated(joiner, observed)?;
    corosync_build::refuse_joiner(&joiner, baseline)?;
    let entry = entry(context, joiner)?;
    let importer = Importer::of(joiner, baseline);
    let recipient = sealing_key(&joiner.node.host, Some(joiner.view))?;
    baseline.refuse_link_faults(&baseline.config.links())?;
    quorum_options::refuse_unremovable(context)?;

    let mut builder = PlanBuilder::new(context)?;
    let name = entry.name.clone();
    let host = node.host.clone();
    let id = entry.id;
    // The cleanup frees the guest IDs of a host that returns after its separation.
    if !reinstall::inherits_guests(&node.name, joiner.view, observed) {
        sweep(&mut builder, baseline, node);
    }
    if let Some(importer) = &importer {
        importer.check(&mut builder);
    }
    qdevice::plan::suspend(&mut builder)?;
    send_authkey(&mut builder, baseline, joiner, recipient);
    quorum_options::remove(&mut builder)?;
    let lent = lend(&mut builder, baseline, node, &entry)?;
    let connected = baseline.config.links();
    let summary = format!("Add {name} to the nodelist as node {id}");
    builder.write(summary, &connected, |document| edit::add_node(document, &entry))?;
    builder.start(format!("Start corosync and pmxcfs on {host}"), id, host.clone());
    if let Some(importer) = importer {
        importer.import(&mut builder);
    }
    take_back(&mut builder, baseline, lent)?;
    qdevice::plan::restore(&mut builder)?;
    Ok(builder.finish(plan_summary(desired, joiner)))
}

/// A join removes a QDevice and the quorum options for a while. It needs all members for that.
fn refuse_away(baseline: &Baseline<'_>, node: &DesiredNode) -> Result<(), Obstacle> {
    let is_plain = baseline.document.top("quorum").is_some_and(|section| {
        section.keys().all(|(key, _)| key == b"provider") && section.all_sections().next().is_none()
    });
    if is_plain { Ok(()) } else { away_nodes::refuse(baseline, &summary(node)) }
}

/// Describes a pending join for the report. The plan's summary starts with the same words.
pub fn summary(node: &DesiredNode) -> String {
    format!("Join {} to the cluster", node.host)
}

fn plan_summary(desired: &DesiredCluster, Member { node, view }: Member<'_>) -> String {
    let guests = if view.import.is_requested { " with its guests" } else { "" };
    format!("{} {}{guests}", summary(node), desired.name)
}

/// Plans the start of a node that is in the nodelist but has no cluster state yet.
pub fn resume(
    context: PlanContext<'_>,
    id: NodeId,
    joiner: Member<'_>,
) -> Result<Plan<Proposed>, Obstacle> {
    let PlanContext { situation: Situation { desired, observed, .. }, baseline } = context;
    refuse_away(baseline, joiner.node)?;
    preflight::refuse_separated(joiner, observed)?;
    corosync_build::refuse_joiner(&joiner, baseline)?;
    preflight::refuse(&preflight::of_joiner(&joiner, baseline.up().map(|(_, member)| member)))?;
    let importer = Importer::of(joiner, baseline);
    let recipient = sealing_key(&joiner.node.host, Some(joiner.view))?;
    baseline.refuse_link_faults(&baseline.config.links())?;
    quorum_options::refuse_unremovable(context)?;
    let mut builder = PlanBuilder::new(context)?;
    if let Some(importer) = &importer {
        importer.check(&mut builder);
    }
    let host = joiner.node.host.clone();
    let summary = format!("Start corosync and pmxcfs on {host}, already listed as node {id}");
    if qdevice::plan::is_needed_for_quorum(&builder) {
        send_authkey(&mut builder, baseline, joiner, recipient);
        builder.start_beside_qdevice(summary, id, host)?;
    } else {
        quorum_options::remove(&mut builder)?;
        qdevice::plan::suspend(&mut builder)?;
        // A rollback removes the node from the nodelist, and only one vote may change at a time.
        vote_steps::lower_to_one(&mut builder, id)?;
        send_authkey(&mut builder, baseline, joiner, recipient);
        builder.start_listed(summary, id, host)?;
    }
    if let Some(importer) = importer {
        importer.import(&mut builder);
    }
    take_back(&mut builder, baseline, 0)?;
    qdevice::plan::restore(&mut builder)?;
    Ok(builder.finish(format!("{} (already in the nodelist)", plan_summary(desired, joiner))))
}

/// Checks the join requirements and returns the joiner's nodelist entry. A node joins with at most
/// one vote, and later changes add the rest.
fn entry(
    PlanContext { situation: Situation { desired, observed, .. }, baseline }: PlanContext<'_>,
    joiner: Member<'_>,
) -> Result<NodeEntry, Obstacle> {
    let mut faults = preflight::of_joiner(&joiner, baseline.up().map(|(_, member)| member));
    // The ID of a removed node is never reused, because its old machine may come back with it.
    let retired = observed.tombstones().map(|tombstone| tombstone.node_id);
    let taken: Vec<_> = baseline.members().map(|(id, _)| *id).chain(retired).collect();
    let mut owners = Owners::of(&baseline.config);
    let mut addresses = BTreeMap::new();
    for link in baseline.config.links() {
        let taken = addresses::wanted(desired, joiner, link).and_then(|address| {
            owners.take(joiner, &address)?;
            Ok(addresses.insert(link, address))
        });
        faults.extend(taken.err());
    }
    preflight::refuse(&faults)?;
    Ok(NodeEntry {
        name: joiner.node.name.clone(),
        id: node_id(desired, joiner.node, &taken)?,
        votes: joiner.node.votes.unwrap_or(1).min(1),
        addresses,
    })
}

/// Cleans up after an earlier node of the same name, in case that node failed during its removal.
/// Its SSH keys would belong to another machine, and its guest IDs would be duplicated. A dead node
/// normally keeps a restricted SSH key, to ask at boot whether it is still a member. That key is
/// removed too, or the new machine would inherit it.
fn sweep(builder: &mut PlanBuilder<'_>, baseline: &Baseline<'_>, node: &DesiredNode) {
    let known = baseline.up().flat_map(|(_, member)| &member.view.tombstones);
    let earlier = known.filter(|gone| gone.name == node.name);
    if let Some(last) = earlier.max_by_key(|gone| gone.node_id) {
        builder.sweep(&Tombstone { keeps_key: None, ..last.clone() });
    }
}

fn send_authkey(
    builder: &mut PlanBuilder<'_>,
    baseline: &Baseline<'_>,
    joiner: Member<'_>,
    recipient: String,
) {
    let to = joiner.node.host.clone();
    let Some(sender) = baseline.up().next().map(|(_, member)| member.node.host.clone()) else {
        return;
    };
    let summary = format!("Send the encrypted authkey from {sender} to {to}");
    let actions = BTreeMap::from([
        (sender, vec![Action::SealAuthkey { to: to.clone(), recipient }]),
        (to, vec![Action::ReceiveAuthkey { generation: authkey::plan::generation(baseline) }]),
    ]);
    builder.local(summary, actions);
}

/// Gives the member with the lowest ID temporary votes until the running members have a majority
/// without the joining node, which is in the nodelist before it runs. Returns the number of votes.
fn lend(
    builder: &mut PlanBuilder<'_>,
    baseline: &Baseline<'_>,
    node: &DesiredNode,
    entry: &NodeEntry,
) -> Result<u32, Obstacle> {
    let mut lent = 0;
    loop {
        let mut now = builder.config().node_votes();
        let mut then = now.clone();
        then.insert(entry.id, entry.votes);
        now.retain(|id, _| builder.group().contains_key(id));
        if quorum::staying_are_quorate(&now, &then) {
            return Ok(lent);
        }
        // A member expects the lent vote a moment before the lender casts it. With a member away,
        // it has no quorum in that moment.
        let what =
            format!("{}, after which the running members alone have no majority", summary(node));
        away_nodes::refuse(baseline, &what)?;
        vote_steps::step(builder, vote_steps::lowest(&now), vote_steps::Step::Lend)?;
        lent += 1;
    }
}

/// Removes the temporary votes of this join, and the extra vote that a first node is created with.
fn take_back(
    builder: &mut PlanBuilder<'_>,
    baseline: &Baseline<'_>,
    lent: u32,
) -> Result<(), Obstacle> {
    let before = baseline.config.node_votes();
    let Some((id, member)) = baseline.up().next() else {
        return Ok(());
    };
    let had = before.get(id).copied().unwrap_or(0);
    let at_formation = u32::from(
        baseline.members().count() == 1 && had == 2 && member.node.votes.unwrap_or(1) < 2,
    );
    for _ in 0..lent + at_formation {
        vote_steps::step(builder, Some(*id), vote_steps::Step::TakeBack)?;
    }
    Ok(())
}
