//! Proxmox VE's HA stack, following pve-ha-manager 5.2.0: an LRM and a CRM on every host, their
//! files in /etc/pve, and the watchdog that fences a host.
//!
//! Services are always requested to run, and migrations take no time. Maintenance mode is left out.

mod checks;
mod crm;
mod lrm;
mod store;

use std::io;
use std::sync::Arc;

pub use store::{HaCommand, HaStore};

use super::{World, denied};
use crate::workload::features::Feature;
use crm::Crm;
use lrm::Lrm;
use store::{HaLock, Lease, LrmState, ServiceState};

/// The watchdog resets a host that has not updated it for this long.
const WATCHDOG_MS: u64 = 60_000;
/// pmxcfs releases a lock that has not been renewed for this long.
const LOCK_TIMEOUT_MS: u64 = 120_000;
/// The time between two rounds of an active LRM or CRM.
const ACTIVE_ROUND_MS: u64 = 10_000;
/// The time between two rounds of an LRM or CRM that waits for its lock.
const WAITING_ROUND_MS: u64 = 5_000;
/// The time after which a daemon retries while /etc/pve blocks.
const RETRY_MS: u64 = 1_000;

/// The HA daemons of one host.
#[derive(Debug, Default)]
pub struct HaDaemons {
    lrm: Option<Lrm>,
    crm: Option<Crm>,
    /// The agent has stopped corosync or pmxcfs, at this time, and has not started it again.
    pub stopped_by_agent: Option<u64>,
}

impl HaDaemons {
    /// Whether the LRM is running.
    pub const fn has_lrm(&self) -> bool {
        self.lrm.is_some()
    }

    /// Whether the LRM holds its lock. Only then does it start guests.
    pub(super) fn has_active_lrm(&self) -> bool {
        self.lrm.is_some_and(|lrm| lrm.state == LrmState::Active)
    }

    /// The oldest update of an open watchdog connection.
    fn watchdog(&self) -> Option<u64> {
        let lrm = self.lrm.as_ref().and_then(|lrm| lrm.watchdog);
        lrm.into_iter().chain(self.crm.as_ref().and_then(|crm| crm.watchdog)).min()
    }
}

impl World {
    /// Starts the HA daemons on all nodes.
    pub fn start_ha(&mut self) {
        (0..self.hosts.len()).for_each(|at| self.start_ha_daemons(at));
    }

    /// Runs some rounds at once, so that a run begins with HA in a steady state.
    pub fn warm_up_ha(&mut self) {
        let first = self.feature_rng.index(self.hosts.len());
        for _ in 0..3 {
            for at in (first..self.hosts.len()).chain(0..first) {
                self.lrm_round(at);
                self.crm_round(at);
            }
        }
    }

    /// Starts the LRM and the CRM of a node, if the run has HA.
    pub fn start_ha_daemons(&mut self, at: usize) {
        let host = &self.hosts[at];
        if self.features.has(Feature::Ha) && host.up && host.qnetd.is_none() {
            self.start_lrm(at);
            self.start_crm(at);
        }
    }

    /// Runs the rounds of one daemon until it exits. `round` returns the time until the next one.
    fn schedule_rounds(
        &mut self,
        wait: u64,
        round: impl Fn(&mut Self) -> Option<u64> + Send + 'static,
    ) {
        self.later(wait, move |world| {
            if let Some(wait) = round(world) {
                world.schedule_rounds(wait, round);
            }
        });
    }

    /// Whether a daemon's file operations block, because the ring is being formed again.
    fn ha_blocks(&self, at: usize) -> bool {
        self.hosts[at].writable() && self.is_stuck(at)
    }

    /// Changes the HA files on all hosts that share this host's /etc/pve.
    fn edit_ha(&mut self, at: usize, edit: impl FnOnce(&mut HaStore)) -> io::Result<()> {
        if !self.hosts[at].writable() || self.is_stuck(at) {
            return Err(denied());
        }
        let mut store = HaStore::clone(&self.hosts[at].db.ha);
        edit(&mut store);
        store.version += 1;
        let store = Arc::new(store);
        for other in self.replicas(at) {
            self.hosts[other].db.ha = store.clone();
        }
        Ok(())
    }

    /// Takes or renews a lock for a process. A restarted daemon waits for its old lock to expire.
    fn acquire_ha_lock(&mut self, at: usize, lock: HaLock, process: u64) -> bool {
        let now = self.now();
        let is_free =
            self.hosts[at].db.ha.locks.get(&lock).is_none_or(|lease| {
                lease.process == process || now >= lease.renewed + LOCK_TIMEOUT_MS
            });
        let lease = Lease { process, renewed: now };
        is_free && self.edit_ha(at, |store| _ = store.locks.insert(lock, lease)).is_ok()
    }

    fn release_ha_lock(&mut self, at: usize, lock: HaLock) {
        // If this fails, the lock expires.
        let _expires = self.edit_ha(at, |store| _ = store.locks.remove(&lock));
    }

    /// `ha-manager crm-command`.
    pub fn queue_ha_command(&mut self, at: usize, command: HaCommand) -> io::Result<()> {
        self.note("crm-command", at, || format!("{command:?}"));
        self.edit_ha(at, |store| store.commands.push(command))
    }

    /// Whether HA is disarmed, or is being disarmed.
    pub fn is_ha_disarmed(&self, at: usize) -> bool {
        self.hosts[at].db.ha.manager.disarm.is_some()
    }

    /// `ha-manager add`.
    pub fn add_ha_resource(&mut self, at: usize, guest: u32) {
        let _unmanaged = self.edit_ha(at, |store| _ = store.resources.insert(guest));
    }

    /// Assigns the service of a guest, if it has one, to the node that the guest was moved to.
    pub fn move_ha_service(&mut self, guest: u32, to: usize) {
        if !self.hosts[to].db.ha.resources.contains(&guest) {
            return;
        }
        let moved = self.edit_ha(to, |store| {
            if let Some(service) = store.manager.services.get_mut(&guest) {
                service.node = to;
                if service.state != ServiceState::Freeze {
                    service.state = ServiceState::Started;
                }
            }
        });
        debug_assert!(moved.is_ok(), "the guest's configuration was just written there");
    }
}
