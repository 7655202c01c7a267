//! What each kind of change does to this host: its checks, its actions and its rollback.

pub mod address;
pub mod authkey;
pub mod datacenter;
pub mod detach;
pub mod form;
pub mod ha;
pub mod ha_rules;
pub mod join;
pub mod pmxcfs;
pub mod qdevice;
pub mod recover;
pub mod refresh;
pub(crate) mod rehearsal;
pub mod rejoin;
pub mod reload;
pub mod remove;
pub mod rename;
pub mod rescue;
pub mod restart;
pub mod restore_config;
pub mod restore_guests;
pub mod reunite;
pub mod trust;
