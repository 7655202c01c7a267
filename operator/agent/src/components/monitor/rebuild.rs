//! Watches what a rebuild leaves behind: the held guests, and the old system disks.

use std::time::Duration;

use pvecm_core::pve::outside_copy::inventory::HoldReport;
use pvecm_core::pve::outside_copy::old_machines::Sightings;
use tokio::time::Instant;

use crate::components::env::Env;
use crate::host::job::Job;
use crate::host::outside_copy::{hold, old_machines};

/// `pvesm list` takes a second of a core for each storage.
const HOLD_INTERVAL: Duration = Duration::from_secs(60);
/// HA needs about as long to start a guest on an old disk that has quorum.
const SEARCH_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct RebuildMonitor {
    hold: Repeated<HoldReport>,
    sightings: Repeated<Sightings>,
    /// The size of the membership and of the nodelist at the last search.
    searched_with: Option<(usize, usize)>,
}

/// The last result of a slow job. Each has its own, so that a share that hangs does not stop the search.
#[derive(Debug, Default)]
struct Repeated<T> {
    job: Job<T>,
    started: Option<Instant>,
    result: Option<T>,
}

impl<T: Send + 'static> Repeated<T> {
    /// Collects a result. Returns whether the next run is due, and records it as started.
    fn is_due(&mut self, interval: Duration) -> bool {
        self.result = self.job.collect().or(self.result.take());
        let is_due =
            !self.job.is_running() && self.started.is_none_or(|at| at.elapsed() >= interval);
        if is_due {
            self.started = Some(Instant::now());
        }
        is_due
    }
}

impl RebuildMonitor {
    pub const fn hold(&self) -> Option<&HoldReport> {
        self.hold.result.as_ref()
    }

    pub const fn sightings(&self) -> Option<&Sightings> {
        self.sightings.result.as_ref()
    }

    /// Call between stages, which take nodes out of the membership on purpose.
    pub fn update(&mut self, env: &Env, are_guests_held: bool) {
        // Both use Proxmox VE's tools.
        if !env.host.trials.can_try() {
            return;
        }
        if !are_guests_held {
            self.hold = Repeated::default();
        } else if self.hold.is_due(HOLD_INTERVAL) {
            let host = env.host.clone();
            self.hold.job.start(&env.host, async move { hold::ask_for_report(&host) });
        }
        let members = env.state.corosync.as_ref().map_or(0, |corosync| corosync.members.len());
        let sizes = Some((members, env.config().map_or(0, |config| config.nodes.len())));
        if std::mem::replace(&mut self.searched_with, sizes) != sizes {
            self.sightings.started = None;
        }
        if self.sightings.is_due(SEARCH_INTERVAL) {
            let host = env.host.clone();
            let state = env.state.clone();
            self.sightings.job.start(&env.host, async move { old_machines::search(&host, &state) });
        }
    }
}
