//! Runs one stage of a change on this host.
//!
//! - Choosing the stage: [`select`].
//! - Checks before and after it: [`pvecm_core::node`], [`path_check`].
//! - Single-host stages: [`local`]. What a stage does: [`actions`].
//! - The voting protocol between the agents: [`group`], [`daemon_lock`].

pub mod actions;
pub mod daemon_lock;
pub mod error;
mod finish_stage;
pub mod group;
mod job;
mod late_peers;
pub mod local;
pub mod path_check;
pub(crate) mod relayed_outcome;
pub mod select;
mod start_stage;
pub mod task;

#[cfg(test)]
mod tests;
