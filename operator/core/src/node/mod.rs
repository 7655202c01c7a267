//! The decisions of one host's agent. Their input is a [`state::HostState`] and the [`ledger`].
//!
//! - Whether to run a stage: [`select`], [`precheck`], [`stage_check`], [`excluded_nodes`].
//! - Whether it has taken effect, and whether a rollback is safe: [`verify`].
//! - The checks of particular stages: [`removal`], [`recovery`], [`datacenter`], [`qdevice`],
//!   [`rejoin`], [`rescue`], [`running_config`].
//! - The result of any failed check: [`failure::CheckFailure`].
//! - Outside of stages: [`repair`], [`boot_check`].

pub mod boot_check;
pub mod conf_file;
pub mod datacenter;
pub mod excluded_nodes;
pub mod failure;
pub mod inventory;
pub mod ledger;
pub mod precheck;
pub mod qdevice;
pub mod recovery;
pub mod rejoin;
pub mod removal;
pub mod repair;
pub mod rescue;
pub mod running_config;
pub mod select;
pub mod stage_check;
pub mod stall;
pub mod state;
pub mod verify;
