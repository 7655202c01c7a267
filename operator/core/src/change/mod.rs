//! A plan: numbered, immutable, and split into stages that are each safe for the whole cluster.
//!
//! The planner makes a [`Plan`]`<`[`Proposed`]`>`, the safety checks (guards) turn it into a
//! [`Plan`]`<`[`Proven`]`>`, and only that one can be sent to the hosts. Agents carry out its
//! [`Stage`]s. A stage's group is the set of members whose agents agree on it over a corosync
//! process group (CPG).

mod action;
mod classify;
pub mod counters;
pub(crate) mod dropped_keys;
mod host_action;
mod identity;
mod kind;
mod plan;
mod probe;
mod repair_action;
mod stage;
mod tombstone;

pub use action::Action;
pub use classify::StageKind;
pub use host_action::{HostAction, HostEdit};
pub use identity::PlanIdentity;
pub use kind::Kind;
pub use plan::{MOST_RESTARTS, Parent, Plan, Proposed, Proven};
pub use probe::Probe;
pub use repair_action::{MovedName, RepairAction};
pub use stage::{ConfText, Course, Risk, Stage, StageResult};
pub use tombstone::{Departure, Tombstone};

/// The level of the plans and of the messages between agents. It rises when either changes. A change
/// starts only if each of its hosts reports this level.
pub const PROTOCOL_LEVEL: u32 = 1;
