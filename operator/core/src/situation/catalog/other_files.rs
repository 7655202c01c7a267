//! The files that stay behind at a join, and that no other part of a catalog describes.

use std::collections::BTreeMap;

use super::definitions::{CPU_MODELS, SDN};
use super::losses::OTHER_SECTION_FILES;
use crate::pve::history::paths::{USED_GUEST_IDS, is_temporary};
use crate::situation::host_catalog::Files;

/// What pmxcfs and Proxmox VE create on every host. The cluster has its own.
const GENERATED: [&str; 36] = [
    ".clusterlog",
    ".debug",
    ".members",
    ".rrd",
    ".version",
    ".vmlist",
    "authkey.pub",
    "authkey.pub.old",
    "ceph",
    "cluster-id",
    "corosync.conf",
    "firewall",
    "ha",
    "ha/crm_commands",
    "ha/manager_status",
    "local",
    "lxc",
    "mapping",
    "nodes",
    "openvz",
    "priv",
    "priv/acme",
    "priv/authkey.key",
    "priv/authorized_keys",
    "priv/ceph",
    "priv/known_hosts",
    "priv/lock",
    "priv/pve-root-ca.key",
    "priv/pve-root-ca.srl",
    "priv/storage",
    "pve-root-ca.pem",
    "pve-www.key",
    "qemu-server",
    "sdn",
    "sdn/firewall",
    "virtual-guest",
];

/// The same in the node's directory.
const GENERATED_FOR_NODE: [&str; 8] = [
    "lrm_status",
    "lxc",
    "openvz",
    "priv",
    "pve-ssl.key",
    "pve-ssl.pem",
    "qemu-server",
    "ssh_known_hosts",
];

/// The files whose entries are imported, or named one by one.
const DESCRIBED: [&str; 16] = [
    CPU_MODELS,
    SDN,
    USED_GUEST_IDS,
    "datacenter.cfg",
    "firewall/cluster.fw",
    "jobs.cfg",
    "mapping/directory.cfg",
    "mapping/pci.cfg",
    "mapping/usb.cfg",
    "priv/notifications.cfg",
    "priv/shadow.cfg",
    "priv/tfa.cfg",
    "priv/token.cfg",
    "storage.cfg",
    "user.cfg",
    "vzdump.cron",
];

/// The same in the node's directory.
const DESCRIBED_FOR_NODE: [&str; 4] = ["config", "host.fw", "pveproxy-ssl.key", "pveproxy-ssl.pem"];

/// Returns their paths. A directory that the catalog does not read stands for its content.
pub(super) fn other_files<'a>(
    files: &'a Files,
    node: &str,
    owners: &BTreeMap<u32, String>,
    is_kept: impl Fn(&str) -> bool,
) -> Vec<&'a str> {
    let own_directory = format!("nodes/{node}");
    let is_of_guest = |name: &str, ending: &str| {
        let id = name.strip_suffix(ending).filter(|id| !id.starts_with(['0', '+']));
        id.and_then(|id| id.parse().ok()).is_some_and(|id| owners.contains_key(&id))
    };
    let is_accounted_for = |path: &str| {
        let (directory, name) = path.rsplit_once('/').unwrap_or(("", path));
        match (directory, directory.strip_prefix(&own_directory)) {
            // The other members of a cluster move by themselves.
            ("nodes", _) => name == node || files.contains_key("corosync.conf"),
            ("firewall", _) if is_of_guest(name, ".fw") => true,
            ("priv/acme", _) => true,
            (_, Some("")) => {
                GENERATED_FOR_NODE.contains(&name) || DESCRIBED_FOR_NODE.contains(&name)
            }
            (_, Some("/lxc" | "/qemu-server")) => is_of_guest(name, ".conf"),
            _ => {
                GENERATED.contains(&path)
                    || DESCRIBED.contains(&path)
                    || OTHER_SECTION_FILES.iter().any(|(file, _)| *file == path)
            }
        }
    };
    let paths = files.keys().map(String::as_str);
    paths.filter(|path| !is_temporary(path) && !is_kept(path) && !is_accounted_for(path)).collect()
}
