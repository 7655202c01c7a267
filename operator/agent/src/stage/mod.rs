//! One stage on one host: which one ([`select`]), what must hold ([`probe`], [`path_check`], [`excluded_nodes`]), what is done
//! ([`action`], [`datacenter`], [`leave`], [`separate`], [`node_cleanup`], [`recover`], [`refresh`], [`write`], [`authkey`], [`qdevice`]), and the run of the group's protocol ([`run`], [`daemon_lock`]).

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
pub mod write;

#[cfg(test)]
mod tests;

/// How a job of this host ended badly.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ActionError {
    /// Nothing was changed.
    #[error("{0}")]
    NotStarted(String),
    /// Something was changed and put back.
    #[error("{0}")]
    RolledBack(String),
    /// Something was changed and could not be put back.
    #[error("{0}")]
    Failed(String),
}
