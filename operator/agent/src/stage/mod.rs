//! Runs one stage of a change on this host.
//!
//! - Choosing the stage: [`select`].
//! - Checks before and after it: [`probe`], [`path_check`], [`excluded_nodes`].
//! - Actions: [`action`], [`datacenter`], [`leave`], [`separate`], [`node_cleanup`], [`recover`],
//!   [`refresh`], [`write`], [`authkey`], [`qdevice`].
//! - The voting protocol between the agents: [`run`], [`daemon_lock`].

pub mod action;
pub mod authkey;
pub mod daemon_lock;
mod database;
pub mod datacenter;
pub mod excluded_nodes;
pub mod ha;
pub mod leave;
pub mod node_cleanup;
pub mod path_check;
pub mod probe;
pub mod qdevice;
pub mod recover;
pub mod refresh;
pub mod run;
pub mod select;
pub mod separate;
pub mod verify;
pub mod write;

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
