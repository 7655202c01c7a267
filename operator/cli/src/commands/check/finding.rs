//! The result of one check.

use serde::Serialize;

use crate::exit::failure::describe;
use crate::output::Tone;

/// How a check ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum Status {
    Ok,
    Warning,
    Failed,
    /// The check could not run, for example without the permission.
    Unknown,
}

impl Status {
    /// Its colour and its word.
    pub const fn shown(self) -> (Tone, &'static str) {
        match self {
            Self::Ok => (Tone::Good, "ok"),
            Self::Warning => (Tone::Warning, "warning"),
            Self::Failed => (Tone::Bad, "FAILED"),
            Self::Unknown => (Tone::Warning, "unknown"),
        }
    }
}

/// What a check found.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Finding {
    pub status: Status,
    pub message: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fix: Option<String>,
}

impl Finding {
    pub fn ok(message: impl Into<String>) -> Self {
        Self { status: Status::Ok, message: message.into(), fix: None }
    }

    pub fn warning(message: impl Into<String>, fix: impl Into<String>) -> Self {
        Self { status: Status::Warning, message: message.into(), fix: Some(fix.into()) }
    }

    pub fn failed(message: impl Into<String>, fix: impl Into<String>) -> Self {
        Self { status: Status::Failed, message: message.into(), fix: Some(fix.into()) }
    }

    pub fn unknown(reason: &anyhow::Error) -> Self {
        Self { status: Status::Unknown, message: describe(reason), fix: None }
    }
}
