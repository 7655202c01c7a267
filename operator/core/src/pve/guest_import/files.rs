//! The files of an import, and what can keep them out of the cluster.

use std::collections::BTreeMap;

/// A file that a joining host brings along.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ImportFile {
    /// `qemu-server/ID.conf` in the node's directory.
    Vm(u32),
    /// `lxc/ID.conf` in the node's directory.
    Container(u32),
    /// `firewall/ID.fw`.
    Firewall(u32),
    /// `storage.cfg`.
    Storages,
}

/// Files with their contents.
pub type ImportFiles = BTreeMap<ImportFile, Vec<u8>>;

impl ImportFile {
    /// The guest that this file defines.
    pub const fn guest(self) -> Option<u32> {
        match self {
            Self::Vm(id) | Self::Container(id) => Some(id),
            Self::Firewall(_) | Self::Storages => None,
        }
    }
}

/// The two files of one guest, in one place.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct GuestContents {
    /// Its configuration in this node's directory.
    pub config: Option<Vec<u8>>,
    /// Its firewall rules.
    pub firewall: Option<Vec<u8>>,
}

/// Why the cluster cannot take a guest.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum GuestConflict {
    /// Another guest has the ID.
    #[error("guest ID {0} is in use in /etc/pve/nodes/{1}")]
    IdTaken(u32, String),
    /// The guest would get the firewall rules of an earlier guest with its ID.
    #[error("/etc/pve/firewall/{0}.fw is left over from another guest in the cluster")]
    LeftoverFirewall(u32),
}

/// Whether a guest's files are in the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Placement {
    /// They may be written.
    Free,
    /// They are there, byte for byte.
    Imported,
}
