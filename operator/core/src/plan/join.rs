//! Plans how one node joins a running cluster.
//!
//! The authkey comes first, the nodelist next, the start of corosync last (pmxcfs.md 1). As soon as the
//! nodelist names the joiner, its votes are expected and missing, so everything that can be prepared is done
//! before.

use std::collections::{BTreeMap, BTreeSet};

use super::addresses::{self, Owners};
use super::authkey;
use super::baseline::{Baseline, Member, present};
use super::builder::PlanBuilder;
use super::links;
use super::preflight;
use super::qdevice;
use super::report::{Blocker, Obstacle};
use super::votes;
use crate::change::{Action, Plan, Proposed, Tombstone};
use crate::conf::{NodeEntry, edit};
use crate::desired::{DesiredCluster, DesiredNode};
use crate::ids::{HostName, NodeId};
use crate::observed::{HostView, ObservedCluster};
use crate::quorum;

/// Plans the join of a node that the text in force does not list.
pub(super) fn plan(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    ground: &Baseline<'_>,
    node: &DesiredNode,
) -> Result<Plan<Proposed>, Obstacle> {
    let joiner = present(node, observed)?;
    let entry = entry(desired, (ground, observed), joiner)?;
    let recipient = sealing_key(&joiner.node.host, Some(joiner.view))?;
    links::refuse_faults(ground, &ground.config.links())?;
    votes::refuse_options(desired, ground)?;

    let mut builder = PlanBuilder::new(desired, observed, ground)?;
    let (name, host, id) = (entry.name.clone(), node.host.clone(), entry.id);
    qdevice::out_of_the_way(&mut builder, observed)?;
    sweep(&mut builder, ground, node);
    seal(&mut builder, ground, (joiner, recipient));
    let lent = lend(&mut builder, &entry)?;
    let connected = ground.config.links();
    let summary = format!("List {name} as node {id}");
    builder.write(summary, &connected, |text| edit::add_node(text, &entry))?;
    builder.start(format!("Start corosync and pmxcfs on {host}"), (id, host.clone()));
    take_back(&mut builder, ground, lent)?;
    qdevice::back(&mut builder, desired, observed)?;
    Ok(builder.finish(format!("{host} joins the cluster {}", desired.name)))
}

/// Describes a join that is still to come, for the report.
pub(super) fn summary(node: &DesiredNode) -> String {
    format!("{} joins", node.host)
}

/// Plans the start of a node that the text in force lists and that has nothing yet.
pub(super) fn resume(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    (ground, id, joiner): (&Baseline<'_>, NodeId, Member<'_>),
) -> Result<Plan<Proposed>, Obstacle> {
    preflight::refuse(&preflight::of_joiner(&joiner, ground.members.values()))?;
    let recipient = sealing_key(&joiner.node.host, Some(joiner.view))?;
    links::refuse_faults(ground, &ground.config.links())?;
    votes::refuse_options(desired, ground)?;
    let mut builder = PlanBuilder::new(desired, observed, ground)?;
    qdevice::out_of_the_way(&mut builder, observed)?;
    // The way back takes the node off the list, and no more than one vote may go at once.
    votes::lower_to_one(&mut builder, id)?;
    let host = joiner.node.host.clone();
    seal(&mut builder, ground, (joiner, recipient));
    let summary = format!("Start corosync and pmxcfs on {host}, which is listed as node {id}");
    builder.start_listed(summary, (id, host.clone()))?;
    take_back(&mut builder, ground, 0)?;
    qdevice::back(&mut builder, desired, observed)?;
    Ok(builder.finish(format!("{host}, already listed, joins the cluster {}", desired.name)))
}

/// The id that a node gets: the wanted one, else the lowest that nobody has or wants.
pub(super) fn node_id(
    desired: &DesiredCluster,
    node: &DesiredNode,
    taken: &[NodeId],
) -> Result<NodeId, Obstacle> {
    let others = desired.nodes.iter().filter(|other| other.name != node.name);
    let wanted_by_others: BTreeSet<_> = others.filter_map(|other| other.node_id).collect();
    if let Some(wanted) = node.node_id {
        if taken.contains(&wanted) || wanted_by_others.contains(&wanted) {
            let sentence = format!(
                "node id {wanted}, which the spec wants for {}, is taken, or was by a node that has left: leave `nodeId` \
                 out of the spec, and it gets a free one",
                node.name
            );
            return Obstacle::stop(Blocker::NodeIdTaken, sentence);
        }
        return Ok(wanted);
    }
    let free = |id: &NodeId| !taken.contains(id) && !wanted_by_others.contains(id);
    let lowest = (1..=u32::from(u16::MAX)).filter_map(|id| NodeId::try_from(id).ok()).find(free);
    lowest.ok_or_else(|| Obstacle::new(Blocker::NodeIdTaken, "there is no free node id"))
}

