//! Decides which changes `repair` may approve. Any other change waits for the administrator.

use pvecm_core::change::{Action, RepairAction, Stage};
use pvecm_core::ids::HostName;
use pvecm_crds::cluster::Node;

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
        let in_spec = snapshot.cluster.spec.nodes.iter().filter(|node| nodes.contains(&node.name));
        let hosts: Vec<String> = in_spec.map(Node::host).collect();
        // The spec gets no new generation if it has none of these nodes.
        let own_generation = match settled_generation(snapshot) {
            Some(settled) if !hosts.is_empty() => Some(settled + 1),
            Some(_) | None => None,
        };
        Self { leaving: [nodes, &hosts].concat(), own_generation }
    }

    /// Whether the open change is a repair, or follows from one or from `--standalone`.
    pub fn covers(&self, snapshot: &ClusterSnapshot) -> anyhow::Result<bool> {
        let state = snapshot.state()?;
        let Some(change) = &state.open else { return Ok(false) };
        if self.dissolves_cluster(snapshot) || self.own_generation == Some(change.generation) {
            return Ok(true);
        }
        // A removal cannot be undone, so even that of a dead node has to be asked for.
        let removed = removed_nodes(&change.stages);
        if !removed.is_empty() {
            return Ok(removed.iter().all(|node| self.leaving.contains(node)));
        }
        Ok(state.has_open_repair())
    }

    /// Making all nodes standalone deletes the PveCluster.
    fn dissolves_cluster(&self, snapshot: &ClusterSnapshot) -> bool {
        !self.leaving.is_empty() && snapshot.cluster.metadata.deletion_timestamp.is_some()
    }
}

/// The generation of the spec, if the cluster matches it and no change is open.
fn settled_generation(snapshot: &ClusterSnapshot) -> Option<i64> {
    let met = snapshot.cluster.reported()?.met.as_ref()?.generation;
    let is_settled = snapshot.cluster.metadata.generation == Some(met) && snapshot.open().is_none();
    is_settled.then_some(met)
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
