//! Restarts a corosync whose ring delivers no messages while a rescue link is being added.
//!
//! A lossy ring can stall for minutes (facts/corosync.md 6.5). corosync then answers no request, and
//! one waiting write blocks its whole directory in /etc/pve. The main loop hangs in either, so this
//! runs on its own thread. pmxcfs writes through the same ring, so the host cannot write anyway.

use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use pvecm_core::conf::Document;
use pvecm_core::ids::HostName;
use pvecm_core::node::rescue::restart_after;
use pvecm_crds::PveChange;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};

use crate::adapters::{kill_and_start_corosync, send_echo};
use crate::api::ApiUpdate;

/// The number of echo messages within [`Limits::stall`]. corosync's socket buffers several times as many.
const ECHOES: u32 = 40;

/// The times of one rescue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Limits {
    /// How long the ring may deliver nothing.
    stall: Duration,
    /// How long the rescue can take. Without the API server, the agent never learns of its end.
    total: Duration,
}

/// Passes the API server's updates to the main loop, and watches the ring during a rescue.
pub async fn forward(
    mut updates: UnboundedReceiver<ApiUpdate>,
    to_loop: UnboundedSender<ApiUpdate>,
    me: HostName,
) {
    // Dropping this ends the thread.
    let mut watched: Option<Arc<Limits>> = None;
    while let Some(update) = updates.recv().await {
        if let ApiUpdate::Changes(changes) = &update {
            let limits = changes.values().find_map(|change| limits(change, &me));
            watched = limits.map(|limits| watched.take().unwrap_or_else(|| start(limits)));
        }
        // The receiver is gone only during shutdown.
        let _ = to_loop.send(update);
    }
}

/// Returns `None` unless this change has started to add a rescue link on this host.
fn limits(change: &PveChange, me: &HostName) -> Option<Limits> {
    let (plan, status) = (&change.spec.plan, change.status.as_ref()?);
    let is_running = status.released_stage > 0 && status.outcome.is_none();
    let stage = plan.stages.first().filter(|_| is_running && plan.adds_rescue_link())?;
    stage.actions.iter().find(|actions| actions.host == me.as_str())?;
    let timeouts = plan.stages.iter().flat_map(|it| u64::try_from(it.confirm_timeout_seconds));
    Some(Limits {
        stall: restart_after(&Document::parse(stage.config.text.as_bytes())),
        total: Duration::from_secs(timeouts.sum()),
    })
}

fn start(limits: Limits) -> Arc<Limits> {
    let shared = Arc::new(limits);
    let weak = Arc::downgrade(&shared);
    std::thread::spawn(move || watch(&weak));
    shared
}

fn watch(limits: &Weak<Limits>) {
    let (mut silence, begun) = (Silence::default(), Instant::now());
    let current = || limits.upgrade().map(|it| *it).filter(|it| begun.elapsed() < it.total);
    while let Some(Limits { stall, .. }) = current() {
        if silence.count(send_echo()) >= ECHOES {
            let error = kill_and_start_corosync().err().map(|error| error.to_string());
            tracing::warn!(?stall, error, "restarted corosync, whose ring delivered no messages");
            silence = Silence::default();
        }
        std::thread::sleep(stall / ECHOES);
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

    const TEXT: &str = "totem {\n version: 2\n consensus: 20000\n config_version: 2\n}\n\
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
        let limits_of = |host: &str, action: &str, status: Value| {
            let stage = json!({"summary": "", "risk": "Recovery", "course": "Local",
                "config": {"version": 2, "digest": Digest::of(b""), "text": TEXT},
                "confirmTimeoutSeconds": 30, "actions": [{"host": "n1", "actions": [{action: {}}]}]});
            let plan = json!({"generation": 1, "summary": "", "risk": "Live", "stages": [stage]});
            let change = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange",
                "metadata": {"name": "prod-2"}, "status": status,
                "spec": {"clusterRef": {"name": "prod", "uid": "1"}, "number": 2, "plan": plan}});
            limits(&serde_json::from_value(change).unwrap(), &host.parse().unwrap())
        };
        let running = || json!({"releasedStage": 1});
        // The token timeout is 3 s, and the file sets the consensus timeout.
        let expected = Limits { stall: Duration::from_secs(26), total: Duration::from_secs(30) };
        assert_eq!(limits_of("n1", "addRescueLink", running()), Some(expected));
        assert_eq!(limits_of("n2", "addRescueLink", running()), None);
        assert_eq!(limits_of("n1", "reload", running()), None);
        assert_eq!(limits_of("n1", "addRescueLink", json!({"releasedStage": 0})), None);
        let ended = json!({"releasedStage": 1, "outcome": "Succeeded"});
        assert_eq!(limits_of("n1", "addRescueLink", ended), None);
    }
}
