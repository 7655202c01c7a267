//! The history of /etc/pve on this host's own disk (ADR 29).
//!
//! [`recorder`] compares the database of pmxcfs with the [`store`], and finds the lost writes.
//! [`restore`] puts versions back, after a [`survey`] of the guests on all nodes.
//! `pvecm_core::pve::history` makes the decisions.

pub(crate) mod coverage;
mod deletions;
pub(crate) mod erasure;
mod error;
pub(crate) mod file_edits;
pub(crate) mod guests;
pub(crate) mod hot_plug;
mod losses;
mod pruning;
mod recent;
#[cfg(test)]
mod recent_tests;
pub(crate) mod recorder;
pub(crate) mod restoration;
pub(crate) mod restore;
mod schema;
pub(crate) mod settings;
pub(crate) mod store;
pub(crate) mod surroundings;
pub(crate) mod survey;
#[cfg(test)]
pub(crate) mod tests;
mod transaction;

pub(crate) use coverage::local_time;
pub use error::HistoryError;
pub(crate) use losses::Loss;
