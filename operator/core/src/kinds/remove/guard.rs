//! Guards on the removal of nodes, including those that become standalone.

use std::collections::BTreeSet;

use crate::change::{Action, Tombstone};
use crate::ids::{HostName, NodeId, NodeName};
use crate::kinds::authkey;
use crate::kinds::common::guard::input::{GuardInput, ParsedConfig, Step, is_last_node, members};
use crate::pve::inventory::Inventory;
use crate::pve::references::Reference;
use crate::reason::refusal::Refusal;
use crate::situation::desired::Removal;
use crate::situation::observed::HostView;
use crate::situation::removed_nodes::{was_dead, was_removed_by_operator, was_separated_manually};
use crate::situation::separation::{goes_along, outlasts_removal};

/// Prevents a working node from being cut off with its guests. Only a node that was in the spec and
/// was deleted from it may be removed (see [`crate::situation::removed_nodes`]).
pub(crate) fn check_only_leaving_nodes_removed(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let before = step.before.iter().flat_map(|before| &before.config.nodes);
        let mut goes = before.filter(|node| step.config.config.node(node.id).is_none());
        let is_leaving = |name| case.node(name).is_some_and(|node| case.leaves(&node.host));
        if let Some(node) = goes.find(|node| !is_leaving(&node.name)) {
            return Err(Refusal::DropsMember { stage: step.number, node: node.id });
        }
    }
    Ok(())
}

/// Prevents the loss of quorum through two missing votes. A plan may remove only one node, and may
/// not add one as well: a failure in between would leave an unverified nodelist.
pub(crate) fn check_single_removal(case: &GuardInput<'_>) -> Result<(), Refusal> {
    // A recovery removes all dead nodes at once, and no others (see `recovery`).
    if case.recovers() {
        return Ok(());
    }
    let mut going: BTreeSet<NodeId> =
        case.stopped.difference(&case.dead_awaiting_removal()).copied().collect();
    for step in &case.steps {
        going.extend(step.stops.iter().chain(&step.dropped()));
        let comes = going.first().is_some() && !case.joining().is_empty();
        if going.len() > 1 || comes {
            return Err(Refusal::SeveralMove { stage: step.number });
        }
    }
    Ok(())
}

/// Prevents a second cluster with the same guests. A node that was wrongly declared dead would keep
/// running them after its removal.
pub(crate) fn check_dead_nodes_offline(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let Some(parent) = &case.parent else { return Ok(()) };
    let links = parent.config.links();
    for node in &parent.config.nodes {
        let Some((host, dead)) = case.node(&node.name).and_then(|n| Some((&n.host, case.view(n)?)))
        else {
            continue;
        };
        if dead.declared_dead().is_none() {
            continue;
        }
        // The `hosts` module already checks that no member has the node in its corosync membership.
        let sees = |view: &HostView| {
            links.iter().any(|link| !view.link_faults.contains(&(*link, node.id)))
        };
        let votes =
            case.situation.observed.witness.as_ref().is_some_and(|witness| witness.hears(dead));
        if dead.connected || votes || members(case).into_values().any(sees) {
            return Err(Refusal::DeadIsSeen { host: host.clone() });
        }
    }
    Ok(())
}

/// Prevents lost guests and replication jobs that can never be removed. The leaving host archives
/// its database, and the guests' directory in /etc/pve then belongs to no node. A host that becomes
/// standalone keeps its guests and its own storages.
pub(crate) fn check_leaving_nodes_unreferenced(case: &GuardInput<'_>) -> Result<(), Refusal> {
    // In a quorum recovery, guests and references to the node are handled afterwards, because they
    // cannot be changed without quorum.
    if case.recovers() {
        return Ok(());
    }
    for step in &case.steps {
        let acts = |action: &Action| action.stops_for_good() || action.leaves_for_good();
        let leaves = |host: &HostName| {
            step.stage.actions[host].iter().any(acts) && !is_last_node(case, step, host)
        };
        let dropped = step.before.iter().flat_map(|before| &before.config.nodes);
        let dropped = dropped.filter(|node| step.config.config.node(node.id).is_none());
        let dropped = dropped.filter_map(|node| Some(&case.node(&node.name)?.host));
        let cleaned = cleaned_before(case, step.number);
        let is_named = |view: &HostView, separates: bool| {
            let is_cleaned =
                |reference| cleaned.contains(&(case.situation.node_name(view), reference));
            let is_removed = !case.situation.is_listed(view);
            let is_settled = |reference| {
                is_cleaned(reference)
                    || separates && goes_along(reference)
                    || is_removed && !outlasts_removal(reference)
            };
            view.inventory().is_some_and(|Inventory { guests, references, .. }| {
                !separates && !guests.is_empty() || !references.iter().all(is_settled)
            })
        };
        let is_needed = |host: &HostName| {
            let view = case.situation.observed.hosts.get(host);
            view.filter(|view| !was_dead(view, case.situation.observed))
                .is_some_and(|view| is_named(view, case.separates(host).is_some()))
        };
        for host in step.stage.actions.keys().filter(|host| leaves(host)).chain(dropped) {
            refuse_unknown_guests(case, host)?;
            // The members check their own /etc/pve for a node that never started.
            let is_untouched = !step.stage.actions.contains_key(host)
                && case.situation.observed.hosts.get(host).is_some_and(HostView::has_own_database);
            if !is_untouched && (is_needed(host) || has_blocking_settings(case, host)) {
                return Err(Refusal::LeavesReferenced { stage: step.number, host: host.clone() });
            }
        }
    }
    Ok(())
}

