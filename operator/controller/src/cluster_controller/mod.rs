//! Reconciles one cluster: observe -> validate -> plan -> check the plan -> write -> report.
//!
//! A reconcile first decides from the watch caches, which costs no request. If a write is needed,
//! it reads the objects from the API server, decides again and performs that second decision,
//! because the cache may be stale. No decision is kept for the next reconcile.

mod advance;
mod apply;
mod certificates;
mod claim;
mod decide;
mod dissolution;
mod events;
mod ha_cooldown;
mod handoff;
mod name_conflict;
mod read;
mod relay_outcome;
mod secret;
mod spans;
mod status;
mod witness_registration;
mod witnesses;

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use pvecm_crds::condition::reason;
use tracing::field::Empty;
use tracing::{Instrument as _, Span};

use crate::backoff::spread;
use crate::cache::ClusterKey;
use crate::client::ApiError;
use crate::context::Context;
use crate::metrics::ReconcileResult;
use apply::{Applied, DispatchError, dispatch};
use decide::{Status, Verdict, decide};
use read::{Observation, ObserveError, ReadFrom, observe};
use status::{report, report_unobserved};

pub use advance::Ending;
pub use spans::Stages;
pub use status::quorum::{Prediction, Question};
pub use status::ssh_keys::Unshared;

/// The finalizer on a change, from when the hosts may start its first stage until it ends.
pub const IN_FLIGHT: &str = "pvecm.io/in-flight";

/// The finalizer on a cluster whose deletion makes its hosts standalone.
pub const DISSOLVES: &str = "pvecm.io/dissolve";

/// The resync period of an idle cluster. Watches trigger all other reconciles.
const IDLE_RESYNC: Duration = Duration::from_mins(10);
/// The resync period of a cluster that waits for a report or an administrator.
const WAITING: Duration = Duration::from_secs(30);
/// The retry period while the API server loads an admission policy. No watch reports the end of
/// that, and the backoff would delay a running change by minutes.
const POLICY_RETRY: Duration = Duration::from_secs(2);
/// The approximate time that hosts need to start a stage after the operator allows it.
const BEGUN: Duration = Duration::from_millis(100);
/// The number of consecutive failures from which the status reports the error.
const REPORT_AFTER_FAILURES: u32 = 3;

