//! The guests' processes on this node, and Proxmox VE's locks on their configurations.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::IpAddr;

use pvecm_core::pve::guest_config::GuestConfig;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};

use super::pmxcfs::ConfLock;

/// This node's virtual machines and containers.
pub trait Guests: Send + Sync {
    /// The IDs of those that run here, with or without a configuration. `None` if that is unknown.
    fn running_guests(&self) -> Option<BTreeSet<u32>>;
    /// Takes the lock under which Proxmox VE starts a guest of this node or edits it, without waiting.
    /// `configuration` is its path below /etc/pve. Dropping the guard releases the lock.
    fn lock_guest(&self, configuration: &str) -> io::Result<Box<dyn ConfLock>>;
    /// When a task on this node last destroyed a guest with each ID, in seconds since 1970. It has only
    /// what Proxmox VE's list of tasks still shows.
    fn destroyed_guests(&self) -> BTreeMap<u32, i64>;
    /// False if no task that could hold a guest's lock runs on this node.
    fn may_run_task(&self) -> bool {
        true
    }
    /// The types of the tasks that run on this node, such as `vzdump`.
    fn running_tasks(&self) -> Vec<String> {
        Vec::new()
    }
    /// Whether one of them is for this guest.
    fn runs_task_for(&self, _guest: u32) -> bool {
        false
    }
    /// Runs a command line, such as one of `qm`, here or over SSH at an address. Returns its output.
    fn run_on_node(
        &self,
        _line: &str,
        _node: &str,
        _address: Option<IpAddr>,
    ) -> io::Result<String> {
        Err(io::ErrorKind::Unsupported.into())
    }
    /// Runs the command on this node, or over SSH on the node with this address. May take half a minute.
    fn set_guest(&self, command: &SetCommand, address: Option<IpAddr>) -> io::Result<()>;
    /// The slots of the drives that a virtual machine's process has, asked in the same two ways.
    fn drives_of_process(
        &self,
        _guest: u32,
        _node: &str,
        _address: Option<IpAddr>,
    ) -> io::Result<BTreeSet<String>> {
        Err(io::ErrorKind::Unsupported.into())
    }
    /// The output of `pvesm list` for a storage, in the same two ways. May take half a minute.
    fn list_volumes(
        &self,
        _storage: &str,
        _node: &str,
        _address: Option<IpAddr>,
    ) -> io::Result<String> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

/// A call of `qm set` or `pct set`.
#[derive(Debug, Clone)]
pub struct SetCommand {
    /// The guest's ID.
    pub guest: u32,
    /// The guest's node.
    pub node: String,
    /// Whether the program is `pct`.
    pub is_container: bool,
    /// The keys with their values. `None` deletes a key.
    pub values: BTreeMap<String, Option<String>>,
    /// The SHA-1 digest of the configuration. Proxmox VE refuses the call if the file has changed.
    pub digest: String,
}

impl SetCommand {
    /// The digest that Proxmox VE has for this configuration.
    pub fn digest_of(config: &GuestConfig) -> String {
        let file = digest(&SHA1_FOR_LEGACY_USE_ONLY, config.text().as_bytes());
        file.as_ref().iter().fold(String::new(), |hex, byte| format!("{hex}{byte:02x}"))
    }

    /// The command line for a shell, without the digest.
    pub fn line(&self) -> String {
        let program = if self.is_container { "pct" } else { "qm" };
        let mut line = format!("{program} set {}", self.guest);
        let mut deleted = Vec::new();
        for (key, value) in &self.values {
            match value {
                // Only a value with a null byte cannot be quoted, and Proxmox VE refuses an empty one.
                Some(value) => {
                    line += &format!(" --{key}={}", shlex::try_quote(value).unwrap_or_default());
                }
                None => deleted.push(key.as_str()),
            }
        }
        if !deleted.is_empty() {
            line += &format!(" --delete={}", deleted.join(","));
        }
        line
    }
}
