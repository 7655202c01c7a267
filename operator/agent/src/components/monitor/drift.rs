//! Reports drift (a difference between /etc/pve, the local corosync.conf and the running corosync)
//! only once it has persisted. An edit in /etc/pve reaches the disk and corosync within two
//! seconds, and a missed reload is repeated within five.

use std::time::Duration;

use pvecm_core::plan::drift::HostDrift;
use tokio::time::Instant;

/// How long a difference must last before it is reported.
const SETTLED: Duration = Duration::from_secs(5);

/// An upper bound for the gap between two stages of one change.
const BETWEEN_STAGES: Duration = Duration::from_millis(500);

/// Tracks drift over time.
#[derive(Debug, Default)]
pub(super) struct DriftDebouncer {
    since: Option<Instant>,
    shown: Vec<HostDrift>,
    /// The last observation found no drift.
    in_sync: bool,
    /// When a stage was last seen to run.
    paused: Option<Instant>,
}

impl DriftDebouncer {
    /// Records the drift of an observation.
    pub fn look(&mut self, found: Vec<HostDrift>) {
        if found.is_empty() {
            *self = Self { in_sync: true, ..Self::default() };
            return;
        }
        self.in_sync = false;
        let since = *self.since.get_or_insert_with(Instant::now);
        if since.elapsed() >= SETTLED {
            self.shown = found;
        }
    }

    /// Call while a stage runs. Reported drift stays, and the timer for unreported drift restarts.
    pub fn pause(&mut self) {
        (self.in_sync, self.paused) = (false, Some(Instant::now()));
        if self.shown.is_empty() {
            self.since = None;
        }
    }

    /// Whether drift must be computed again. `moved`: a file or cmap changed since the last
    /// observation.
    pub fn is_due(&self, moved: bool) -> bool {
        let waits = self.paused.is_some_and(|at| at.elapsed() < BETWEEN_STAGES);
        self.since.is_some() || (!waits && (moved || !self.in_sync))
    }

    /// Returns the drift that has persisted.
    pub fn shown(&self) -> &[HostDrift] {
        &self.shown
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn token(running: &str) -> Vec<HostDrift> {
        let value = |text: &str| Some(text.to_owned());
        let pmxcfs = value("5000");
        let disk = value("5000");
        vec![HostDrift { key: "totem.token".to_owned(), pmxcfs, disk, running: value(running) }]
    }

    #[tokio::test(start_paused = true)]
    async fn reports_only_persistent_drift() {
        let mut debouncer = DriftDebouncer::default();
        debouncer.look(token("8000"));
        tokio::time::advance(Duration::from_secs(4)).await;
        debouncer.look(token("8000"));
        assert!(debouncer.is_due(false) && debouncer.shown().is_empty());
        debouncer.look(Vec::new());
        assert!(!debouncer.is_due(false) && debouncer.is_due(true));
        debouncer.look(token("8000"));
        tokio::time::advance(Duration::from_secs(4)).await;
        debouncer.look(token("8000"));
        assert!(debouncer.is_due(false));
        assert!(debouncer.shown().is_empty(), "the earlier difference is over");
        tokio::time::advance(Duration::from_secs(1)).await;
        debouncer.look(token("9000"));
        assert_eq!(debouncer.shown(), token("9000"));
        debouncer.pause();
        assert_eq!(debouncer.shown(), token("9000"), "a stage does not hide it");
        debouncer.look(Vec::new());
        assert!(debouncer.shown().is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn a_stage_restarts_the_debounce_timer() {
        let mut debouncer = DriftDebouncer::default();
        debouncer.look(token("8000"));
        tokio::time::advance(Duration::from_secs(4)).await;
        debouncer.look(Vec::new());
        debouncer.pause();
        assert!(!debouncer.is_due(true), "the next stage may follow");
        tokio::time::advance(BETWEEN_STAGES).await;
        assert!(debouncer.is_due(false), "drift is checked after a stage");
        debouncer.look(token("8000"));
        tokio::time::advance(Duration::from_secs(4)).await;
        debouncer.pause();
        tokio::time::advance(Duration::from_secs(60)).await;
        debouncer.look(token("8000"));
        assert!(debouncer.shown().is_empty());
    }
}
