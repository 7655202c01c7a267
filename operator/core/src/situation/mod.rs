//! The input of the planner, the guards and the health checks: a [`Situation`], and the types
//! of its parts.

mod absence;
pub mod catalog;
pub mod desired;
pub mod freshness;
pub mod guest_table;
mod host_catalog;
pub mod host_faults;
pub(crate) mod host_health;
pub mod host_setup;
mod input;
mod intent;
pub mod join_requirements;
pub(crate) mod merge_losses;
pub mod observed;
pub(crate) mod problem;
pub mod qdevice;
pub mod rehearsal;
pub mod removed_nodes;
mod rename;
pub(crate) mod renames;
pub mod separation;
pub(crate) mod symptoms;
mod target;
pub mod uses;
pub mod watchdog;

pub use input::{NoSpec, Situation};
