//! Restarts a corosync whose ring delivers no messages while a rescue link is being added.
//!
//! A lossy ring can stall for minutes (facts/corosync.md 6.5). corosync then answers no request, and
//! one waiting write blocks its whole directory in /etc/pve. The main loop hangs in either, so this
//! runs on its own thread. pmxcfs writes through the same ring, so the host cannot write anyway.

use std::sync::{Arc, Weak};
use std::time::Duration;

use pvecm_core::conf::{Config, Document};
use pvecm_core::ids::HostName;
use pvecm_core::node::rescue::restart_after;
use pvecm_crds::PveChange;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};

use crate::adapters::{kill_and_start_corosync, send_echo};
use crate::api::ApiUpdate;

/// The number of echo messages within the limit. corosync's socket buffers several times as many.
const ECHOES: u32 = 40;

/// Passes the API server's updates to the main loop, and watches the ring during a rescue.
pub async fn forward(
    mut updates: UnboundedReceiver<ApiUpdate>,
    to_loop: UnboundedSender<ApiUpdate>,
    me: HostName,
) {
    // The thread ends when its limit is dropped.
    let mut watched: Option<Arc<Duration>> = None;
    while let Some(update) = updates.recv().await {
        if let ApiUpdate::Changes(changes) = &update {
            let limit = changes.values().find_map(|change| limit(change, &me));
            watched = limit.map(|limit| watched.take().unwrap_or_else(|| start(limit)));
        }
        // The receiver is gone only during shutdown.
        let _ = to_loop.send(update);
    }
}

/// How long the ring may stall, if this change has started to add a rescue link on this host.
fn limit(change: &PveChange, me: &HostName) -> Option<Duration> {
    let (plan, status) = (&change.spec.plan, change.status.as_ref()?);
    let is_running = status.released_stage > 0 && status.outcome.is_none();
    let stage = plan.stages.first().filter(|_| is_running && plan.adds_rescue_link())?;
    stage.actions.iter().find(|actions| actions.host == me.as_str())?;
    Some(restart_after(&Config::read(&Document::parse(stage.config.text.as_bytes())).ok()?))
}

fn start(limit: Duration) -> Arc<Duration> {
    let limit = Arc::new(limit);
    let weak = Arc::downgrade(&limit);
    std::thread::spawn(move || watch(&weak));
    limit
}

fn watch(limit: &Weak<Duration>) {
    let mut silence = Silence::default();
    while let Some(limit) = limit.upgrade().map(|limit| *limit) {
        if silence.count(send_echo()) >= ECHOES {
            let error = kill_and_start_corosync().err().map(|error| error.to_string());
            tracing::warn!(?limit, error, "restarted corosync, whose ring delivered no messages");
            silence = Silence::default();
        }
        std::thread::sleep(limit / ECHOES);
    }
}

/// Counts the echoes that were sent since one arrived. Unlike a timer, the count does not grow while
/// the agent itself is stalled.
#[derive(Debug, Default)]
struct Silence {
    delivered: Option<u64>,
    missed: u32,
}

impl Silence {
    /// `delivered` is `None` while corosync does not run, which is no reason to restart it.
    fn count(&mut self, delivered: Option<u64>) -> u32 {
        let is_silent = delivered.is_some() && delivered == self.delivered;
        *self = Self { delivered, missed: if is_silent { self.missed + 1 } else { 0 } };
        self.missed
    }
}

#[cfg(test)]
mod tests {
    use pvecm_core::ids::Digest;
    use serde_json::{Value, json};

    use super::*;

    const TEXT: &str = "totem {\n version: 2\n cluster_name: prod\n config_version: 2\n}\n\
        quorum {\n provider: corosync_votequorum\n}\n\
        nodelist {\n node {\n name: n1\n nodeid: 1\n ring0_addr: 10.0.0.1\n }\n}\n";

    #[test]
    fn an_echo_or_a_stop_of_corosync_ends_the_silence() {
        let mut silence = Silence::default();
        let delivered = [Some(4), Some(4), Some(4), Some(5), Some(5), None, None, Some(5)];
        assert_eq!(delivered.map(|count| silence.count(count)), [0, 1, 2, 0, 1, 0, 0, 0]);
    }

    #[test]
    fn the_ring_is_watched_only_while_an_approved_rescue_runs_on_this_host() {
        let limit_of = |host: &str, action: &str, status: Value| {
            let stage = json!({"summary": "", "risk": "Recovery", "course": "Local",
                "config": {"version": 2, "digest": Digest::of(b""), "text": TEXT},
                "confirmTimeoutSeconds": 30, "actions": [{"host": "n1", "actions": [{action: {}}]}]});
            let plan = json!({"generation": 1, "summary": "", "risk": "Live", "stages": [stage]});
            let change = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange",
                "metadata": {"name": "prod-2"}, "status": status,
                "spec": {"clusterRef": {"name": "prod", "uid": "1"}, "number": 2, "plan": plan}});
            limit(&serde_json::from_value(change).unwrap(), &host.parse().unwrap())
        };
        let running = || json!({"releasedStage": 1});
        assert_eq!(limit_of("n1", "addRescueLink", running()), Some(Duration::from_secs(10)));
        assert_eq!(limit_of("n2", "addRescueLink", running()), None);
        assert_eq!(limit_of("n1", "reload", running()), None);
        assert_eq!(limit_of("n1", "addRescueLink", json!({"releasedStage": 0})), None);
        let ended = json!({"releasedStage": 1, "outcome": "Succeeded"});
        assert_eq!(limit_of("n1", "addRescueLink", ended), None);
    }
}
