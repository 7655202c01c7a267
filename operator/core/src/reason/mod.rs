//! Every condition reason of the API as one enum, with its help text: the meaning, the outage that
//! the operator prevents by stopping, and the next step.
//!
//! An [`Obstacle`] is what stops a change: a [`Cause`], a message and its [`Step`]s.
//!
//! A reason without a help text does not compile. A help text is general. The condition's message
//! names the specific host or link.

pub(crate) mod blocker;
mod cause;
pub(crate) mod code;
#[doc(hidden)]
pub mod compat;
mod conditions;
mod cure;
mod groups;
mod help;
mod obstacle;
mod page;
mod program;
pub(crate) mod refusal;
mod remark;
mod step;
mod timeline;
mod veto;

pub use cause::Cause;
pub use conditions::{GuardReason, Reason};
pub use cure::{Cure, Field};
pub use groups::{is_hold, is_progress, repeats_a_problem};
pub use obstacle::Obstacle;
pub use page::Page;
pub use program::Program;
pub use remark::{Remark, RemarkKind};
pub use step::{Means, Precondition, STEP, Step};
#[doc(hidden)]
pub use timeline::TimelineEntry;
pub use veto::Veto;

#[cfg(test)]
mod tests;
