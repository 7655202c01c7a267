//! Runs one stage of a change on this host.
//!
//! - Starting, resuming and finishing it: `executor`. Late and relayed messages: [`peers`].
//! - Choosing the stage: [`select`].
//! - Checks before and after it: [`pvecm_core::node`], [`path_check`].
//! - Single-host stages: [`local`]. What a stage does: [`actions`].
//! - The voting protocol between the agents: [`group`], [`daemon_lock`].

pub mod actions;
pub mod daemon_lock;
pub mod error;
pub(crate) mod executor;
pub mod group;
mod job;
pub mod local;
pub mod path_check;
pub mod peers;
pub mod select;
pub mod task;

#[cfg(test)]
mod tests;