/// Whether a setting blocks the removal. For example, removing an exit node cuts off its SDN zone.
/// Hosts that are not in the nodelist are skipped, because their copy of the settings is outdated.
fn has_blocking_settings(case: &GuardInput<'_>, host: &HostName) -> bool {
    let view =
        case.situation.observed.hosts.get(host).filter(|view| case.situation.is_listed(view));
    let separates = case.separates(host).is_some();
    view.and_then(HostView::inventory)
        .is_some_and(|all| all.blocking_settings(separates).count() > 0)
}

/// While pmxcfs restarts, a host with guests reports none. Replacing its database then would lose
/// them.
fn refuse_unknown_guests(case: &GuardInput<'_>, host: &HostName) -> Result<(), Refusal> {
    if case
        .situation
        .observed
        .hosts
        .get(host)
        .is_some_and(|view| case.situation.lacks_inventory(view))
    {
        return Err(Refusal::ViewNotSound { host: host.clone(), why: "cannot list its guests" });
    }
    Ok(())
}

/// Returns the node names and references that are cleaned up before a stage.
fn cleaned_before<'a>(case: &GuardInput<'a>, stage: usize) -> BTreeSet<(&'a str, &'a Reference)> {
    let earlier = case.steps.iter().filter(|step| step.number < stage);
    let actions = earlier.flat_map(|step| step.stage.actions.values().flatten());
    let cleans = actions.filter_map(|action| match action {
        Action::CleanReferences { node, references } => Some((node.as_str(), references)),
        _other => None,
    });
    cleans.flat_map(|(node, all)| all.iter().map(move |reference| (node, reference))).collect()
}

/// Prevents a remaining member from losing its storages or rules. It also keeps their node lists
/// from becoming empty, which would mean "all nodes". An entry that names only the leaving node is
/// left to the administrator.
pub(crate) fn check_reference_cleanup(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for (at, step) in case.steps.iter().enumerate() {
        for action in step.stage.actions.values().flatten() {
            let Action::CleanReferences { node, references } = action else { continue };
            let known = case.node(node).and_then(|node| case.view(node)?.inventory());
            let is_known = |one: &Reference| {
                one.names_others && known.is_some_and(|known| known.references.contains(one))
            };
            let listed = step.config.config.nodes.iter().find(|listed| listed.name == *node);
            let goes = |id| case.steps[at..].iter().any(|later| later.dropped().contains(&id));
            let is_requested = case.situation.desired.rollout.removal == Removal::CleanReferences
                && references.iter().all(is_known)
                && listed.is_some_and(|listed| goes(listed.id));
            if !is_requested {
                return Err(Refusal::CleansTooMuch { stage: step.number, node: node.clone() });
            }
        }
    }
    Ok(())
}

/// Prevents the loss of quorum when a removed machine returns with its old files. Without a record
/// of its removal (tombstone), the members would let it in again (corosync.md 9.2).
pub(crate) fn check_tombstones_recorded(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let dropped = step.dropped();
        let listed = dropped.iter().filter_map(|id| step.before.as_ref()?.config.node(*id));
        let expected: Vec<_> = if dropped.is_empty() {
            manual_removal(case, step).into_iter().collect()
        } else {
            listed.filter_map(|node| tombstone(case, &node.name, node.id)).collect()
        };
        let expected: Vec<_> = expected.into_iter().map(Action::Bury).collect();
        let has_all =
            |host: &HostName| step.stage.actions.get(host).is_some_and(|a| *a == expected);
        let records = !dropped.is_empty() || step.stage.removals().next().is_some();
        let is_whole = step.stage.reloads() && step.stage.group.values().all(has_all);
        if records && !is_whole {
            return Err(Refusal::NotBuried { stage: step.number });
        }
    }
    Ok(())
}

/// The record that a stage may add without changing the nodelist: that of a leaving node which was
/// removed manually. No listed node may have its name or its ID.
fn manual_removal(case: &GuardInput<'_>, step: &Step<'_>) -> Option<Tombstone> {
    let Tombstone { name, node_id, .. } = step.stage.removals().next()?;
    let node = case.node(name).filter(|node| case.leaves(&node.host))?;
    let mut nodes = step.config.config.nodes.iter();
    let is_taken = nodes.any(|listed| listed.name == *name || listed.id == *node_id);
    let is_new = !is_taken && !was_removed_by_operator(case.view(node)?, case.situation.observed);
    // The host archives its authkey in the same plan, even if it was declared dead.
    let expected = Tombstone { keeps_key: None, ..tombstone(case, name, *node_id)? };
    is_new.then_some(expected)
}

