//! The guests' processes on this node, and Proxmox VE's locks on their configurations.

use std::collections::BTreeSet;
use std::io;

use super::pmxcfs::ConfLock;

/// This node's virtual machines and containers.
pub trait Guests: Send + Sync {
    /// The IDs of those that run here, with or without a configuration. `None` if that is unknown.
    fn running_guests(&self) -> Option<BTreeSet<u32>>;
    /// Takes the lock under which Proxmox VE starts a guest of this node or edits it, without waiting.
    /// `configuration` is its path below /etc/pve. Dropping the guard releases the lock.
    fn lock_guest(&self, configuration: &str) -> io::Result<Box<dyn ConfLock>>;
}
