//! The files of an import, and whether a guest's files may be written into the cluster.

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
    #[must_use]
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

/// Compares a guest's files with those in the cluster. `owner` is the node that has its ID there.
/// The firewall rules are written first, so an interrupted import may have left them alone.
pub fn placement(
    id: u32,
    staged: &GuestContents,
    found: &GuestContents,
    owner: Option<&str>,
) -> Result<Placement, GuestConflict> {
    if found.config.is_some() && found == staged {
        return Ok(Placement::Imported);
    }
    if let Some(owner) = owner {
        return Err(GuestConflict::IdTaken(id, owner.to_owned()));
    }
    if found.firewall.is_some() && found.firewall != staged.firewall {
        return Err(GuestConflict::LeftoverFirewall(id));
    }
    Ok(Placement::Free)
}

/// Whether a task, such as a backup, has locked the guest and will write its configuration again.
/// A hibernated guest has a lock too, but no task. Snapshots follow the guest's own keys.
#[must_use]
pub fn has_running_task(config: &[u8]) -> bool {
    let text = String::from_utf8_lossy(config);
    let own = text.lines().take_while(|line| !line.starts_with('['));
    own.filter_map(|line| line.strip_prefix("lock:")).any(|lock| lock.trim() != "suspended")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn contents(config: Option<&str>, firewall: Option<&str>) -> GuestContents {
        GuestContents { config: config.map(Vec::from), firewall: firewall.map(Vec::from) }
    }

    #[test]
    fn a_guest_never_replaces_or_inherits_a_file() {
        let staged = contents(Some("vm"), Some("rules"));
        let place = |config, rules, owner| placement(7, &staged, &contents(config, rules), owner);
        assert_eq!(place(None, None, None), Ok(Placement::Free));
        assert_eq!(place(None, Some("rules"), None), Ok(Placement::Free));
        assert_eq!(place(Some("vm"), Some("rules"), Some("n3")), Ok(Placement::Imported));
        let taken = |node: &str| Err(GuestConflict::IdTaken(7, node.to_owned()));
        assert_eq!(place(None, None, Some("n1")), taken("n1"));
        assert_eq!(place(Some("other"), Some("rules"), Some("n3")), taken("n3"));
        let leftover = Err(GuestConflict::LeftoverFirewall(7));
        assert_eq!(place(None, Some("old"), None), leftover);
        let without_rules = contents(Some("vm"), None);
        assert_eq!(placement(7, &without_rules, &contents(None, Some("old")), None), leftover);
    }

    #[test]
    fn only_the_lock_of_a_task_counts() {
        assert!(has_running_task(b"name: a\nlock: backup\n"));
        for idle in ["name: a\n", "lock: suspended\n", "#lock: backup\n[snap]\nlock: snapshot\n"] {
            assert!(!has_running_task(idle.as_bytes()), "{idle}");
        }
    }
}
