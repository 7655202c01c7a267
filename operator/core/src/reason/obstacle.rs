//! What stops a change: its cause, its message and its cures.

use super::cause::Cause;
use super::cure::Cure;

/// What keeps a change from being planned or from starting.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Obstacle {
    /// The reason for the conditions.
    pub cause: Cause,
    /// The message for the conditions. It contains the wording of each cure, so a caller with other
    /// means, such as a flag or a button, can replace that.
    pub message: String,
    /// The edits and commands that the message names. Empty if only work on a machine or a network
    /// helps, or if the obstacle ends by itself.
    pub cures: Vec<Cure>,
}

impl Obstacle {
    /// An obstacle without a cure.
    pub fn new(cause: impl Into<Cause>, message: impl Into<String>) -> Self {
        Self { cause: cause.into(), message: message.into(), cures: Vec::new() }
    }

    /// Returns an obstacle without a cure as an error.
    pub(crate) fn stop<T>(cause: impl Into<Cause>, message: impl Into<String>) -> Result<T, Self> {
        Err(Self::new(cause, message))
    }

    /// Adds the cures that the message names.
    pub(crate) fn cured_by(mut self, cures: impl IntoIterator<Item = Cure>) -> Self {
        self.cures.extend(cures);
        self
    }

    /// Adds another obstacle, so that the administrator learns of both at once.
    pub(crate) fn along_with(self, other: Self) -> Self {
        self.and(&other.message).cured_by(other.cures)
    }

    /// Appends a clause to the message.
    pub(crate) fn and(mut self, clause: &str) -> Self {
        self.message.extend(["; ", clause]);
        self
    }
}
