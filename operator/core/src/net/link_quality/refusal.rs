//! Marks the refusal of a stage as caused by a measurement, so that the operator does not retry it.
//!
//! The marker is part of the message, because agents of every version pass a refusal on as text.

/// The words that follow the path or address in such a refusal.
pub const UNFIT: &str = "is unfit for corosync";

/// Whether the message of a change's outcome reports an unfit path or address.
pub(crate) fn reports_unfit_path(message: &str) -> bool {
    message.contains(UNFIT)
}
