//! Checks whether a host can become a member. All problems are reported in one message, so that the
//! administrator can fix them in one go.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::baseline;
use super::baseline::{Baseline, Member};
use super::name_resolution::foreign_address;
use crate::change::{PROTOCOL_LEVEL, Plan, Proposed, Stage};
use crate::ids::{HostName, NodeId};
use crate::pve::ha::HaState;
use crate::pve::inventory::InventoryState;
use crate::reason::{Cause, Cure, Field, Means, Obstacle, STEP};
use crate::situation::Situation;
use crate::situation::desired::DesiredCluster;
use crate::situation::desired::DesiredNode;
use crate::situation::freshness::Freshness;
use crate::situation::join_requirements::{CLOCKS_DIFFER_SECS, Fitness, Package, StrayName};
use crate::situation::observed::{HostView, ObservedCluster};
use crate::situation::removed_nodes::{was_removed_by_operator, was_separated_manually};

/// Returns all known reasons why a host cannot join these members now.
pub fn of_joiner<'a>(
    joiner: &Member<'_>,
    members: impl Iterator<Item = &'a Member<'a>>,
) -> Vec<Obstacle> {
    let mut faults: Vec<Obstacle> = [
        has_no_cluster(joiner),
        has_no_guests(joiner),
        name_resolves(joiner),
        foreign_address(joiner),
        has_ssh(joiner),
        accepts_root(joiner),
        is_idle(joiner),
    ]
    .into_iter()
    .flatten()
    .collect();
    let mut versions = None;
    let mut clocks = None;
    for member in members {
        versions = versions.or_else(|| versions_differ(joiner, member));
        clocks = clocks.or_else(|| clocks_differ(joiner, member));
    }
    faults.extend(versions.into_iter().chain(clocks));
    faults
}

/// Returns all known reasons why these hosts cannot form a cluster now.
pub fn of_founders(founders: &[Member<'_>]) -> Vec<Obstacle> {
    let Some((first, others)) = founders.split_first() else { return Vec::new() };
    // The first node keeps its configuration database, so it may have guests.
    let own = [
        has_no_cluster(first),
        name_resolves(first),
        foreign_address(first),
        has_ssh(first),
        accepts_root(first),
        is_idle(first),
    ];
    let own = own.into_iter().flatten();
    let joiners = (1..).zip(others).flat_map(|(at, other)| of_joiner(other, founders[..at].iter()));
    own.chain(joiners).collect()
}

/// Refuses a reload while members run different corosync versions, as during a rolling upgrade.
/// Quorum recovery is exempt.
pub fn refuse_mixed(baseline: &Baseline<'_>, plan: &Plan<Proposed>) -> Result<(), Obstacle> {
    let reloads = |stage: &Stage| stage.kind().is_ordinary_reload();
    // A member that stops before the first reload does not count, so it can be removed.
    let reloading = |id: &NodeId| {
        plan.stages.iter().any(|stage| reloads(stage) && stage.group.contains_key(id))
    };
    let mut running = baseline.up().filter(|(id, _)| reloading(id)).map(|(_, member)| member);
    let Some(first) = running.next() else { return Ok(()) };
    let apart = |other: &&Member<'_>| other.view.fitness.reloads_apart_from(&first.view.fitness);
    let Some(other) = running.find(apart) else { return Ok(()) };
    let describe = |Member { node, view }: &Member<'_>| {
        let version = view.fitness.corosync_version.as_deref().unwrap_or_default();
        format!("{} has corosync {version}", node.host)
    };
    let message = format!(
        "{} and {}; corosync cannot reload while versions differ, so finish the upgrade first",
        describe(first),
        describe(other)
    );
    Obstacle::stop(Cause::VersionsDiffer, message)
}

