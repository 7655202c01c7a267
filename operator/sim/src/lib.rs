//! The real operator and real agents on simulated hosts, network, pmxcfs and API server: one thread,
//! one clock that only moves while everybody waits, and one seed that decides the rest.
//!
//! Owns what is around the production code, and the rules that it is held against. Never a copy of
//! that code: operator and agents are the crates themselves. Where to read next: [`run`] (how a seed goes), [`world`]
//! (what is simulated), [`ports`] and [`api`] (where production code plugs in), [`checks`] (the rules),
//! [`spec_edits`] (what users want), [`faults`], [`absence`] (machines that are off),
//! [`separation`] (who goes on alone) and [`boot_check`] (before they start again).
//! [`features`] adds HA, a QDevice, guests and mistyped specs to some of the seeds.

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
