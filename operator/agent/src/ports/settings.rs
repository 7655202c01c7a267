//! The host's addresses and its name: in its files, and in the kernel.

use std::collections::BTreeSet;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Mutex, PoisonError};

use pvecm_core::net::host_files::{Files, KernelStep, NetworkFiles};
use pvecm_core::situation::uses::Table;

use super::error::{FileOperation, HostError};

/// Ends the search in a directory that has a link to itself.
const MOST_SOURCED_FILES: usize = 256;

/// What is known about a file without reading it.
#[derive(Debug, Clone, Copy)]
pub struct FileMetadata {
    /// Its size.
    pub bytes: u64,
    /// Its permission bits.
    pub mode: u32,
}

/// Access to what a host edit reads and changes. No path comes from an API object.
pub trait HostSettings: Send + Sync {
    /// Whether an administrator has allowed host edits on this host.
    fn allows_edits(&self) -> bool;
    /// Reads a file; `None` if it does not exist.
    fn read_text(&self, path: &str) -> io::Result<Option<String>>;
    /// The names of the regular files and directories in a directory, whose path ends with a slash.
    fn list_directory(&self, path: &str) -> Vec<String>;
    /// Replaces a file atomically, synced. An empty text removes it.
    fn write_text(&self, path: &str, text: &str) -> io::Result<()>;
    /// The size and the mode of a regular file.
    fn metadata(&self, _path: &str) -> Option<FileMetadata> {
        None
    }
    /// Sets the permission bits of a file.
    fn set_mode(&self, _path: &str, _mode: u32) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
    /// Takes the lock under which Proxmox VE edits the interfaces. Dropping the result releases it.
    fn lock_interfaces(&self) -> io::Result<Box<dyn Send>>;
    /// Changes the running kernel. Only the unit for host edits has the privileges.
    fn change_kernel(&self, step: &KernelStep) -> Result<(), HostError>;
    /// Makes the daemons of Proxmox VE that remember the host's address or name read it again.
    fn refresh_daemons(&self, has_new_name: bool) -> Result<(), HostError>;
    /// Whether the reverse lookup of an address takes more than a second, with any result.
    fn is_lookup_slow(&self, address: IpAddr) -> Result<bool, HostError>;
    /// Passes the path and the text of each configuration file on the host's own disk.
    fn visit_files(&self, visit: &mut dyn FnMut(&str, &str)) -> io::Result<()>;
    /// Whether a file is as its package has shipped it.
    fn is_as_shipped(&self, path: &str) -> bool;
    /// Prints a table of the kernel.
    fn kernel_table(&self, table: Table) -> io::Result<String>;
    /// The addresses at which the API server may be, the most likely first.
    fn api_server(&self) -> Vec<SocketAddr>;

    /// Reads those of these files that exist, and with /etc/network/interfaces those that it sources.
    fn read_files(&self, paths: &[&'static str]) -> Result<Files, HostError> {
        let read = |path: &&'static str| {
            let text = self.read_text(path).map_err(FileOperation::Read.of(path));
            text.map(|text| Some((*path, text?))).transpose()
        };
        let files = paths.iter().filter_map(read).collect::<Result<Files, _>>()?;
        Ok(self.with_sourced_files(files))
    }

    /// Adds the files that /etc/network/interfaces sources, if that is among them.
    fn with_sourced_files(&self, mut files: Files) -> Files {
        let mut tried: BTreeSet<String> = files.keys().map(|path| (*path).to_owned()).collect();
        loop {
            let mut sourced =
                NetworkFiles::read(&files).sourced_paths(|path| self.list_directory(path));
            sourced.retain(|path| tried.len() < MOST_SOURCED_FILES && tried.insert(path.clone()));
            if sourced.is_empty() {
                return files;
            }
            for path in sourced {
                // ifupdown2 too skips a directory, and a file that is no text.
                if let Ok(Some(text)) = self.read_text(&path) {
                    files.insert(interned(path), text);
                }
            }
        }
    }
}

/// A path as a key of [`Files`]. The process keeps one copy of each.
fn interned(path: String) -> &'static str {
    static PATHS: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    let mut paths = PATHS.lock().unwrap_or_else(PoisonError::into_inner);
    let known = paths.get(path.as_str()).copied().unwrap_or_else(|| path.leak());
    paths.insert(known);
    known
}
