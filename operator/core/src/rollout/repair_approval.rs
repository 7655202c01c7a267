//! Tells the changes that repair a cluster from those that only follow its spec. `kubectl pvecm
//! repair` approves only the former.

use std::collections::BTreeMap;

use super::state::ManagedCluster;
use crate::change::{Kind, PlanIdentity, Stage};
use crate::conf::Config;
use crate::ids::{HostName, LinkNumber, NodeId};
use crate::plan::planned_repair;
use crate::situation::{NoSpec, Situation};

impl ManagedCluster {
    /// Whether the open change is a repair, or follows from one.
    pub fn has_open_repair(&self) -> bool {
        let Some(change) = &self.open else { return false };
        let repairs = |stage: &Stage| stage.repairs() || stage.repair_actions().next().is_some();
        change.stages.iter().any(repairs)
            || corrects_drift(&change.stages, self.situation_of_hosts())
            || follows_addresses(&change.stages, self.situation_of_hosts())
            || self.situation().and_then(planned_repair).is_some_and(|repair| {
                PlanIdentity::of(&repair.stages) == PlanIdentity::of(&change.stages)
            })
    }
}

/// Whether these stages only refresh hosts that have drifted. The planner cannot confirm such a change
/// once that drift has locked another member out.
fn corrects_drift(stages: &[Stage], situation: Situation<'_, NoSpec>) -> bool {
    let has_drifted = |host: &HostName| {
        situation.observed.hosts.get(host).is_some_and(|view| !view.drift.is_empty())
    };
    stages.iter().all(|stage| {
        stage.change_kind() == Kind::Refresh
            && !stage.actions.is_empty()
            && stage.actions.keys().all(has_drifted)
    })
}

/// Whether these stages only move links whose addresses are gone, or remove the temporary link of such
/// a move. That link has the same addresses as the moved one.
fn follows_addresses(stages: &[Stage], situation: Situation<'_, NoSpec>) -> bool {
    let before =
        situation.observed.file_in_force().and_then(|file| Config::parse(file.text.as_ref()?).ok());
    let after = stages.last().and_then(|stage| Config::parse(&stage.config.text).ok());
    let (Some(before), Some(after)) = (before, after) else { return false };
    let before = addresses_by_link(&before);
    let after = addresses_by_link(&after);
    let only_reloads =
        stages.iter().all(|stage| matches!(stage.change_kind(), Kind::Reload | Kind::Ha));
    let adds_link = after.keys().any(|link| !before.contains_key(link));
    if !only_reloads || adds_link || before == after {
        return false;
    }
    before.iter().all(|(link, old)| match after.get(link) {
        Some(new) => new == old || lacks_address(situation, *link),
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

/// A host reports this some seconds before the cluster lists it.
fn lacks_address(situation: Situation<'_, NoSpec>, link: LinkNumber) -> bool {
    let connected = situation.observed.hosts.iter().filter(|(_, view)| view.connected);
    let reports = connected.map(|(_, view)| &view.health);
    let listed = situation.symptoms.into_iter().flat_map(|symptoms| &symptoms.problems);
    let mut problems = reports.flat_map(|health| &health.findings).chain(listed);
    problems.any(|problem| problem.is_missing_address(link))
}
