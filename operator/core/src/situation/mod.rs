//! The input of the planner, the guards and the health checks: a [`Situation`], and the types
//! of its parts.

mod absence;
pub mod catalog;
pub mod desired;
pub mod freshness;
#[doc(hidden)]
pub mod guest_table;
pub mod host_faults;
pub(crate) mod host_health;
#[doc(hidden)]
pub mod host_setup;
mod input;
mod intent;
pub mod join_requirements;
pub(crate) mod merge_losses;
pub mod observed;
pub(crate) mod problem;
pub mod qdevice;
#[doc(hidden)]
pub mod rehearsal;
pub mod removed_nodes;
pub(crate) mod renames;
pub mod separation;
pub(crate) mod symptoms;
mod target;
#[doc(hidden)]
pub mod uses;
pub mod watchdog;

pub use input::{NoSpec, Situation};
