//! A guest is more than its file. It keeps its identity on whichever node, its ID may go to another
//! guest, and its process outlives its configuration.
//!
//! A [`Timeline`] tells the guests apart that have had one ID. [`decide`] is the rule for every
//! restore of their files. [`LostGuest`] and [`Misfit`] say what a restore means for them.

mod identity;
mod lost;
mod misfit;
mod rule;
mod timeline;

pub use identity::Sight;
pub use lost::LostGuest;
pub use misfit::{Misfit, misfits};
pub use rule::{Goal, Reason, Refusal, Whereabouts, decide};
pub use timeline::{GuestFile, Step, Timeline};
