//! A condition while it is being built.

use pvecm_core::reason::Reason;

/// A condition without its transition time and generation.
pub struct Draft {
    pub kind: &'static str,
    pub status: &'static str,
    pub reason: &'static str,
    pub message: String,
}

impl Draft {
    pub fn new(
        kind: &'static str,
        status: &'static str,
        reason: Reason,
        message: impl Into<String>,
    ) -> Self {
        Self { kind, status, reason: reason.as_str(), message: message.into() }
    }
}
