//! Handles members that an administrator has declared away, that is, temporarily off.
//!
//! While such a node is unreachable, it stays in the nodelist, its vote is missing, and it takes
//! part in no change. Once it is reachable, it is a normal member despite the declaration.
//!
//! Changes wait for its return if they remove members, alter votes, stop a daemon, or alter what
//! daemons need to communicate. With one vote missing there is no margin for them, and the returning
//! node could not reconnect.

use super::member::{Member, is_away_and_disconnected, present, view};
use super::state::{Baseline, MemberState};
use crate::conf::TotemOptions;
use crate::ids::NodeId;
use crate::reason::Cause;
use crate::reason::Obstacle;
use crate::situation::Situation;
use crate::situation::desired::{DesiredCluster, DesiredNode};
use crate::situation::freshness::Freshness;
use crate::situation::observed::{HostView, ObservedCluster};

/// Whether the host of a node in the spec is declared away and disconnected.
pub fn is_absent(node: &DesiredNode, observed: &ObservedCluster) -> bool {
    view(node, observed).is_some_and(is_away_and_disconnected)
}

/// Returns a listed node and whether it is away. A host without any cluster state never joined, so
/// it cannot be away.
pub fn member<'a>(
    node: &'a DesiredNode,
    situation: Situation<'a>,
) -> Result<(Member<'a>, MemberState), Obstacle> {
    let why = match present(node, situation) {
        Ok(member) => return Ok((member, MemberState::Running)),
        Err(why) => why,
    };
    let is_disconnected = why.cause == Cause::HostNotConnected;
    let view = view(node, situation.observed)
        .filter(|view| is_away_and_disconnected(view) && !view.is_empty());
    view.filter(|_| is_disconnected)
        .map(|view| (Member { node, view }, MemberState::Away))
        .ok_or(why)
}

/// Refuses if corosync still runs on a node that is away. A disconnected agent is not enough: the
/// node still votes, and reloads its own file when the others reload.
pub fn refuse_connected(baseline: &Baseline<'_>) -> Result<(), Obstacle> {
    let connected = |(id, member): (&NodeId, _)| Some((member, baseline.corosync_evidence(*id)?));
    let mut away = baseline.in_state(MemberState::Away);
    let Some((Member { node, view }, evidence)) = away.find_map(connected) else {
        return Ok(());
    };
    let host = &node.host;
    let because = view.declared_away().unwrap_or_default();
    let message = format!(
        "{host} is declared away ({because}) and its agent is disconnected, but {evidence}; start \
         the agent there, or power the machine off"
    );
    Obstacle::stop(Cause::HostNotConnected, message)
}

/// Refuses a change that needs all members while one is away.
pub fn refuse(baseline: &Baseline<'_>, what: &str) -> Result<(), Obstacle> {
    if !baseline.has(MemberState::Away) {
        return Ok(());
    }
    let describe = |(_, Member { node, view }): (_, &Member<'_>)| {
        format!("{} ({})", node.host, view.declared_away().unwrap_or_default())
    };
    let hosts = baseline.in_state(MemberState::Away).map(describe).collect::<Vec<_>>().join(", ");
    let message = format!(
        "waiting for {hosts} to return; while a member is away, only links, timing, logging and \
         datacenter.cfg can change, and a node can join only if the running members keep a majority \
         and the cluster has no QDevice or quorum options (next change: {what})"
    );
    Obstacle::stop(Cause::HostAway, message)
}

/// Splits totem options into those that can change now and those that wait for members that are
/// away.
pub fn apart(goal: TotemOptions, baseline: &Baseline<'_>) -> (TotemOptions, TotemOptions) {
    let none = TotemOptions::default();
    if !baseline.has(MemberState::Away) {
        return (goal, none);
    }
    let TotemOptions { cipher, hash, .. } = goal;
    (TotemOptions { cipher: None, hash: None, ..goal }, TotemOptions { cipher, hash, ..none })
}

/// Returns a note on each host that is declared away.
pub fn remarks(desired: &DesiredCluster, observed: &ObservedCluster) -> Vec<String> {
    let declared = desired.nodes.iter().filter_map(|node| {
        let view = view(node, observed)?;
        Some((&node.host, view, view.declared_away()?))
    });
    let remark = |(host, view, because): (_, &HostView, &str)| {
        // The heartbeat of a node that has just gone off has not expired yet.
        if observed.freshness(view) == Freshness::Current {
            format!(
                "{host} is declared away ({because}) but connected, so it counts as present; \
                 withdraw the declaration with `kubectl pvecm host back {host}`"
            )
        } else {
            format!("{host} is away ({because}) and catches up when it returns")
        }
    };
    declared.map(remark).collect()
}
