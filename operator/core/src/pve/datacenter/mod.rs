//! Lossless parsing, editing and linting of datacenter.cfg, as Proxmox VE reads it
//! (pve.md 6.1, 6.2).
//!
//! - [`Document`]: the unchanged bytes, with the keys that Proxmox VE finds in them.
//! - [`Transfer`]: the typed view of `migration` and `replication`.
//! - [`TransferWish`] and [`DatacenterWrite`]: the desired values of those two keys, and the edit
//!   that applies them.
//! - [`edit`]: edits that return a new document and keep every other line byte-identical.
//! - [`lint`]: reports what Proxmox VE ignores, and what its next write would drop.
//!
//! This module does no I/O, and does not check whether a host has an address in a network. For keys
//! unrelated to clustering, it only knows the names and any simple value formats.

mod document;
pub mod edit;
mod lines;
mod lint;
mod migration;
mod next_id;
mod schema;
mod value;

#[cfg(test)]
mod tests;

pub use document::{Document, Entry};
pub use edit::EditError;
pub use lines::{DatacenterView, DatacenterWrite, Lines, TransferWish, WriteError};
pub use lint::{codes, lint};
pub use migration::{Traffic, Transfer, TransferType};
pub use next_id::NextId;
pub use value::ValueError;
