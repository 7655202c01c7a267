//! The files in /etc/pve that belong to a node or name one.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::IpAddr;

use futures::future::BoxFuture;
use pvecm_core::change::Tombstone;
use pvecm_core::ids::NodeName;
use pvecm_core::node::root_keys::RootKey;
use pvecm_core::pve::node_settings::SettingKind;
use pvecm_core::pve::references::ReferenceKind;

use super::pmxcfs::ConfLock;

/// Allows the move of a file below /etc/pve, and returns the lock to hold meanwhile.
pub type MovePermit<'a> = &'a dyn Fn(&str) -> io::Result<Option<Box<dyn ConfLock>>>;

/// The nodes' guests and directories, and the files that refer to nodes.
pub trait NodeFiles: Send + Sync {
    /// Every guest in the database by ID, with the node in whose directory it is. Fails while
    /// pmxcfs is down.
    fn guests(&self) -> io::Result<BTreeMap<u32, String>>;
    /// Returns the address that each node has published for its own name.
    fn node_addresses(&self) -> BTreeMap<String, IpAddr>;
    /// Lists the directories in /etc/pve/nodes.
    fn node_directories(&self) -> io::Result<BTreeSet<NodeName>>;
    /// Whether a node's directory has its `pve-ssl.pem`.
    fn has_node_certificate(&self, node: &NodeName) -> bool;
    /// Reads the file in /etc/pve with such references to nodes, such as storage.cfg; `None` if it
    /// does not exist.
    fn read_references(&self, kind: ReferenceKind) -> io::Result<Option<Vec<u8>>>;
    /// Replaces that file by a temporary file of our own name and a rename.
    fn replace_references(&self, kind: ReferenceKind, bytes: &[u8]) -> io::Result<()>;
    /// Acquires Proxmox VE's lock on that file, waiting at most `at_most_ms`. Dropping the guard
    /// releases it.
    fn lock_references(
        &self,
        kind: ReferenceKind,
        at_most_ms: u64,
    ) -> BoxFuture<'_, io::Result<Box<dyn ConfLock>>>;
    /// Reads the file with such node settings, such as SDN settings or resource mappings. A missing
    /// file is returned as an empty one.
    fn read_settings(&self, kind: SettingKind) -> io::Result<Vec<u8>>;
    /// Moves the files in the directory of this node's former name into its own, and removes that
    /// directory. A guest's configuration is renamed, never copied. A file that `permit` refuses does
    /// not hold up the others, but is the error afterwards.
    fn take_directory(&self, former: &NodeName, permit: MovePermit<'_>) -> io::Result<()>;
    /// Archives a removed node's directory and its lines in the shared key files. Archives its
    /// guests only if they left with it.
    fn sweep(&self, gone: &Tombstone, keys: &[RootKey]) -> io::Result<()>;
    /// Archives the SSH key of a node's old machine. `keys` has those of the present machines.
    fn revoke_old_key(&self, _node: &NodeName, _keys: &[RootKey]) -> io::Result<()> {
        Ok(())
    }
    /// On a host that becomes standalone, archives the cluster's HA configuration.
    fn archive_ha(&self) -> io::Result<()>;
    /// On such a host, archives everything of the other nodes: their directories with their guests, the
    /// keys of `peers` and of every node with a directory, and the ID that it shares with `peers`.
    fn archive_other_nodes(&self, peers: &BTreeSet<NodeName>, keys: &[RootKey]) -> io::Result<()>;
}
