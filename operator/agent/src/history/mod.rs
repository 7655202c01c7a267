//! The history of /etc/pve on this host's own disk (ADR 29).
//!
//! [`recorder`] compares the database of pmxcfs with the [`store`], and finds the lost writes.
//! [`restore`] puts versions back. `pvecm_core::pve::history` makes the decisions.

mod error;
mod losses;
pub(crate) mod recorder;
pub(crate) mod restore;
pub(crate) mod settings;
pub(crate) mod store;
pub(crate) mod surroundings;
#[cfg(test)]
pub(crate) mod tests;
mod transaction;

pub use error::HistoryError;
pub(crate) use losses::Loss;
