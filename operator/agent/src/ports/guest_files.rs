//! The files that a host brings into its join: in /etc/pve, and staged on the local disk.

use std::collections::BTreeSet;
use std::io;

use pvecm_core::protocol::Attempt;
use pvecm_core::pve::guest_import::files::{ImportFile, ImportFiles};

/// This node's guest configurations, their firewall rules, and the files that they refer to. Paths
/// are relative to /etc/pve.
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
    /// Lists the names in a directory, which may be missing. Fails while pmxcfs is down.
    fn list_directory(&self, path: &str) -> io::Result<Vec<String>>;
    /// Reads a file by its path; `None` if it does not exist. Fails while pmxcfs is down.
    fn read_path(&self, path: &str) -> io::Result<Option<Vec<u8>>>;
    /// Replaces a file in this node's own directory.
    fn write_node_file(&self, name: &str, bytes: &[u8]) -> io::Result<()>;
    /// Stages one more file under a name, synced, or removes it. [`Self::stage`] removes them all.
    fn stage_named(&self, name: &str, bytes: Option<&[u8]>) -> io::Result<()>;
    /// Reads such a file; `None` if it does not exist.
    fn read_staged_named(&self, name: &str) -> io::Result<Option<Vec<u8>>>;
    /// Stores a key beside this attempt's backup of the database, synced and only for root.
    fn keep_key(&self, attempt: Attempt, name: &str, bytes: &[u8]) -> io::Result<()>;
}
