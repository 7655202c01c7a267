//! Which files of /etc/pve a copy has, and which of them a new installation gets. All paths are relative
//! to /etc/pve.

use std::collections::BTreeSet;

use crate::pve::history::paths::{is_recorded, node_of};
use crate::pve::sections::sections;

/// While this file exists, pve-guests waits. It has the HA resources, so that HA starts nothing either.
/// The drop-in for pve-guests.service names it too.
pub const GUESTS_HELD: &str = "pvecm-guests-held";
/// The guests that HA manages.
pub const HA_RESOURCES: &str = "ha/resources.cfg";
/// The keys with which root may log in to every node.
pub const AUTHORIZED_KEYS: &str = "priv/authorized_keys";

/// Whether a copy has this path. Proxmox VE replaces the key of its tickets daily, even on an idle cluster.
#[must_use]
pub fn is_copied(path: &str) -> bool {
    is_recorded(path) && !["authkey.pub", "authkey.pub.old", "priv/authkey.key"].contains(&path)
}

/// Whether a restore writes this path unchanged. The others identify the old machines, or would start
/// corosync or a guest.
#[must_use]
pub fn is_restored_as_is(path: &str) -> bool {
    let of_machine = ["/ssh_known_hosts", "/pve-ssl.key", "/pve-ssl.pem"];
    let is_of_machine = node_of(path).is_some() && of_machine.iter().any(|it| path.ends_with(it));
    let others = ["corosync.conf", "priv/known_hosts", AUTHORIZED_KEYS, HA_RESOURCES, GUESTS_HELD];
    !is_of_machine && !others.contains(&path)
}

/// Adds the held HA resources to the present ones. A resource that was defined again meanwhile stays as it is.
#[must_use]
pub fn ha_resources(present: &str, held: &str) -> String {
    if present.trim().is_empty() {
        return held.to_owned();
    }
    let known: BTreeSet<&str> = sections(present).map(|resource| resource.name).collect();
    let mut text = format!("{}\n", present.trim_end());
    for resource in sections(held).filter(|resource| !known.contains(resource.name)) {
        text += &format!("\n{}: {}\n", resource.kind, resource.name);
        text.extend(resource.lines.iter().flat_map(|line| [line, "\n"]));
    }
    text
}
