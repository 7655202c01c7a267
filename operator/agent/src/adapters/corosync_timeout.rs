//! A timeout for requests to corosync, which applies while a rescue link is being added.
//!
//! corosync answers no request while it synchronises a new membership. On a lossy ring that takes
//! minutes (facts/corosync.md 6.5), and the client libraries have no timeout. The agent normally
//! waits, so that it never acts on an outdated state. A rescue has to run in exactly that situation.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use pvecm_core::ids::{LinkNumber, NodeId};
use pvecm_core::link_quality::Pings;

use crate::ports::{Corosync, CorosyncError, CorosyncView, DeviceState, HostError};

/// How long corosync gets for one request. It usually answers within a millisecond.
const TIMEOUT: Duration = Duration::from_secs(1);
/// How often a waiting caller checks whether the timeout has been enabled.
const POLL: Duration = Duration::from_millis(50);

type Request = Box<dyn FnOnce(&dyn Corosync) + Send>;

/// Makes the requests on a separate thread, so that the caller can stop waiting. After a timeout, a
/// query returns corosync's last answer, and a reload returns [`CorosyncError::NoAnswer`].
pub struct CorosyncTimeout {
    corosync: Arc<dyn Corosync>,
    requests: mpsc::Sender<Request>,
    is_enabled: AtomicBool,
    /// When the thread began the request that it is working on.
    busy_since: Arc<Mutex<Option<Instant>>>,
    last_view: Mutex<Option<CorosyncView>>,
    last_pings: Mutex<BTreeMap<(NodeId, LinkNumber), Pings>>,
}

impl std::fmt::Debug for CorosyncTimeout {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("CorosyncTimeout")
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl CorosyncTimeout {
    /// Starts the thread. The timeout is disabled.
    pub fn start(corosync: Arc<dyn Corosync>) -> std::io::Result<Self> {
        let (requests, received) = mpsc::channel::<Request>();
        let busy_since = Arc::new(Mutex::new(None));
        let (target, since) = (corosync.clone(), busy_since.clone());
        std::thread::Builder::new().name("queries".to_owned()).spawn(move || {
            for request in received {
                *lock(&since) = Some(Instant::now());
                request(&*target);
                *lock(&since) = None;
            }
        })?;
        Ok(Self {
            corosync,
            requests,
            is_enabled: AtomicBool::new(false),
            busy_since,
            last_view: Mutex::default(),
            last_pings: Mutex::default(),
        })
    }

    /// Enables or disables the timeout, also for requests that are already waiting.
    pub fn set_enabled(&self, is_enabled: bool) {
        self.is_enabled.store(is_enabled, Ordering::Relaxed);
    }

    fn unanswered_for(&self) -> Duration {
        lock(&self.busy_since).map(|since| since.elapsed()).unwrap_or_default()
    }

    /// Without an earlier answer there is no timeout, because corosync would count as stopped.
    fn has_timed_out(&self) -> bool {
        self.is_enabled.load(Ordering::Relaxed)
            && self.unanswered_for() >= TIMEOUT
            && lock(&self.last_view).is_some()
    }

    /// Makes a request. Returns `None` after a timeout of this request or of an earlier one that
    /// is still unanswered.
    fn ask<T: Send + 'static>(
        &self,
        request: impl FnOnce(&dyn Corosync) -> T + Send + 'static,
    ) -> Option<T> {
        if self.has_timed_out() {
            return None;
        }
        let (answer_in, answer) = mpsc::sync_channel(1);
        // The receiver is gone after a timeout.
        self.requests.send(Box::new(move |corosync| _ = answer_in.send(request(corosync)))).ok()?;
        loop {
            match answer.recv_timeout(POLL) {
                Err(RecvTimeoutError::Timeout) if !self.has_timed_out() => {}
                result => return result.ok(),
            }
        }
    }

    /// Stores an answer, or returns the stored one after a timeout.
    fn ask_or_last<T>(&self, last: &Mutex<T>, request: fn(&dyn Corosync) -> T) -> T
    where
        T: Clone + Send + 'static,
    {
        if let Some(answer) = self.ask(request) {
            *lock(last) = answer;
        }
        lock(last).clone()
    }
}

impl Corosync for CorosyncTimeout {
    fn view(&self) -> Option<CorosyncView> {
        self.ask_or_last(&self.last_view, |corosync| corosync.view())
    }

    fn links(&self) -> Option<BTreeMap<(NodeId, LinkNumber), bool>> {
        let last = || Some(lock(&self.last_view).as_ref()?.links.clone());
        self.ask(|corosync| corosync.links()).unwrap_or_else(last)
    }

    fn is_connected(&self, node: NodeId, link: LinkNumber) -> bool {
        self.ask(move |corosync| corosync.is_connected(node, link)) == Some(true)
    }

    fn pings(&self) -> BTreeMap<(NodeId, LinkNumber), Pings> {
        self.ask_or_last(&self.last_pings, |corosync| corosync.pings())
    }

    fn device(&self) -> Option<DeviceState> {
        let last = || Some(lock(&self.last_view).as_ref()?.device);
        self.ask(|corosync| corosync.device()).unwrap_or_else(last)
    }

    fn reload(&self) -> Result<(), CorosyncError> {
        let answer = self.ask(|corosync| corosync.reload());
        answer.unwrap_or_else(|| Err(CorosyncError::NoAnswer(self.unanswered_for())))
    }

    fn send(&self, bytes: &[u8]) -> Result<(), CorosyncError> {
        self.corosync.send(bytes)
    }

    fn set_expected_votes(&self, votes: u32) -> Result<(), CorosyncError> {
        self.corosync.set_expected_votes(votes)
    }

    fn check(&self, text: &str) -> Result<(), HostError> {
        self.corosync.check(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::FakeHost;

    /// The fake corosync answers no request while its world is locked.
    fn running() -> (FakeHost, CorosyncTimeout) {
        let fake = FakeHost::member("totem {\n config_version: 1\n}\n");
        let timeout = CorosyncTimeout::start(fake.host().corosync).unwrap();
        (fake, timeout)
    }

    #[test]
    fn a_timeout_returns_the_last_answer_and_queues_no_more_requests() {
        let (fake, timeout) = running();
        let before = timeout.view().unwrap();
        let mut world = fake.world();
        world.corosync_runs = false;
        timeout.set_enabled(true);
        assert_eq!(timeout.view(), Some(before));
        assert!(matches!(timeout.reload(), Err(CorosyncError::NoAnswer(time)) if time >= TIMEOUT));
        timeout.set_enabled(false);
        drop(world);
        assert_eq!(timeout.view(), None);
        assert_eq!(fake.world().reloads, 0);
    }

    #[test]
    fn a_caller_waits_until_the_timeout_is_enabled() {
        let (fake, timeout) = running();
        let before = timeout.view();
        let _unresponsive = fake.world();
        let (view_in, view) = mpsc::channel();
        std::thread::scope(|scope| {
            scope.spawn(|| view_in.send(timeout.view()).unwrap());
            let early = view.recv_timeout(TIMEOUT + 4 * POLL);
            timeout.set_enabled(true);
            assert_eq!(early, Err(RecvTimeoutError::Timeout));
            assert_eq!(view.recv_timeout(60 * TIMEOUT), Ok(before));
        });
    }
}
