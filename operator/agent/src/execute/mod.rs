//! Runs one stage of a change on this host.
//!
//! - Choosing the stage: [`select`].
//! - Checks before and after it: [`probe`], [`path_check`], [`excluded_nodes`].
//! - Single-host stages: [`local`]. What a stage does: [`actions`].
//! - The voting protocol between the agents: [`group`], [`daemon_lock`].

pub mod actions;
pub mod daemon_lock;
pub mod excluded_nodes;
mod finish_stage;
pub mod group;
mod late_peers;
pub mod local;
pub mod path_check;
pub mod probe;
pub(crate) mod relayed_outcome;
pub mod select;
mod start_stage;
pub mod verify;

#[cfg(test)]
mod tests;

/// The failure of an action, classified by the state in which it leaves the host.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ActionError {
    /// Nothing was changed.
    #[error("{0}")]
    NotStarted(String),
    /// Something was changed and then rolled back.
    #[error("{0}")]
    RolledBack(String),
    /// Something was changed and could not be rolled back.
    #[error("{0}")]
    Failed(String),
}
