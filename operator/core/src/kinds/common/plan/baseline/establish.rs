//! Establishes the state that a plan starts from: no cluster, or one whose members all report the
//! same.
//!
//! Planning stops here if a host is unreachable, inconsistent or has an invalid file, and the
//! message names that host. Only names, IDs and hosts are read from the spec.

use std::collections::{BTreeMap, BTreeSet};

use super::current_config::KnownConfigs;
use super::member::{Member, present, view};
use super::state::{Baseline, MemberDrift, MemberState};
use super::{away_nodes, membership};
use crate::conf::Config;
use crate::conf::host_drift::HostDrift;
use crate::ids::{Digest, HostName, NodeId, NodeName};
use crate::kinds::common::plan::managed_keys::is_managed;
use crate::reason::Cause;
use crate::reason::{Means, Obstacle, STEP};
use crate::situation::Situation;
use crate::situation::desired::{DesiredCluster, DesiredNode};
use crate::situation::freshness::Freshness;
use crate::situation::observed::{HostView, ObservedCluster};
use crate::situation::qdevice::WitnessView;
use crate::situation::removed_nodes::{awaits_cleanup, has_left};

/// The state to plan from.
#[derive(Debug)]
pub enum StartingState<'a> {
    /// All hosts of the spec are connected, and none has any cluster state.
    Empty(Vec<Member<'a>>),
    /// A consistent cluster.
    Cluster(Box<Baseline<'a>>),
}

/// Determines the starting state, including leaving nodes. Fails if the reports are inconsistent.
pub fn establish<'a>(
    situation: Situation<'a>,
    leaving: &'a [DesiredNode],
) -> Result<StartingState<'a>, Obstacle> {
    let Situation { desired, observed, .. } = situation;
    let known = known(desired, leaving, observed);
    // A dissolution does not wait for dead hosts, whose last reports still show the cluster.
    let is_ignored = |view: &HostView| desired.dissolves && view.declared_dead().is_some();
    if known.iter().all(|member| member.view.is_empty() || is_ignored(member.view)) {
        // An unreachable host may already run the cluster, and a second one must not be created.
        let connected = desired.nodes.iter().map(|node| present(node, situation));
        return Ok(StartingState::Empty(connected.collect::<Result<_, _>>()?));
    }
    let mut configs = KnownConfigs::read(&known);
    let (document, config, conf) = configs
        .reference(&desired.name, &known)
        .map_err(|missing| membership::first_unreadable(&known).unwrap_or(missing))?;
    let foreign_or_invalid = |member: &Member<'a>| {
        configs
            .foreign_or_invalid(&desired.name, member)
            .filter(|_| counts(desired, &config, member))
            .filter(|why| !is_damaged_disk(why, member.view, conf.digest))
    };
    if let Some(why) = known.iter().find_map(foreign_or_invalid) {
        return Err(why);
    }
    refuse_unlisted(desired.nodes.iter().chain(leaving), &config)?;
    membership::check_split_brain(&config, &known)?;
    let mut nodes = staying(situation, &config)?;
    nodes.extend(leavers(leaving, situation, &config)?);
    let mut gone = gone(situation, leaving, &config);
    gone.retain(|member| configs.foreign_or_invalid(&desired.name, member).is_none());
    let mut baseline = Baseline { conf, document, config, nodes, gone, drifted: BTreeMap::new() };
    refuse_living(&baseline, observed.witness.as_ref())?;
    away_nodes::refuse_connected(&baseline)?;
    membership::check_reports_current(&baseline)?;
    baseline.up().try_for_each(|(_, member)| agrees(&baseline, member))?;
    membership::check_complete(&baseline)?;
    baseline.drifted = drifted_members(desired, &baseline);
    check_healthy(&baseline, observed)?;
    Ok(StartingState::Cluster(Box::new(baseline)))
}

/// Whether only the file on a running member's disk is invalid. That is drift like any other edit
/// of it.
fn is_damaged_disk(why: &Obstacle, view: &HostView, current: Digest) -> bool {
    why.cause == Cause::ConfigNotUnderstood
        && view.quorate
        && !view.drift.is_empty()
        && view.pmxcfs_file.as_ref().is_some_and(|file| file.digest == current)
}

