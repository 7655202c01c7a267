//! Guards on hosts: the right hosts take part, and they are in the state that the plan assumes.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::input::{GuardInput, ParsedConfig, Step, members};
use crate::ids::{HostName, NodeId, NodeName};
use crate::reason::refusal::Refusal;
use crate::situation::desired::DesiredNode;
use crate::situation::observed::{Claim, FileView, HostView};

/// Prevents a stage from leaving a host behind. An unreachable or read-only host keeps the old
/// configuration and returns stale. A host with a higher version on disk rejects every later file
/// (pmxcfs.md 2).
pub(crate) fn check_host_states(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let rings: BTreeSet<_> = members(case).values().map(|member| &member.ring).collect();
    for node in case.nodes() {
        let listed = case.parent.as_ref().and_then(|parent| {
            parent
                .config
                .nodes
                .iter()
                .find(|listed| listed.name == node.name)
                .map(|listed| listed.id)
        });
        let takes_part = case.steps.iter().any(|step| step.stage.concerns(&node.host));
        let only_edits = case.steps.iter().any(|step| step.stage.edits_hosts());
        let joins = takes_part && case.parent.is_some() && !only_edits
            || case.steps.iter().any(|step| step.stage.joining.values().any(|h| *h == node.host));
        let needed = listed.is_some() || takes_part || case.parent.is_none();
        let fault = match (case.view(node), listed, &case.parent) {
            (None, ..) => Some("has no PveHost"),
            (Some(view), Some(id), _) if case.stopped.contains(&id) => stopped_fault(view),
            (Some(view), Some(id), _) if case.away.contains(&id) => away_fault(view),
            (Some(view), Some(id), Some(parent)) if case.members.contains(&id) => {
                member_fault(case, parent, &node.host, view)
                    .or((rings.len() != 1).then_some("is in a different corosync membership"))
            }
            (Some(view), None, Some(_)) if case.goes(&node.host) => stopped_fault(view),
            (Some(view), ..) => standalone_fault(view, joins, imports(case, &node.host))
                .or_else(|| join_requirement_fault(case, view)),
        };
        if let Some(why) = fault.filter(|_| needed) {
            return Err(Refusal::ViewNotSound { host: node.host.clone(), why });
        }
    }
    Ok(())
}

fn common_fault(view: &HostView) -> Option<&'static str> {
    if view.connected { away_fault(view) } else { Some("is not connected") }
}

/// Checks a leaving host that has stopped or is unlisted. A dead host need not be connected.
fn stopped_fault(view: &HostView) -> Option<&'static str> {
    if view.declared_dead().is_some() {
        return matches!(view.claim, Claim::Other(_)).then_some("is managed by another cluster");
    }
    common_fault(view).or(view.paused.then_some("is paused"))
}

/// Checks a host that was declared away (temporarily off), and so is not expected to be connected.
fn away_fault(view: &HostView) -> Option<&'static str> {
    let faults = [
        (view.witness, "is a witness"),
        (matches!(view.claim, Claim::Other(_)), "is managed by another cluster"),
    ];
    faults.into_iter().find_map(|(fault, why)| fault.then_some(why))
}

fn member_fault(
    case: &GuardInput<'_>,
    parent: &ParsedConfig,
    host: &HostName,
    view: &HostView,
) -> Option<&'static str> {
    let other = |file: &Option<FileView>| {
        file.as_ref().is_none_or(|file| file.digest != parent.conf.digest)
    };
    // A stale file or daemon is allowed if the plan repairs it first.
    let disk = other(&view.disk_file) && case.refreshed(host) != Some(1);
    let runs = view.running_version != Some(parent.conf.version)
        && case.reloaded(host).is_none_or(|at| at > 2);
    let regains_quorum = case.recovers()
        || case.situation.observed.needs_qdevice_start(view) && case.only_starts_qdevice();
    let faults = [
        (view.paused, "is paused"),
        (other(&view.pmxcfs_file), "has a different corosync.conf in /etc/pve"),
        (disk, "has a different corosync.conf on its local disk"),
        (runs, "runs a different config_version"),
        (!view.quorate && !regains_quorum, "is not quorate"),
        (view.members != case.members, "does not see all members"),
        (!view.pmxcfs_writable && !regains_quorum, "cannot write to /etc/pve"),
        (view.ring.is_none(), "is in a different corosync membership"),
    ];
    common_fault(view).or(faults.into_iter().find_map(|(fault, why)| fault.then_some(why)))
}

