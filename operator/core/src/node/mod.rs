//! The decisions of one host's agent. Their input is a [`state::HostState`] and the [`ledger`].
//!
//! - Whether to run a stage: [`select`], [`precheck`], [`stage_check`], [`excluded_nodes`].
//! - Whether it has taken effect, and whether a rollback is safe: [`verify`].
//! - The checks of particular stages are in `kinds`, and keep their paths here.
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
#[doc(hidden)]
pub mod succession;
pub mod verify;
pub(crate) mod violation;

#[doc(hidden)]
pub use crate::kinds::address::host as address;
pub use crate::kinds::datacenter::host as datacenter;
pub use crate::kinds::detach::host as detach;
pub use crate::kinds::qdevice::host as qdevice;
pub use crate::kinds::recover::host as recovery;
pub use crate::kinds::rejoin::host as rejoin;
pub use crate::kinds::remove::host as removal;
#[doc(hidden)]
pub use crate::kinds::rename::host as rename;
pub use crate::kinds::rescue::host as rescue;
pub use crate::kinds::rescue::stall;
pub use crate::kinds::reunite::host as reunion;
pub use crate::kinds::stage_check;
pub use crate::kinds::trust::host as trust;
