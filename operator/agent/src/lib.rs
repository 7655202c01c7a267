//! The agent of one Proxmox VE host. It observes the host and publishes its status. Together with
//! the other hosts' agents, it runs each stage of a change once the operator releases it. It leaves
//! the host unchanged when the API server is unreachable.
//!
//! Start with [`agent`] (the loop), [`stage`] (one stage), [`ports`] (traits for host access),
//! [`ledger`] (persistent state) and [`boot_check`] (runs before corosync at boot).
//! `pvecm_core::protocol` makes the decisions about a stage.

pub mod adapters;
pub mod agent;
pub mod api;
pub mod boot_check;
mod certificate;
pub mod claim;
pub mod cli;
mod conf_file;
pub mod doctor;
mod drift_debounce;
pub mod encryption;
mod enrol;
#[cfg(test)]
mod fake;
pub mod inventory;
pub mod ledger;
pub mod observe;
mod offline_nodes;
mod paths;
pub mod ports;
pub mod rearm_ha;
pub mod stage;
mod systemd;
mod watchdog;

/// The directory of the agent's persistent state.
pub const STATE_FOLDER: &str = "/var/lib/pvecm-agent";
