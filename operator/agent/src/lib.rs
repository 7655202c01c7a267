//! The agent of one Proxmox VE host: observes it, publishes what it sees, carries out released stages together with the
//! agents of the other hosts, and leaves the host as it is when nobody answers.
//!
//! Where to read next: [`agent`] (the loop), [`stage`] (one stage), [`ports`] (what it needs of its host), [`ledger`]
//! (what it remembers), [`boot_check`] (what comes before corosync at boot). The decisions about a stage are made in
//! `pvecm_core::protocol`.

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

/// Where the agent keeps what must survive it.
pub const STATE_FOLDER: &str = "/var/lib/pvecm-agent";