/// The key to which secrets for a host are sealed.
pub(super) fn sealing_key(host: &HostName, view: Option<&HostView>) -> Result<String, Obstacle> {
    view.and_then(|view| view.sealing_key.clone()).ok_or_else(|| {
        let sentence =
            format!("{host} has not published the key to which secrets for it are sealed");
        Obstacle::new(Blocker::SealingKeyMissing, sentence)
    })
}

/// The joiner's place in the nodelist, if nothing stands in its way. Joins with one vote at most; more come
/// one by one.
fn entry(
    desired: &DesiredCluster,
    (ground, observed): (&Baseline<'_>, &ObservedCluster),
    joiner: Member<'_>,
) -> Result<NodeEntry, Obstacle> {
    let mut faults = preflight::of_joiner(&joiner, ground.members.values());
    // A number that was buried is never given away: its old machine may come back with it.
    let buried = observed.tombstones().map(|tombstone| tombstone.node_id);
    let taken: Vec<_> = ground.members.keys().copied().chain(buried).collect();
    let mut owners = Owners::of(&ground.config);
    let mut addresses = BTreeMap::new();
    for link in ground.config.links() {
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

/// First puts away what the cluster still keeps of an earlier node of this name, in case that failed when the
/// node left: its keys would belong to another machine, and its guests would have their ids twice. A dead
/// node is normally left a key that may only ask questions; here it is not, since the new machine would be
/// stuck with it.
fn sweep(builder: &mut PlanBuilder<'_>, ground: &Baseline<'_>, node: &DesiredNode) {
    let known = ground.up().flat_map(|(_, member)| &member.view.tombstones);
    let earlier = known.filter(|gone| gone.name == node.name);
    if let Some(last) = earlier.max_by_key(|gone| gone.node_id) {
        builder.sweep(&Tombstone { keeps_key: None, ..last.clone() });
    }
}

fn seal(
    builder: &mut PlanBuilder<'_>,
    ground: &Baseline<'_>,
    (joiner, recipient): (Member<'_>, String),
) {
    let to = joiner.node.host.clone();
    let Some(sealer) = ground.members.values().next().map(|member| member.node.host.clone()) else {
        return;
    };
    let summary = format!("{sealer} seals the authkey for {to}, which takes it");
    let actions = BTreeMap::from([
        (sealer, vec![Action::SealAuthkey { to: to.clone(), recipient }]),
        (to, vec![Action::ReceiveAuthkey { generation: authkey::generation(ground) }]),
    ]);
    builder.local(summary, actions);
}

/// Lends the lowest member votes until the members keep the majority without the joiner, which is
/// listed before it is up. Returns how many.
fn lend(builder: &mut PlanBuilder<'_>, entry: &NodeEntry) -> Result<u32, Obstacle> {
    let mut lent = 0;
    loop {
        let now = votes::of(builder.config());
        let mut then = now.clone();
        then.insert(entry.id, entry.votes);
        if quorum::staying_are_quorate(&now, &then) {
            return Ok(lent);
        }
        votes::step(builder, votes::lowest(&now), votes::Step::Lend)?;
        lent += 1;
    }
}

/// Takes back what was lent here, and the vote that a first node was formed with.
fn take_back(
    builder: &mut PlanBuilder<'_>,
    ground: &Baseline<'_>,
    lent: u32,
) -> Result<(), Obstacle> {
    let before = votes::of(&ground.config);
    let Some((id, member)) = ground.members.iter().next() else {
        return Ok(());
    };
    let had = before.get(id).copied().unwrap_or(0);
    let at_formation =
        u32::from(ground.members.len() == 1 && had == 2 && member.node.votes.unwrap_or(1) < 2);
    for _ in 0..lent + at_formation {
        votes::step(builder, Some(*id), votes::Step::TakeBack)?;
    }
    Ok(())
}
