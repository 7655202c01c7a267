//! What guests need from the node on which they start. An agent reads that from /etc/pve, and the
//! table of guests compares it with the nodes.

mod config;
mod placement;
mod report;
mod rules;

pub use placement::{NamedNodes, Placement, PlacementFiles};
pub use report::{GuestReport, Need, NeedKind, NodeGuests};
