//! Every condition reason of the API as one enum, with its help text: the meaning, the outage that
//! the operator prevents by stopping, and the next step.
//!
//! A reason without a help text does not compile. A help text is general. The condition's message
//! names the specific host or link.

mod blockers;
mod causes;
pub(crate) mod code;
mod conditions;
mod guards;
pub(crate) mod obstacle;
mod page;
pub(crate) mod refusal;
mod symptoms;

pub use conditions::{GuardReason, Reason};
pub use page::Page;
pub use symptoms::repeats_a_problem;

#[cfg(test)]
mod tests;
