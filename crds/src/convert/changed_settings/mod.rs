//! Remembers the settings that the operator changes, and finds those that have left the spec (ADR 34).

mod leftover;
mod memory;
mod recollection;
mod revert;
mod revertible;

pub use memory::ChangedSettings;
pub(super) use recollection::Recollection;
