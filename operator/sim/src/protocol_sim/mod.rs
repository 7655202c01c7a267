//! Simulates only the protocol by which hosts agree on a stage. It runs the state machines of all
//! hosts without agents, API server or plans, and is faster and injects more faults than
//! [`crate::model`].
//!
//! It models the process group, quorum, pmxcfs, disks and crashes. The invariants see only a state
//! machine's effects and ledger, never its internal state.

mod checks;
mod effects;
mod faults;
mod group;
mod storage;
mod world;

pub use world::{Report, simulate};
