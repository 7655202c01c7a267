//! The decisions of one host's agent. Their input is a [`state::HostState`] and the [`ledger`].
//!
//! - Whether to run a stage: [`select`], [`precheck`], [`excluded_nodes`].
//! - Whether it has taken effect, and whether a rollback is safe: [`verify`].
//! - The checks of particular stages are in `kinds`.
//! - The result of any failed check: [`failure::CheckFailure`].
//! - Outside of stages: [`repair`], [`boot_check`].

pub mod boot_check;
pub mod conf_file;
pub mod excluded_nodes;
pub mod failure;
pub mod inventory;
pub mod ledger;
pub mod precheck;
pub mod repair;
pub mod root_keys;
pub mod running_config;
pub mod select;
pub mod state;
pub mod succession;
pub mod verify;
pub(crate) mod violation;
