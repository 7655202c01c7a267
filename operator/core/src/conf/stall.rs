//! For how long corosync's timers may stall a cluster that uses HA.

/// The longest stall of /etc/pve that a host with an open watchdog survives. The watchdog expires
/// 60 s after its last update, and that update can be 10 s old when the stall begins.
pub const MAX_STALL_MILLIS: u64 = 50_000;

/// Proxmox advises shorter timers if one failure stalls the cluster for longer than this.
pub(crate) const ADVISED_STALL_MILLIS: u64 = 30_000;
/// From this stall, Proxmox recommends a change.
pub(crate) const RECOMMENDED_STALL_MILLIS: u64 = 40_000;
/// From this stall, Proxmox strongly recommends a change.
pub(crate) const URGENT_STALL_MILLIS: u64 = 45_000;
