//! What differs on this host, told only once it has differed for a while: an edit through /etc/pve passes
//! through the disk and the daemon within two seconds, and a missed reload is made up for within five.

use std::time::Duration;

use pvecm_core::drift::HostDrift;
use tokio::time::Instant;

/// How long a difference lasts before it is told.
const SETTLED: Duration = Duration::from_secs(5);

/// The next stage of a change begins sooner than this after the one before.
const BETWEEN_STAGES: Duration = Duration::from_millis(500);

/// The differences, over time.
#[derive(Debug, Default)]
pub struct DriftDebouncer {
    since: Option<Instant>,
    shown: Vec<HostDrift>,
    /// The last look found nothing.
    level: bool,
    /// When a stage was last seen to run.
    paused: Option<Instant>,
}

impl DriftDebouncer {
    /// Takes in what a look found.
    pub fn look(&mut self, found: Vec<HostDrift>) {
        if found.is_empty() {
            *self = Self { level: true, ..Self::default() };
            return;
        }
        self.level = false;
        let since = *self.since.get_or_insert_with(Instant::now);
        if since.elapsed() >= SETTLED {
            self.shown = found;
        }
    }

    /// A stage runs. What was told stays until a look after it; what was not yet begins anew.
    pub fn pause(&mut self) {
        (self.level, self.paused) = (false, Some(Instant::now()));
        if self.shown.is_empty() {
            self.since = None;
        }
    }

    /// Whether comparing the places may change something. `moved`: they are not as at the last look.
    #[must_use]
    pub fn is_due(&self, moved: bool) -> bool {
        let waits = self.paused.is_some_and(|at| at.elapsed() < BETWEEN_STAGES);
        self.since.is_some() || (!waits && (moved || !self.level))
    }

    /// What has differed for a while.
    #[must_use]
    pub fn shown(&self) -> &[HostDrift] {
        &self.shown
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn token(running: &str) -> Vec<HostDrift> {
        let value = |text: &str| Some(text.to_owned());
        let (pmxcfs, disk) = (value("5000"), value("5000"));
        vec![HostDrift { key: "totem.token".to_owned(), pmxcfs, disk, running: value(running) }]
    }

    #[tokio::test(start_paused = true)]
    async fn what_passes_is_not_told_and_what_stays_is() {
        let mut drifting = DriftDebouncer::default();
        drifting.look(token("8000"));
        tokio::time::advance(Duration::from_secs(4)).await;
        drifting.look(token("8000"));
        assert!(drifting.is_due(false) && drifting.shown().is_empty());
        drifting.look(Vec::new());
        assert!(!drifting.is_due(false) && drifting.is_due(true));
        drifting.look(token("8000"));
        tokio::time::advance(Duration::from_secs(4)).await;
        drifting.look(token("8000"));
        assert!(drifting.is_due(false));
        assert!(drifting.shown().is_empty(), "the earlier difference is over");
        tokio::time::advance(Duration::from_secs(1)).await;
        drifting.look(token("9000"));
        assert_eq!(drifting.shown(), token("9000"));
        drifting.pause();
        assert_eq!(drifting.shown(), token("9000"), "a stage does not hide it");
        drifting.look(Vec::new());
        assert!(drifting.shown().is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn what_a_stage_makes_differ_is_not_counted_from_before_it() {
        let mut drifting = DriftDebouncer::default();
        drifting.look(token("8000"));
        tokio::time::advance(Duration::from_secs(4)).await;
        drifting.look(Vec::new());
        drifting.pause();
        assert!(!drifting.is_due(true), "the next stage may follow");
        tokio::time::advance(BETWEEN_STAGES).await;
        assert!(drifting.is_due(false), "what a stage left behind is looked at");
        drifting.look(token("8000"));
        tokio::time::advance(Duration::from_secs(4)).await;
        drifting.pause();
        tokio::time::advance(Duration::from_secs(60)).await;
        drifting.look(token("8000"));
        assert!(drifting.shown().is_empty());
    }
}
