//! What a stage does to this host, by subject.

pub mod authkey;
pub mod authkey_handoff;
pub mod cleanup;
pub mod config;
pub mod create;
mod daemons;
mod database;
pub mod datacenter;
pub mod expected_votes;
pub mod formation;
pub mod ha;
pub mod join;
pub mod leave;
pub mod qdevice;
pub mod refresh;
pub mod rejoin;
pub mod rescue;
pub mod restart;
pub mod restore;
pub mod separate;