/// Refuses a plan for a host whose agent has another protocol level. That agent may not parse the change.
pub fn refuse_old_agents(
    observed: &ObservedCluster,
    plan: &Plan<Proposed>,
) -> Result<(), Obstacle> {
    let hosts = observed.hosts.iter().filter(|(host, _)| plan.concerns(host));
    let (older, newer): (Vec<_>, Vec<_>) = hosts
        .filter(|(_, view)| view.fitness.protocol_level != PROTOCOL_LEVEL)
        .partition(|(_, view)| view.fitness.protocol_level < PROTOCOL_LEVEL);
    let listed = |hosts: &[(&HostName, &HostView)]| {
        let version = |view: &HostView| view.fitness.agent_version.clone();
        let named = hosts.iter().map(|(host, view)| {
            format!("{host} ({})", version(view).as_deref().unwrap_or("unknown"))
        });
        named.collect::<Vec<_>>().join(", ")
    };
    let summary = &plan.summary;
    if !older.is_empty() {
        let message = format!("{summary}: pvecm-agent is too old on {}; {STEP}", listed(&older));
        let upgrade = Means::command("host upgrade");
        return Err(Obstacle::new(Cause::AgentTooOld, message).cured_by([upgrade]));
    }
    if newer.is_empty() {
        return Ok(());
    }
    let message = format!(
        "{summary}: pvecm-agent is newer than pvecm-operator on {}; upgrade pvecm-operator",
        listed(&newer)
    );
    Obstacle::stop(Cause::VersionsDiffer, message)
}

/// Returns warnings about running members that fail the join requirements. They block nothing.
pub fn remarks(desired: &DesiredCluster, observed: &ObservedCluster) -> Vec<String> {
    let nodes = desired.nodes.iter();
    let running =
        nodes.filter_map(|node| Some(Member { node, view: baseline::view(node, observed)? }));
    let running: Vec<_> = running.filter(|member| member.view.running_version.is_some()).collect();
    let names = running
        .iter()
        .filter_map(|member| name_resolves(member).or_else(|| foreign_address(member)));
    let ssh = running.iter().flat_map(|member| [has_ssh(member), accepts_root(member)]).flatten();
    let clocks = running
        .split_first()
        .and_then(|(first, others)| others.iter().find_map(|other| clocks_differ(other, first)));
    let mismatches = running.iter().flat_map(|Member { node, view }| {
        view.fitness.stray_names.iter().map(|name| name_mismatch(&node.host, name))
    });
    names.chain(ssh).chain(clocks).map(|fault| fault.message).chain(mismatches).collect()
}

/// Describes a name that resolves differently on two hosts.
fn name_mismatch(host: &HostName, StrayName { name, here, own }: &StrayName) -> String {
    let here: Vec<_> = here.iter().map(IpAddr::to_string).collect();
    format!(
        "the name {name} resolves to {} on {host}, but to {own} on {name} itself; add `{own} \
         {name}` to /etc/hosts on {host}, or correct its DNS server",
        here.join(", ")
    )
}

/// Combines all obstacles into one, with the cause of the first.
pub fn refuse(faults: &[Obstacle]) -> Result<(), Obstacle> {
    faults.iter().cloned().reduce(Obstacle::along_with).map_or(Ok(()), Err)
}

/// Refuses to undo a manual separation. A join would replace the host's database.
pub fn refuse_separated(
    Member { node, view }: Member<'_>,
    observed: &ObservedCluster,
) -> Result<(), Obstacle> {
    if !was_separated_manually(view, observed) {
        return Ok(());
    }
    let cure = Field::of_cluster(format!("nodes[{}]", node.name)).remove();
    let message = format!(
        "{} was made standalone manually; {STEP}, and pvecm-operator cleans up \
         the cluster's side",
        node.host
    );
    Err(Obstacle::new(Cause::SeparatedManually, message).cured_by([cure]))
}

