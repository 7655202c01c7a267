//! pmxcfs, the cluster file system at /etc/pve, and its corosync.conf.

use std::io;

use futures::future::BoxFuture;

use super::error::HostError;

/// pmxcfs and /etc/pve/corosync.conf.
pub trait Pmxcfs: Send + Sync {
    /// Whether pmxcfs is mounted there.
    fn mounted(&self) -> bool;
    /// Whether it is writable, according to the mode bit that pmxcfs sets.
    fn writable(&self) -> bool;
    /// corosync.conf; `None`: there is none.
    fn read_conf(&self) -> io::Result<Option<Vec<u8>>>;
    /// Replaces corosync.conf by a temporary file of our own name and a rename. Blocks for more
    /// than a second where pmxcfs reloads corosync (facts/pmxcfs.md 2). `None` removes the file.
    fn replace_conf<'a>(&'a self, text: Option<&'a [u8]>) -> BoxFuture<'a, io::Result<()>>;
    /// Creates a node's directory in /etc/pve/nodes, unless it exists.
    fn create_node_directory(&self, node: &str) -> io::Result<()>;
    /// Returns a value that changes whenever the cluster's files may have changed.
    fn stamp(&self) -> Option<String>;
    /// Acquires Proxmox VE's locks on corosync.conf, waiting at most `at_most_ms`. Dropping the
    /// guard releases them.
    fn lock(&self, at_most_ms: u64) -> BoxFuture<'_, io::Result<Box<dyn ConfLock>>>;
    /// Whether an agent on this host acquired these locks and never released them. [`Self::lock`]
    /// reuses them.
    fn owes_lock(&self) -> bool;
    /// Writes to the cluster log. It takes up to a second, so it runs in a job.
    fn log(&self, entry: &LogEntry) -> Result<(), HostError>;
}

/// An entry of Proxmox VE's cluster log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogEntry {
    /// Whether the priority is `warning` instead of `notice`.
    pub is_warning: bool,
    pub message: String,
}

/// The locks under which a file in /etc/pve may be written.
pub trait ConfLock: Send + Sync {
    /// Whether they are still ours: any host can take a lock of pmxcfs away (facts/pmxcfs.md 3).
    fn is_own(&self) -> bool;
}
