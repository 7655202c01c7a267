//! What corosync derives from a file before it checks the nodes, links and timers.

use std::collections::BTreeSet;

use super::cmap::Cmap;
use super::dialect::Dialect;
use super::nodes::{self, Host, IpVersion, Nodes};
use crate::conf::{Document, SectionPath, Transport};

/// Data from the file that several lints need.
pub(in super::super) struct Facts<'a, 's> {
    pub(in super::super) dialect: Dialect,
    pub(in super::super) stored: &'s Cmap<'a>,
    pub(in super::super) nodes: Nodes<'a>,
    pub(in super::super) transport: Transport,
    pub(in super::super) ip_version: IpVersion,
    pub(in super::super) nodelist_line: Option<usize>,
    pub(in super::super) device_line: Option<usize>,
    /// The link number and line of each `interface` section.
    interface_lines: Vec<(u32, usize)>,
}

impl<'a, 's> Facts<'a, 's> {
    pub(in super::super) fn read(
        document: &Document,
        dialect: Dialect,
        stored: &'s Cmap<'a>,
    ) -> Self {
        let transport = transport(stored.text("totem.transport"), dialect);
        let line = |path: &SectionPath| document.section(path).map(|section| section.line());
        Self {
            dialect,
            stored,
            nodes: Nodes::read(stored),
            transport,
            ip_version: ip_version(stored.text("totem.ip_version"), transport),
            nodelist_line: line(&SectionPath::top("nodelist")),
            device_line: line(&SectionPath::top("quorum").child("device", 0)),
            interface_lines: interface_lines(document, dialect.link_key()),
        }
    }

    /// Returns the links that corosync configures: those with an address or an `interface` section.
    pub(in super::super) fn links(&self) -> BTreeSet<u32> {
        let of_nodes = self.nodes.links().into_keys();
        let of_interfaces = nodes::interface_links(self.stored, self.transport == Transport::Udp);
        of_nodes.chain(of_interfaces).collect()
    }

    pub(in super::super) fn members_of_link_0(&self) -> u32 {
        let members = self.nodes.links().get(&0).copied().unwrap_or(0);
        u32::try_from(members).unwrap_or(u32::MAX)
    }

    pub(in super::super) fn interface_line(&self, link: u32) -> Option<usize> {
        self.interface_lines.iter().find(|(of, _)| *of == link).map(|(_, line)| *line)
    }

    /// Whether a link's addresses are IPv6. `None` if it has only host names or no addresses.
    pub(in super::super) fn is_link_v6(&self, link: u32) -> Option<bool> {
        let all = self.nodes.all.iter().flat_map(|node| &node.addresses);
        let mut hosts = all.filter(|(of, _)| *of == link).map(|(_, entry)| Host::read(entry.text));
        hosts.find(|host| matches!(host, Host::V4(_) | Host::V6(_))).map(Host::is_v6)
    }
}

fn interface_lines(document: &Document, key: &str) -> Vec<(u32, usize)> {
    let totems: Vec<_> = document.root().sections("totem").collect();
    let sections = totems.iter().flat_map(|totem| totem.sections("interface"));
    let number = |bytes: &[u8]| std::str::from_utf8(bytes).ok()?.parse().ok();
    sections
        .map(|section| {
            let link = section.value(key).and_then(|value| number(value.bytes));
            (link.unwrap_or(0), section.line())
        })
        .collect()
}

/// corosync 2 treats unknown values as udp. corosync 3 rejects them, and the remaining lints assume knet.
const fn transport(word: Option<&[u8]>, dialect: Dialect) -> Transport {
    match (word, dialect) {
        (Some(b"udpu"), _) => Transport::Udpu,
        (Some(b"udp"), _) | (_, Dialect::Two) => Transport::Udp,
        (_, Dialect::Three) => Transport::Knet,
    }
}

/// Returns the IP families that `totem.ip_version` and the transport allow.
fn ip_version(written: Option<&[u8]>, transport: Transport) -> IpVersion {
    match written {
        Some(b"ipv4") => IpVersion::Only4,
        Some(b"ipv6") => IpVersion::Only6,
        Some(b"ipv4-6" | b"ipv6-4") => IpVersion::Both,
        Some(_) | None if transport == Transport::Udp => IpVersion::Only4,
        Some(_) | None => IpVersion::Both,
    }
}