/// Names the cause if a node is to join only because it was deleted by hand after it went off. Its last
/// report is that of a running member.
pub fn refuse_deleted(node: &DesiredNode, situation: Situation<'_>) -> Result<(), Obstacle> {
    let observed = situation.observed;
    let key = |view: &HostView| view.authkey.map(|key| key.fingerprint);
    let was_member = |view: &HostView| {
        matches!(observed.freshness(view), Freshness::Superseded | Freshness::Disconnected)
            && view.running_version.is_some()
            && key(view).is_some()
            && observed.current().any(|(_, member)| key(member) == key(view))
            && !was_removed_by_operator(view, observed)
    };
    if !observed.hosts.get(&node.host).is_some_and(was_member) {
        return Ok(());
    }
    let cure = Means::command(format!("node remove {}", node.name));
    let message = format!(
        "{} is off and was deleted from the nodelist, as by `pvecm delnode`, but the spec still \
         has it; {STEP}",
        node.name
    );
    Err(Obstacle::new(Cause::HostNotConnected, message).cured_by([cure]))
}

/// The host must not have any cluster state.
fn has_no_cluster(joiner: &Member<'_>) -> Option<Obstacle> {
    let Member { node, view } = joiner;
    if view.is_empty() {
        return None;
    }
    let what = if view.running_version.is_some() {
        "corosync already runs there"
    } else {
        "it already has a corosync.conf"
    };
    let message = format!("{} cannot join: {what}", node.host);
    Some(Obstacle::new(Cause::HostNotEmpty, message))
}

/// A joiner must have no guests unless it imports them, because its configuration database is
/// replaced. This includes guests that are invisible while pmxcfs is down.
fn has_no_guests(Member { node, view }: &Member<'_>) -> Option<Obstacle> {
    if view.is_empty() && !view.pmxcfs_writable {
        let cure = Cure::run_on([&node.host], "systemctl restart pve-cluster");
        let message = format!(
            "{0} cannot join: its /etc/pve is not writable and may hide guests; {STEP}",
            node.host
        );
        return Some(Obstacle::new(Cause::ReadOnly, message).cured_by([cure]));
    }
    let Some(inventory) = view.inventory() else { return Some(guests_unknown(&node.host, view)) };
    if inventory.guests.is_empty() || view.import.is_requested {
        return None;
    }
    let guests: Vec<_> = inventory.guests.iter().map(u32::to_string).collect();
    let host = &node.host;
    let guests = guests.join(", ");
    let cure = Field::of_host(host, "importGuests").set(true);
    let message =
        format!("{host} cannot join while it has guests: {guests} (to keep them, {STEP})");
    Some(Obstacle::new(Cause::GuestsOnJoiner, message).cured_by([cure]))
}

/// The obstacle for a host whose database would be replaced while its guests are unknown.
pub fn guests_unknown(host: &HostName, view: &HostView) -> Obstacle {
    let (cause, verb) = if view.inventory_state == InventoryState::NotMounted {
        ("/etc/pve is not mounted", "start")
    } else {
        ("/etc/pve/.vmlist is not readable", "restart")
    };
    let cure = Cure::run_on([host], format!("systemctl {verb} pve-cluster"));
    let message = format!("the guests of {host} are unknown because {cause} there; {STEP}");
    Obstacle::new(Cause::GuestsUnknown, message).cured_by([cure])
}

/// The host's name must resolve to an address other than loopback.
fn name_resolves(Member { node, view }: &Member<'_>) -> Option<Obstacle> {
    let resolved = view.fitness.name_addresses.as_ref().filter(|_| view.fitness.is_nameless())?;
    let to = match resolved.first() {
        Some(loopback) => format!("only to {loopback}"),
        None => "to nothing".to_owned(),
    };
    let message = format!(
        "the name {} resolves {to} on {}, so pmxcfs cannot start; map it to an address of the \
         host in /etc/hosts there",
        view.hostname, node.host
    );
    Some(Obstacle::new(Cause::NameNotResolved, message))
}

/// Cluster nodes reach each other by SSH on port 22 (duties.md G05).
fn has_ssh(Member { node, view }: &Member<'_>) -> Option<Obstacle> {
    if !view.fitness.lacks_ssh {
        return None;
    }
    let host = &node.host;
    let cure = Cure::run_on([host], "systemctl enable --now ssh");
    let message =
        format!("nothing listens on port 22 of {host}, but cluster nodes need SSH; {STEP}");
    Some(Obstacle::new(Cause::SshMissing, message).cured_by([cure]))
}

