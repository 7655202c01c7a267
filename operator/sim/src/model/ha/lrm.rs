//! The local resource manager. While it has services, it holds its node's lock and the watchdog.

use std::io;

use pvecm_core::ids::NodeName;

use super::store::{HaLock, LrmMode, LrmState, LrmStatus, NodeState, ServiceState};
use super::{ACTIVE_ROUND_MS, RETRY_MS, WAITING_ROUND_MS};
use crate::model::World;

/// An LRM without services releases its lock and the watchdog after this many rounds.
pub(super) const MAX_IDLE_ROUNDS: u32 = 60;

/// A running LRM.
#[derive(Debug, Clone, Copy)]
pub(super) struct Lrm {
    process: u64,
    pub started: u64,
    pub state: LrmState,
    pub mode: LrmMode,
    /// The last update of the watchdog. `None`: it is closed.
    pub watchdog: Option<u64>,
    pub idle_rounds: u32,
    /// systemd starts it again after it has exited.
    restarts: bool,
    /// It reads the host name only at its start.
    has_new_name: bool,
}

impl World {
    pub(super) fn start_lrm(&mut self, at: usize) {
        if let Some(lrm) = &mut self.hosts[at].ha.lrm {
            // A start job waits for a pending stop.
            lrm.restarts = lrm.mode == LrmMode::Restart;
            return;
        }
        let process = self.next_number();
        self.hosts[at].ha.lrm = Some(Lrm {
            process,
            started: self.now(),
            state: LrmState::Waiting,
            mode: LrmMode::Active,
            watchdog: None,
            idle_rounds: 0,
            restarts: false,
            has_new_name: self.hosts[at].hostname != self.hosts[at].name,
        });
        let wait = self.feature_rng.between(500, 3_000);
        self.schedule_rounds(wait, move |world| {
            world.hosts[at].ha.lrm.filter(|lrm| lrm.process == process)?;
            world.lrm_round(at)
        });
    }

    /// `systemctl restart pve-ha-lrm`, as a package upgrade runs it.
    pub fn restart_lrm(&mut self, at: usize) {
        let Some(lrm) = self.hosts[at].ha.lrm.filter(|lrm| lrm.mode != LrmMode::Restart) else {
            return;
        };
        if lrm.state == LrmState::Active {
            self.record("active LRM restarted", at);
        }
        self.stop_lrm(at, true);
    }

    /// Asks the LRM to exit. It does so when the CRM has frozen its services.
    pub fn stop_lrm(&mut self, at: usize, restarts: bool) {
        if let Some(lrm) = &mut self.hosts[at].ha.lrm {
            (lrm.mode, lrm.restarts) = (LrmMode::Restart, restarts);
            let lrm = *lrm;
            self.write_lrm_status(at, lrm);
        }
    }

    /// Runs one round of the LRM's main loop. Returns the time until the next one, or `None` if the
    /// LRM has exited.
    pub(super) fn lrm_round(&mut self, at: usize) -> Option<u64> {
        self.check_watchdog(at);
        let mut lrm = self.hosts[at].ha.lrm?;
        if self.ha_blocks(at) {
            return Some(RETRY_MS);
        }
        let manager = &self.hosts[at].db.ha.manager;
        let has_active_service = manager.has_active_service(at);
        if lrm.mode != LrmMode::Restart {
            lrm.mode = if manager.disarm.is_some() { LrmMode::Disarm } else { LrmMode::Active };
        }
        let before = lrm.state;
        lrm.state = self.next_lrm_state(at, &mut lrm);
        if lrm.state != before {
            self.note("LRM", at, || format!("{:?}", lrm.state));
        }
        if lrm.state != LrmState::LostLock {
            self.write_lrm_status(at, lrm);
        }
        self.hosts[at].ha.lrm = Some(lrm);
        if lrm.mode == LrmMode::Restart && (lrm.state == LrmState::Waiting || !has_active_service) {
            self.exit_lrm(at, lrm);
            return None;
        }
        Some(if lrm.state == LrmState::Active { ACTIVE_ROUND_MS } else { WAITING_ROUND_MS })
    }

    fn next_lrm_state(&mut self, at: usize, lrm: &mut Lrm) -> LrmState {
        let manager = &self.hosts[at].db.ha.manager;
        let must_fence = manager.nodes.get(&at) == Some(&NodeState::Fence)
            || manager.services_on(at).any(|state| state == ServiceState::Fence);
        let has_service = manager.services_on(at).next().is_some();
        let is_waiting = lrm.state == LrmState::Waiting;
        if is_waiting && (lrm.mode == LrmMode::Disarm || !manager.has_active_service(at)) {
            return LrmState::Waiting;
        }
        if must_fence || !self.acquire_ha_lock(at, HaLock::Agent(at), lrm.process) {
            return if is_waiting { LrmState::Waiting } else { LrmState::LostLock };
        }
        lrm.watchdog = Some(self.now());
        lrm.idle_rounds = if has_service { 0 } else { lrm.idle_rounds + 1 };
        let releases = lrm.mode == LrmMode::Disarm || lrm.idle_rounds > MAX_IDLE_ROUNDS;
        if lrm.state != LrmState::Active || !releases {
            return LrmState::Active;
        }
        self.release_ha_lock(at, HaLock::Agent(at));
        (lrm.watchdog, lrm.idle_rounds) = (None, 0);
        LrmState::Waiting
    }

    fn exit_lrm(&mut self, at: usize, lrm: Lrm) {
        if lrm.state == LrmState::Active {
            self.release_ha_lock(at, HaLock::Agent(at));
        }
        self.note("LRM ends", at, String::new);
        self.hosts[at].ha.lrm = None;
        if lrm.restarts {
            self.start_lrm(at);
        }
    }

    /// Writes or deletes the placeholder `lrm_status` file that the agent provides for a removed
    /// node.
    pub fn set_lrm_placeholder(
        &mut self,
        at: usize,
        node: &NodeName,
        keep: bool,
    ) -> io::Result<()> {
        let node = self.hosts.iter().position(|host| host.name == node.as_str());
        let node = node.ok_or(io::ErrorKind::NotFound)?;
        let status = LrmStatus {
            state: LrmState::Waiting,
            mode: LrmMode::Shutdown,
            has_new_name: false,
            written: 0,
        };
        if keep {
            self.edit_ha(at, |store| _ = store.lrms.insert(node, status))
        } else if self.hosts[at].db.ha.lrm_mode(node) == status.mode {
            self.edit_ha(at, |store| _ = store.lrms.remove(&node))
        } else {
            Ok(())
        }
    }

    fn write_lrm_status(&mut self, at: usize, lrm: Lrm) {
        let status = LrmStatus {
            state: lrm.state,
            mode: lrm.mode,
            has_new_name: lrm.has_new_name,
            written: self.now(),
        };
        // Without quorum the file keeps its old contents.
        let _outdated = self.edit_ha(at, |store| _ = store.lrms.insert(at, status));
    }
}
