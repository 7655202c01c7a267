//! The decisions of one host's agent.

pub mod conf_file;
pub mod inventory;
pub mod ledger;
pub mod state;
