//! Models of Proxmox VE's files in /etc/pve, other than corosync.conf.

pub mod chores;
pub mod datacenter;
pub mod guest_access;
pub mod guest_config;
pub mod guest_import;
pub mod guest_needs;
pub mod ha;
pub mod history;
pub mod inventory;
pub mod latin1;
pub mod node_settings;
pub mod outside_copy;
pub mod packages;
pub mod protections;
pub mod references;
pub(crate) mod schema;
pub(crate) mod sections;
pub mod tasks;
