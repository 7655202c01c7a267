//! The files that a host brings into its join: in /etc/pve, and staged on the local disk.

use std::collections::BTreeSet;
use std::io;

use pvecm_core::guest_import::files::{ImportFile, ImportFiles};

/// This node's guest configurations, their firewall rules and storage.cfg.
pub trait GuestFiles: Send + Sync {
    /// Reads a file in /etc/pve; `None` if it does not exist. Fails while pmxcfs is down.
    fn read_guest_file(&self, file: ImportFile) -> io::Result<Option<Vec<u8>>>;
    /// Replaces a file in /etc/pve by a temporary file and a rename. pmxcfs refuses a guest
    /// configuration whose ID another node has.
    fn write_guest_file(&self, file: ImportFile, bytes: &[u8]) -> io::Result<()>;
    /// Makes a write that goes through the cluster and leaves no file, and syncs the database.
    /// Afterwards this host has the cluster's files, and its earlier writes survive a power cut.
    fn flush(&self) -> io::Result<()>;
    /// Replaces all staged files with these, synced.
    fn stage(&self, files: &ImportFiles) -> io::Result<()>;
    /// Lists the staged files.
    fn staged(&self) -> io::Result<BTreeSet<ImportFile>>;
    /// Reads a staged file; `None` if it does not exist.
    fn read_staged(&self, file: ImportFile) -> io::Result<Option<Vec<u8>>>;
    /// Removes a staged file, synced; fine when it is not there.
    fn unstage(&self, file: ImportFile) -> io::Result<()>;
}
