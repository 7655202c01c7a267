//! The marker with which the boot check blocks corosync's start.

use std::io;

use pvecm_core::node::boot_check::Held;

/// The persistent state of the boot check.
pub trait BlockRecord: Send + Sync {
    /// Returns why corosync must not start with this file, if it is blocked.
    fn reason(&self, disk: &[u8]) -> Option<Held>;
    /// Blocks corosync from starting with this file.
    fn set(&self, disk: &[u8], held: &Held) -> io::Result<()>;
    /// Removes the block.
    fn lift(&self) -> io::Result<()>;
    /// Backs up a file that is about to be replaced.
    fn keep(&self, disk: &[u8]) -> io::Result<()>;
}
