//! Only one job of a stage at a time may stop and start the daemons.
//!
//! A stage's action and its rollback are separate jobs, and each may block for seconds. Without
//! this lock, a joining host could start pmxcfs while the rollback restores the old database. The
//! cluster's corosync.conf would then stay in /etc/pve.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::{Mutex, MutexGuard};

use crate::host::operations::stop_corosync;
use crate::ports::Host;

/// How often to poll for the previous job to end by itself, and the interval between polls.
const POLLS: usize = 40;
const POLL_INTERVAL_MS: u64 = 50;

/// Serialises the jobs of one stage that stop or start daemons.
#[derive(Debug, Clone, Default)]
pub struct DaemonLock {
    newest: Arc<AtomicU64>,
    mutex: Arc<Mutex<()>>,
}

/// One job's place in the queue for the [`DaemonLock`].
#[derive(Debug)]
pub struct DaemonTicket {
    number: u64,
    queue: DaemonLock,
}

impl DaemonLock {
    /// Issues the next ticket. This supersedes all earlier tickets, even of running jobs.
    pub fn next(&self) -> DaemonTicket {
        let number = self.newest.fetch_add(1, Ordering::SeqCst) + 1;
        DaemonTicket { number, queue: self.clone() }
    }
}

impl DaemonTicket {
    /// Whether a later job has superseded this one, which should then stop waiting.
    pub fn is_over(&self) -> bool {
        self.queue.newest.load(Ordering::SeqCst) != self.number
    }

    /// Waits until the previous job has ended. The caller must then check [`Self::is_over`].
    ///
    /// A corosync that hangs at startup would block both jobs, so it is stopped after a while. That
    /// makes systemd cancel the pending start.
    pub async fn take(&self, host: &Host) -> MutexGuard<'_, ()> {
        for _ in 0..POLLS {
            if let Ok(mutex) = self.queue.mutex.try_lock() {
                return mutex;
            }
            host.clock.sleep_ms(POLL_INTERVAL_MS).await;
        }
        if !self.is_over() {
            stop_corosync(host).await;
        }
        self.queue.mutex.lock().await
    }
}

#[cfg(test)]
mod tests {
    use std::thread;
    use std::time::{Duration, Instant};

    use futures::executor::block_on;

    use super::*;
    use crate::testing::FakeHost;

    #[test]
    fn a_later_ticket_supersedes_an_earlier_one() {
        let queue = DaemonLock::default();
        let first = queue.next();
        assert!(!first.is_over());
        let second = queue.next();
        assert!(first.is_over() && !second.is_over());
    }

    #[test]
    fn later_job_stops_corosync_and_waits_for_the_earlier_job() {
        let fake = FakeHost::member("totem {}");
        let queue = DaemonLock::default();
        let first = queue.next();
        let second = queue.next();
        let mutex = block_on(first.take(&fake.host()));
        assert!(fake.world().corosync_runs, "an uncontended lock must not stop corosync");
        let host = fake.host();
        let waiting = thread::spawn(move || drop(block_on(second.take(&host))));
        let end = Instant::now() + Duration::from_secs(20);
        while fake.world().corosync_runs {
            assert!(Instant::now() < end, "corosync is not stopped");
            thread::yield_now();
        }
        assert!(!waiting.is_finished());
        drop(mutex);
        waiting.join().unwrap();
    }
}