/// Returns the desired and leaving nodes whose hosts have a report.
fn known<'a>(
    desired: &'a DesiredCluster,
    leaving: &'a [DesiredNode],
    observed: &'a ObservedCluster,
) -> Vec<Member<'a>> {
    let nodes = desired.nodes.iter().chain(leaving);
    nodes.filter_map(|node| Some(Member { node, view: view(node, observed)? })).collect()
}

/// Whether a plan has to wait for a host: it is in the spec, or it is a listed member that is not
/// dead. An invalid or foreign file on any other host blocks nothing.
fn counts(desired: &DesiredCluster, config: &Config, Member { node, view }: &Member<'_>) -> bool {
    let is_named = |name: &NodeName| *name == node.name;
    let is_listed = config.nodes.iter().any(|listed| is_named(&listed.name));
    desired.nodes.iter().any(|wanted| is_named(&wanted.name))
        || is_listed && view.declared_dead().is_none()
}

/// Returns warnings about removed hosts that the operator ignores because their corosync.conf is
/// invalid or belongs to another cluster.
pub fn remarks(situation: Situation<'_>) -> Vec<String> {
    let Situation { desired, observed, .. } = situation;
    let leaving = situation.leaving();
    if leaving.is_empty() {
        return Vec::new();
    }
    let known = known(desired, &leaving, observed);
    let mut configs = KnownConfigs::read(&known);
    let Ok((_, config, _)) = configs.reference(&desired.name, &known) else { return Vec::new() };
    let lives = |member: &&Member<'_>| member.view.declared_dead().is_none();
    let left = known.iter().filter(lives).filter(|member| !counts(desired, &config, member));
    let foreign_or_invalid =
        left.filter_map(|member| configs.foreign_or_invalid(&desired.name, member));
    let remark = |why: Obstacle| {
        format!(
            "{}; the host is no longer in the nodelist, so pvecm-operator ignores it; correct or \
             remove the file",
            why.message
        )
    };
    foreign_or_invalid.map(remark).collect()
}

/// Refuses members that the spec never named, such as one that joined manually or was missed during
/// adoption. They look like nodes to remove, but no removal was requested (see
/// [`crate::situation::removed_nodes`]).
fn refuse_unlisted<'a>(
    known: impl Iterator<Item = &'a DesiredNode>,
    config: &Config,
) -> Result<(), Obstacle> {
    let known: BTreeSet<&NodeName> = known.map(|node| &node.name).collect();
    let unlisted = config.nodes.iter().filter(|node| !known.contains(&node.name));
    let names: Vec<_> = unlisted.map(|node| node.name.to_string()).collect();
    if names.is_empty() {
        return Ok(());
    }
    let names = names.join(", ");
    let message = format!(
        "the cluster has unmanaged members: {names}; enrol them and add them to the spec, or \
         remove them by hand (pvecm-operator only removes nodes that it has managed)"
    );
    Obstacle::stop(Cause::MemberNotManaged, message)
}

/// Returns the desired nodes that are in the nodelist.
fn staying<'a>(
    situation: Situation<'a>,
    config: &Config,
) -> Result<BTreeMap<NodeId, (Member<'a>, MemberState)>, Obstacle> {
    let mut members = BTreeMap::new();
    let listed: BTreeMap<_, _> = config.nodes.iter().map(|listed| (&listed.name, listed)).collect();
    for node in &situation.desired.nodes {
        let Some(listed) = listed.get(&node.name) else { continue };
        members.insert(listed.id, away_nodes::member(node, situation)?);
        if let Some(wanted) = node.node_id.filter(|wanted| *wanted != listed.id) {
            let message = format!(
                "{} has node ID {}, but the spec has {wanted}; changing it is not supported yet",
                node.name, listed.id
            );
            return Obstacle::stop(Cause::NodeIdChangeNotSupported, message);
        }
    }
    // An interrupted join never leaves more than one node without cluster state.
    let mut empty = members.values_mut().filter(|(member, _)| member.view.is_empty());
    if let (Some((_, state)), None) = (empty.next(), empty.next()) {
        *state = MemberState::NotStarted;
    }
    Ok(members)
}