/// Whether the plan imports this host's guests. The guard `guest_import` checks how.
fn imports(case: &GuardInput<'_>, host: &HostName) -> bool {
    let mut all = case.steps.iter().filter_map(|step| step.stage.guest_import());
    all.any(|(importer, _)| importer == host)
}

/// Checks a host that is not in a cluster. Joining replaces its configuration database.
fn standalone_fault(view: &HostView, joins: bool, imports: bool) -> Option<&'static str> {
    let has_guests = view.inventory().is_some_and(|known| !known.guests.is_empty());
    let file = view.pmxcfs_file.is_some() || view.disk_file.is_some();
    let faults = [
        (file, "already has a corosync.conf"),
        (view.running_version.is_some(), "already runs corosync"),
        (joins && view.paused, "is paused"),
        (joins && has_guests && !imports, "has guests"),
        (
            joins && !view.pmxcfs_writable,
            "has a read-only /etc/pve, so its guest list may be incomplete",
        ),
        (joins && view.inventory().is_none(), "cannot list its guests"),
    ];
    common_fault(view).or(faults.into_iter().find_map(|(fault, why)| fault.then_some(why)))
}

/// Checks the join requirements. A host that fails them would add a vote that is always missing.
fn join_requirement_fault(case: &GuardInput<'_>, view: &HostView) -> Option<&'static str> {
    let own = &view.fitness;
    // The last report of a removed dead node still shows a running corosync, but that node is not a
    // member.
    let members = || members(case).into_values().map(|member| &member.fitness);
    let faults = [
        (own.is_nameless(), "has a host name that resolves to no usable address"),
        (
            view.foreign_name_address().is_some(),
            "has a host name that resolves to an address that it does not have",
        ),
        (own.root_login_refusal.is_some(), "refuses root's SSH key"),
        (
            members().any(|other| own.unlike(other).is_some()),
            "runs a release that is incompatible with a member's",
        ),
        (
            members().any(|other| own.reloads_apart_from(other)),
            "runs a different corosync version than a member",
        ),
        (
            members().any(|other| own.is_apart_from(other)),
            "has a clock that differs too much from a member's",
        ),
    ];
    faults.into_iter().find_map(|(fault, why)| fault.then_some(why))
}

/// Prevents a node that does not start or runs without its guests. corosync finds its own entry by
/// host name, and Proxmox VE finds its directory in /etc/pve/nodes the same way.
pub(crate) fn check_node_names(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        for name in
            step.configs().flat_map(|parsed| parsed.config.nodes.iter().map(|node| &node.name))
        {
            let has_name =
                |node: &DesiredNode| case.situation.has_node_name(&node.host, &node.name);
            if !case.node(name).is_some_and(has_name) {
                return Err(Refusal::WrongName { stage: step.number, name: name.to_string() });
            }
        }
    }
    Ok(())
}

/// Checks that all running members take part in confirming each stage. Otherwise it could succeed
/// while one of them is cut off. Also prevents the immediate loss of quorum from a nodelist with
/// too many nodes that are not running (corosync.md 5.1).
pub(crate) fn check_stage_groups(case: &GuardInput<'_>) -> Result<(), Refusal> {
    // Only one node may be in the nodelist before it runs. Dead nodes do not count towards that.
    let dead = if case.recovers() { case.stopped.clone() } else { case.dead_awaiting_removal() };
    // The guard `formation` checks the hosts that start a new cluster.
    for step in case.steps.iter().filter(|step| !step.forms()) {
        let stage = step.number;
        let listed = step.config.ids();
        let joining: BTreeSet<_> = step.stage.joining.keys().copied().collect();
        let wrong = if step.stage.is_local() {
            !step.stage.group.is_empty() || !joining.is_empty()
        } else if step.stage.starts_hosts() || step.stage.restarts_one() {
            step.stage.group != hosts_by_id(case, step, &step.staying())
                || joining.len() != 1
                || joining.is_subset(&step.running) != step.stage.restarts_one()
                || step.stage.joining != hosts_by_id(case, step, &joining)
        } else {
            step.stage.group != hosts_by_id(case, step, &step.running) || !joining.is_empty()
        };
        if wrong {
            return Err(Refusal::WrongGroup { stage });
        }
        let gone = step.running.difference(&listed).next();
        let expected = |id: &&NodeId| !case.away.contains(id) && !dead.contains(id);
        let early = listed.difference(&step.running).filter(expected).nth(1);
        if let Some(node) = gone.or(early.filter(|_| case.parent.is_some())) {
            return Err(Refusal::MembersMove { stage, node: *node });
        }
    }
    check_listed_nodes_run(case)
}

