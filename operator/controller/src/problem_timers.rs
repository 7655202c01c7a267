//! The timers of problems that have been found and have not lasted long enough to be listed.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use pvecm_core::health::Onsets;
use tokio::time::Instant;

use crate::object_key::ClusterKey;

/// The timers of each cluster that has some, and when the first expires.
#[derive(Debug)]
pub struct ProblemTimers {
    started: Instant,
    clusters: Mutex<HashMap<ClusterKey, (Onsets, Instant)>>,
}

impl Default for ProblemTimers {
    fn default() -> Self {
        Self { started: Instant::now(), clusters: Mutex::default() }
    }
}

impl ProblemTimers {
    /// Lends a cluster's timers and the time on their clock. `update` also returns when the next
    /// problem is due.
    pub fn with<T>(
        &self,
        key: &ClusterKey,
        update: impl FnOnce(&mut Onsets, Duration) -> (Option<Duration>, T),
    ) -> T {
        let mut onsets =
            self.clusters.lock().remove(key).map(|(onsets, _)| onsets).unwrap_or_default();
        let (due_in, result) = update(&mut onsets, self.started.elapsed());
        if !onsets.is_empty() {
            // A problem that was just listed keeps its timer until the status is stored.
            let due = Instant::now() + due_in.unwrap_or(Duration::from_secs(1));
            self.clusters.lock().insert(key.clone(), (onsets, due));
        }
        result
    }

    /// The time until a problem of the cluster is due.
    pub fn due_in(&self, key: &ClusterKey) -> Option<Duration> {
        let due = self.clusters.lock().get(key)?.1;
        Some(due.saturating_duration_since(Instant::now()).max(Duration::from_millis(500)))
    }

    /// Forgets a cluster that is gone.
    pub fn forget(&self, key: &ClusterKey) {
        self.clusters.lock().remove(key);
    }
}
