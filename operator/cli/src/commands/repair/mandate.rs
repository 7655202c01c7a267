//! Decides which changes `repair` may approve. Any other change waits for the administrator.

use std::collections::BTreeMap;

use pvecm_core::change::{Action, Kind, RepairAction, Stage};
use pvecm_core::conf::Config;
use pvecm_core::ids::{HostName, LinkNumber, NodeId};
use pvecm_core::plan::repair_summary;
use pvecm_core::situation::observed::ObservedCluster;

use super::addresses::is_missing_address;
use crate::source::live::{ClusterSnapshot, is_connected};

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
        let repairs = |stage: &Stage| stage.repairs() || stage.repair_actions().next().is_some();
        if change.stages.iter().any(repairs)
            || follows_addresses(&change.stages, snapshot, &state.observed)
        {
            return Ok(true);
        }
        Ok(state.situation().and_then(repair_summary).as_ref() == Some(&change.summary))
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

/// Whether these stages only move links whose addresses are gone, or remove the temporary link of such
/// a move. That link has the same addresses as the moved one.
fn follows_addresses(
    stages: &[Stage],
    snapshot: &ClusterSnapshot,
    observed: &ObservedCluster,
) -> bool {
    let before = observed.file_in_force().and_then(|file| Config::parse(file.text.as_ref()?).ok());
    let after = stages.last().and_then(|stage| Config::parse(&stage.config.text).ok());
    let (Some(before), Some(after)) = (before, after) else { return false };
    let (before, after) = (addresses_by_link(&before), addresses_by_link(&after));
    let only_reloads =
        stages.iter().all(|stage| matches!(stage.change_kind(), Kind::Reload | Kind::Ha));
    let adds_link = after.keys().any(|link| !before.contains_key(link));
    if !only_reloads || adds_link || before == after {
        return false;
    }
    before.iter().all(|(link, old)| match after.get(link) {
        Some(new) => new == old || lacks_address(snapshot, *link),
        None => after.values().any(|other| other == old),
    })
}

fn addresses_by_link(config: &Config) -> BTreeMap<LinkNumber, BTreeMap<NodeId, &str>> {
    let mut links = BTreeMap::<_, BTreeMap<_, _>>::new();
    for node in &config.nodes {
        for (link, address) in &node.addresses {
            links.entry(*link).or_default().insert(node.id, address.as_str());
        }
    }
    links
}

/// A host reports this some seconds before the cluster lists it. For an old agent, only the cluster does.
fn lacks_address(snapshot: &ClusterSnapshot, link: LinkNumber) -> bool {
    let connected = snapshot.hosts.values().filter(|host| is_connected(host));
    let reports = connected.filter_map(|host| host.status.as_ref()?.health.as_ref());
    let listed = snapshot.cluster.reported().into_iter().flat_map(|status| &status.problems);
    let mut problems = reports.flat_map(|health| &health.findings).chain(listed);
    problems.any(|problem| is_missing_address(problem, link))
}
