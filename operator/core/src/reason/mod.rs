//! Every condition reason of the API as one enum, with its help text: the meaning, the outage that
//! the operator prevents by stopping, and the next step.
//!
//! An [`Obstacle`] is what stops a change: a [`Cause`], a message and its [`Step`]s.
//!
//! A reason without a help text does not compile. A help text is general. The condition's message
//! names the specific host or link.

mod cause;
pub(crate) mod code;
mod conditions;
mod cure;
mod groups;
mod obstacle;
mod page;
pub mod program;
pub(crate) mod refusal;
mod related;
mod remark;
mod step;
mod timeline;

pub use cause::{Cause, Class, GuardCause};
pub use conditions::Reason;
pub use cure::{Cure, Field};
pub use groups::{is_hold, is_progress, repeats_a_problem};
pub use obstacle::Obstacle;
pub use page::Page;
pub use program::Program;
pub use remark::{Remark, RemarkKind};
pub use step::{Means, Precondition, STEP, Step};
pub use timeline::TimelineEntry;

#[cfg(test)]
mod tests;
