//! The agent's retry timer.

use std::fmt::Display;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::FutureExt;
use pvecm_core::node::repair::Retry;
use tokio::time::Instant;

use crate::ports::Host;

/// A series of attempts with growing pauses. The first attempt is due immediately.
#[derive(Debug)]
pub(crate) struct Backoff {
    retry: Retry,
    attempts: u32,
    /// When the current pause began.
    since: Option<Instant>,
    /// The job of [`Self::restart_daemon`] is running.
    is_running: Arc<AtomicBool>,
}

impl Backoff {
    pub fn new(retry: Retry) -> Self {
        Self { retry, attempts: 0, since: None, is_running: Arc::default() }
    }

    /// Begins a new series. A job that is running still blocks the next one.
    pub fn reset(&mut self) {
        (self.attempts, self.since) = (0, None);
    }

    /// The number of attempts in this series.
    pub const fn attempts(&self) -> u32 {
        self.attempts
    }

    fn pause(&self) -> Duration {
        let factor = 2_u32.saturating_pow(self.attempts.saturating_sub(1));
        self.retry.first.saturating_mul(factor).min(self.retry.longest)
    }

    pub fn is_due(&self) -> bool {
        self.since.is_none_or(|since| since.elapsed() >= self.pause())
    }

    /// Records an attempt, and returns the pause that follows it.
    pub fn record(&mut self) -> Duration {
        self.attempts = self.attempts.saturating_add(1);
        self.restart_pause();
        self.pause()
    }

    /// Counts the current pause from now, for an attempt that has taken long.
    pub fn restart_pause(&mut self) {
        self.since = Some(Instant::now());
    }

    /// Whether the next attempt is due. If so, records it as made.
    pub fn try_now(&mut self) -> bool {
        let is_due = self.is_due();
        if is_due {
            self.record();
        }
        is_due
    }

    /// Runs the job in the background, unless it is too early or the last one is still running.
    pub fn restart_daemon<Job, E>(
        &mut self,
        host: &Host,
        what: &'static str,
        job: impl FnOnce(Host) -> Job,
    ) where
        Job: Future<Output = Result<(), E>> + Send + 'static,
        E: Display,
    {
        if self.is_running.load(Ordering::Acquire) || !self.try_now() {
            return;
        }
        self.is_running.store(true, Ordering::Release);
        let job = job(host.clone());
        let is_running = self.is_running.clone();
        let attempt = async move {
            let done = job.await.map_err(|error| error.to_string());
            tracing::warn!(what, ?done, "attempted to restart a daemon");
            is_running.store(false, Ordering::Release);
        };
        host.workers.spawn(attempt.boxed());
    }
}
