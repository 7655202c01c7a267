//! Remembers the settings that the operator changes, and finds those that have left the spec (ADR 34).

mod leftover;
mod memory;
mod revert;

pub use memory::ChangedSettings;
