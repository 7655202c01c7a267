//! The help text for one reason.

use serde::Serialize;

/// The help text for one reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Page {
    /// The reason as it appears in the condition.
    pub reason: &'static str,
    /// What the reason means.
    pub means: &'static str,
    /// The outage that could follow if the operator continued. Empty if the operator does not stop.
    pub prevents: &'static str,
    /// What the administrator should do.
    pub act: &'static str,
}
