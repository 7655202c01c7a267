//! The decisions of one host's agent.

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
pub mod removal;
pub mod repair;
pub mod select;
pub mod stage_check;
pub mod state;
pub mod verify;
