//! The state that all reconciles share: clients, caches and metrics.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::core::v1::ObjectReference;
use kube::Client;
use kube::runtime::events::{Event, Reporter};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use crate::backoff::Backoff;
use crate::cache::Stores;
use crate::client::{ApiClient, PATIENCE};
use crate::heartbeat::Heartbeats;
use crate::leader::Leadership;
use crate::margins::Margins;
use crate::metrics::Metrics;
use crate::object_key::{ClusterKey, HostKey};
use crate::problem_timers::ProblemTimers;
use crate::queue::Triggers;
use crate::recorder::EventRecorder;

/// The state that all reconciles share. No decision is carried from one reconcile to the next.
pub struct Context {
    /// Calls to the API server.
    pub access: ApiClient,
    /// The watch caches.
    pub stores: Arc<Stores>,
    /// The agents' heartbeats.
    pub beats: Arc<Heartbeats>,
    /// Triggers reconciles of clusters.
    pub clusters: Triggers<ClusterKey>,
    /// Errors in a row per cluster.
    pub cluster_backoff: Backoff<ClusterKey>,
    /// Errors in a row per host.
    pub host_backoff: Backoff<HostKey>,
    /// When this operator process first saw that a change had ended. The retry delay counts from
    /// then, so a restart only makes it longer.
    pub outcomes: FirstSeen<ClusterKey>,
    /// When it first saw that a host had confirmed the current stage.
    pub confirmations: FirstSeen<ClusterKey>,
    /// When it first saw that a host was deleted. The API server's clock may differ from its own.
    pub deletions: FirstSeen<HostKey>,
    /// The state of each host for which this process has last set the owner of its account.
    pub account_owners: Mutex<HashMap<HostKey, String>>,
    /// The cached quorum predictions.
    pub margins: Margins,
    /// The timers of the problems that are not listed yet.
    pub onsets: ProblemTimers,
    /// Counters.
    pub metrics: Arc<Metrics>,
    /// The start times of stages, for traces.
    pub stages: Mutex<HashMap<ClusterKey, StageStart>>,
    pub recorder: EventRecorder,
    /// The wall clock.
    pub time: TimeOfDay,
    /// The address of the web page, if there is one.
    pub page_url: OnceLock<String>,
}

/// A source of wall-clock time.
pub type TimeOfDay = Box<dyn Fn() -> Timestamp + Send + Sync>;

impl std::fmt::Debug for Context {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Context").field("access", &self.access).finish_non_exhaustive()
    }
}

impl Context {
    /// Creates the context with empty counters.
    pub fn new(
        client: Client,
        leadership: Leadership,
        reporter: Reporter,
        time: TimeOfDay,
        stores: Arc<Stores>,
        beats: Arc<Heartbeats>,
        clusters: Triggers<ClusterKey>,
    ) -> Arc<Self> {
        Arc::new(Self {
            access: ApiClient::new(client.clone(), leadership),
            stores,
            beats,
            clusters,
            cluster_backoff: Backoff::default(),
            host_backoff: Backoff::default(),
            outcomes: FirstSeen::default(),
            confirmations: FirstSeen::default(),
            deletions: FirstSeen::default(),
            account_owners: Mutex::default(),
            margins: Margins::default(),
            onsets: ProblemTimers::default(),
            metrics: Arc::default(),
            stages: Mutex::default(),
            recorder: EventRecorder::new(client, reporter),
            time,
            page_url: OnceLock::new(),
        })
    }

    /// Publishes an event, with a timeout and without a retry.
    pub async fn tell(&self, event: &Event, about: &ObjectReference) {
        if !self.access.leads() {
            return;
        }
        let published = timeout(PATIENCE, self.recorder.publish(event, about)).await;
        if !published.is_ok_and(|published| published.is_ok()) {
            tracing::warn!(reason = event.reason, "event not published");
        }
    }
}

/// The time at which this process first saw each object's latest event of some kind.
#[derive(Debug)]
pub struct FirstSeen<Key>(Mutex<HashMap<Key, (String, Instant)>>);

impl<Key> Default for FirstSeen<Key> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<Key: Clone + Eq + Hash> FirstSeen<Key> {
    /// How long ago this process first saw the event with this name.
    pub fn age(&self, key: &Key, event: &str) -> Duration {
        let mut seen = self.0.lock();
        let now = Instant::now();
        match seen.get(key) {
            Some((name, since)) if name == event => now.duration_since(*since),
            Some(_) | None => {
                seen.insert(key.clone(), (event.to_owned(), now));
                Duration::ZERO
            }
        }
    }

    /// Forgets an object that is gone.
    pub fn forget(&self, key: &Key) {
        self.0.lock().remove(key);
    }
}

/// The time at which this process first saw the current stage of a change.
#[derive(Debug, Clone)]
pub struct StageStart {
    /// The UID of the change.
    pub change: String,
    /// The stage, counted from 1; 0 before the first.
    pub stage: u32,
    /// The time.
    pub since: Timestamp,
}