fn tombstone(case: &GuardInput<'_>, name: &NodeName, node_id: NodeId) -> Option<Tombstone> {
    let node = case.node(name)?;
    let view = case.view(node)?;
    let lives_alone = case.separates(&node.host).is_some()
        || was_separated_manually(view, case.situation.observed);
    let machine_id = view.machine_id.clone();
    let keeps_key =
        view.declared_dead().map(|_because| authkey::guard::current_generation(case).unwrap_or(0));
    Some(Tombstone { name: name.clone(), node_id, machine_id, keeps_key, lives_alone })
}

/// Prevents two nodes with the same ID. The removed machine still has its ID on disk. If it
/// returns, either the second node is rejected or the first loses its links (corosync.md 9.2).
pub(crate) fn check_node_ids_not_reused(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let removed: BTreeSet<NodeId> =
        case.situation.observed.tombstones().map(|t| t.node_id).collect();
    let known = case.parent.as_ref().map(ParsedConfig::ids).unwrap_or_default();
    for step in &case.steps {
        let listed = step.config.ids();
        if let Some(node) = listed.difference(&known).find(|id| removed.contains(id)) {
            return Err(Refusal::NodeIdBuried { stage: step.number, node: *node });
        }
    }
    Ok(())
}

/// Prevents the records of removed nodes (tombstones) from being lost as members are replaced one
/// by one. A removed node's ID would then be reused, and its old machine would be treated as a new
/// one.
pub(crate) fn check_joiners_get_tombstones(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let members = members(case);
    let known: BTreeSet<&Tombstone> = members.values().flat_map(|view| &view.tombstones).collect();
    for step in &case.steps {
        let forgets = |action: &Action| match action {
            Action::Join { tombstones } => tombstones.iter().collect::<BTreeSet<_>>() != known,
            _other => false,
        };
        let mut all = step.stage.actions.iter();
        if let Some((host, _)) = all.find(|(_, actions)| actions.iter().any(forgets)) {
            let host = host.clone();
            return Err(Refusal::TombstonesNotHandedOn { stage: step.number, host });
        }
    }
    Ok(())
}

/// Prevents a member from losing its web interface and its guests. Its directory in /etc/pve
/// contains its certificates and guest configurations, so it must not be archived.
pub(crate) fn check_node_file_cleanup(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let mut removed: BTreeSet<&Tombstone> = case.situation.observed.tombstones().collect();
    for step in &case.steps {
        for action in step.stage.actions.values().flatten() {
            let Action::Sweep(gone) = action else { continue };
            let mut configs = step.before.iter().chain(step.configs());
            let lists = |parsed: &ParsedConfig| {
                parsed.config.nodes.iter().any(|node| node.name == gone.name)
            };
            // Compare without `keeps_key` (whether the machine still has the authkey). The planner
            // sets it to decide whether the node's SSH key is still accepted.
            let is_same_node = |removed: &&Tombstone| {
                **removed == Tombstone { keeps_key: removed.keeps_key, ..gone.clone() }
            };
            if configs.any(lists) || !removed.iter().any(is_same_node) {
                let node = gone.name.clone();
                return Err(Refusal::SweepsMember { stage: step.number, node });
            }
        }
        let of_step = step.stage.actions.values().flatten();
        removed.extend(of_step.filter_map(|action| match action {
            Action::Bury(gone) => Some(gone),
            _other => None,
        }));
    }
    Ok(())
}

/// Prevents data corruption on shared storage. Proxmox VE's locks do not work across clusters, so
/// two clusters can use one disk twice or give two guests one ID (duties.md G31). The last host of
/// a cluster shares nothing.
pub(crate) fn check_shared_storages(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        for (host, declared) in separating(step) {
            let known = case.situation.observed.hosts.get(host).and_then(HostView::inventory);
            let mut unsaid =
                known.into_iter().flat_map(|known| known.shared_storages.difference(declared));
            if let Some(storage) = unsaid.next() {
                let host = host.clone();
                let storage = storage.clone();
                return Err(Refusal::StorageShared { stage: step.number, host, storage });
            }
        }
    }
    Ok(())
}

fn separating<'s>(
    step: &'s Step<'_>,
) -> impl Iterator<Item = (&'s HostName, &'s BTreeSet<String>)> {
    let all = step
        .stage
        .actions
        .iter()
        .flat_map(|(host, actions)| actions.iter().map(move |action| (host, action)));
    all.filter_map(|(host, action)| match action {
        Action::StopToSeparate { shared_storages } | Action::Separate { shared_storages } => {
            Some((host, shared_storages))
        }
        _other => None,
    })
}
