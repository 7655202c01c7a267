//! Reconciles one cluster: read, decide, apply, write the status.
//!
//! A reconcile first decides from the watch caches, which costs no request. If a write is needed,
//! it reads the objects from the API server, decides again and performs that second decision,
//! because the cache may be stale. No decision is kept for the next reconcile.

mod apply;
mod events;
mod memory;
mod pace;
pub(crate) mod read;
mod spans;
mod status;
mod waiting_change;

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::OptionFuture;
use pvecm_core::ids::HostName;
use pvecm_core::reason::{Cause, Obstacle};
use pvecm_core::rollout::{NextStep, StallReason, Status, WaitReason};
use tracing::field::Empty;
use tracing::{Instrument as _, Span};

use crate::backoff::spread;
use crate::client::ApiError;
use crate::context::Context;
use crate::metrics::ReconcileResult;
use crate::object_key::{ClusterKey, HostKey};
use apply::{Applied, ApplyError, apply};
use pace::Pace;
use read::{Observation, ReadError, ReadFrom, read};
use status::changed_settings;

/// The resync period of an idle cluster. Watches trigger all other reconciles.
const IDLE_RESYNC: Duration = Duration::from_mins(10);
/// The resync period of a cluster that waits for a report or an administrator.
const WAITING: Duration = Duration::from_secs(30);
/// The retry period while the API server loads an admission policy. No watch reports the end of
/// that, and the backoff would delay a running change by minutes.
const POLICY_RETRY: Duration = Duration::from_secs(2);
/// The resync period while hosts have yet to replace a status from a backup. A status that has not
/// changed since the backup causes no watch event.
const RESTORED_RESYNC: Duration = Duration::from_secs(2);
/// The number of consecutive failures from which the status reports the error.
const REPORT_AFTER_FAILURES: u32 = 3;

