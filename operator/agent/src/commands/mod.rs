//! The subcommands of `pvecm-agent`. They connect the adapters to the other layers.

pub mod boot_check;
pub mod cli;
mod copy;
pub mod doctor;
pub(crate) mod enrol;
pub(crate) mod files;
pub(crate) mod host_edits;
pub mod host_files;
mod notify;
mod order;
mod take_over;

/// The administrator has answered no. That is no error, so only this sentence is printed.
#[derive(Debug, thiserror::Error)]
#[error("Nothing was changed.")]
pub struct Declined;
