//! The host's addresses and its name: in its files, and in the kernel.

use std::io;
use std::net::{IpAddr, SocketAddr};

use pvecm_core::net::host_files::{Files, KernelStep};

use super::error::{FileOperation, HostError};

/// Access to what a host edit reads and changes. No path comes from an API object.
pub trait HostSettings: Send + Sync {
    /// Whether an administrator has allowed host edits on this host.
    fn allows_edits(&self) -> bool;
    /// Reads a file; `None` if it does not exist.
    fn read_text(&self, path: &str) -> io::Result<Option<String>>;
    /// Replaces a file atomically, synced. An empty text removes it.
    fn write_text(&self, path: &str, text: &str) -> io::Result<()>;
    /// Takes the lock under which Proxmox VE edits the interfaces. Dropping the result releases it.
    fn lock_interfaces(&self) -> io::Result<Box<dyn Send>>;
    /// Changes the running kernel. Only the unit for host edits has the privileges.
    fn change_kernel(&self, step: &KernelStep) -> Result<(), HostError>;
    /// Makes the daemons of Proxmox VE that remember the host's address or name read it again.
    fn refresh_daemons(&self, has_new_name: bool) -> Result<(), HostError>;
    /// Whether the reverse lookup of an address takes more than a second, with any result.
    fn is_lookup_slow(&self, address: IpAddr) -> Result<bool, HostError>;
    /// The address of the API server, if it is known.
    fn api_server(&self) -> Option<SocketAddr>;

    /// Reads those of these files that exist.
    fn read_files(&self, paths: &[&'static str]) -> Result<Files, HostError> {
        let read = |path: &&'static str| {
            let text = self.read_text(path).map_err(FileOperation::Read.of(path));
            text.map(|text| Some((*path, text?))).transpose()
        };
        paths.iter().filter_map(read).collect()
    }
}
