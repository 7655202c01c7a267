//! Proxmox VE's high availability (HA) stack.

use std::io;

use futures::future::BoxFuture;
use pvecm_core::ids::NodeName;
use pvecm_core::pve::ha::HaFiles;

use super::error::HostError;

/// Proxmox VE's HA stack. The agent sends it commands and reads the effect from its files.
pub trait HighAvailability: Send + Sync {
    /// Reads its files. An unreadable file is never reported as missing.
    fn files(&self) -> HaFiles;
    /// Requests that all watchdogs in the cluster are released.
    fn disarm(&self) -> BoxFuture<'_, Result<(), HostError>>;
    /// Requests that HA is re-armed.
    fn arm(&self) -> BoxFuture<'_, Result<(), HostError>>;
    /// Requests that a node enters or leaves the maintenance mode, in which HA moves its guests away.
    fn set_maintenance(&self, node: &str, is_on: bool) -> Result<(), HostError>;
    /// Stops this host's LRM and then its CRM, if they are installed. Each releases its lock.
    fn stop_daemons(&self) -> BoxFuture<'_, Result<(), HostError>>;
    /// Starts this host's CRM and LRM, if they are enabled.
    fn start_daemons(&self) -> BoxFuture<'_, Result<(), HostError>>;
    /// Writes a placeholder `lrm_status` for a removed node.
    fn keep_lrm_status(&self, node: &NodeName) -> io::Result<()>;
    /// Deletes that placeholder, and the node's directory if it is then empty. Any other file
    /// stays.
    fn drop_lrm_status(&self, node: &NodeName) -> io::Result<()>;
}
