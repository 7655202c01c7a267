//! Reads this host's part of the table of guests from /etc/pve.

use std::collections::BTreeMap;
use std::io;

use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::state::HostState;
use pvecm_core::pve::guest_config::GuestConfig;
use pvecm_core::pve::guest_needs::{GuestReport, NodeGuests, Placement, PlacementFiles};
use pvecm_core::pve::references::ReferenceKind;

use crate::ports::Host;

/// This node, followed by the nodes that it misses. Their agents may be unable to report.
pub fn reported_nodes(state: &HostState) -> Vec<String> {
    let mut nodes = vec![state.hostname.clone()];
    let config = state.pmxcfs_conf.as_ref().and_then(ConfFile::config);
    if let Some((config, corosync)) = config.zip(state.corosync.as_ref()) {
        let missing = config.nodes.iter().filter(|node| !corosync.members.contains(&node.id));
        nodes.extend(missing.map(|node| node.name.to_string()).filter(|it| *it != state.hostname));
    }
    nodes
}

/// Opens the file of each guest of these nodes. The first node's guests have all their locks, also
/// those that a task holds.
pub fn read_guests(host: &Host, nodes: &[String]) -> io::Result<GuestReport> {
    let owners = host.node_files.guests()?;
    let files = read_placement_files(host)?;
    let placement = Placement::new(&files);
    let mut report = GuestReport::default();
    for node in nodes {
        let mut guests = read_node(host, &placement, node, &owners)?;
        guests.retain_locks(|_, _| Some(node) == nodes.first());
        report.add(node, guests);
    }
    Ok(report)
}

fn read_placement_files(host: &Host) -> io::Result<PlacementFiles> {
    let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
    let mut files = PlacementFiles::default();
    for kind in ReferenceKind::ALL {
        files.references.extend(host.node_files.read_references(kind)?.map(|it| (kind, text(it))));
    }
    for kind in PlacementFiles::MAPPINGS {
        files.mappings.insert(kind, text(host.node_files.read_settings(kind)?));
    }
    Ok(files)
}

fn read_node(
    host: &Host,
    placement: &Placement<'_>,
    node: &str,
    owners: &BTreeMap<u32, String>,
) -> io::Result<NodeGuests> {
    let mut guests = NodeGuests::default();
    for (id, _) in owners.iter().filter(|(_, owner)| *owner == node) {
        let read = |kind| host.guest_files.read_path(&format!("nodes/{node}/{kind}/{id}.conf"));
        if let Some(bytes) = read("qemu-server")? {
            placement.add(&mut guests, *id, false, &GuestConfig::new(&bytes));
        } else if let Some(bytes) = read("lxc")? {
            placement.add(&mut guests, *id, true, &GuestConfig::new(&bytes));
        } else {
            guests.add_unread(*id);
        }
    }
    Ok(guests)
}
