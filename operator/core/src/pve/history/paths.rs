//! Which paths of /etc/pve the history keeps, and which guest a path belongs to. All paths are
//! relative to /etc/pve.

use std::fmt;

use crate::ids::text::escape;

/// The IDs that guests have had, since Proxmox VE 9.3 (facts/pve.md 8.3).
pub const USED_GUEST_IDS: &str = "virtual-guest/used-guest-ids";

/// The ID by which backup software tells installations apart. Only pmxcfs can write it
/// (facts/pve.md 8.3).
pub const CLUSTER_ID: &str = "cluster-id";

/// What the administrator restores as a whole.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Item {
    /// A guest's configuration and its firewall rules.
    Guest(u32),
    /// Any other file.
    File(String),
}

impl Item {
    /// The item that a file belongs to.
    pub fn of(path: &str) -> Self {
        let rules = || guest_id(path.strip_prefix("firewall/")?.strip_suffix(".fw")?);
        configured_guest(path)
            .or_else(rules)
            .map_or_else(|| Self::File(path.to_owned()), Self::Guest)
    }

    /// The guest's ID.
    pub const fn guest(&self) -> Option<u32> {
        match self {
            Self::Guest(id) => Some(*id),
            Self::File(_) => None,
        }
    }
}

impl fmt::Display for Item {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Guest(id) => write!(f, "guest {id}"),
            Self::File(path) => write!(f, "/etc/pve/{}", escape::line(path)),
        }
    }
}

/// The ID of the guest whose configuration a file is. pmxcfs allows one such file for each ID.
pub fn configured_guest(path: &str) -> Option<u32> {
    let (_node, rest) = path.strip_prefix("nodes/")?.split_once('/')?;
    let name = rest.strip_prefix("qemu-server/").or_else(|| rest.strip_prefix("lxc/"))?;
    guest_id(name.strip_suffix(".conf")?)
}

/// Whether a path is this directory, or lies in it. The empty directory is all of /etc/pve.
pub fn is_below(path: &str, directory: &str) -> bool {
    let rest = path.strip_prefix(directory);
    directory.is_empty() || rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// The node in whose directory a path is.
pub fn node_of(path: &str) -> Option<&str> {
    path.strip_prefix("nodes/")?.split('/').next()
}

/// The name of the cluster-wide lock under which Proxmox VE changes a file, if there is one. A guest's
/// configuration has a lock on its node instead.
pub fn cluster_lock(path: &str) -> Option<String> {
    let names: Vec<&str> = path.split('/').collect();
    match names.as_slice() {
        ["firewall", "cluster.fw"] => Some("firewall-cluster".to_owned()),
        ["firewall", _] => Item::of(path).guest().map(|id| format!("firewall-vm-{id}")),
        ["nodes", node, "host.fw"] => Some(format!("firewall-host-{node}")),
        ["nodes", ..] => None,
        ["sdn", "firewall", name] => Some(format!("firewall-vnet-{}", name.strip_suffix(".fw")?)),
        [domain @ ("ha" | "sdn"), _, ..] => Some(format!("domain-{domain}")),
        ["pve-root-ca.pem"] | ["priv", "pve-root-ca.key" | "pve-root-ca.srl"] => {
            Some("domain-pve-root-ca".to_owned())
        }
        ["authkey.pub" | "authkey.pub.old"] | ["priv", "authkey.key"] => Some("authkey".to_owned()),
        _other => {
            let extension = path.rsplit_once('.').map(|(_, extension)| extension);
            let is_registered =
                matches!(extension, Some("cfg" | "conf" | "cron")) || path == USED_GUEST_IDS;
            is_registered.then(|| format!("file-{}", path.replace(['.', '/'], "_")))
        }
    }
}

fn guest_id(digits: &str) -> Option<u32> {
    digits.parse().ok().filter(|_| !digits.starts_with(['0', '+']))
}

/// Whether the history keeps a path. It leaves out locks, the status files that daemons rewrite
/// every few seconds, and the temporary files from which others are renamed.
pub fn is_recorded(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    let is_status =
        name == "lrm_status" || ["ha/manager_status", "ha/crm_commands"].contains(&path);
    let looks_temporary = is_temporary(path) || name.contains(".tmp.");
    !is_status && !looks_temporary && !path.starts_with("priv/lock/")
}

/// Whether Proxmox VE, FUSE or the agent has made a path for the duration of a write. Proxmox VE writes
/// a file as `NAME.tmp.PID`, and then renames it.
pub(crate) fn is_temporary(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    name.rsplit_once(".tmp.").is_some_and(|(_, pid)| pid.parse::<u32>().is_ok())
        || name.contains(".pvecm-")
        || name.starts_with(".fuse_hidden")
        || name.starts_with("corosync.conf.new")
        || name == "pvecm-flush"
}

/// Whether it is a problem if a merge undoes a write to this file. The operator keeps corosync.conf
/// as declared, and Proxmox VE replaces the key of its tickets every day. A lost list of used guest IDs
/// would replace the other side's, which is as valuable. The cluster's ID cannot be restored.
pub fn is_missed_when_lost(path: &str) -> bool {
    const RENEWED: [&str; 4] =
        ["corosync.conf", "authkey.pub", "authkey.pub.old", "priv/authkey.key"];
    is_recorded(path) && !RENEWED.contains(&path) && ![USED_GUEST_IDS, CLUSTER_ID].contains(&path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_guest_has_its_configuration_and_its_firewall_rules() {
        for path in ["nodes/n1/qemu-server/100.conf", "nodes/n2/lxc/100.conf", "firewall/100.fw"] {
            assert_eq!(Item::of(path), Item::Guest(100), "{path}");
        }
        for path in ["firewall/cluster.fw", "nodes/n1/lxc/0100.conf", "priv/lxc/100.conf"] {
            assert_eq!(Item::of(path).guest(), None, "{path}");
        }
        assert_eq!(configured_guest("firewall/100.fw"), None);
    }

    #[test]
    fn a_file_has_the_lock_that_proxmox_takes_for_it() {
        for (path, lock) in [
            ("priv/token.cfg", Some("file-priv_token_cfg")),
            ("ha/resources.cfg", Some("domain-ha")),
            ("firewall/100.fw", Some("firewall-vm-100")),
            ("sdn/firewall/dmz.fw", Some("firewall-vnet-dmz")),
            ("sdn/vnets.cfg", Some("domain-sdn")),
            ("nodes/n1/qemu-server/100.conf", None),
            (USED_GUEST_IDS, Some("file-virtual-guest_used-guest-ids")),
            ("pve-root-ca.pem", Some("domain-pve-root-ca")),
            ("priv/pve-root-ca.key", Some("domain-pve-root-ca")),
            ("pve-www.key", None),
        ] {
            assert_eq!(cluster_lock(path).as_deref(), lock, "{path}");
        }
    }

    #[test]
    fn locks_status_files_and_temporary_files_are_left_out() {
        let left_out = "priv/lock/file-user_cfg nodes/n1/lrm_status nodes/n1/lrm_status.tmp.812 \
            ha/manager_status .fuse_hidden0000000200000001 storage.cfg.pvecm-n1";
        assert_eq!(left_out.split(' ').find(|path| is_recorded(path)), None);
        let kept = ["priv/lock", "priv/shadow.cfg", "ha/resources.cfg", "corosync.conf"];
        assert!(kept.into_iter().all(is_recorded));
        assert!(!is_missed_when_lost("corosync.conf") && !is_missed_when_lost(CLUSTER_ID));
        assert!(is_recorded(USED_GUEST_IDS) && !is_missed_when_lost(USED_GUEST_IDS));
    }
}
