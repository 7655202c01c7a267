//! Reads this host's part of the table of guests from /etc/pve.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::state::HostState;
use pvecm_core::pve::guest_config::GuestConfig;
use pvecm_core::pve::guest_needs::{
    GuestReport, NamedNodes, NodeGuests, Placement, PlacementFiles,
};
use pvecm_core::pve::ha::Standing;
use pvecm_core::pve::references::ReferenceKind;

use crate::ports::{Host, Source};

/// The result of one reading.
#[derive(Debug, Default)]
pub struct GuestFacts {
    /// The first node's guests have all their locks, also those that a task holds.
    pub report: GuestReport,
    pub named_nodes: NamedNodes,
}

/// The most nodes that a report has room for.
const MOST_NODES: usize = 64;

/// The nodes that a reading concerns.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Nodes {
    /// This node, followed by the nodes that it misses. Their agents may be unable to report.
    reported: Vec<String>,
    /// The nodelist.
    all: BTreeSet<String>,
}

impl Nodes {
    pub fn new(state: &HostState) -> Self {
        let mut nodes = Self { reported: vec![state.hostname.clone()], all: BTreeSet::new() };
        let config = state.pmxcfs_conf.as_ref().and_then(ConfFile::config);
        for node in config.iter().flat_map(|config| &config.nodes) {
            let is_missing =
                state.corosync.as_ref().is_some_and(|it| !it.members.contains(&node.id));
            if is_missing && node.name.as_str() != state.hostname {
                nodes.reported.push(node.name.to_string());
            }
            nodes.all.insert(node.name.to_string());
        }
        // A recovery of quorum leaves the guests of the dead nodes in their directories.
        let leftover = state.node_directories.leftover.iter().filter(|(_, guests)| **guests > 0);
        let room = MOST_NODES.saturating_sub(nodes.reported.len());
        let leftover =
            leftover.map(|(node, _)| node.to_string()).filter(|it| *it != state.hostname);
        nodes.reported.extend(leftover.take(room));
        nodes
    }
}

/// Opens the file of each guest of the reported nodes.
pub fn read_guests(host: &Host, Nodes { reported: nodes, all }: &Nodes) -> io::Result<GuestFacts> {
    let owners = host.node_files.guests()?;
    let files = PlacementFiles { nodes: all.clone(), ..read_placement_files(host)? };
    let placement = Placement::new(&files);
    let mut report = GuestReport::default();
    for node in nodes {
        let mut guests = read_node(host, &placement, node, &owners)?;
        guests.retain_locks(|_, _| Some(node) == nodes.first());
        report.add(node, guests);
    }
    Ok(GuestFacts { report, named_nodes: files.named_nodes() })
}

/// Reads everything at once, for a command. A lock counts as unheld if no task runs at this moment.
pub fn read_once(host: &Host, state: &HostState) -> Option<GuestFacts> {
    state.inventory.as_ref()?;
    let nodes = Nodes::new(state);
    let read = move |host: &Host| (read_guests(host, &nodes), Standing::read(&host.ha.files()));
    let (facts, ha) = host.ask(Source::Pmxcfs, read).ok()?;
    let mut facts = facts.ok()?;
    facts.report.set_ha(ha);
    facts.report.interfaces = host.inspector.interface_names();
    let may_run_task = host.guests.may_run_task();
    facts.report.nodes.get_mut(&state.hostname)?.retain_locks(|_, _| !may_run_task);
    Some(facts)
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
