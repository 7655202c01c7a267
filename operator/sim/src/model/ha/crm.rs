//! The cluster resource manager. The CRM that holds the manager lock is the master: it tracks the
//! nodes, freezes and recovers services, and disarms HA.

use std::collections::BTreeMap;

use super::store::{
    DisarmState, HaCommand, HaLock, HaStore, LrmMode, ManagerStatus, NodeState, Service,
    ServiceState,
};
use super::{ACTIVE_ROUND_MS, RETRY_MS, WAITING_ROUND_MS};
use crate::model::{Host, World};

/// The master fences a node that has been offline for this long.
const FENCE_DELAY_MS: u64 = 60_000;

/// A running CRM.
#[derive(Debug)]
pub(super) struct Crm {
    process: u64,
    pub is_master: bool,
    /// The last update of the watchdog. `None`: it is closed.
    pub watchdog: Option<u64>,
    /// When this master last saw each node online, or first saw it offline.
    last_online: BTreeMap<usize, u64>,
}

impl HaStore {
    /// A node without a status file counts as active.
    pub(super) fn lrm_mode(&self, node: usize) -> LrmMode {
        self.lrms.get(&node).map_or(LrmMode::Active, |status| status.mode)
    }
}

impl World {
    pub(super) fn start_crm(&mut self, at: usize) {
        if self.hosts[at].ha.crm.is_some() {
            return;
        }
        let process = self.next_number();
        let crm = Crm { process, is_master: false, watchdog: None, last_online: BTreeMap::new() };
        self.hosts[at].ha.crm = Some(crm);
        let wait = self.feature_rng.between(500, ACTIVE_ROUND_MS);
        self.schedule_rounds(wait, move |world| {
            world.hosts[at].ha.crm.as_ref().filter(|crm| crm.process == process)?;
            world.crm_round(at)
        });
    }

    /// Stops the CRM. A master releases its lock, so that another CRM takes over at once.
    pub fn stop_crm(&mut self, at: usize) {
        if self.hosts[at].ha.crm.take().is_some_and(|crm| crm.is_master) {
            self.record("CRM master stopped", at);
            self.release_ha_lock(at, HaLock::Manager);
        }
    }

    /// Runs one round of the CRM's main loop. Returns the time until the next one, or `None` if the
    /// CRM has exited.
    pub(super) fn crm_round(&mut self, at: usize) -> Option<u64> {
        self.check_watchdog(at);
        if self.ha_blocks(at) {
            return self.hosts[at].ha.crm.as_ref().map(|_| RETRY_MS);
        }
        let mut crm = self.hosts[at].ha.crm.take()?;
        let store = &self.hosts[at].db.ha;
        let is_fenced = store.manager.services_on(at).any(|state| state == ServiceState::Fence);
        let is_candidate = crm.is_master || !store.resources.is_empty() && !is_fenced;
        let is_master = is_candidate && self.acquire_ha_lock(at, HaLock::Manager, crm.process);
        if is_master != crm.is_master {
            self.record(if is_master { "CRM becomes master" } else { "CRM loses its lock" }, at);
            crm.last_online.clear();
        }
        crm.is_master = is_master;
        if is_master {
            self.manage(at, &mut crm);
        }
        // Unlike the LRM, the CRM closes the watchdog when it loses its lock.
        let is_disarmed = self.hosts[at].db.ha.manager.disarm == Some(DisarmState::Disarmed);
        crm.watchdog = (is_master && !is_disarmed).then(|| self.now());
        self.hosts[at].ha.crm = Some(crm);
        Some(if is_master { ACTIVE_ROUND_MS } else { WAITING_ROUND_MS })
    }

    fn manage(&mut self, at: usize, crm: &mut Crm) {
        let store = self.hosts[at].db.ha.clone();
        let mut status =
            ManagerStatus { master: Some(at), written: self.now(), ..store.manager.clone() };
        self.update_nodes(at, crm, &mut status);
        for id in store.resources.iter().filter(|_| store.manager.disarm.is_none()) {
            if let Some(&node) = self.hosts[at].db.guests.get(id) {
                status
                    .services
                    .entry(*id)
                    .or_insert(Service { node, state: ServiceState::Started });
            }
        }
        for command in &store.commands {
            status.disarm = match command {
                HaCommand::Disarm => status.disarm.or(Some(DisarmState::Disarming)),
                HaCommand::Arm => None,
            };
        }
        let is_recovering = |service: &Service| {
            matches!(service.state, ServiceState::Fence | ServiceState::Recovery)
        };
        if status.disarm.is_some() && !status.services.values().any(is_recovering) {
            disarm(&store, &self.listed_names(at), &self.hosts, &mut status);
        } else {
            if status.disarm.is_none() {
                self.update_services(&store, crm, &mut status);
            }
            self.recover_services(at, crm, &mut status);
        }
        match (store.manager.disarm, status.disarm) {
            (Some(_), None) => self.record("HA armed", at),
            (before, Some(DisarmState::Disarmed)) if before != status.disarm => {
                self.record("HA disarmed", at);
            }
            _ => {}
        }
        let written = self.edit_ha(at, |store| {
            store.manager = status;
            store.commands.clear();
        });
        debug_assert!(written.is_ok(), "the manager lock was just renewed");
    }

