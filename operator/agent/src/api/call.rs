//! The timeout and the retries of calls to the API server.

use std::time::Duration;

use pvecm_core::node::repair::Retry;

use crate::host::backoff::Backoff;

/// The timeout of one API call.
pub(super) const CALL_TIMEOUT: Duration = Duration::from_secs(10);
/// The pauses after failed calls.
pub(super) const RETRY: Retry =
    Retry { first: Duration::from_millis(250), longest: Duration::from_secs(30) };

/// Records a failed call and waits until the next one is due.
pub(super) async fn wait_to_retry(backoff: &mut Backoff) {
    tokio::time::sleep(with_jitter(backoff.record())).await;
}

/// Runs an API call with a timeout.
pub(super) async fn in_time<T>(
    call: impl Future<Output = Result<T, kube::Error>>,
) -> Result<T, anyhow::Error> {
    Ok(tokio::time::timeout(CALL_TIMEOUT, call).await??)
}

/// A random time between half of the pause and all of it. All agents lose the API server at the
/// same moment, and must not all retry at the same moment.
pub(super) fn with_jitter(pause: Duration) -> Duration {
    pause.mul_f64(1.0 - fastrand::f64() / 2.0)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn agents_that_fail_together_retry_at_different_times() {
        let mut waits = BTreeSet::new();
        let mut backoff = Backoff::new(RETRY);
        for _ in 0..9 {
            backoff.record();
        }
        for _ in 0..20 {
            let start = tokio::time::Instant::now();
            wait_to_retry(&mut backoff).await;
            waits.insert(start.elapsed().as_millis());
        }
        assert!(waits.len() > 10, "{waits:?}");
        assert!(waits.iter().all(|wait| (15_000..=30_001).contains(wait)), "{waits:?}");
    }
}
