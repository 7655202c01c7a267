//! Runs one stage of a change on this host.
//!
//! - Starting, resuming and finishing it: `executor`. Late and relayed messages: [`peers`].
//! - Choosing the stage: [`select`].
//! - Single-host stages: [`local`]. The voting protocol between the agents: [`group`].
//! - What a stage does: [`crate::kinds`].

pub(crate) mod executor;
pub mod group;
mod job;
pub mod local;
pub mod peers;
pub mod select;

#[cfg(test)]
mod tests;
