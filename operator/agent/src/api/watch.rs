//! Watches this host's PveHost and every PveChange in its namespace.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use kube::runtime::WatchStreamExt;
use kube::runtime::utils::Backoff;
use kube::runtime::watcher::{self, DefaultBackoff, Event};
use kube::{Api, Client, ResourceExt};
use pvecm_crds::bootstrap::Bootstrap;
use pvecm_crds::decode::{self, Decode, Decoded};
use pvecm_crds::{PveChange, PveCluster, PveHost};
use tokio::sync::mpsc::UnboundedSender;

use super::cache::{ApiUpdate, Changes};
use super::call::with_jitter;
use super::node_server;

/// A dead connection is noticed after this many seconds. kube's default is five minutes.
const WATCH_SECONDS: u32 = 30;
const LONGEST_PAUSE: Duration = Duration::from_secs(5);

/// kube's backoff, capped at five seconds. A restarted API server answers the first watches with
/// "expired", and a host that reconnects half a minute late would miss the prepare phase of a
/// stage.
#[derive(Default)]
struct CappedBackoff(DefaultBackoff);

impl Iterator for CappedBackoff {
    type Item = Duration;

    fn next(&mut self) -> Option<Duration> {
        self.0.next().map(|pause| with_jitter(pause.min(LONGEST_PAUSE)))
    }
}

impl Backoff for CappedBackoff {
    fn reset(&mut self) {
        self.0.reset();
    }
}

pub(super) async fn watch_host(
    client: Client,
    bootstrap: Arc<Bootstrap>,
    updates: UnboundedSender<ApiUpdate>,
) {
    let api: Api<Decoded<PveHost>> = Api::namespaced(client, &bootstrap.namespace);
    let only_own = format!("metadata.name={}", bootstrap.host);
    let config = watcher::Config::default().timeout(WATCH_SECONDS).fields(&only_own);
    let events = watcher::watcher(api, config).backoff(CappedBackoff::default());
    let mut events = std::pin::pin!(events);
    while let Some(event) = events.next().await {
        match event {
            Ok(Event::Apply(host) | Event::InitApply(host)) => {
                let _ = updates.send(ApiUpdate::Host(Box::new(logged(host))));
            }
            Ok(Event::Init | Event::InitDone | Event::Delete(_)) => {}
            Err(error) => tracing::warn!(%error, "cannot watch this host's PveHost"),
        }
    }
}

/// Keeps the spec of this host's cluster on disk, for a server that replaces this one.
pub(super) async fn watch_clusters(client: Client, bootstrap: Arc<Bootstrap>) {
    let api: Api<Decoded<PveCluster>> = Api::namespaced(client, &bootstrap.namespace);
    let config = watcher::Config::default().timeout(WATCH_SECONDS);
    let events = watcher::watcher(api, config).backoff(CappedBackoff::default());
    let mut clusters = std::pin::pin!(events.applied_objects());
    while let Some(event) = clusters.next().await {
        // The other watches log a lost connection.
        if let Ok(Ok(cluster)) = event.map(Decoded::complete) {
            node_server::keep_spec(&bootstrap.host, cluster);
        }
    }
}

fn keep(changes: &mut Changes, change: Decoded<PveChange>) {
    changes.insert(change.name_any(), Arc::new(logged(change)));
}

/// Logs an unreadable object, and returns what is readable of it.
fn logged<K: Decode>(object: Decoded<K>) -> K {
    let object = object.or_partial();
    if let Err(error) = decode::check(&object) {
        tracing::warn!(%error, "an object is unreadable");
    }
    object
}

/// The known changes, and those of a list that is still being received.
#[derive(Default)]
struct Watched {
    known: Changes,
    listed: Changes,
}

impl Watched {
    /// Applies an event and returns all changes, or `None` while a list is incomplete. Given an
    /// incomplete list, the agent would delete what it has prepared for a missing change.
    fn take(&mut self, event: Event<Decoded<PveChange>>) -> Option<Changes> {
        match event {
            Event::Init => {
                self.listed = Changes::new();
                return None;
            }
            Event::InitApply(change) => {
                keep(&mut self.listed, change);
                return None;
            }
            Event::InitDone => self.known = std::mem::take(&mut self.listed),
            Event::Apply(change) => keep(&mut self.known, change),
            Event::Delete(change) => {
                self.known.remove(&change.name_any());
            }
        }
        Some(self.known.clone())
    }
}

/// Returns when the server's addresses have changed, because that needs a new client.
pub(super) async fn watch_changes(
    client: Client,
    bootstrap: Arc<Bootstrap>,
    updates: UnboundedSender<ApiUpdate>,
) {
    let api: Api<Decoded<PveChange>> = Api::namespaced(client, &bootstrap.namespace);
    let config = watcher::Config::default().timeout(WATCH_SECONDS);
    let events = watcher::watcher(api, config).backoff(CappedBackoff::default());
    let mut events = std::pin::pin!(events);
    let mut watched = Watched::default();
    while let Some(event) = events.next().await {
        match event.map(|event| watched.take(event)) {
            Ok(Some(changes)) if node_server::follow_moves(&bootstrap, &changes) => return,
            Ok(Some(changes)) => _ = updates.send(ApiUpdate::Changes(changes)),
            Ok(None) => {}
            Err(error) => tracing::warn!(%error, "cannot watch the changes"),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn change(name: &str, action: &Value) -> Decoded<PveChange> {
        let digest = "0".repeat(64);
        let config = json!({"version": 5, "text": "", "digest": digest});
        let stage = json!({"summary": "s", "risk": "Live", "course": "Local", "config": config,
            "confirmTimeoutSeconds": 30, "actions": [{"host": "n1", "actions": [action]}]});
        let plan = json!({"generation": 1, "summary": "s", "risk": "Live", "stages": [stage]});
        serde_json::from_value(json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange",
            "metadata": {"name": name},
            "spec": {"clusterRef": {"name": "prod", "uid": "u"}, "number": 5, "plan": plan}}))
        .unwrap()
    }

    #[test]
    fn a_change_of_a_newer_operator_hides_no_other_one() {
        let mut changes = Changes::new();
        keep(&mut changes, change("prod-5", &json!({"reload": {}})));
        keep(&mut changes, change("test-9", &json!({"doWhatComesNextYear": {}})));
        assert_eq!(decode::check(&*changes["prod-5"]), Ok(()));
        assert_eq!(decode::check(&*changes["test-9"]).unwrap_err().name, "test-9");
    }

    #[test]
    fn reports_no_changes_until_the_list_is_complete() {
        let mut watched = Watched::default();
        let names = |changes: Changes| changes.into_keys().collect::<Vec<_>>();
        let prod = || change("prod-5", &json!({"reload": {}}));
        assert!(watched.take(Event::Init).is_none());
        assert!(watched.take(Event::InitApply(prod())).is_none());
        assert_eq!(watched.take(Event::InitDone).map(names).unwrap(), ["prod-5"]);
        assert!(watched.take(Event::Init).is_none(), "relisting");
        assert_eq!(watched.take(Event::Delete(prod())).map(names).unwrap(), [""; 0]);
    }
}
