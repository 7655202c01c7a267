//! A deterministic simulation: the production operator and agents run on simulated hosts, network,
//! pmxcfs and API server. It uses one thread, a virtual clock that advances only when all tasks
//! wait, and one seed for all random choices.
//!
//! This crate contains the environment and the invariants. It never copies production code.
//!
//! - [`run`]: the phases of one seed.
//! - [`world`]: the simulated hosts and network.
//! - [`ports`] and [`api`]: the interfaces that the production code uses.
//! - [`checks`]: the invariants.
//! - [`spec_edits`] and [`faults`]: the random inputs.
//! - [`absence`]: hosts that are powered off.
//! - [`separation`]: hosts that become standalone.
//! - [`boot_check`]: the check before corosync starts.
//! - [`features`]: HA, a QDevice, guests and mistyped specs, in some of the seeds.

pub mod absence;
pub mod administrator;
pub mod agent;
pub mod api;
pub mod boot_check;
pub mod checks;
pub mod convergence;
pub mod faults;
pub mod features;
pub mod guests;
pub mod isolated_rollback;
pub mod manual_edits;
pub mod operator;
pub mod ports;
pub mod protocol_sim;
pub mod reload;
pub mod removed_nodes;
pub mod rng;
pub mod run;
pub mod separation;
pub mod setup;
pub mod spec_edits;
pub mod spec_options;
pub mod stages;
pub mod status_check;
pub mod steady_cluster;
pub mod trace;
pub mod votes;
pub mod world;
