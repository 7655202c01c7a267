//! Only one job of a stage at a time may stop and start the daemons.
//!
//! What a host does in a stage and what undoes it are separate jobs, and each may wait for seconds. Without turns, a
//! joining host could start pmxcfs while the job that undoes the join puts the old database back (seen on a busy
//! machine). It would then keep the cluster's corosync.conf in /etc/pve.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::{Mutex, MutexGuard};

use crate::ports::{Host, Unit};

/// How often it is looked whether the job before has ended by itself, and how long between two looks.
const LOOKS: usize = 40;
const BETWEEN_LOOKS_MS: u64 = 50;

/// The order in which one stage's jobs want the daemons.
#[derive(Debug, Clone, Default)]
pub struct DaemonLock {
    newest: Arc<AtomicU64>,
    hands: Arc<Mutex<()>>,
}

/// One job's place in that order.
#[derive(Debug)]
pub struct DaemonTicket {
    number: u64,
    turns: DaemonLock,
}

impl DaemonLock {
    /// The next place. The job before is over from now on, however far it came.
    #[must_use]
    pub fn next(&self) -> DaemonTicket {
        let number = self.newest.fetch_add(1, Ordering::SeqCst) + 1;
        DaemonTicket { number, turns: self.clone() }
    }
}

impl DaemonTicket {
    /// Whether a later job waits for the daemons, so that this one has nothing to wait for any more.
    #[must_use]
    pub fn is_over(&self) -> bool {
        self.turns.newest.load(Ordering::SeqCst) != self.number
    }

    /// Waits until the job before has ended; one that is over by then has nothing left to do. A corosync that hangs as it
    /// starts would keep both: systemd gives such a start up when it is asked to stop the unit.
    pub async fn take(&self, host: &Host) -> MutexGuard<'_, ()> {
        for _ in 0..LOOKS {
            if let Ok(hands) = self.turns.hands.try_lock() {
                return hands;
            }
            host.clock.sleep_ms(BETWEEN_LOOKS_MS).await;
        }
        if !self.is_over() {
            stop_corosync(host).await;
        }
        self.turns.hands.lock().await
    }
}

/// Stops corosync as well as it goes: what comes next has to be done although it does not end in time.
pub(crate) async fn stop_corosync(host: &Host) {
    if let Err(error) = host.services.stop(Unit::Corosync).await {
        tracing::warn!(error, "corosync did not stop in time");
    }
}

#[cfg(test)]
mod tests {
    use std::thread;
    use std::time::{Duration, Instant};

    use futures::executor::block_on;

    use super::*;
    use crate::fake::FakeHost;

    #[test]
    fn a_job_is_over_as_soon_as_a_later_one_wants_the_daemons() {
        let turns = DaemonLock::default();
        let first = turns.next();
        assert!(!first.is_over());
        let second = turns.next();
        assert!(first.is_over() && !second.is_over());
    }

    #[test]
    fn the_later_job_stops_corosync_and_begins_when_the_earlier_one_has_ended() {
        let (fake, turns) = (FakeHost::member("totem {}"), DaemonLock::default());
        let (first, second) = (turns.next(), turns.next());
        let hands = block_on(first.take(&fake.host()));
        assert!(fake.world().corosync_runs, "nobody else has the daemons");
        let host = fake.host();
        let waiting = thread::spawn(move || drop(block_on(second.take(&host))));
        let end = Instant::now() + Duration::from_secs(20);
        while fake.world().corosync_runs {
            assert!(Instant::now() < end, "corosync is not stopped");
            thread::yield_now();
        }
        assert!(!waiting.is_finished());
        drop(hands);
        waiting.join().unwrap();
    }
}