    fn listed_names(&mut self, at: usize) -> Vec<String> {
        let parsed = self.hosts[at].db.conf.clone().map(|conf| self.parse(&conf));
        let nodes = parsed.as_ref().and_then(|parsed| parsed.config()).map(|config| &config.nodes);
        nodes.into_iter().flatten().map(|node| node.name.to_string()).collect()
    }

    fn update_nodes(&mut self, at: usize, crm: &mut Crm, status: &mut ManagerStatus) {
        let now = self.now();
        let online = self.replicas(at);
        let listed = self.listed_names(at);
        for node in &online {
            crm.last_online.insert(*node, now);
            status.nodes.entry(*node).or_insert(NodeState::Online);
        }
        for (node, state) in &mut status.nodes {
            crm.last_online.entry(*node).or_insert(now);
            let is_listed = listed.iter().any(|name| self.hosts[*node].is_node(name));
            *state = match *state {
                NodeState::Fence => NodeState::Fence,
                _ if online.contains(node) => NodeState::Online,
                NodeState::Online => NodeState::Unknown,
                NodeState::Unknown if is_listed => NodeState::Unknown,
                NodeState::Unknown | NodeState::Gone => NodeState::Gone,
            };
        }
    }

    fn update_services(&self, store: &HaStore, crm: &Crm, status: &mut ManagerStatus) {
        for service in status.services.values_mut() {
            let last_online = crm.last_online.get(&service.node);
            let is_lost = last_online.is_some_and(|last| self.now() >= last + FENCE_DELAY_MS);
            service.state = match (service.state, store.lrm_mode(service.node)) {
                (ServiceState::Started, _) if is_lost => ServiceState::Fence,
                (ServiceState::Started, LrmMode::Restart) => ServiceState::Freeze,
                (ServiceState::Freeze, LrmMode::Active) => ServiceState::Started,
                (state, _) => state,
            };
        }
    }

    /// A node is fenced once the master gets its lock. Its services then move to another node.
    fn recover_services(&mut self, at: usize, crm: &Crm, status: &mut ManagerStatus) {
        for node in 0..self.hosts.len() {
            let must_fence = status.nodes.get(&node) == Some(&NodeState::Fence)
                || status.services_on(node).any(|state| state == ServiceState::Fence);
            if !must_fence {
                continue;
            }
            let is_fenced = self.acquire_ha_lock(at, HaLock::Agent(node), crm.process);
            status
                .nodes
                .insert(node, if is_fenced { NodeState::Unknown } else { NodeState::Fence });
            for service in status.services.values_mut().filter(|s| is_fenced && s.node == node) {
                service.state = ServiceState::Recovery;
            }
        }
        let target = status.nodes.iter().find(|(_, state)| **state == NodeState::Online);
        let Some((&node, _)) = target else { return };
        for (id, service) in &mut status.services {
            if service.state == ServiceState::Recovery && self.move_guest(*id, node) {
                // An LRM that has just been restarted or armed has no watchdog yet. Proxmox VE does
                // not fence a node that is cut off then, whatever the operator does.
                let former = &self.hosts[service.node].ha;
                if former.has_lrm() && former.watchdog().is_none() {
                    self.stop_guest(*id, service.node);
                }
                *service = Service { node, state: ServiceState::Started };
                self.record("HA service recovered", node);
            }
        }
    }
}

/// Freezes all services. HA is disarmed once the LRMs of all online nodes have followed. The CRM looks
/// for each one's status under the name in corosync.conf.
fn disarm(store: &HaStore, listed: &[String], hosts: &[Host], status: &mut ManagerStatus) {
    let has_followed = |node: usize| {
        let lists_new_name =
            hosts[node].settings.new_name.as_ref().is_some_and(|name| listed.contains(name));
        store
            .lrms
            .get(&node)
            .is_some_and(|lrm| lrm.mode == LrmMode::Disarm && lrm.has_new_name == lists_new_name)
    };
    status.services.values_mut().for_each(|service| service.state = ServiceState::Freeze);
    let mut online = status.nodes.iter().filter(|(_, state)| **state == NodeState::Online);
    if online.all(|(node, _)| has_followed(*node)) {
        status.disarm = Some(DisarmState::Disarmed);
    }
}
