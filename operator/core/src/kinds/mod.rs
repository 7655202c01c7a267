//! One folder for each kind of change: its definition in `mod.rs`, its planner, its `guard`, and the
//! checks of a `host`. A guard never imports a planner. `common` has what all kinds share.

pub(crate) mod address;
pub(crate) mod authkey;
pub(crate) mod checks;
pub(crate) mod common;
pub(crate) mod datacenter;
pub(crate) mod definition;
pub(crate) mod detach;
pub(crate) mod form;
pub(crate) mod ha;
pub(crate) mod join;
pub(crate) mod list;
pub(crate) mod need;
pub(crate) mod pmxcfs;
pub(crate) mod qdevice;
pub(crate) mod recover;
pub(crate) mod refresh;
pub(crate) mod rejoin;
pub(crate) mod reload;
pub(crate) mod remove;
pub(crate) mod rename;
pub(crate) mod rescue;
pub(crate) mod restart;
pub(crate) mod restore_config;
pub(crate) mod restore_guests;
pub(crate) mod reunite;
pub mod stage_check;
pub(crate) mod trust;
mod waivers;
