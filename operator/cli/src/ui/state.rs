//! The states that the pages show.

use crate::commands::status::health::Level;

/// The colour and the icon of a state, the most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tone {
    Bad,
    Warning,
    Unknown,
    Busy,
    Good,
    Plain,
}

impl From<Level> for Tone {
    fn from(level: Level) -> Self {
        match level {
            Level::Healthy => Self::Good,
            Level::Changing | Level::Planned => Self::Busy,
            Level::Warning => Self::Warning,
            Level::Critical => Self::Bad,
            Level::Unknown => Self::Unknown,
        }
    }
}

/// A state in a word or two.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct State {
    pub tone: Tone,
    pub label: &'static str,
}

impl State {
    /// A state with this icon and label.
    pub const fn new(tone: Tone, label: &'static str) -> Self {
        Self { tone, label }
    }
}
