//! Keeps this host's part of the table of guests current. It opens the guests' files only after a
//! change of /etc/pve.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use pvecm_core::pve::guest_needs::{GuestReport, NamedNodes};
use pvecm_core::pve::ha::Standing;
use tokio::time::Instant;

use crate::components::env::Env;
use crate::host::guest_table::{GuestFacts, Nodes, read_guests};
use crate::host::job::Job;

/// The interfaces, the tasks and HA's status send no events.
const INTERVAL: Duration = Duration::from_secs(10);
/// The end of a maintenance waits for HA's status.
const MAINTENANCE_INTERVAL: Duration = Duration::from_secs(1);
/// A task writes a guest's file several times. If the file is open meanwhile, it is missing for a
/// moment on all nodes (facts/pmxcfs.md 3).
const QUIET_TIME: Duration = Duration::from_secs(1);
/// Changes that never end cost a node with a thousand guests one reading in 30 s.
const PAUSE_PER_GUEST: Duration = Duration::from_millis(30);
/// The target of a migration has the lock for a moment after its own task has ended.
const LOCK_LASTS: Duration = Duration::from_secs(20);

/// The version stamp of /etc/pve, and the nodes whose guests are read.
type Basis = (Option<String>, Nodes);

#[derive(Debug)]
struct Reading {
    /// `None` if the files were not due.
    guests: Option<io::Result<GuestFacts>>,
    interfaces: Option<BTreeSet<String>>,
    may_run_task: bool,
    ha: Standing,
}

#[derive(Debug, Default)]
pub(super) struct GuestTableReader {
    job: Job<Reading>,
    polled_at: Option<Instant>,
    /// The present basis, and since when it is that.
    seen: Option<(Basis, Instant)>,
    /// The basis of the last reading of the files, and its time.
    read: Option<(Basis, Instant)>,
    /// That reading, with all locks.
    guests: Option<GuestFacts>,
    /// Since when each lock has been without a task.
    unheld_since: BTreeMap<(u32, String), Instant>,
    report: Option<GuestReport>,
}

impl GuestTableReader {
    /// `None` while the guests are unknown.
    pub const fn report(&self) -> Option<&GuestReport> {
        self.report.as_ref()
    }

    pub fn named_nodes(&self) -> Option<&NamedNodes> {
        self.guests.as_ref().map(|facts| &facts.named_nodes)
    }

    pub async fn ended(&self) {
        self.job.ended().await;
    }

    /// Collects a result, and starts the next reading if it is due.
    pub fn update(&mut self, env: &Env, stamp: Option<&String>) {
        if env.state.inventory.is_none() {
            (self.read, self.guests, self.report) = (None, None, None);
            _ = self.job.collect();
            return;
        }
        if let Some(reading) = self.job.collect() {
            self.accept(reading, &env.state.hostname);
        }
        let basis = (stamp.cloned(), Nodes::new(&env.state));
        if self.seen.as_ref().is_none_or(|(seen, _)| *seen != basis) {
            self.seen = Some((basis.clone(), Instant::now()));
        }
        let has_maintenance = env.api.cluster().is_some_and(|it| it.maintenance_work.is_some());
        let interval = if has_maintenance { MAINTENANCE_INTERVAL } else { INTERVAL };
        let are_files_due = self.are_files_due(&basis);
        let is_due = are_files_due || self.polled_at.is_none_or(|at| at.elapsed() >= interval);
        if !is_due || self.job.is_running() {
            return;
        }
        let nodes = are_files_due.then(|| basis.1.clone());
        self.polled_at = Some(Instant::now());
        if are_files_due {
            self.read = Some((basis, Instant::now()));
        }
        let host = env.host.clone();
        self.job.start(&env.host, async move {
            Reading {
                guests: nodes.map(|nodes| read_guests(&host, &nodes)),
                interfaces: host.inspector.interface_names(),
                may_run_task: host.guests.may_run_task(),
                ha: Standing::read(&host.ha.files()),
            }
        });
    }

    fn are_files_due(&self, basis: &Basis) -> bool {
        let Some((read, at)) = &self.read else { return true };
        let Some(GuestFacts { report, .. }) = &self.guests else { return at.elapsed() >= INTERVAL };
        let count: usize = report.nodes.values().map(|node| node.guests.len()).sum();
        let pause = PAUSE_PER_GUEST * u32::try_from(count).unwrap_or(u32::MAX);
        let is_quiet = self.seen.as_ref().is_some_and(|(_, at)| at.elapsed() >= QUIET_TIME);
        let may_read = at.elapsed() >= if is_quiet { pause } else { pause + INTERVAL };
        read.1 != basis.1 || read.0 != basis.0 && may_read
    }

    fn accept(&mut self, Reading { guests, interfaces, may_run_task, ha }: Reading, own: &str) {
        if let Some(guests) = guests {
            self.guests = guests.ok();
        }
        self.report =
            self.guests.as_ref().map(|it| GuestReport { interfaces, ..it.report.clone() });
        let before = std::mem::take(&mut self.unheld_since);
        let Some(report) = &mut self.report else { return };
        report.set_ha(ha);
        let Some(own) = report.nodes.get_mut(own) else { return };
        own.retain_locks(|id, lock| {
            let key = (id, lock.to_owned());
            let since = before.get(&key).copied().unwrap_or_else(Instant::now);
            // No task starts on a locked guest, so a later task belongs to another one.
            let is_unheld = since.elapsed() >= LOCK_LASTS;
            if is_unheld || !may_run_task {
                self.unheld_since.insert(key, since);
            }
            is_unheld
        });
    }
}

#[cfg(test)]
mod tests {
    use pvecm_core::pve::guest_config::GuestConfig;
    use pvecm_core::pve::guest_needs::{NodeGuests, Placement, PlacementFiles};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_lock_is_reported_once_it_has_lasted_without_a_task() {
        let mut guests = NodeGuests::default();
        let config = GuestConfig::new(b"lock: migrate\n");
        Placement::new(&PlacementFiles::default()).add(&mut guests, 100, false, &config);
        let mut report = GuestReport::default();
        report.add("n1", guests);
        let guests = Some(GuestFacts { report, ..GuestFacts::default() });
        let mut reader = GuestTableReader { guests, ..GuestTableReader::default() };
        let mut reported = Vec::new();
        for may_run_task in [true, true, true, false, true, false, false, false, true] {
            let ha = Standing::default();
            reader.accept(Reading { guests: None, interfaces: None, may_run_task, ha }, "n1");
            reported.push(reader.report().unwrap().nodes["n1"].needs.len());
            tokio::time::advance(INTERVAL).await;
        }
        assert_eq!(reported, [0, 0, 0, 0, 0, 0, 0, 1, 1]);
    }
}