/// Why a reconcile failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Nothing could be observed.
    #[error("cannot observe the cluster")]
    Read(#[from] ReadError),
    /// The write that the reconcile decided on failed.
    #[error("cannot perform the next step")]
    Apply(#[from] ApplyError),
    /// The status could not be written.
    #[error("cannot write the status")]
    Status(#[source] ApiError),
    /// A bug in the operator.
    #[error("the reconcile panicked; this is a bug in the operator")]
    Panicked,
}

impl Error {
    /// Returns the delay until the next reconcile, which is `backoff` for most errors.
    fn retry_delay(&self, backoff: Duration) -> Duration {
        let Self::Apply(ApplyError::Access { source, .. }) = self else { return backoff };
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
    let attempt = async {
        let outcome =
            AssertUnwindSafe(Box::pin(reconcile_once(&key, &context))).catch_unwind().await;
        match outcome.unwrap_or(Err(Error::Panicked)) {
            Ok(delay) => Some(delay),
            // The new leader reconciles the cluster itself.
            Err(_) if !context.access.leads() => None,
            Err(error) => handle_error(&key, &error, &context).await,
        }
    };
    Box::pin(attempt.instrument(pass)).await
}

/// Decides from the cache. A decision that needs a write is made again from uncached reads, and the
/// settings that it changes are stored first.
async fn read_and_decide(
    key: &ClusterKey,
    context: &Context,
) -> Result<(Observation, NextStep), Error> {
    let mut seen = read(key, ReadFrom::Cache, context).await?;
    let mut decision = next_step(&seen, context);
    let needs_write = decision.effect.is_some()
        || changed_settings::outdated(&seen, &decision).is_some()
        || !memory::outdated(&seen, &decision).is_empty();
    if needs_write {
        let cached = std::mem::replace(&mut seen, read(key, ReadFrom::Live, context).await?);
        seen.state.reuse_plan_of(cached.state);
        decision = next_step(&seen, context);
        changed_settings::store(&seen, &decision, &context.access).await.map_err(Error::Status)?;
        memory::store(&seen, &decision, &context.access).await.map_err(Error::Status)?;
    }
    Ok((seen, decision))
}

/// Performs at most one write (effect) besides the status. Returns the resync delay.
async fn reconcile_once(key: &ClusterKey, context: &Context) -> Result<Duration, Error> {
    let (seen, mut decision) = read_and_decide(key, context).await?;
    mark(&seen);
    let applied = match decision.effect.take() {
        Some(effect) => apply(effect, &seen, &context.access).await?,
        None => Applied::Nothing,
    };
    spans::emit(&seen, &applied, context);
    events::of_effect(&seen, &applied, context).await;
    let Pace { writes_status, pause, next_within } = pace::of(&seen, &decision, &applied, context);
    if writes_status {
        status::update(&seen, &decision, context).await.map_err(Error::Status)?;
    }
    // After an effect, the change that this reconcile has read may be outdated.
    if applied == Applied::Nothing {
        waiting_change::update(&seen, &decision.status, context).await;
    }
    OptionFuture::from(pause.map(tokio::time::sleep)).await;
    context.cluster_backoff.reset(key);
    context.metrics.seen(key);
    let resync = resync_delay(&seen, &decision, &applied, context);
    Ok(next_within.map_or(resync, |next| next.min(resync)))
}

/// Decides, but postpones a write that may rest on a host's status from a backup.
fn next_step(seen: &Observation, context: &Context) -> NextStep {
    let decision = seen.state.decide();
    let is_restored =
        |name: &&str| context.beats.has_restored_status(&HostKey::new(&seen.key.namespace, name));
    let hosts = seen.heard.keys().map(HostName::as_str).filter(|_| decision.effect.is_some());
    let restored: Vec<&str> = hosts.filter(is_restored).collect();
    if restored.is_empty() {
        return decision;
    }
    let message = format!(
        "waiting for a current status from {}: the API server was restored from a backup, or a \
         clock was set back",
        restored.join(", ")
    );
    NextStep::postponed(Obstacle::new(Cause::StatusFromBackup, message), RESTORED_RESYNC)
}

/// Adds the open change and its stage to the log span.
fn mark(seen: &Observation) {
    let Some(change) = &seen.state.open else { return };
    let pass = Span::current();
    pass.record("change", change.number.0);
    if change.released > 0 {
        pass.record("stage", change.released);
    }
}

/// Returns the resync delay. The operator's own writes trigger a reconcile through the watch.
fn resync_delay(
    seen: &Observation,
    decision: &NextStep,
    applied: &Applied,
    context: &Context,
) -> Duration {
    let (outcome, period) = match (applied, &decision.status) {
        (Applied::Nothing, Status::UpToDate(_) | Status::Deleted | Status::Paused(_)) => {
            (ReconcileResult::Idle, IDLE_RESYNC)
        }
        (Applied::Nothing, Status::Progressing(_) | Status::Waiting(_)) => {
            (ReconcileResult::Waiting, WAITING)
        }
        (Applied::Nothing, Status::Stalled(_)) => (ReconcileResult::Stalled, WAITING * 4),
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
    let requeue = decision.requeue.into_iter().chain(status::recheck(seen, context)).min();
    requeue.map_or_else(|| spread(period), |requeue| requeue.min(period))
}

/// Counts and logs a failed reconcile. From the third in a row, the status reports it.
async fn handle_error(key: &ClusterKey, error: &Error, context: &Context) -> Option<Duration> {
    let panicked = matches!(error, Error::Panicked);
    context.metrics.passed(if panicked { ReconcileResult::Panic } else { ReconcileResult::Error });
    let (count, wait) = context.cluster_backoff.failed(key.clone());
    tracing::warn!(error = %crate::chain(error), count, "reconcile failed");
    if let Some(failure) = error_status(error, count) {
        report_error(key, failure, context).await;
    }
    Some(error.retry_delay(wait))
}

/// Returns the state to report for the `count`th consecutive failure. API errors are often
/// transient.
fn error_status(error: &Error, count: u32) -> Option<Status> {
    let message = crate::chain(error);
    match error {
        Error::Panicked => Some(Status::Stalled(StallReason::InternalError(message))),
        Error::Read(bad @ (ReadError::Unreadable(_) | ReadError::Invalid(_))) => {
            Some(Status::Stalled(StallReason::ObjectUnreadable(bad.to_string())))
        }
        Error::Read(ReadError::Access(_)) | Error::Apply(_) | Error::Status(_) => {
            let is_persistent = count >= REPORT_AFTER_FAILURES;
            is_persistent.then_some(Status::Waiting(WaitReason::ApiError(message)))
        }
    }
}

/// Puts a failure into the status. If that fails too, the next reconcile tries again.
async fn report_error(key: &ClusterKey, failure: Status, context: &Context) {
    let reported = write_failure(key, failure, context).await;
    tracing::debug!(ok = reported.is_ok(), "failure reported");
}

async fn write_failure(
    key: &ClusterKey,
    failure: Status,
    context: &Context,
) -> Result<(), ApiError> {
    match read(key, ReadFrom::Cache, context).await {
        Ok(seen) => status::update(&seen, &failure.into(), context).await,
        Err(_) => status::update_unobserved(key, &failure, context).await,
    }
}

#[cfg(test)]
mod tests;
