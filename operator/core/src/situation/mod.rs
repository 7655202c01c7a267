//! The input of the planner, the guards and the health checks: the spec and the hosts' reports.

mod absence;
pub mod catalog;
pub mod desired;
pub mod freshness;
pub mod host_faults;
pub(crate) mod host_health;
#[doc(hidden)]
pub mod host_setup;
pub mod join_requirements;
pub mod observed;
pub(crate) mod problem;
pub mod qdevice;
pub mod removed_nodes;
pub mod separation;
pub(crate) mod symptoms;
pub mod watchdog;
