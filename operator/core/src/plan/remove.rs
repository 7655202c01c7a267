//! Plans how a member leaves: it stops, the others take it off the nodelist, and it puts away what it has of
//! the cluster.
//!
//! The order matters. Taking a running node off the nodelist stalls everybody for seconds (corosync.md 5.1),
//! and a node that put its files away first could not go on if the others keep it. Once it has stopped, its
//! votes are still expected but missing, so votes are lent before that if the others would be left with half.
//!
//! A host that goes on alone ([`crate::separation`]) takes the cluster out of its own database instead, and
//! keeps its guests.

use std::collections::BTreeSet;

use super::authkey;
use super::baseline::{Baseline, Member};
use super::builder::PlanBuilder;
use super::ha;
use super::preflight::guests_unknown;
use super::qdevice;
use super::report::{Blocker, Obstacle};
use super::votes;
use crate::change::{Action, Plan, Proposed, Risk, Tombstone};
use crate::desired::{DesiredCluster, Removal};
use crate::ids::{HostName, NodeId};
use crate::observed::{HostView, ObservedCluster};
use crate::references::{Reference, ReferenceKind};
use crate::removed_nodes::{lacks_inventory, was_dead, was_removed_by_operator};
use crate::separation::{goes_along, own_ids, separates};

/// Whether a removal comes next. A join that ended between nodelist and start is finished first, because its
/// vote is missing already. If a second vote is missing too, [`refuse`] says so.
pub(super) fn is_due(ground: &Baseline<'_>) -> bool {
    !ground.leaving.is_empty() && (ground.unstarted.is_none() || !ground.stopped.is_empty())
}

/// Describes the removals that are still to come, for the report.
pub(super) fn later(ground: &Baseline<'_>, now: Option<NodeId>) -> Vec<String> {
    let others = ground.leaving.iter().rev().filter(|id| Some(**id) != now);
    let members = others.filter_map(|id| ground.members.get(id));
    members.map(|member| format!("{} leaves", member.node.host)).collect()
}

/// Who goes first: one that has stopped, since it is missing already; else the highest, so that those who
/// write and lead stay longest.
pub(super) fn next(ground: &Baseline<'_>) -> Option<NodeId> {
    ground.stopped.first().or(ground.leaving.last()).copied()
}

/// Plans how one member leaves; `None`: nobody is to.
pub(super) fn plan(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    ground: &Baseline<'_>,
) -> Result<Option<Plan<Proposed>>, Obstacle> {
    let leaver = next(ground).and_then(|id| Some((id, *ground.members.get(&id)?)));
    let Some((id, Member { node, view })) = leaver else { return Ok(None) };
    refuse(desired, ground)?;
    if lacks_inventory(view, observed) {
        return Err(guests_unknown(&node.host, view));
    }
    if ground.members.len() == 1 {
        return dissolve(desired, observed, ground, Member { node, view }).map(Some);
    }
    let alone = separates(desired, node, observed);
    let cleaned = cleaned(desired, view);
    refuse_references(&node.host, view, &cleaned, alone.is_some())?;
    refuse_settings(&node.host, view, alone.is_some())?;
    refuse_shared(&node.host, view, alone.as_ref())?;

    let mut builder = PlanBuilder::new(desired, observed, ground)?;
    let is_dead = view.declared_dead().is_some();
    let with_device = is_dead && qdevice::is_removed_with_dead_nodes(&builder, &node.host)?;
    if with_device {
        // The device comes back after the last of the dead: what holds one of them back is said before it goes.
        let dead = ground.stopped.iter().filter_map(|id| ground.members.get(id));
        for Member { node, view } in dead {
            refuse_references(&node.host, view, &self::cleaned(desired, view), false)?;
            refuse_settings(&node.host, view, false)?;
        }
    } else {
        qdevice::out_of_the_way(&mut builder, observed)?;
    }
    let host = &node.host;
    votes::lower_to_one(&mut builder, id)?;
    // Taken off together with what others have quorum by, it is not missing for a moment.
    let is_missed = !with_device && !votes::is_widowed_pair(ground);
    let lent = if is_missed {
        votes::lend_without(&mut builder, id)?
    } else {
        votes::TemporaryVotes::default()
    };
    if !cleaned.is_empty() {
        builder.clean((id, &node.name), cleaned);
    }
    let acts = !view.is_empty() && view.declared_dead().is_none();
    if acts {
        builder.stop(id, host, alone.clone());
    }
    let machine_id = view.machine_id.clone();
    let keeps_key = view.declared_dead().map(|_because| authkey::generation(ground));
    let (name, lives_alone) = (node.name.clone(), alone.is_some());
    let tombstone = Tombstone { name, node_id: id, machine_id, keeps_key, lives_alone };
    if with_device {
        builder.remove_with_device(&tombstone)?;
        qdevice::stop_without_text(&mut builder, observed);
    } else {
        builder.remove(&tombstone)?;
    }
    // Before the node itself does its part: it may never answer again, and its key would go on opening every other one.
    builder.sweep(&tombstone);
    if acts {
        leave(&mut builder, host, alone.as_ref());
    }
    // One that is left alone keeps the vote: taking it back costs it quorum for an instant (see `votes`), two
    // votes of two are as good as one of one, and the next node that joins needs it lent again.
    if builder.config().nodes.len() > 1 {
        votes::take_back(&mut builder, lent)?;
    }
    qdevice::back(&mut builder, desired, observed)?;
    // Told apart: what failed while it lived does not hold back its removal.
    let dead = if is_dead { ", declared dead," } else { "" };
    let how = alone.as_ref().map(how).unwrap_or_default();
    let plan = builder.finish(format!("{host}{dead} leaves the cluster {}{how}", desired.name));
    ha::bracketed(plan, desired, ground).map(Some)
}