/// Returns the leaving nodes that are still in the nodelist. Even a stopped node must be connected,
/// because only its own agent can confirm that it has stopped.
fn leavers<'a>(
    leaving: &'a [DesiredNode],
    situation: Situation<'a>,
    config: &Config,
) -> Result<BTreeMap<NodeId, (Member<'a>, MemberState)>, Obstacle> {
    let listed = leaving.iter().filter_map(|node| {
        let listed = config.nodes.iter().find(|listed| listed.name == node.name)?;
        Some((listed.id, node))
    });
    let member = |node: &'a DesiredNode| {
        let connected = present(node, situation);
        let is_disconnected =
            matches!(&connected, Err(why) if why.cause == Cause::HostNotConnected);
        match view(node, situation.observed).filter(|_| is_disconnected) {
            Some(view) if view.declared_dead().is_some() => Ok(Member { node, view }),
            Some(_) => {
                let cure = Means::command(format!("host dead {} --because REASON", node.name));
                let message = format!(
                    "{0} is to leave, but its agent is not connected, so it may still be running; \
                     start the agent, add the node to the spec again, or declare it dead \
                     ({STEP})",
                    node.host
                );
                Err(Obstacle::new(Cause::HostNotConnected, message).cured_by([cure]))
            }
            None => connected,
        }
    };
    let with_state = |member: Member<'a>| {
        let state = match (member.view.declared_dead(), member.view.running_version) {
            (Some(_), _) => MemberState::Dead,
            (None, None) => MemberState::Stopped,
            (None, Some(_)) => MemberState::Leaving,
        };
        (member, state)
    };
    listed.map(|(id, node)| Ok((id, with_state(member(node)?)))).collect()
}

/// Refuses to continue if a machine that was declared dead is reachable, since the declaration can
/// be wrong. This checks its agent, its corosync links and its connection to the witness.
fn refuse_living(baseline: &Baseline<'_>, witness: Option<&WitnessView>) -> Result<(), Obstacle> {
    for (id, Member { node, view }) in baseline.in_state(MemberState::Dead) {
        let host = &node.host;
        let because = view.declared_dead().unwrap_or_default();
        let refuse = |evidence: String| {
            let message = format!(
                "{host} is declared dead ({because}), but {evidence}; power it off, or withdraw \
                 the declaration"
            );
            Obstacle::stop(Cause::DeadIsSeen, message)
        };
        if view.connected {
            return refuse("its agent is connected".to_owned());
        }
        if let Some(evidence) = baseline.corosync_evidence(*id) {
            return refuse(evidence);
        }
        if witness.is_some_and(|witness| witness.hears(view)) {
            return refuse("it is connected to the witness".to_owned());
        }
    }
    Ok(())
}

/// Returns the hosts that are not in the nodelist, and whose removal is unfinished. They are
/// leaving, or were added to the spec again. A host that cannot act now is skipped, because its vote
/// no longer counts. So is one that was powered off and whose heartbeat has not expired yet.
fn gone<'a>(
    situation: Situation<'a>,
    leaving: &'a [DesiredNode],
    config: &Config,
) -> Vec<Member<'a>> {
    let Situation { desired, observed, .. } = situation;
    let listed: BTreeSet<_> = config.nodes.iter().map(|listed| &listed.name).collect();
    let off = |node: &&DesiredNode| !listed.contains(&node.name);
    let back = desired.nodes.iter().filter(off).filter(|node| has_left(node, observed));
    let off = leaving.iter().filter(off).chain(back);
    let here = off.filter_map(|node| present(node, situation).ok());
    let is_unfinished = |Member { view, .. }: &Member<'_>| {
        observed.freshness(view) == Freshness::Current
            && (!view.is_empty() || awaits_cleanup(view, observed))
    };
    here.filter(is_unfinished).collect()
}

