//! The network of a link is replaced on all hosts, in a cluster that matches its spec. The
//! administrator does what `kubectl pvecm repair` does, with the decisions of the core.

use std::sync::Arc;

use pvecm_core::ids::HostName;
use pvecm_core::plan::stale_link;
use pvecm_core::rollout::ManagedCluster;
use pvecm_crds::convert::{ClusterObjects, HostObject, open_change};

use crate::model::api::{Kind, NAMESPACE, Typed};
use crate::model::{Shared, World};
use crate::run::{converge, pause};
use crate::setup::CLUSTER;
use crate::workload::features::Feature;
use crate::workload::spec_edits::DesiredSpec;

/// A network in which no host has an address at first.
const NEW_NETWORK: u8 = 6;
/// The hosts boot and report within this time.
const REPORTED_WITHIN_MS: u64 = 60_000;
/// For how many seconds the administrator approves only repairs.
const REPAIR_SECS: u64 = 90;

/// Moves one link, and waits for its repair.
pub async fn play(shared: &Shared, desired: &mut DesiredSpec) {
    let Some(number) = shared.with(|world| world.draw_moved_link(desired)) else { return };
    desired.options.repairs = true;
    shared.with(|world| world.apply_spec(desired));
    pause(shared, 5_000).await;
    shared.with(|world| world.replace_network(desired, desired.links[&number].network));
    pause(shared, REPORTED_WITHIN_MS).await;
    shared.with(|world| world.check_choice_of_network(number));
    desired.links.entry(number).and_modify(|link| link.network = NEW_NETWORK);
    shared.with(|world| world.apply_spec(desired));
    for _ in 0..REPAIR_SECS {
        pause(shared, 1_000).await;
        shared.with(World::approve_repair);
    }
    converge(shared, desired).await;
    // The agents inspect nothing during a stage, so the last problem ends a little later.
    pause(shared, 20_000).await;
}

impl World {
    /// Network 0 stays, because the hosts' names resolve to it.
    fn draw_moved_link(&mut self, desired: &DesiredSpec) -> Option<u8> {
        let is_due = self.features.has(Feature::MovedLink);
        if !is_due || self.ends || self.checks.broken.is_some() || desired.nodes.len() < 2 {
            return None;
        }
        let movable = desired.links.iter().filter(|(_, link)| link.network != 0);
        let numbers: Vec<u8> = movable.map(|(number, _)| *number).collect();
        self.feature_rng.pick(&numbers).copied()
    }

    /// Reboots all members with addresses in the new network instead of the old one.
    fn replace_network(&mut self, desired: &DesiredSpec, old: u8) {
        self.record("network of a link replaced", 0);
        self.disturb("a fault that needs a repair", 0);
        for &at in desired.nodes.keys() {
            self.power_off(at);
            self.hosts[at].addresses.remove(&old);
            self.hosts[at].addresses.insert(NEW_NETWORK, format!("10.0.{NEW_NETWORK}.{}", at + 1));
        }
        for &at in desired.nodes.keys() {
            self.power_on(at);
        }
    }

    /// Invariant: the core finds the link, offers its true network, and never chooses another one.
    fn check_choice_of_network(&mut self, number: u8) {
        let cluster = self.managed_cluster();
        let found = cluster.as_ref().and_then(ManagedCluster::situation).and_then(stale_link);
        let Some(stale) = found.filter(|stale| stale.link.get() == number) else {
            return self.broken(format!("link {number} is not found to have moved"));
        };
        let named = Vec::from_iter(format!("10.0.{NEW_NETWORK}.0/24").parse().ok());
        match stale.new_network(&[]) {
            Some(chosen) if named.contains(&chosen) => self.record("new network found", 0),
            None if stale.new_network(&named).is_some() => self.record("new network named", 0),
            Some(_) | None => self.broken(format!("a wrong network for link {number}: {stale:?}")),
        }
    }

    fn approve_repair(&mut self) {
        let waits = self.ready_summary().contains("WaitingForApproval");
        if waits && self.managed_cluster().is_some_and(|state| state.has_open_repair()) {
            self.record("repair approved", 0);
            self.approve_waiting_change();
        }
    }

    /// The cluster as the plugin reads it from the API server.
    fn managed_cluster(&mut self) -> Option<ManagedCluster> {
        let Typed::Cluster(cluster) = self.api.typed(Kind::Cluster, CLUSTER)? else { return None };
        let mut hosts = Vec::new();
        for node in &cluster.spec.nodes {
            let name: HostName = node.host().parse().ok()?;
            hosts.push((self.api.host(name.as_str())?, name));
        }
        let mut changes: Vec<_> = self.api.changes().into_values().collect();
        changes.sort_by_key(|change| change.spec.number);
        let is_up = |name: &HostName| self.hosts.iter().any(|it| it.name == name.as_str() && it.up);
        let mut objects = ClusterObjects {
            namespace: NAMESPACE,
            cluster: Some(&cluster),
            changes: changes.iter().map(Arc::as_ref).collect(),
            ..ClusterObjects::default()
        };
        for (object, name) in &hosts {
            objects.hosts.push(HostObject {
                name,
                object,
                connected: is_up(name),
                clock_ahead_secs: None,
            });
        }
        Some(objects.managed_cluster(open_change(&objects.changes, objects.cluster).ok()?))
    }
}
