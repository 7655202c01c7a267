//! A guest is more than its file. It keeps its identity on whichever node, its ID may go to another
//! guest, and its process outlives its configuration.
//!
//! A [`Timeline`] tells the guests apart that have had one ID. [`decide`] and [`permit`] are the rule
//! for every change of their files. [`LostGuest`] and [`Misfit`] say what a restore means for them.

pub(crate) mod advice;
mod events;
mod identity;
mod import;
mod lost;
mod misfit;
mod rule;
#[cfg(test)]
mod tests;
mod timeline;

pub use events::{Event, EventKind, Offer, events};
pub use identity::Sight;
pub use import::{Arrival, ImportRefusal};
pub use lost::LostGuest;
pub use misfit::{Misfit, misfits};
pub use rule::{Goal, Operation, Reason, Refusal, Whereabouts, decide, permit};
pub use timeline::{GuestFile, Step, Timeline};
