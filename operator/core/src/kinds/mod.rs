//! One folder for each kind of change: its definition in `mod.rs`, its planner, its `guard`, and the
//! checks of a `host`. A guard never imports a planner. `common` has what all kinds share.

pub mod address;
pub mod authkey;
pub mod checks;
pub(crate) mod common;
pub mod datacenter;
pub(crate) mod definition;
pub mod detach;
pub(crate) mod form;
pub(crate) mod ha;
pub mod join;
pub(crate) mod list;
pub(crate) mod need;
pub(crate) mod pmxcfs;
pub mod qdevice;
pub mod recover;
pub mod refresh;
pub mod rejoin;
pub(crate) mod reload;
pub mod remove;
pub mod rename;
pub mod rescue;
pub mod restart;
pub(crate) mod restore_config;
pub(crate) mod restore_guests;
pub mod reunite;
pub mod stage_check;
pub mod trust;
pub(crate) mod waivers;
