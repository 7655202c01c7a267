//! A guest is more than its file. It keeps its identity on whichever node, its ID may go to another
//! guest, and its process outlives its configuration.
//!
//! A [`Timeline`] tells the guests apart that have had one ID. [`decide`] and [`permit`] are the rule
//! for every change of their files. `adjust` then gives the settings that a restore takes back.
//! [`LostGuest`] and [`Misfit`] say what a lost write and a whole earlier file mean for them.

mod adjustment;
pub(crate) mod advice;
mod draft;
mod events;
mod identity;
mod import;
pub(crate) mod keys;
mod left;
mod lost;
mod misfit;
mod rule;
mod settings;
mod slot;
mod task;
#[cfg(test)]
mod tests;
mod timeline;

pub use adjustment::{Adjustment, Change, adjust};
pub use events::{Event, GuestChangeKind, Offer, events};
pub use identity::Sight;
pub(crate) use identity::is_same_guest;
pub use import::{Arrival, ImportRefusal};
pub use left::Left;
pub use lost::LostGuest;
pub use misfit::{Misfit, misfits};
pub use rule::{Goal, Operation, Reason, Refusal, Whereabouts, decide, permit};
pub(super) use settings::changed_names;
pub use task::Task;
pub use timeline::{GuestFile, Step, Timeline};
