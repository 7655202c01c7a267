//! Models of Proxmox VE's files in /etc/pve, other than corosync.conf.

pub mod datacenter;
pub mod guest_access;
#[doc(hidden)]
pub mod guest_config;
pub mod guest_import;
#[doc(hidden)]
pub mod guest_needs;
pub mod ha;
#[doc(hidden)]
pub mod history;
pub mod inventory;
pub mod latin1;
pub mod node_settings;
#[doc(hidden)]
pub mod outside_copy;
pub mod protections;
pub mod references;
pub(crate) mod schema;
pub(crate) mod sections;
pub mod tasks;