/// Prevents a permanently missing vote. After the plan, no node may be listed but never started, or
/// stopped but still listed.
fn check_listed_nodes_run(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let Some(last) = case.steps.last().filter(|_| case.parent.is_some()) else {
        return Ok(());
    };
    let mut listed = last.config.ids();
    let joining = case.joining();
    let dead = case.dead_awaiting_removal();
    let runs = |id: &NodeId| last.running.contains(id) && !last.stops.contains(id);
    listed.retain(|id| !runs(id) && !joining.contains_key(id));
    listed.retain(|id| !case.away.contains(id) && !dead.contains(id));
    // A reinstalled host starts after all dead nodes are removed.
    let starts_later = |id: &NodeId| case.listed(*id).is_some_and(HostView::is_empty);
    listed.retain(|id| dead.is_empty() || !starts_later(id));
    let stage = last.number;
    listed.first().map_or(Ok(()), |node| Err(Refusal::MembersMove { stage, node: *node }))
}

/// Maps node IDs to hosts, by the names in the stage's nodelist.
fn hosts_by_id(
    case: &GuardInput<'_>,
    step: &Step<'_>,
    ids: &BTreeSet<NodeId>,
) -> BTreeMap<NodeId, HostName> {
    let nodes = step.config.config.nodes.iter().filter(|node| ids.contains(&node.id));
    nodes.filter_map(|node| Some((node.id, case.node(&node.name)?.host.clone()))).collect()
}

/// Prevents an isolated node. With an address that is on none of its interfaces, corosync runs
/// alone and logs no error (corosync.md 9.1).
pub(crate) fn check_addresses_exist(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        for (name, address) in new_addresses(case, step) {
            let Ok(ip) = address.parse::<IpAddr>() else { continue };
            let Some((node, view)) = case.node(name).and_then(|n| Some((n, case.view(n)?))) else {
                continue;
            };
            // The new address of an away host cannot be observed, so the spec must state it.
            let is_stated = case.is_away(node) && node.addresses.values().any(|a| a == address);
            if !is_stated && !view.addresses.iter().any(|net| net.addr() == ip) {
                let stage = step.number;
                let host = node.host.clone();
                let address = address.clone();
                return Err(Refusal::AddressNotOnHost { stage, host, address });
            }
        }
    }
    Ok(())
}

/// Prevents an isolated node. corosync accepts two nodes with one address, and one of them is cut
/// off (corosync.md 9.1).
pub(crate) fn check_addresses_unique(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let mut owners: BTreeMap<_, BTreeSet<&NodeName>> = BTreeMap::new();
        for node in &step.config.config.nodes {
            for address in node.addresses.values() {
                owners.entry(normalise(address)).or_default().insert(&node.name);
            }
        }
        let is_shared = |address| owners.get(&normalise(address)).is_some_and(|own| own.len() > 1);
        let mut new = new_addresses(case, step).map(|(_, address)| address);
        if let Some(address) = new.find(|address| is_shared(address)) {
            return Err(Refusal::AddressTwice { stage: step.number, address: address.clone() });
        }
    }
    Ok(())
}

/// An address in a form that can be compared.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Address {
    Ip(IpAddr),
    LowerCaseName(String),
}

fn normalise(address: &str) -> Address {
    address
        .parse()
        .map_or_else(|_| Address::LowerCaseName(address.to_ascii_lowercase()), Address::Ip)
}

/// Returns the addresses that a stage's corosync.conf has and the one before the plan does not.
fn new_addresses<'s>(
    case: &'s GuardInput<'_>,
    step: &'s Step<'_>,
) -> impl Iterator<Item = (&'s NodeName, &'s String)> {
    let parent = case.parent.as_ref();
    step.config.config.nodes.iter().flat_map(move |node| {
        let old = parent.and_then(|parent| parent.config.node(node.id)).map(|old| &old.addresses);
        let fresh = node.addresses.iter().filter(move |(link, address)| {
            old.and_then(|old| old.get(link)).is_none_or(|old| old != *address)
        });
        fresh.map(|(_, address)| (&node.name, address))
    })
}
