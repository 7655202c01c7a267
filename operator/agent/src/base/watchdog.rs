//! Detects a hung main loop, from the thread that talks to the API server.
//!
//! The loop does not wait for corosync or /etc/pve, but it does for the local disk, which has its
//! ledger. Such a call cannot be killed. The API thread continues the heartbeat, reports the problem
//! in the status, and keeps systemd from a useless restart.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use pvecm_core::reason::Reason;
use pvecm_crds::condition::kind;
use pvecm_crds::host::PveHostStatus;
use tokio::sync::watch;

use crate::base::{memory, systemd};

/// The check interval. systemd's timeout is 45 s (`WatchdogSec` in the unit).
const EVERY: Duration = Duration::from_secs(5);
/// The loop counts as hung after this long without an iteration. Each source can hold it up once,
/// until its deadline.
const HANGS: Duration = Duration::from_secs(15);

const BLOCKED: &str = "the agent's loop is blocked; check the local disk";

/// The time of the loop's last iteration.
#[derive(Debug, Clone)]
pub struct LoopHeartbeat {
    since: Instant,
    millis: Arc<AtomicU64>,
}

impl Default for LoopHeartbeat {
    fn default() -> Self {
        Self { since: Instant::now(), millis: Arc::default() }
    }
}

impl LoopHeartbeat {
    /// Records an iteration.
    pub fn beat(&self) {
        let now = u64::try_from(self.since.elapsed().as_millis()).unwrap_or(u64::MAX);
        self.millis.store(now, Ordering::Relaxed);
    }

    fn age(&self) -> Duration {
        let last = Duration::from_millis(self.millis.load(Ordering::Relaxed));
        self.since.elapsed().saturating_sub(last)
    }
}

/// Feeds systemd's watchdog, reports a hung loop, and releases free memory. Never returns.
pub async fn supervise(beat: LoopHeartbeat, status: watch::Sender<Option<PveHostStatus>>) {
    let mut hangs = false;
    loop {
        systemd::notify("WATCHDOG=1");
        tokio::time::sleep(EVERY).await;
        memory::release_free_pages();
        let hung = std::mem::replace(&mut hangs, beat.age() > HANGS);
        if hangs && !hung {
            tracing::warn!("{BLOCKED}");
            status.send_if_modified(|status| status.as_mut().is_some_and(not_ready));
        }
    }
}

/// Sets `Ready` to false, because the last observation is stale. Returns whether the status
/// changed.
pub(crate) fn not_ready(status: &mut PveHostStatus) -> bool {
    let ready = status.conditions.iter_mut().find(|condition| condition.type_ == kind::READY);
    let Some(ready) = ready.filter(|ready| ready.status == "True") else { return false };
    "False".clone_into(&mut ready.status);
    Reason::DoesNotAnswer.as_str().clone_into(&mut ready.reason);
    BLOCKED.clone_into(&mut ready.message);
    ready.last_transition_time = Time(jiff::Timestamp::now());
    true
}

#[cfg(test)]
mod tests {
    use pvecm_core::node::state::HostState;

    use super::*;
    use crate::components::status::conditions::{Conditions, of_member};

    #[tokio::test(start_paused = true)]
    async fn a_hung_loop_makes_the_host_not_ready() {
        let mut facts = of_member(&HostState::default(), &[], &[]);
        facts[0].is_true = true;
        let now = Time(jiff::Timestamp::now());
        let conditions = Conditions::default().update(facts, None, &now);
        let known = PveHostStatus { conditions, ..PveHostStatus::default() };
        let (status, mut published) = watch::channel(Some(known));
        let beat = LoopHeartbeat {
            since: Instant::now().checked_sub(2 * HANGS).unwrap(),
            millis: Arc::default(),
        };
        tokio::spawn(supervise(beat, status));
        published.changed().await.unwrap();
        let published = published.borrow().clone().unwrap();
        assert_eq!(published.conditions[0].status, "False");
        assert_eq!(published.conditions[0].reason, "DoesNotAnswer");
    }
}
