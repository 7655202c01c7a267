//! Decides what an agent repairs on its host without a change, even if the operator is gone.
//!
//! [`Repair::policy`] is the table of all repairs. [`verdict`] decides whether one is due. The
//! agent keeps the timers and does the work.

mod due;
mod pause;
mod rearm;
mod table;
#[cfg(test)]
mod tests;

pub use due::{ChangeState, Lookup, Note, Situation, Verdict, verdict};
pub use pause::{Pause, Work};
pub use rearm::REARM_AFTER;
pub use table::{Policy, Repair, Retry};
