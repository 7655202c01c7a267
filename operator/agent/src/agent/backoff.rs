//! When something that did not help is tried again: after pauses that double, up to a minute.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::time::Instant;

use crate::ports::Host;

const SHORTEST: Duration = Duration::from_secs(10);
const LONGEST: Duration = Duration::from_secs(60);

/// The tries so far.
#[derive(Debug, Default)]
pub(super) struct RetryBackoff {
    last: Option<(Instant, Duration)>,
    goes_on: Arc<AtomicBool>,
}

impl RetryBackoff {
    /// All is well: the next try comes at once.
    pub(super) fn forget(&mut self) {
        self.last = None;
    }

    /// Whether a try goes on.
    #[cfg(test)]
    pub(super) fn goes_on(&self) -> bool {
        self.goes_on.load(Ordering::Acquire)
    }

    /// Whether it is time for the next try, which is then taken to be made.
    pub(super) fn is_due(&mut self) -> bool {
        let pause = match self.last {
            Some((at, pause)) if at.elapsed() < pause => return false,
            Some((_, pause)) => LONGEST.min(pause * 2),
            None => SHORTEST,
        };
        self.last = Some((Instant::now(), pause));
        true
    }

    /// Works on it beside the loop, unless it is too early, or the last try still goes on.
    pub(super) fn again(
        &mut self,
        host: &Host,
        what: &'static str,
        job: impl FnOnce(Host) -> BoxFuture<'static, Result<(), String>>,
    ) {
        if self.goes_on.load(Ordering::Acquire) || !self.is_due() {
            return;
        }
        self.goes_on.store(true, Ordering::Release);
        let (job, goes_on) = (job(host.clone()), self.goes_on.clone());
        let tried = async move {
            let done = job.await;
            tracing::warn!(what, ?done, "a daemon is begun anew");
            goes_on.store(false, Ordering::Release);
        };
        host.workers.spawn(tried.boxed());
    }
}
