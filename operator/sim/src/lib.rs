//! A deterministic simulation: the production operator and agents run on simulated hosts, network,
//! pmxcfs and API server. It uses one thread, a virtual clock that advances only when all tasks
//! wait, and one seed for all random choices.
//!
//! This crate contains the environment and the invariants. It never copies production code.
//!
//! - [`run`]: the phases of one seed, from the initial state in [`setup`].
//! - [`model`]: the simulated hosts, network and API server.
//! - [`harness`]: the production code on that model.
//! - [`workload`]: the random inputs.
//! - [`invariants`]: the properties that every run must keep.
//! - [`protocol_sim`]: a faster simulation of the stage protocol alone.
//! - [`fixtures`]: simulated clusters for other tests.

pub mod fixtures;
pub mod harness;
pub mod invariants;
pub mod model;
pub mod protocol_sim;
pub mod rng;
pub mod run;
pub mod setup;
pub mod trace;
pub mod workload;
