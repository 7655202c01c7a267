//! The exit codes.

pub mod failure;

use std::process::ExitCode;

use crate::exit::failure::describe;
use crate::input::Invalid;
use crate::output::note;

/// The result of a command that ran to its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// Success: exit code 0.
    Fine,
    /// Findings, differences or a refusal: exit code 1.
    Findings,
    /// The result of `status --check`, which has its own exit codes.
    Monitored(MonitoringState),
}

/// The states of the monitoring plugin convention, with their exit codes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MonitoringState {
    /// The cluster works.
    Ok = 0,
    /// The cluster needs attention.
    Warning = 1,
    /// The cluster has failed.
    Critical = 2,
    /// The state could not be read.
    Unknown = 3,
}

impl MonitoringState {
    /// The word that monitoring systems expect in the output.
    pub(crate) const fn label(self) -> &'static str {
        match self {
            Self::Ok => "OK",
            Self::Warning => "WARNING",
            Self::Critical => "CRITICAL",
            Self::Unknown => "UNKNOWN",
        }
    }
}

impl Verdict {
    /// `Fine` if the condition is true, otherwise `Findings`.
    pub(crate) const fn when(fine: bool) -> Self {
        if fine { Self::Fine } else { Self::Findings }
    }

    /// Prints the reason for a refusal on standard error.
    pub(crate) fn refused(why: &str) -> Self {
        note(why);
        Self::Findings
    }
}

/// Ends a command with exit code 1, although nothing has failed. Only its message is printed.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Refusal(pub String);

/// Returns a [`Refusal`] with a formatted message.
macro_rules! refuse {
    ($($message:tt)*) => {
        return Err($crate::exit::Refusal(format!($($message)*)).into())
    };
}
pub(crate) use refuse;

/// Prints a [`Refusal`], and turns it into its verdict.
pub fn settle(result: anyhow::Result<Verdict>) -> anyhow::Result<Verdict> {
    result.or_else(|error| Ok(Verdict::refused(&error.downcast::<Refusal>()?.0)))
}

/// The exit code of a command. An error is printed on standard error, and gives exit code 2.
pub fn code(result: anyhow::Result<Verdict>) -> ExitCode {
    match settle(result) {
        Ok(Verdict::Fine) => ExitCode::SUCCESS,
        Ok(Verdict::Findings) => ExitCode::from(1),
        Ok(Verdict::Monitored(state)) => ExitCode::from(state as u8),
        Err(ref error) if let Some(invalid) = error.downcast_ref::<Invalid>() => invalid.report(),
        Err(error) => {
            note(format!("error: {}", describe(&error)));
            ExitCode::from(2)
        }
    }
}
