//! What is wrong with a cluster, and what the administrator should do (ADR 26).
//!
//! [`host::findings`] judges one host's own facts. [`find_problems`] combines the reports of any number
//! of hosts into one list, in which a cause hides its symptoms. Neither needs a spec. [`Onsets`]
//! holds a problem back until it has lasted, and [`notify`] decides what to send.

mod cluster;
pub mod evidence;
pub mod host;
pub mod last_boot;
pub mod notify;
mod onsets;
pub(crate) mod other_traffic;
#[cfg(test)]
mod tests;
pub mod trials;
mod warnings;

pub use crate::reason::code::{Code, Effect, Severity};
pub use crate::situation::host_health::Warning;
pub use crate::situation::host_health::{HostHealth, Outages, PathTest};
pub use crate::situation::problem::{Acceptance, Problem, Subject, without_symptoms};
pub use cluster::{Scope, WaitingRepair, find_problems};
pub use onsets::Onsets;
pub use warnings::rare_warnings;
