//! Compares the addresses of a locked-out member with those in corosync.conf.

use std::net::IpAddr;

use crate::conf::{Config, Node};
use crate::situation::observed::HostView;

/// Whether the host has every address of this entry. Only the host can resolve a name.
pub(super) fn has_all(view: &HostView, node: &Node) -> bool {
    node.addresses.values().all(|address| address.parse().ok().is_none_or(|ip| has(view, ip)))
}

/// Whether the host has a new address that only its own file or daemon lists. It cannot join with
/// either file, and a rescue link needs the cluster's.
pub(super) fn is_renumbered_alone(view: &HostView, listed: &Node) -> bool {
    let text = view.disk_file.as_ref().and_then(|file| file.text.as_deref());
    let own = text.and_then(|text| Config::parse(text).ok());
    let is_on_disk = own.is_some_and(|own| own.node(listed.id).is_some_and(|it| has_all(view, it)));
    let differing = view.drift.iter().filter(|drift| drift.is_of_old_address());
    let mut running = differing.filter_map(|drift| drift.running.as_ref()?.parse().ok());
    !has_all(view, listed) && (is_on_disk || running.any(|ip| has(view, ip)))
}

fn has(view: &HostView, ip: IpAddr) -> bool {
    view.addresses.iter().any(|net| net.addr() == ip)
}
