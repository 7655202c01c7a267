//! One pass over one cluster: observe -> validate -> plan -> guard -> dispatch -> report.
//!
//! A pass first looks at the copies that the watches keep, which is free. Only when there is something
//! to do does it read the objects again from the API server, decide again, and carry out that second
//! decision: the watch may have missed the very change that matters now. A pass keeps nothing for the
//! next one.

mod advance;
mod certificates;
mod claim;
mod decide;
mod dispatch;
mod dissolution;
mod events;
mod ha_cooldown;
mod handoff;
mod name_conflict;
mod observe;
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
use crate::client::ApiError;
use crate::context::Context;
use crate::metrics::ReconcileResult;
use crate::object_key::ClusterKey;
use decide::{Status, Verdict, decide};
use dispatch::{Applied, DispatchError, dispatch};
use observe::{Observation, ObserveError, ReadFrom, observe};
use status::{report, report_unobserved};

pub use advance::Ending;
pub use spans::Stages;
pub use status::quorum::{Prediction, Question};
pub use status::ssh_keys::Unshared;

/// On a change from its first released stage to its outcome.
pub const IN_FLIGHT: &str = "pvecm.io/in-flight";

/// On a cluster whose deletion separates its hosts.
pub const DISSOLVES: &str = "pvecm.io/dissolve";

/// A cluster at rest is looked at so often without being asked: watches do the work.
const AT_REST: Duration = Duration::from_mins(10);
/// A cluster that waits for a report, or for a person.
const WAITING: Duration = Duration::from_secs(30);
/// About so long hosts take to begin a released stage.
const BEGUN: Duration = Duration::from_millis(100);
/// From so many failures in a row on, a user is told.
const TOLD_FROM: u32 = 3;

/// Why a pass did not come to its end.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Nothing could be observed.
    #[error("cannot observe")]
    Observe(#[from] ObserveError),
    /// The effect could not be carried out.
    #[error("cannot dispatch")]
    Dispatch(#[from] DispatchError),
    /// The status could not be written.
    #[error("cannot report")]
    Report(#[source] ApiError),
    /// A defect of ours.
    #[error("a pass panicked")]
    Panicked,
}

/// Moves one cluster one step closer to its spec; says when to look again without being asked.
pub async fn reconcile(key: ClusterKey, context: Arc<Context>) -> Option<Duration> {
    // Also on a replica that waits: it would tell of a cluster that is gone when it leads again.
    if context.stores.cluster(&key).is_none() {
        context.metrics.forget(&key);
    }
    if !context.access.leads() {
        return None;
    }
    let pass = tracing::info_span!("pass", cluster = %key, change = Empty, stage = Empty);
    pass_over(key, context).instrument(pass).await
}

async fn pass_over(key: ClusterKey, context: Arc<Context>) -> Option<Duration> {
    let outcome = AssertUnwindSafe(step(&key, &context)).catch_unwind().await;
    let outcome = outcome.unwrap_or(Err(Error::Panicked));
    let (verdict, failed) = match outcome {
        Ok(Done { seen, mut verdict, sent }) => {
            context.stages.passed(&seen, &sent, (context.time)());
            events::tell(&seen, &sent, &context).await;
            let reported = match sent {
                // The object is no longer there to report in.
                Applied::DeletionAllowed => Ok(()),
                // What was seen is of the stage before. The release asks for the next pass, which finds the hosts at work.
                Applied::Released(..) => tokio::time::sleep(BEGUN).map(Ok).await,
                _ => report(&seen, &verdict, &context).await.map_err(Error::Report),
            };
            verdict.again = verdict.again.into_iter().chain(status::recheck(&seen)).min();
            (Some((verdict, sent)), reported.err())
        }
        Err(error) => (None, Some(error)),
    };
    match (failed, verdict) {
        // Whoever writes now sees for himself.
        (Some(_), _) if !context.access.leads() => None,
        (Some(error), _) => handle_error(&key, &error, &context).await,
        (None, Some((verdict, sent))) => {
            context.cluster_backoff.reset(&key);
            context.metrics.seen(&key);
            Some(next_look(&verdict, &sent, &context))
        }
        (None, None) => None,
    }
}

/// What a pass did.
struct Done {
    seen: Observation,
    verdict: Verdict,
    sent: Applied,
}

/// Observe, decide, and carry out at most one effect.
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

/// Has the log name the open change, and the stage that it is in.
fn mark(seen: &Observation) {
    let Some((change, _)) = &seen.open else { return };
    let pass = Span::current();
    pass.record("change", change.number.0);
    if change.released > 0 {
        pass.record("stage", change.released);
    }
}

/// When to look again without being asked. What was just written comes back through the watch.
fn next_look(verdict: &Verdict, sent: &Applied, context: &Context) -> Duration {
    let (outcome, period) = match (sent, verdict.stand) {
        (Applied::Nothing, Status::Settled | Status::Paused) => (ReconcileResult::Idle, AT_REST),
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

/// Counts a failed pass, logs it once with its causes, and tells the user from the third one on.
async fn handle_error(key: &ClusterKey, error: &Error, context: &Context) -> Option<Duration> {
    let panicked = matches!(error, Error::Panicked);
    context.metrics.passed(if panicked { ReconcileResult::Panic } else { ReconcileResult::Error });
    let (count, wait) = context.cluster_backoff.failed(key.clone());
    tracing::warn!(error = %crate::chain(error), count, "pass failed");
    if let Some(verdict) = error_verdict(error, count) {
        report_error(key, verdict, context).await;
    }
    Some(wait)
}

/// What the status says about the `count`th failure in a row. An API error often passes by itself.
fn error_verdict(error: &Error, count: u32) -> Option<Verdict> {
    let message = crate::chain(error);
    match error {
        Error::Panicked => Some(Verdict::new(Status::Stalled, reason::INTERNAL_ERROR, message)),
        Error::Observe(
            bad @ (ObserveError::Unreadable(_) | ObserveError::NotUnderstood { .. }),
        ) => Some(Verdict::new(Status::Stalled, reason::OBJECT_UNREADABLE, bad.to_string())),
        Error::Observe(ObserveError::Access(_)) | Error::Dispatch(_) | Error::Report(_) => {
            (count >= TOLD_FROM).then(|| Verdict::new(Status::Waiting, reason::API_ERROR, message))
        }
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
