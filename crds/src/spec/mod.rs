//! What our own programs do with the spec of a `PveCluster`. This is not part of the public promise.
//!
//! `fields` classifies each field once. The other modules read that table, so that none of them has
//! its own list of fields.

pub(crate) mod describe;
pub(crate) mod earlier;
mod edits;
pub(crate) mod fields;
pub mod file;
mod overlay;
pub mod protections;
#[cfg(test)]
mod tests;
pub(crate) mod values;

pub use describe::{Description, name_address, transfer};
pub use earlier::{NoWayBack, Version, take_back, way_back};
pub use overlay::{Coverage, overlay, without_requests};
