//! The errors of simulated programs.

use std::io;

use pvecm_agent::ports::HostError;

/// An error with the message of a simulated program.
pub fn failure(message: impl Into<String>) -> HostError {
    io::Error::other(message.into()).into()
}