/// Why a reconcile failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Nothing could be observed.
    #[error("cannot observe the cluster")]
    Observe(#[from] ObserveError),
    /// The write that the reconcile decided on failed.
    #[error("cannot perform the next step")]
    Dispatch(#[from] DispatchError),
    /// The status could not be written.
    #[error("cannot write the status")]
    Report(#[source] ApiError),
    /// A bug in the operator.
    #[error("the reconcile panicked; this is a bug in the operator")]
    Panicked,
}

impl Error {
    /// Returns the delay until the next reconcile, which is `backoff` for most errors.
    fn retry_delay(&self, backoff: Duration) -> Duration {
        let Self::Dispatch(DispatchError::Access { source, .. }) = self else { return backoff };
        if source.is_policy_not_ready() { POLICY_RETRY } else { backoff }
    }
}

/// Moves a cluster one step closer to its spec. Returns the delay until the next reconcile.
pub async fn reconcile(key: ClusterKey, context: Arc<Context>) -> Option<Duration> {
    // A standby replica does this too, or it would export a deleted cluster when it leads again.
    if context.stores.cluster(&key).is_none() {
        context.metrics.forget(&key);
    }
    if !context.access.leads() {
        return None;
    }
    let pass = tracing::info_span!("pass", cluster = %key, change = Empty, stage = Empty);
    reconcile_once(key, context).instrument(pass).await
}

async fn reconcile_once(key: ClusterKey, context: Arc<Context>) -> Option<Duration> {
    let outcome = AssertUnwindSafe(step(&key, &context)).catch_unwind().await;
    let outcome = outcome.unwrap_or(Err(Error::Panicked));
    let (verdict, failed) = match outcome {
        Ok(Done { seen, mut verdict, sent }) => {
            context.stages.passed(&seen, &sent, (context.time)());
            events::tell(&seen, &sent, &context).await;
            let reported = match sent {
                // The PveCluster is gone, so there is no status to write.
                Applied::DeletionAllowed => Ok(()),
                // The objects were read before the stage was released to the hosts. That write
                // triggers another reconcile, which reports the new stage.
                Applied::Released(..) => tokio::time::sleep(BEGUN).map(Ok).await,
                _ => report(&seen, &verdict, &context).await.map_err(Error::Report),
            };
            verdict.again = verdict.again.into_iter().chain(status::recheck(&seen)).min();
            (Some((verdict, sent)), reported.err())
        }
        Err(error) => (None, Some(error)),
    };
    match (failed, verdict) {
        // The new leader reconciles the cluster itself.
        (Some(_), _) if !context.access.leads() => None,
        (Some(error), _) => handle_error(&key, &error, &context).await,
        (None, Some((verdict, sent))) => {
            context.cluster_backoff.reset(&key);
            context.metrics.seen(&key);
            Some(resync_delay(&verdict, &sent, &context))
        }
        (None, None) => None,
    }
}

/// The result of a successful reconcile.
struct Done {
    seen: Observation,
    verdict: Verdict,
    sent: Applied,
}

/// Reads the cluster's objects, decides, and performs at most one write (effect).
async fn step(key: &ClusterKey, context: &Context) -> Result<Done, Error> {
    let seen = observe(key, ReadFrom::Cache, context).await?;
    let verdict = decide(&seen);
    if verdict.effect.is_none() {
        mark(&seen);
        return Ok(Done { seen, verdict, sent: Applied::Nothing });
    }
    let cached = seen;
    let mut seen = observe(key, ReadFrom::Live, context).await?;
    seen.reuse_plan_of(cached);
    mark(&seen);
    let mut verdict = decide(&seen);
    let sent = match verdict.effect.take() {
        Some(effect) => dispatch(effect, &seen, &context.access).await?,
        None => Applied::Nothing,
    };
    Ok(Done { seen, verdict, sent })
}

/// Adds the open change and its stage to the log span.
fn mark(seen: &Observation) {
    let Some((change, _)) = &seen.open else { return };
    let pass = Span::current();
    pass.record("change", change.number.0);
    if change.released > 0 {
        pass.record("stage", change.released);
    }
}

/// Returns the resync delay. The operator's own writes trigger a reconcile through the watch.
fn resync_delay(verdict: &Verdict, sent: &Applied, context: &Context) -> Duration {
    let (outcome, period) = match (sent, verdict.stand) {
        (Applied::Nothing, Status::Settled | Status::Paused) => {
            (ReconcileResult::Idle, IDLE_RESYNC)
        }
        (Applied::Nothing, Status::Working | Status::Waiting) => {
            (ReconcileResult::Waiting, WAITING)
        }
        (Applied::Nothing, Status::Stalled) => (ReconcileResult::Stalled, WAITING * 4),
        (
            Applied::Created(_)
            | Applied::Released(..)
            | Applied::Finished(..)
            | Applied::NoEvent
            | Applied::DeletionAllowed,
            _,
        ) => (ReconcileResult::Acted, WAITING),
    };
    context.metrics.passed(outcome);
    verdict.again.map_or_else(|| spread(period), |again| again.min(period))
}

/// Counts and logs a failed reconcile. From the third in a row, the status reports it.
async fn handle_error(key: &ClusterKey, error: &Error, context: &Context) -> Option<Duration> {
    let panicked = matches!(error, Error::Panicked);
    context.metrics.passed(if panicked { ReconcileResult::Panic } else { ReconcileResult::Error });
    let (count, wait) = context.cluster_backoff.failed(key.clone());
    tracing::warn!(error = %crate::chain(error), count, "reconcile failed");
    if let Some(verdict) = error_verdict(error, count) {
        report_error(key, verdict, context).await;
    }
    Some(error.retry_delay(wait))
}

/// Returns the verdict for the `count`th consecutive failure. API errors are often transient.
fn error_verdict(error: &Error, count: u32) -> Option<Verdict> {
    let message = crate::chain(error);
    match error {
        Error::Panicked => Some(Verdict::new(Status::Stalled, reason::INTERNAL_ERROR, message)),
        Error::Observe(
            bad @ (ObserveError::Unreadable(_) | ObserveError::NotUnderstood { .. }),
        ) => Some(Verdict::new(Status::Stalled, reason::OBJECT_UNREADABLE, bad.to_string())),
        Error::Observe(ObserveError::Access(_)) | Error::Dispatch(_) | Error::Report(_) => (count
            >= REPORT_AFTER_FAILURES)
            .then(|| Verdict::new(Status::Waiting, reason::API_ERROR, message)),
    }
}

/// Puts a failure into the status. If that fails too, the next reconcile tries again.
async fn report_error(key: &ClusterKey, verdict: Verdict, context: &Context) {
    let reported = report_failure(key, &verdict, context).await;
    tracing::debug!(ok = reported.is_ok(), "failure reported");
}

async fn report_failure(
    key: &ClusterKey,
    verdict: &Verdict,
    context: &Context,
) -> Result<(), ApiError> {
    match observe(key, ReadFrom::Cache, context).await {
        Ok(seen) => report(&seen, verdict, context).await,
        Err(_) => report_unobserved(key, verdict, context).await,
    }
}

#[cfg(test)]
mod tests;
