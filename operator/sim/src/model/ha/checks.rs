//! The watchdog, and the invariants that no action of the operator or an agent gets a host fenced.

use super::WATCHDOG_MS;
use super::lrm::MAX_IDLE_ROUNDS;
use super::store::{DisarmState, LrmMode, LrmState, NodeState, ServiceState};
use crate::model::World;

/// An external fault stops the updates of a watchdog within this time, if it stops them at all.
const FAULT_EFFECT_MS: u64 = 20_000;

impl World {
    /// Resets a host whose watchdog has expired. Invariant: the cause is an external fault.
    pub(super) fn check_watchdog(&mut self, at: usize) {
        if self.hosts[at].writable() {
            self.hosts[at].ha.stopped_by_agent = None;
        }
        let ha = &self.hosts[at].ha;
        let Some(updated) = ha.watchdog().filter(|updated| self.now() > updated + WATCHDOG_MS)
        else {
            return;
        };
        if ha.stopped_by_agent.is_some_and(|stopped| stopped < updated + FAULT_EFFECT_MS) {
            self.broken(format!("n{} is fenced, because its agent stopped the cluster", at + 1));
        } else if self.checks.disturbed_at + FAULT_EFFECT_MS < updated {
            self.broken(format!("n{} is fenced without an external fault", at + 1));
        }
        self.record("host fenced", at);
        self.power_cut(at);
    }

    /// Invariant: a host does not get ready for a stage that may stall the cluster while HA can
    /// fence that host. This includes a host whose restarted LRM is about to take its services
    /// back.
    pub(crate) fn check_not_fenceable(&self, at: usize) -> Result<(), String> {
        /// The agent read the HA files at most this long ago.
        const JUST_NOW_MS: u64 = 1_000;
        let host = &self.hosts[at];
        let Some(lrm) = host.ha.lrm else { return Ok(()) };
        let manager = &host.db.ha.manager;
        let runs = |state| matches!(state, ServiceState::Started | ServiceState::Freeze);
        let has_services = manager.disarm.is_none()
            && lrm.mode == LrmMode::Active
            && self.now() > lrm.started + JUST_NOW_MS
            && manager.services_on(at).any(runs);
        if has_services || lrm.watchdog.is_some() {
            return Err("a disruptive stage is prepared while HA can fence this host".to_owned());
        }
        Ok(())
    }

    /// Checks that HA is in a steady state, and armed unless the administrator disarmed it.
    pub fn ha_converged(&self, at: usize) -> Result<(), String> {
        /// The number of HA rounds that pass while the run checks that nothing is written.
        const QUIET_ROUNDS: u32 = 8;
        let host = &self.hosts[at];
        let store = &host.db.ha;
        let name = &host.name;
        let (Some(lrm), Some(_)) = (host.ha.lrm, &host.ha.crm) else {
            return Err(format!("the LRM or the CRM is not running on {name}"));
        };
        let manager = &store.manager;
        let (mode, service_state) = match manager.disarm {
            None => (LrmMode::Active, ServiceState::Started),
            Some(DisarmState::Disarmed) if self.checks.disarmed_manually => {
                (LrmMode::Disarm, ServiceState::Freeze)
            }
            Some(_) => return Err("HA is not armed again".to_owned()),
        };
        let is_master = |at: usize| self.hosts[at].ha.crm.as_ref().is_some_and(|crm| crm.is_master);
        let is_online = |at: usize| manager.nodes.get(&at) == Some(&NodeState::Online);
        // The CRM has yet to recover a service that is assigned to an absent node.
        let is_placed = manager.services.len() == store.resources.len()
            && manager.services.values().all(|service| is_online(service.node));
        let is_managed = manager.master.is_some_and(is_master)
            && store.commands.is_empty()
            && is_online(at)
            && (manager.disarm.is_some() || is_placed)
            && manager.services.values().all(|service| service.state == service_state);
        if !store.resources.is_empty() && !is_managed {
            return Err(format!("the CRM is not in a steady state: {manager:?}"));
        }
        let is_steady = match lrm.state {
            LrmState::Waiting => !manager.has_active_service(at),
            LrmState::Active => lrm.idle_rounds + QUIET_ROUNDS < MAX_IDLE_ROUNDS,
            LrmState::LostLock => false,
        };
        if is_steady && lrm.mode == mode {
            return Ok(());
        }
        Err(format!("the LRM of {name} is not in a steady state: {lrm:?}"))
    }
}
