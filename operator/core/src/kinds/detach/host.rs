//! What keeps a node without quorum from becoming standalone.

use std::collections::BTreeSet;

use crate::ids::HostName;
use crate::pve::references::Reference;
use crate::situation::observed::ObservedCluster;
use crate::situation::separation::outlasts_removal;

/// The node's guests that the other nodes' HA would start a second time.
pub fn ha_guests(references: &BTreeSet<Reference>) -> impl Iterator<Item = &str> {
    references.iter().filter(|it| outlasts_removal(it)).map(|it| it.name.as_str())
}

/// A guest of a leaving host that another host lists as its own too, and that host. It was moved by
/// hand while the leaving host was cut off.
pub(crate) fn moved_guest<'a>(
    host: &HostName,
    observed: &'a ObservedCluster,
) -> Option<(u32, &'a HostName)> {
    let own = &observed.hosts.get(host)?.guests;
    // A standalone host has IDs of its own.
    let mut others =
        observed.hosts.iter().filter(|(other, it)| *other != host && it.pmxcfs_file.is_some());
    others.find_map(|(other, view)| Some((*own.intersection(&view.guests).next()?, other)))
}
