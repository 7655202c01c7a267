//! Decides which changes `repair` may approve. Any other change waits for the administrator.

use kube::ResourceExt as _;
use pvecm_core::change::{Action, RepairAction, Stage, StageKind};
use pvecm_core::ids::HostName;
use pvecm_crds::PveHost;
use pvecm_crds::cluster::Node;

use super::missing::Missing;
use crate::source::live::{ClusterSnapshot, node_name};

/// The changes that `--standalone` or the answers about missing nodes ask for, besides the repairs.
#[derive(Debug, Default)]
pub(super) struct Mandate {
    /// The nodes that leave, by their own names and those of their hosts. The old machine of a node
    /// that returns counts too.
    leaving: Vec<String>,
    /// The hosts that may join again. `None` if no node was missing.
    returning: Option<Vec<String>>,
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
        Self { leaving: [nodes, &hosts].concat(), returning: None, own_generation }
    }

    pub fn for_missing(missing: &Missing) -> Self {
        let returning = || missing.returning.iter().chain(&missing.reinstalled);
        let all = returning().chain(&missing.gone);
        let leaving: Vec<_> = all.flat_map(|host| [node_name(host), host.name_any()]).collect();
        let returning = leaving.first().map(|_| returning().map(PveHost::name_any).collect());
        Self { leaving, returning, own_generation: None }
    }

    pub const fn names_nodes(&self) -> bool {
        !self.leaving.is_empty()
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
        Ok(self.follows_loss(&change.stages) || state.has_open_repair())
    }

    /// Whether the stages bring a missing node back, or fit the QDevice to the nodes that are left.
    fn follows_loss(&self, stages: &[Stage]) -> bool {
        let Some(returning) = &self.returning else { return false };
        let joins = stages.iter().filter(|stage| matches!(stage.kind(), StageKind::Join { .. }));
        let joiners: Vec<_> = joins.flat_map(|stage| stage.joining.values()).collect();
        if !joiners.is_empty() {
            return joiners.iter().all(|host| returning.iter().any(|it| it == host.as_str()));
        }
        let has = |action| stages.iter().any(|stage| stage.has_action(&action));
        has(Action::StartDevice {}) || has(Action::StopDevice {})
    }

    /// Making all nodes standalone deletes the PveCluster.
    fn dissolves_cluster(&self, snapshot: &ClusterSnapshot) -> bool {
        self.returning.is_none()
            && self.names_nodes()
            && snapshot.cluster.metadata.deletion_timestamp.is_some()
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
