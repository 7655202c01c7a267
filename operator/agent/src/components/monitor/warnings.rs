//! Keeps the warnings that the daemons have logged around the last change of this host's state. It
//! reads the journal only for half a minute after such a change, so a lasting problem causes no writes.

use std::collections::BTreeSet;
use std::time::Duration;

use pvecm_core::health::{Problem, Severity, Warning};
use pvecm_core::node::state::HostState;
use pvecm_crds::host::{HostLinkFault, LinkClass};
use tokio::time::Instant;

use crate::host::job::Job;
use crate::host::warnings::read_warnings;
use crate::ports::Host;

/// A daemon logs a cause before the agent sees its effect.
const LEAD: Duration = Duration::from_secs(30);
/// Changes with shorter gaps are one incident.
const INCIDENT_GAP: Duration = Duration::from_mins(2);
/// The pause between two readings doubles from this.
const SHORTEST_PAUSE: Duration = Duration::from_secs(3);
/// The first reading that is so late after the change is the last.
const LAST_READING: Duration = Duration::from_secs(20);

/// The parts of a host's state whose changes a daemon may explain.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Signs {
    /// The ring, with whether it has quorum and the QDevice's vote.
    membership: Option<(String, bool, bool)>,
    links: Vec<(i32, i64, LinkClass)>,
    findings: BTreeSet<String>,
    /// On a witness whose QNetd runs: the number of its clients.
    clients: Option<usize>,
}

impl Signs {
    pub fn new(
        state: &HostState,
        links: &[HostLinkFault],
        findings: &[Problem],
        clients: Option<usize>,
    ) -> Self {
        let corosync = state.corosync.as_ref();
        let faults = findings.iter().filter(|finding| finding.severity != Severity::Risk);
        Self {
            membership: corosync.map(|it| (it.ring.clone(), it.quorate, it.device.casts)),
            links: links.iter().map(|it| (it.link, it.node_id, it.class)).collect(),
            findings: faults.map(Problem::key).collect(),
            clients,
        }
    }
}

#[derive(Debug)]
struct Incident {
    signs: Signs,
    began: Instant,
    changed: Instant,
}

#[derive(Debug, Default)]
pub(super) struct WarningMonitor {
    incident: Option<Incident>,
    read_at: Option<Instant>,
    job: Job<Vec<Warning>>,
    warnings: Vec<Warning>,
}

impl WarningMonitor {
    pub fn report(&self) -> &[Warning] {
        &self.warnings
    }

    /// Collects a result, and starts the next reading if it is due.
    pub fn update(&mut self, host: &Host, is_witness: bool, signs: Signs) {
        if let Some(warnings) = self.job.collect() {
            self.warnings = warnings;
        }
        if let Some(period) = self.due_period(signs).filter(|_| !self.job.is_running()) {
            self.read_at = Some(Instant::now());
            let ports = host.clone();
            self.job.start(host, async move { read_warnings(&ports, is_witness, period) });
        }
    }

    /// How far back the journal is to be read now, if at all.
    fn due_period(&mut self, signs: Signs) -> Option<Duration> {
        let now = Instant::now();
        if self.incident.as_ref().is_none_or(|incident| incident.signs != signs) {
            let running = self.incident.take().filter(|it| it.changed.elapsed() < INCIDENT_GAP);
            if running.is_none() {
                self.warnings.clear();
            }
            let began = running.map_or(now, |incident| incident.began);
            self.incident = Some(Incident { signs, began, changed: now });
        }
        let Incident { began, changed, .. } = self.incident.as_ref()?;
        let is_due = self.read_at.is_none_or(|read_at| {
            let covered = read_at.saturating_duration_since(*changed);
            covered < LAST_READING && read_at.elapsed() >= covered.max(SHORTEST_PAUSE)
        });
        is_due.then(|| began.elapsed() + LEAD)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_journal_is_read_only_after_a_change_and_from_the_start_of_its_incident() {
        let mut monitor = WarningMonitor::default();
        let mut readings = Vec::new();
        for second in 0..1000 {
            let clients = [60, 600].into_iter().filter(|change| second >= *change).count();
            let signs = Signs { clients: Some(clients), ..Signs::default() };
            if let Some(period) = monitor.due_period(signs) {
                monitor.read_at = Some(Instant::now());
                readings.push((second, period.as_secs()));
            }
            tokio::time::advance(Duration::from_secs(1)).await;
        }
        let after = |change: u64, began: u64| {
            [0, 3, 6, 12, 24].map(|delay| (change + delay, change + delay - began + 30))
        };
        assert_eq!(readings, [after(0, 0), after(60, 0), after(600, 600)].concat());
    }
}
