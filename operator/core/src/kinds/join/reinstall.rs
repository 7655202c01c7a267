//! Lets a reinstalled machine take the place of its node. The cluster keeps that node's guests,
//! storages and jobs.

use crate::change::{Action, Plan, Proposed, RepairAction, StageKind};
use crate::conf::Config;
use crate::ids::NodeName;
use crate::kinds::common::plan::repair_stage::local;
use crate::situation::desired::DesiredCluster;
use crate::situation::observed::{HostView, ObservedCluster};
use crate::situation::removed_nodes::leftover_guests;

/// Whether a joining host takes over the directory of a node that a recovery of quorum has removed,
/// because that still has guests.
pub(super) fn inherits_guests(
    node: &NodeName,
    view: &HostView,
    observed: &ObservedCluster,
) -> bool {
    let earlier = observed.tombstones().filter(|gone| gone.name == *node);
    earlier.max_by_key(|gone| gone.node_id).is_some_and(|last| last.departure().is_dead())
        && leftover_guests(observed, node.as_str()) > 0
        && !view.import.is_requested
}

/// Begins the join of a former member with the approval of its new identity. The members refuse to
/// send the authkey to another machine than the one that they know.
pub(crate) fn confirm_identity(
    plan: &mut Plan<Proposed>,
    desired: &DesiredCluster,
    observed: &ObservedCluster,
) -> Option<()> {
    let (start, (id, host)) = plan.stages.iter().find_map(|stage| match stage.kind() {
        StageKind::Join { joiners } => Some((stage, joiners.first_key_value()?)),
        _other => None,
    })?;
    let file = observed.file_in_force()?;
    let config = Config::parse(file.text.as_ref()?).ok()?;
    let view = observed.hosts.get(host)?;
    let name = &desired.nodes.iter().find(|node| node.host == *host)?.name;
    let mut members = start.group.values().filter_map(|member| observed.hosts.get(member));
    let has_joined_before = config.node(*id).is_some()
        && !members.any(|member| member.node_directories.never_joined.contains(name));
    if !has_joined_before && !inherits_guests(name, view, observed) {
        return None;
    }
    let machine = view.machine_id.as_deref().unwrap_or("unknown");
    let trust =
        RepairAction::TrustMachine { host: host.clone(), recipient: view.sealing_key.clone()? };
    let conf = crate::change::ConfText::new(config.version, file.text.clone()?);
    let summary = format!("Accept the new machine as {host} on every member");
    let stage = local(desired, summary, &conf, start.group.values(), &Action::Repair(trust));
    plan.summary = format!(
        "Give the reinstalled {host} (machine ID {machine}) its old place, with its guests' \
         configurations; its old disk must never boot again"
    );
    plan.stages.insert(0, stage);
    Some(())
}
