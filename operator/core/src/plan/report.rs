//! The planner's report: a message for the administrator, and the reason if there is no plan.

use crate::reason::Cause;
use crate::reason::Obstacle;

/// The outcome of planning. The planner always returns one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Report {
    /// A message for the administrator that names the affected hosts.
    pub sentence: String,
    /// The outcome as an enum.
    pub state: State,
    /// Short phrases that list prerequisites, later changes and warnings.
    pub waiting_for: Vec<String>,
}

/// The kind of outcome.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    /// The cluster matches the spec.
    Settled,
    /// There is a plan.
    Proposing,
    /// There would be a plan, but the rollout is paused.
    Waiting,
    /// There would be a plan that reverts drift, but `rollout.drift` is `Report`.
    Reported,
    /// There is no plan, for this reason.
    Blocked(Cause),
}

impl From<&Obstacle> for Report {
    fn from(Obstacle { cause, message, .. }: &Obstacle) -> Self {
        let state = State::Blocked(*cause);
        Self { sentence: message.clone(), state, waiting_for: Vec::new() }
    }
}
