//! Decides which changes `repair` may approve. Any other change waits for the administrator.

use pvecm_core::change::{Action, RepairAction, Stage};
use pvecm_core::ids::HostName;

use crate::source::live::ClusterSnapshot;

/// The changes that `--standalone` asks for, besides the repairs.
#[derive(Debug, Default)]
pub(super) struct Mandate {
    /// The nodes that become standalone, by their own names and those of their hosts.
    leaving: Vec<String>,
    /// The generation of the spec in which their removal is the only edit that is not met. Its other
    /// changes follow from that, such as a QDevice for the remaining nodes.
    own_generation: Option<i64>,
}

impl Mandate {
    /// The snapshot is from before these nodes are taken out of the spec.
    pub fn for_standalone(nodes: &[String], snapshot: &ClusterSnapshot) -> Self {
        let cluster = &snapshot.cluster;
        let listed = cluster.spec.nodes.iter().filter(|node| nodes.contains(&node.name));
        let mut leaving = nodes.to_vec();
        for node in listed {
            leaving.push(node.host());
        }
        let met = cluster.reported().and_then(|status| Some(status.met.as_ref()?.generation));
        let is_settled = met == cluster.metadata.generation && snapshot.open().is_none();
        let edits_spec = leaving.len() > nodes.len();
        Self {
            leaving,
            own_generation: met.filter(|_| is_settled && edits_spec).map(|met| met + 1),
        }
    }

    /// Whether the open change is a repair, or follows from one or from `--standalone`.
    pub fn covers(&self, snapshot: &ClusterSnapshot) -> anyhow::Result<bool> {
        let state = snapshot.state()?;
        let Some(change) = &state.open else { return Ok(false) };
        let dissolves =
            !self.leaving.is_empty() && snapshot.cluster.metadata.deletion_timestamp.is_some();
        if dissolves || self.own_generation == Some(change.generation) {
            return Ok(true);
        }
        // A removal cannot be undone, so even that of a dead node has to be asked for.
        let removed = removed_nodes(&change.stages);
        if !removed.is_empty() {
            return Ok(removed.iter().all(|node| self.leaving.contains(node)));
        }
        Ok(state.has_open_repair())
    }
}

/// The names of the nodes or hosts that these stages take out of the cluster.
fn removed_nodes(stages: &[Stage]) -> Vec<String> {
    let mut removed = Vec::new();
    for (host, actions) in stages.iter().flat_map(|stage| &stage.actions) {
        removed.extend(actions.iter().filter_map(|action| removed_by(action, host)));
    }
    removed
}

fn removed_by(action: &Action, host: &HostName) -> Option<String> {
    match action {
        Action::Bury(tombstone) | Action::Sweep(tombstone) => Some(tombstone.name.to_string()),
        Action::Repair(RepairAction::Detach { .. }) => Some(host.to_string()),
        other => other.leaves_for_good().then(|| host.to_string()),
    }
}
