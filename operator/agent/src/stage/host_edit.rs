//! Has the privileged unit make a host edit, and tells it whether to keep the result.

use pvecm_core::change::HostAction;

use super::error::{ActionError, StageError, not_started};
use super::task::Task;
use crate::host::host_edit::{self, REQUEST, Request, State, load, write};
use crate::ports::{BootTime, Host};

/// The unit waits this much longer than the agent, so that the agent can name the cause.
const MARGIN_MS: u64 = 10_000;
const POLL_MS: u64 = 250;

/// The state of this stage's edit, or `None` if the unit has not begun it.
pub(crate) fn state(host: &Host, task: &Task<'_>) -> Result<Option<State>, StageError> {
    Ok(host_edit::state_of(host, task.pending.attempt)?)
}

/// Makes the edit, and keeps it if `verify` succeeds. After a crash it continues with the same edit.
pub(crate) async fn edit(
    host: &Host,
    task: &Task<'_>,
    action: &HostAction,
    verify: impl Future<Output = Result<(), StageError>> + Send,
) -> Result<(), ActionError> {
    let attempt = task.pending.attempt;
    let known: Option<Request> = load(host, REQUEST).unwrap_or_default();
    let deadline =
        BootTime { millis: task.renewed_deadline_ms(host) + MARGIN_MS, ..host.clock.now() };
    let fresh = Request { attempt, action: Some(action.clone()), deadline, verdict: None };
    let mut request = known.filter(|request| request.attempt == attempt).unwrap_or(fresh);
    let mut state = submit(host, &request).await.map_err(ActionError::Failed)?;
    if state == State::Open {
        request.verdict = Some(
            verify.await.map_or_else(|why| State::Restored(why.to_string()), |()| State::Committed),
        );
        state = submit(host, &request).await.map_err(ActionError::Failed)?;
    }
    write(host, REQUEST, "").map_err(|error| ActionError::Failed(error.into()))?;
    match state {
        State::Committed => Ok(()),
        State::Refused(why) => Err(not_started(StageError::HostEdit(why))),
        State::Restored(why) => Err(ActionError::RolledBack(StageError::HostEdit(why))),
        State::Failed(why) => Err(ActionError::Failed(StageError::HostEdit(why))),
        State::Open => Err(ActionError::Failed(StageError::HostEditUnit)),
    }
}

async fn submit(host: &Host, request: &Request) -> Result<State, StageError> {
    host_edit::submit(host, request).await?.ok_or(StageError::HostEditUnit)
}

/// Repeats a check until it passes. Returns its last error after this time.
pub(crate) async fn within<F: Future<Output = Result<(), StageError>>>(
    host: &Host,
    millis: u64,
    check: impl Fn() -> F,
) -> Result<(), StageError> {
    let end = host.clock.now().millis + millis;
    loop {
        match check().await {
            Err(_) if host.clock.now().millis < end => host.clock.sleep_ms(POLL_MS).await,
            result => return result,
        }
    }
}
