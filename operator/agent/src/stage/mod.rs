//! One stage on one host: which one ([`select`]), what must hold ([`probe`], [`path_check`], [`excluded_nodes`]), what is done
//! ([`action`], [`datacenter`], [`leave`], [`separate`], [`node_cleanup`], [`recover`], [`refresh`], [`write`], [`authkey`], [`qdevice`]), and the run of the group's protocol ([`run`], [`daemon_lock`]).

pub mod action;
pub mod excluded_nodes;
mod database;
pub mod datacenter;
pub mod qdevice;
pub mod ha;
pub mod authkey;
pub mod leave;
pub mod node_cleanup;
pub mod probe;
pub mod path_check;
pub mod recover;
pub mod refresh;
pub mod run;
pub mod select;
pub mod separate;
pub mod daemon_lock;
pub mod write;

#[cfg(test)]
mod tests;

/// How a job of this host ended badly.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Undone {
    /// Nothing was changed.
    #[error("{0}")]
    NotBegun(String),
    /// Something was changed and put back.
    #[error("{0}")]
    PutBack(String),
    /// Something was changed and could not be put back.
    #[error("{0}")]
    Stuck(String),
}