/// How it goes on. What both sides go on using is never left unsaid.
fn how(shared_storages: &BTreeSet<String>) -> String {
    let names: Vec<_> = shared_storages.iter().cloned().collect();
    match names.as_slice() {
        [] => " and goes on alone".to_owned(),
        some => format!(" and goes on alone; both may use the storages {}", some_of(some)),
    }
}

/// Plans the end of a cluster that has one member left. Nobody stays who could lose anything by it.
fn dissolve(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    ground: &Baseline<'_>,
    Member { node, view }: Member<'_>,
) -> Result<Plan<Proposed>, Obstacle> {
    if view.running_version.is_none() {
        let sentence = format!("corosync does not run on {}, the last member", node.host);
        return Obstacle::stop(Blocker::NotQuorate, sentence);
    }
    let mut builder = PlanBuilder::new(desired, observed, ground)?;
    let shared = view.inventory().map(|known| known.shared_storages.clone()).unwrap_or_default();
    leave(&mut builder, &node.host, Some(&shared));
    let sentence = format!("{} goes on alone, and the cluster {} ends", node.host, desired.name);
    Ok(builder.finish(sentence))
}

/// Plans what a removal left undone that ended with the list: an edit by hand, or an error on the host.
pub(super) fn put_away(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    ground: &Baseline<'_>,
    Member { node, view }: Member<'_>,
) -> Result<Plan<Proposed>, Obstacle> {
    if lacks_inventory(view, observed) {
        return Err(guests_unknown(&node.host, view));
    }
    let alone = separates(desired, node, observed);
    if !was_dead(view, observed) {
        refuse_references(&node.host, view, &BTreeSet::new(), alone.is_some())?;
    }
    refuse_shared(&node.host, view, alone.as_ref())?;
    let mut builder = PlanBuilder::new(desired, observed, ground)?;
    leave(&mut builder, &node.host, alone.as_ref());
    // The removal may have ended before it revoked the node's keys. This comes last, because a
    // failure to clean up must not keep the host from leaving.
    if let Some(tombstone) = own_tombstone(view, observed) {
        builder.sweep(tombstone);
    }
    let mut plan = builder.finish(put_away_summary(Member { node, view }));
    if !was_removed_by_operator(view, observed) {
        // With this risk the stage always waits for approval: see `approval::need_of_stages`.
        for stage in &mut plan.stages {
            stage.risk = Risk::NodeRestart;
        }
    }
    Ok(plan)
}

/// The record of a removal in which this host took part. A host that was removed as dead has none.
fn own_tombstone<'a>(view: &HostView, observed: &'a ObservedCluster) -> Option<&'a Tombstone> {
    let own = own_ids(view);
    let mut living = observed.tombstones().filter(|gone| gone.keeps_key.is_none());
    living.find(|gone| gone.name.as_str() == view.hostname && own.contains(&gone.node_id))
}

/// What is said of that.
pub(super) fn put_away_summary(gone: Member<'_>) -> String {
    format!("{}, off the list, leaves the cluster for good", gone.node.host)
}

fn leave(builder: &mut PlanBuilder<'_>, host: &HostName, alone: Option<&BTreeSet<String>>) {
    let (summary, action) = match alone {
        None => (format!("{host} puts away what it has of the cluster"), Action::LeaveCluster {}),
        Some(shared_storages) => (
            format!("{host} takes the cluster and the other nodes out of its own database"),
            Action::Separate { shared_storages: shared_storages.clone() },
        ),
    };
    builder.leave(summary, host, action);
}

/// Two clusters that write to one storage lose the disks of guests: no lock reaches over, and both give out
/// the same ids (duties.md G31). A person who has looked at it says so.
fn refuse_shared(
    host: &HostName,
    view: &HostView,
    accepted: Option<&BTreeSet<String>>,
) -> Result<(), Obstacle> {
    let Some((accepted, inventory)) = accepted.zip(view.inventory()) else { return Ok(()) };
    let unsaid: Vec<_> = inventory.shared_storages.difference(accepted).cloned().collect();
    if unsaid.is_empty() {
        return Ok(());
    }
    let sentence = format!(
        "{host} is to go on alone, and the others reach these storages as well: {}; give it storages of its own \
         (`nodes` in storage.cfg), or name them in `spec.sharedStorages` of the PveHost if both may use them",
        some_of(&unsaid)
    );
    Obstacle::stop(Blocker::StorageShared, sentence)
}