/// `pvecm` rewrites `sshd_config` to let root in. The operator does not weaken a host's security
/// settings, and refuses.
fn accepts_root(Member { node, view }: &Member<'_>) -> Option<Obstacle> {
    let refusal = view.fitness.root_login_refusal.as_ref()?;
    Some(Obstacle::new(Cause::RootLoginRefused, format!("on {}, {refusal}", node.host)))
}

/// HA must be idle. A standalone host renews its HA lock with a counter that differs from the
/// cluster's, so the watchdog would reset the host a minute after the join.
fn is_idle(Member { node, view }: &Member<'_>) -> Option<Obstacle> {
    if view.ha != HaState::Active {
        return None;
    }
    let host = &node.host;
    let cure = Cure::run_on([host], "systemctl stop pve-ha-lrm && systemctl stop pve-ha-crm");
    let message = format!(
        "{host} cannot join while its HA watchdog is active; {STEP}, and start both again after the \
         change"
    );
    Some(Obstacle::new(Cause::HaNotIdle, message).cured_by([cure]))
}

fn versions_differ(joiner: &Member<'_>, member: &Member<'_>) -> Option<Obstacle> {
    let own = &joiner.view.fitness;
    let other = &member.view.fitness;
    // The join would succeed, but every later reload would be refused.
    let blocks_reloads = own.reloads_apart_from(other).then_some(Package::Corosync);
    let package = own.unlike(other).or(blocks_reloads)?;
    let describe = |Member { node, view }: &Member<'_>| {
        let Fitness { corosync_version, pmxcfs_version, .. } = &view.fitness;
        let (name, version) = match package {
            Package::Corosync => ("corosync", corosync_version),
            Package::PveCluster => ("pve-cluster", pmxcfs_version),
        };
        format!("{} has {name} {}", node.host, version.as_deref().unwrap_or_default())
    };
    let joiner = describe(joiner);
    let member = describe(member);
    let message = format!("{joiner} and {member}, which are incompatible; upgrade the older one");
    Some(Obstacle::new(Cause::VersionsDiffer, message))
}

fn clocks_differ(joiner: &Member<'_>, member: &Member<'_>) -> Option<Obstacle> {
    if !joiner.view.fitness.is_apart_from(&member.view.fitness) {
        return None;
    }
    let message = format!(
        "the clocks of {} and {} differ by more than {CLOCKS_DIFFER_SECS} s; correct the wrong \
         clock and use the same time servers on both",
        joiner.node.host, member.node.host
    );
    Some(Obstacle::new(Cause::ClocksDiffer, message))
}

/// Returns the node's ID: the one in the spec, or else the lowest that is neither used nor
/// specified.
pub fn node_id(
    desired: &DesiredCluster,
    node: &DesiredNode,
    taken: &[NodeId],
) -> Result<NodeId, Obstacle> {
    let others = desired.nodes.iter().filter(|other| other.name != node.name);
    let reserved: BTreeSet<_> = others.filter_map(|other| other.node_id).collect();
    if let Some(specified) = node.node_id {
        if taken.contains(&specified) || reserved.contains(&specified) {
            let cure = Field::of_cluster(format!("nodes[{}].nodeId", node.name)).remove();
            let message = format!(
                "node ID {specified} for {} is in use or belonged to a removed node; {STEP} to get a free ID",
                node.name
            );
            return Err(Obstacle::new(Cause::NodeIdTaken, message).cured_by([cure]));
        }
        return Ok(specified);
    }
    let free = |id: &NodeId| !taken.contains(id) && !reserved.contains(id);
    let lowest = (1..=u32::from(u16::MAX)).filter_map(|id| NodeId::try_from(id).ok()).find(free);
    lowest.ok_or_else(|| Obstacle::new(Cause::NodeIdTaken, "there is no free node ID"))
}
