//! systemd.

use futures::future::BoxFuture;
use pvecm_core::node::boot_check::Idle;

use super::error::HostError;

/// A systemd unit that the agent may touch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Unit {
    /// `corosync.service`
    Corosync,
    /// `pve-cluster.service`
    PveCluster,
    /// `corosync-qdevice.service`
    Qdevice,
    /// `corosync-qnetd.service`
    Qnetd,
    /// `pvecm-agent-gate.service`, which runs the boot check once per start.
    Gate,
    /// `pvecm-agent-host-edit.service`, which takes one step of a host edit per start.
    HostEdit,
    /// `pvecm-agent-copy.service`, which brings the outside copy up to date once per start.
    Copy,
}

/// The service manager. Each call waits for its result.
pub trait Services: Send + Sync {
    /// Starts a unit; fine when it runs.
    fn start(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>>;
    /// Stops a unit; fine when it does not run.
    fn stop(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>>;
    /// Restarts a unit whose daemon may not respond. The restart finishes without the agent.
    fn force_restart(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>>;
    /// Enables a unit at boot.
    fn enable(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>>;
    /// Disables a unit at boot.
    fn disable(&self, unit: Unit) -> BoxFuture<'_, Result<(), HostError>>;
    /// Whether a unit is enabled. No process is started.
    fn is_enabled(&self, unit: Unit) -> bool;
    /// Starts the daemons of Proxmox VE that have failed, as they do without /etc/pve. Starts no guest.
    fn start_failed_daemons(&self) -> Result<(), HostError> {
        Ok(())
    }
    /// Takes all interfaces down, and sets them up from the files. Returns at once, because the unit
    /// for host edits is ordered before the network.
    fn restart_network(&self) -> Result<(), HostError> {
        Ok(())
    }
    /// Waits for the end of that restart. Its result proves nothing about the network.
    fn wait_for_network(&self) {}
    /// Runs pmxcfs outside of any cluster until [`Services::stop_local_pmxcfs`], which is the only
    /// way to take corosync.conf out of its database. The unit must be stopped.
    fn start_local_pmxcfs(&self) -> BoxFuture<'_, Result<(), HostError>>;
    /// Stops the pmxcfs that [`Services::start_local_pmxcfs`] started.
    fn stop_local_pmxcfs(&self) -> BoxFuture<'_, Result<(), HostError>>;
    /// Returns why corosync is not running although it has a configuration, if that is known.
    fn exit_reason(&self) -> Option<Idle>;
}
