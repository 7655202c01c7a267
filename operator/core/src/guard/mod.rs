//! Guards: safety checks that verify every stage of a plan without trusting the planner.
//!
//! [`prove`] is the only way to turn a `Plan<Proposed>` into a `Plan<Proven>`.
//! The guards use only the plan and the `Situation`. Each guard's comment names the
//! outage that it prevents, and a `Refusal` reports which one failed. Guards never repair a plan.
//! They refuse it as a whole.
//!
//! Each kind of change has its guards in `kinds`, and the others are in `kinds::common::guard`.

mod prove;
#[cfg(test)]
pub(crate) mod tests;

pub use crate::reason::refusal::Refusal;
pub use prove::prove;
