//! /etc/pve/datacenter.cfg.

use std::io;

use futures::future::BoxFuture;

use super::pmxcfs::ConfLock;

/// The cluster-wide settings of Proxmox VE.
pub trait DatacenterFile: Send + Sync {
    /// datacenter.cfg; a file that is missing is an empty one.
    fn read_datacenter(&self) -> io::Result<Vec<u8>>;
    /// Replaces it by a temporary file of our own name and a rename.
    fn replace_datacenter(&self, bytes: &[u8]) -> io::Result<()>;
    /// Acquires Proxmox VE's lock on datacenter.cfg, waiting at most `at_most_ms`. Dropping the
    /// guard releases it.
    fn lock_datacenter(&self, at_most_ms: u64) -> BoxFuture<'_, io::Result<Box<dyn ConfLock>>>;
}