/// Checks that a member has the current configuration in /etc/pve, on its disk and in its daemon. A
/// lasting difference (drift) on the disk or in the daemon is accepted, to be repaired, if some
/// member runs the configuration of /etc/pve. Otherwise that configuration is not known to work.
fn agrees(baseline: &Baseline<'_>, member: &Member<'_>) -> Result<(), Obstacle> {
    let Member { node, view } = member;
    let host = &node.host;
    let version = baseline.conf.version;
    // corosync is not running on this host. Its files may be outdated too, but the administrator
    // has to fix the reason why it exited.
    if let Some(why) = &view.idle {
        return Obstacle::stop(Cause::NotQuorate, format!("{host}: {why}"));
    }
    let places = [("/etc/pve", &view.pmxcfs_file), (DISK, &view.disk_file)];
    let has_drifted = !view.drift.is_empty() && can_repair_drift(baseline);
    for (place, file) in places {
        if has_drifted && place == DISK {
            continue;
        }
        let difference = match file {
            None if place != DISK && !view.pmxcfs_writable => {
                format!(
                    "{host} has an empty /etc/pve; start pve-cluster there if it is not running"
                )
            }
            None => format!("{host} has no corosync.conf in {place}"),
            Some(file) if file.digest != baseline.conf.digest => {
                format!("the corosync.conf of {host} in {place} differs from version {version}")
            }
            Some(_) => continue,
        };
        return Obstacle::stop(Cause::HostsDisagree, difference);
    }
    match view.running_version {
        None => Obstacle::stop(Cause::NotQuorate, format!("corosync is not running on {host}")),
        Some(running) if running != version && !has_drifted => Obstacle::stop(
            Cause::HostsDisagree,
            format!(
                "{host} runs version {running} of corosync.conf, but the file has version \
                 {version}"
            ),
        ),
        Some(_) => Ok(()),
    }
}

const DISK: &str = "/etc/corosync";

fn can_repair_drift(baseline: &Baseline<'_>) -> bool {
    let version = Some(baseline.conf.version);
    baseline.up().any(|(_, member)| member.view.running_version == version)
        && !baseline.has(MemberState::NotStarted)
}

/// Returns the members whose disk or daemon differs from /etc/pve. An administrator may raise one
/// daemon's log level through cmap. That is reported but not reverted, unless the spec sets the
/// key.
fn drifted_members(
    desired: &DesiredCluster,
    baseline: &Baseline<'_>,
) -> BTreeMap<HostName, MemberDrift> {
    let counts = |drift: &HostDrift| {
        drift.is_running()
            && (!drift.key.starts_with("logging.") || is_managed(desired, &drift.key))
    };
    let drift_of = |Member { node, view }: &Member<'_>| {
        let disk = view.disk_file.as_ref().map(|file| file.digest) != Some(baseline.conf.digest);
        let behind = view.running_version != Some(baseline.conf.version);
        let daemon = behind || view.drift.iter().any(counts);
        (disk || daemon).then(|| (node.host.clone(), MemberDrift { disk, daemon }))
    };
    baseline.up().map(|(_, member)| member).filter_map(drift_of).collect()
}

/// Checks that each running member is quorate, sees all the others and can write /etc/pve. If
/// quorum is lost in a way that a plan repairs, only the membership is checked.
fn check_healthy(baseline: &Baseline<'_>, observed: &ObservedCluster) -> Result<(), Obstacle> {
    let needs_recovery = baseline.needs_recovery();
    let listed = &baseline.up().map(|(id, _)| *id).collect::<BTreeSet<_>>();
    let Some((_, first)) = baseline.up().next() else { return Ok(()) };
    for (id, Member { node, view }) in baseline.up() {
        let host = &node.host;
        let is_lost = needs_recovery || observed.needs_qdevice_start(view);
        if !view.quorate && !is_lost {
            return Obstacle::stop(Cause::NotQuorate, format!("{host} is not quorate"));
        }
        if view.members != *listed {
            let message = format!(
                "{host} (node {id}) sees the nodes {}, but corosync.conf lists {}",
                ids(&view.members),
                ids(listed)
            );
            return Obstacle::stop(Cause::NotQuorate, message);
        }
        if view.ring != first.view.ring || view.ring.is_none() {
            let message = format!("{host} and {} are in different memberships", first.node.host);
            return Obstacle::stop(Cause::HostsDisagree, message);
        }
        if !view.pmxcfs_writable && !is_lost {
            let message = format!("/etc/pve is not writable on {host}");
            return Obstacle::stop(Cause::ReadOnly, message);
        }
    }
    Ok(())
}

fn ids(ids: &BTreeSet<NodeId>) -> String {
    ids.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ")
}
