//! Safety checks (guards) for plans that run while an administrator has declared a member away,
//! that is, temporarily off.

use std::collections::BTreeSet;

use super::input::{GuardInput, ParsedConfig, Step};
use super::refusal::Refusal;
use crate::change::{Action, Course};
use crate::conf::Node;
use crate::ids::NodeId;
use crate::observed::HostView;

/// Returns the nodes that a plan may leave out. Such a node is declared away, has no heartbeat and
/// has no link to any running member. The declaration alone may be wrong. A node that still runs
/// could be cut off by links that were never checked with it, and its vote would be lost.
pub(super) fn left_out(case: &GuardInput<'_>) -> BTreeSet<NodeId> {
    let Some(parent) = &case.parent else { return BTreeSet::new() };
    let is_offline =
        |view: &HostView| view.declared_away().is_some() && !view.connected && !view.is_empty();
    let away = parent.config.nodes.iter().filter(|listed| {
        let node = case.desired.nodes.iter().find(|node| node.name == listed.name);
        node.and_then(|node| case.view(node)).is_some_and(is_offline)
    });
    away.filter(|listed| !is_heard(case, parent, listed)).map(|listed| listed.id).collect()
}

fn is_heard(case: &GuardInput<'_>, parent: &ParsedConfig, away: &Node) -> bool {
    let links = parent.config.links();
    let others = parent.config.nodes.iter().filter(|node| node.id != away.id);
    let views = others.filter_map(|node| case.view(case.node(&node.name)?));
    // The report of a disconnected host is outdated.
    let mut running = views.filter(|view| view.connected && view.running_version.is_some());
    // The `hosts` module already checks that no member has the node in its corosync membership.
    running.any(|view| links.iter().any(|link| !view.link_faults.contains(&(*link, away.id))))
}

/// Refuses changes that need all members while one is away. A second missing vote could cost
/// quorum. After a new key or transport, the returning node could reach no member and never get the
/// new file.
pub(super) fn check_away_nodes_not_needed(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let missed = case.nodes().find(|node| case.is_away(node));
    let Some(missed) = missed else { return Ok(()) };
    match case.steps.iter().find(|step| !can_run_while_away(step)) {
        Some(step) => Err(Refusal::AwayIsNeeded { stage: step.number, host: missed.host.clone() }),
        None => Ok(()),
    }
}

/// Whether a stage can run while a member is away.
fn can_run_while_away(step: &Step<'_>) -> bool {
    let mut actions = step.stage.actions.values().flatten();
    match step.stage.course {
        Course::Local => actions
            .all(|action| matches!(action, Action::RefreshStaleConfig {} | Action::Reload {})),
        Course::Write => {
            let kept = step.before.as_ref().is_some_and(|before| keeps(before, &step.config));
            kept && actions.next().is_none()
        }
        // The away node reads the file when it returns.
        Course::Datacenter => true,
        Course::Start | Course::Restart | Course::Outage => false,
    }
}

/// Whether nodes, votes and encryption stay the same. Keys that corosync reads only at start need
/// no check here, because restarts are refused while a member is away.
fn keeps(before: &ParsedConfig, after: &ParsedConfig) -> bool {
    before.votes() == after.votes() && before.config.crypto() == after.config.crypto()
}
