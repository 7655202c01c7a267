//! What a stage does to this host, by subject.

pub mod authkey;
pub mod cleanup;
pub mod config;
pub(crate) mod database;
pub mod datacenter;
pub mod expected_votes;
pub mod ha;
pub mod leave;
pub mod qdevice;
pub mod refresh;
pub mod separate;