/// The database that knows a guest's configuration goes with the cluster, and its directory stays behind
/// there under a name that nobody has; a job that names the node is irremovable then (pve.md 4.1).
fn refuse_references(
    host: &HostName,
    view: &HostView,
    cleaned: &BTreeSet<Reference>,
    goes_on: bool,
) -> Result<(), Obstacle> {
    // `lacks_inventory` decides whether a host may leave without one.
    let Some(inventory) = view.inventory() else { return Ok(()) };
    let guests = inventory.guests.iter().filter(|_| !goes_on).map(u32::to_string).collect();
    let of = |kind: ReferenceKind| {
        let left =
            inventory.references.difference(cleaned).filter(|one| !(goes_on && goes_along(one)));
        let those = left.filter(|reference| reference.kind == kind);
        (kind.plural(), those.map(|reference| reference.name.clone()).collect())
    };
    let all: Vec<(&str, Vec<String>)> =
        [("guests", guests)].into_iter().chain(ReferenceKind::ALL.map(of)).collect();
    let named = all.iter().filter(|(_, names)| !names.is_empty());
    let named: Vec<_> = named.map(|(what, names)| format!("{what} {}", some_of(names))).collect();
    if named.is_empty() {
        return Ok(());
    }
    let guests = match view.declared_dead() {
        None => "migrate or remove its guests".to_owned(),
        // Nothing migrates from there any more. High availability does the same with its guests.
        Some(_because) => format!(
            "move the files of its guests from /etc/pve/nodes/{} to the folder of another node, or remove them",
            view.hostname
        ),
    };
    let sentence = format!(
        "{host} is to leave, and these still refer to it: {}; {guests}, and take it out of the others first",
        named.join("; ")
    );
    Obstacle::stop(Blocker::StillReferenced, sentence)
}

/// Without its exit node an EVPN zone has no external traffic, and a backup job of a removed node never runs.
fn refuse_settings(host: &HostName, view: &HostView, separates: bool) -> Result<(), Obstacle> {
    let settings = view.inventory().into_iter().flat_map(|all| all.blocking_settings(separates));
    let settings: Vec<String> = settings.map(ToString::to_string).collect();
    if settings.is_empty() {
        return Ok(());
    }
    let message = format!(
        "{host} cannot leave while these settings name it: {}; remove it from them and apply any SDN changes",
        some_of(&settings)
    );
    Obstacle::stop(Blocker::StillReferenced, message)
}

/// What is taken out for a node before it stops: where other nodes are named as well. A list without any node
/// means all of them, and what is for this node alone may be what somebody needs.
fn cleaned(desired: &DesiredCluster, view: &HostView) -> BTreeSet<Reference> {
    let references = view.inventory().into_iter().flat_map(|inventory| inventory.references);
    let references = references.filter(|reference| reference.names_others);
    match desired.rollout.removal {
        Removal::CleanReferences => references.cloned().collect(),
        Removal::RefuseIfReferenced => BTreeSet::new(),
    }
}

/// A list that a sentence can hold.
fn some_of(names: &[String]) -> String {
    const MOST: usize = 20;
    let mut some: Vec<_> = names.iter().take(MOST).cloned().collect();
    some.extend(names.len().checked_sub(MOST + 1).map(|more| format!("{} more", more + 1)));
    some.join(", ")
}

fn refuse(desired: &DesiredCluster, ground: &Baseline<'_>) -> Result<(), Obstacle> {
    votes::refuse_options(desired, ground)?;
    if ground.leaving.len() == ground.members.len() && !desired.dissolves {
        let sentence =
            "the spec names no member of the cluster, so that nobody would be left of it";
        return Obstacle::stop(Blocker::NobodyStays, sentence);
    }
    let stopped = ground.stopped.iter().filter_map(|id| ground.members.get(id));
    let missing = stopped.chain(ground.unstarted.as_ref().map(|(_, member)| member));
    let missing: Vec<_> = missing.collect();
    // Taking one of the dead off costs nobody a vote, however many of them are on the list. Who was installed anew
    // starts after them.
    let are_dead = ground.stopped.iter().all(|id| ground.is_dead(*id));
    if missing.len() > 1 && !are_dead {
        let hosts = super::hosts(missing.into_iter().map(|member| member.node));
        let sentence = format!(
            "{hosts} are listed and do not run, and a member is to leave: start all of them but one that is to leave, or \
             declare dead what never comes back (`kubectl pvecm host dead`)"
        );
        return Obstacle::stop(Blocker::NotQuorate, sentence);
    }
    ha::refuse_removal(desired, ground)
}
