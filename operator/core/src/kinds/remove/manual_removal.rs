//! Nodes that an administrator took out of the cluster with Proxmox VE's own procedures: `pvecm
//! delnode`, or a separation with `pmxcfs -l` (pve.md 4.1). Both leave the node's guests, directory
//! and root key in the cluster, and its ID free for the next node.

use super::removal_checks::{orphaned_guests, truncated_list};
use crate::change::{Departure, Tombstone};
use crate::conf::{Config, Document};
use crate::ids::NodeId;
use crate::kinds::common::plan::baseline::Member;
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::kinds::common::plan::context::PlanContext;
use crate::kinds::common::plan::preflight::node_id;
use crate::pve::history::guest::advice;
use crate::reason::Cause;
use crate::reason::Obstacle;
use crate::situation::Situation;
use crate::situation::removed_nodes::leftover_guests;
use crate::situation::separation::own_ids;

/// Adds the stages that record the removal of a node which is out of the nodelist, and archive its
/// files in the cluster. `keeps_guests`: the host is or becomes standalone.
pub fn clean_up_cluster(
    builder: &mut PlanBuilder<'_>,
    gone: Member<'_>,
    keeps_guests: bool,
) -> Result<(), Obstacle> {
    let context = builder.context();
    let Member { node, view } = gone;
    let kept = if keeps_guests { view.guests.len() } else { 0 };
    if leftover_guests(context.situation.observed, &view.hostname) > kept {
        return Err(orphaned_guests(&node.host, view));
    }
    if !view.is_empty() {
        refuse_duplicate_guests(context, gone)?;
    }
    let departure = if keeps_guests { Departure::Separated } else { Departure::Removed };
    let id = former_id(context, gone)?;
    let tombstone = Tombstone::new(node.name.clone(), id, view.machine_id.clone(), departure);
    builder.record_removal(&tombstone)?;
    builder.sweep(&tombstone);
    Ok(())
}

/// The host's database has been outdated since its removal. It still has the guests that were moved
/// to a member, and would start them a second time.
fn refuse_duplicate_guests(
    context: PlanContext<'_>,
    Member { node, view }: Member<'_>,
) -> Result<(), Obstacle> {
    let on_members = context.baseline.up().flat_map(|(_, member)| {
        let both = member.view.guests.intersection(&view.guests);
        both.map(|guest| format!("{guest} on {}", member.node.host))
    });
    let duplicates: Vec<_> = on_members.collect();
    if duplicates.is_empty() {
        return Ok(());
    }
    let message = format!(
        "{} has outdated copies of guests that are now in the cluster: {}; {}",
        node.host,
        truncated_list(&duplicates),
        advice::remove_copy(&view.hostname)
    );
    Obstacle::stop(Cause::StillReferenced, message)
}

/// The node's ID according to its own files or the operator's last change. A node that ran during
/// `pvecm delnode` has the nodelist without itself. If no file has the ID, the lowest free one is
/// retired, which the next node would otherwise get.
fn former_id(context: PlanContext<'_>, gone: Member<'_>) -> Result<NodeId, Obstacle> {
    let PlanContext { situation: Situation { desired, observed, .. }, baseline } = context;
    let retired = observed.tombstones().map(|tombstone| tombstone.node_id);
    let taken: Vec<_> = baseline.nodes.keys().copied().chain(retired).collect();
    let last = observed.left.as_ref().map(|conf| Document::parse(conf.text.as_bytes()));
    let last = last.and_then(|document| Config::read(&document).ok());
    let listed = last.iter().flat_map(|config| &config.nodes);
    let in_last = listed.filter(|node| node.name == gone.node.name).map(|node| node.id);
    let mut known = own_ids(gone.view).into_iter().chain(in_last);
    known.find(|id| !taken.contains(id)).map_or_else(|| node_id(desired, gone.node, &taken), Ok)
}
