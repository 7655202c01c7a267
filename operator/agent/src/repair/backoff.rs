//! Exponential backoff for retries, up to one minute.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::time::Instant;

use crate::ports::Host;

const SHORTEST: Duration = Duration::from_secs(10);
const LONGEST: Duration = Duration::from_secs(60);

/// The state of a series of attempts.
#[derive(Debug, Default)]
pub(crate) struct RetryBackoff {
    last: Option<(Instant, Duration)>,
    is_running: Arc<AtomicBool>,
}

impl RetryBackoff {
    /// Resets the backoff, so that the next attempt is due immediately.
    pub(crate) fn forget(&mut self) {
        self.last = None;
    }

    /// Whether an attempt is running.
    #[cfg(test)]
    pub(crate) fn is_running(&self) -> bool {
        self.is_running.load(Ordering::Acquire)
    }

    /// Whether the next attempt is due. If so, records it as made.
    pub(crate) fn is_due(&mut self) -> bool {
        let pause = match self.last {
            Some((at, pause)) if at.elapsed() < pause => return false,
            Some((_, pause)) => LONGEST.min(pause * 2),
            None => SHORTEST,
        };
        self.last = Some((Instant::now(), pause));
        true
    }

    /// Runs the job in the background, unless it is too early or the last attempt is still running.
    pub(crate) fn again(
        &mut self,
        host: &Host,
        what: &'static str,
        job: impl FnOnce(Host) -> BoxFuture<'static, anyhow::Result<()>>,
    ) {
        if self.is_running.load(Ordering::Acquire) || !self.is_due() {
            return;
        }
        self.is_running.store(true, Ordering::Release);
        let (job, is_running) = (job(host.clone()), self.is_running.clone());
        let tried = async move {
            let done = job.await;
            tracing::warn!(what, ?done, "attempted to restart a daemon");
            is_running.store(false, Ordering::Release);
        };
        host.workers.spawn(tried.boxed());
    }
}
