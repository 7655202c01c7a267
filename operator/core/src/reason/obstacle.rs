//! What stops a change: its cause, its message and its steps.

use super::cause::Cause;
use super::cure::Cure;
use super::step::{Means, Step};

/// What keeps a change from being planned or from starting.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Obstacle {
    /// The reason for the conditions.
    pub cause: Cause,
    /// The message for the conditions, which is the wording of `steps`.
    pub message: String,
    /// The edits and commands among `steps`. Empty if only work on a machine or a network helps, or
    /// if the obstacle ends by itself.
    pub cures: Vec<Cure>,
    /// The message as data, for a caller with other means, such as a flag or a button.
    pub steps: Vec<Step>,
}

impl Obstacle {
    /// An obstacle without a cure.
    pub fn new(cause: Cause, message: impl Into<String>) -> Self {
        Self::of_steps(cause, vec![Step::new(message, Means::Manual)])
    }

    fn of_steps(cause: Cause, steps: Vec<Step>) -> Self {
        let cures = steps.iter().filter_map(Step::cure).collect();
        Self { cause, message: Step::sentence(&steps), cures, steps }
    }

    /// Returns an obstacle without a cure as an error.
    pub(crate) fn stop<T>(cause: Cause, message: impl Into<String>) -> Result<T, Self> {
        Err(Self::new(cause, message))
    }

    /// Takes the message for a template, and puts each means in the place of a `STEP`.
    pub(crate) fn cured_by(self, means: impl IntoIterator<Item = impl Into<Means>>) -> Self {
        Self::of_steps(self.cause, Step::fill_with_verbs(&self.message, means))
    }

    /// Adds another obstacle, so that the administrator learns of both at once.
    pub(crate) fn along_with(mut self, other: Self) -> Self {
        self.steps.push(Step::new("; ", Means::Manual));
        self.steps.extend(other.steps);
        Self::of_steps(self.cause, self.steps)
    }

    /// Appends a clause to the message.
    pub(crate) fn and(self, clause: &str) -> Self {
        let other = Self::new(self.cause, clause);
        self.along_with(other)
    }
}
