//! Names what is wrong with the membership: a split brain, an outdated report, or a missing node.

use super::member::{Member, check_readable};
use super::state::Baseline;
use crate::conf::Config;
use crate::reason::Cause;
use crate::reason::Obstacle;
use crate::situation::freshness::{Freshness, split_brain};
use crate::situation::observed::HostView;

/// Names a host with an invalid status as the cause when no corosync.conf is known, because such a
/// host shows none.
pub fn first_unreadable(known: &[Member<'_>]) -> Option<Obstacle> {
    known.iter().find_map(|Member { node, view }| {
        check_readable(&node.host, view.unreadable.as_deref()).err()
    })
}

/// Stops planning if listed nodes have quorum in separate partitions. Nodes that were declared dead
/// have a check of their own.
pub fn check_split_brain(config: &Config, known: &[Member<'_>]) -> Result<(), Obstacle> {
    let is_listed = |member: &&Member<'_>| {
        config.nodes.iter().any(|node| node.name == member.node.name)
            && member.view.declared_dead().is_none()
    };
    let listed: Vec<_> = known.iter().filter(is_listed).map(|member| member.view).collect();
    let is_current =
        |host: &&HostView| host.freshness(listed.iter().copied()) == Freshness::Current;
    match split_brain(listed.iter().copied().filter(is_current)) {
        Some(message) => Obstacle::stop(Cause::NotQuorate, message),
        None => Ok(()),
    }
}

/// Stops planning if a member's report is from a corosync ring that no longer exists. Its files and
/// versions are outdated as well.
pub fn check_reports_current(baseline: &Baseline<'_>) -> Result<(), Obstacle> {
    let outdated = baseline.up().filter(|(_, member)| !is_current(baseline, member));
    let outdated = names(outdated.map(|(_, member)| member));
    if outdated.is_empty() {
        return Ok(());
    }
    let outdated = outdated.join(", ");
    let missing = missing(baseline);
    let missing = missing.map(|missing| format!("{missing}; ")).unwrap_or_default();
    let message = format!("{missing}no report from {outdated} since the membership changed");
    Obstacle::stop(Cause::NotQuorate, message)
}

/// Stops planning if the cluster has quorum without one of the members that should be running.
pub fn check_complete(baseline: &Baseline<'_>) -> Result<(), Obstacle> {
    missing(baseline).map_or(Ok(()), |message| Obstacle::stop(Cause::NotQuorate, message))
}

fn missing(baseline: &Baseline<'_>) -> Option<String> {
    let mut members = baseline.up().map(|(_, member)| member);
    let quorate = members.find(|member| member.view.quorate && is_current(baseline, member))?;
    let side = |inside: bool| {
        let side = baseline.up().filter(|(id, _)| quorate.view.members.contains(id) == inside);
        names(side.map(|(_, member)| member))
    };
    let outside = side(false);
    (!outside.is_empty()).then(|| {
        let verb = if outside.len() == 1 { "is" } else { "are" };
        let inside = side(true).join(", ");
        let outside = outside.join(", ");
        format!("the cluster has quorum on {inside}, but {outside} {verb} not in that membership")
    })
}

fn is_current(baseline: &Baseline<'_>, member: &Member<'_>) -> bool {
    member.view.freshness(baseline.up().map(|(_, other)| other.view)) == Freshness::Current
}

fn names<'a>(members: impl Iterator<Item = &'a Member<'a>>) -> Vec<&'a str> {
    members.map(|member| member.node.host.as_str()).collect()
}
