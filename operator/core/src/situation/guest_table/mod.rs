//! The table of guests: where each guest is, whether it can start there, and which other nodes
//! could start it. The health checks, `whatif` and the maintenance read it.
//!
//! It compares settings. It does not know whether a storage works, or whether a replica is recent.

mod recovery;
mod table;
pub mod takeover;
#[cfg(test)]
mod tests;
mod wording;

pub use recovery::{Fate, Halt, Recovery};
pub use table::{Guest, GuestTable, Hindrance};
pub use wording::{guest_ids, named_guests};
