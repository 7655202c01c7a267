//! Lints for corosync 3: everything that 3.1.7 rejects, misreads, or accepts with harmful results.
//!
//! `corosync -t` also checks the host's addresses and names, the key file, log files and users.
//! These lints do not. `operator/core/tests/verdicts.rs` checks that both agree on everything else.
//! Where 3.1.10 differs, the code's explanation says so.

pub(super) mod cmap;
mod crypto;
pub(super) mod dialect;
mod double_free;
mod links;
pub(super) mod nodelist;
pub(super) mod nodes;
mod qnetd_host;
pub(super) mod quorum;
pub(super) mod text;
pub(super) mod timers;
pub(super) mod values;

use std::collections::BTreeSet;

use self::cmap::Cmap;
use self::dialect::Dialect;
use self::nodes::{Host, IpVersion, Nodes};
use super::report::{Report, quoted};
use super::{Code, Finding, Reader, syntax};
use crate::conf::{Document, SectionPath};

/// Every code of this reader.
pub(super) fn codes() -> impl Iterator<Item = &'static Code> {
    let all = [
        cmap::CODES,
        double_free::CODES,
        values::CODES,
        nodelist::CODES,
        links::CODES,
        crypto::CODES,
    ];
    let more = [timers::CODES, quorum::CODES, qnetd_host::CODES, text::CODES];
    all.into_iter().chain(more).flatten().copied()
}

/// Returns the findings for corosync 3. A file with syntax errors gets only those and earlier
/// parser crashes, because one missing brace would cause many misleading findings.
pub(super) fn findings(document: &Document) -> Vec<Finding> {
    let mut report = Report::new(Reader::Corosync3);
    syntax::check(document, &mut report);
    if let Some(first) = document.problems().first() {
        let mut walked = Report::new(Reader::Corosync3);
        Cmap::read(document, Dialect::Three, &mut walked);
        let before = |found: &Finding| found.line.is_some_and(|line| line < first.line);
        let aborts = walked.into_findings().into_iter();
        let aborts = aborts.filter(|found| cmap::is_abort(found.code) && before(found));
        return report.into_findings().into_iter().chain(aborts).collect();
    }
    let stored = Cmap::read(document, Dialect::Three, &mut report);
    let facts = Facts::read(document, Dialect::Three, &stored);
    values::check(&stored, &mut report);
    nodelist::check(&facts, &mut report);
    links::check(&facts, &mut report);
    crypto::check(&facts, &mut report);
    timers::check(&facts, &mut report);
    quorum::check(&facts, &mut report);
    text::check(document, &facts, &mut report);
    report.into_findings()
}

/// The totem transport.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Transport {
    Knet,
    Udp,
    Udpu,
}

impl Transport {
    /// corosync 2 treats unknown values as udp. corosync 3 rejects them, and the remaining lints
    /// assume knet.
    const fn read(word: Option<&[u8]>, dialect: Dialect) -> Self {
        match (word, dialect) {
            (Some(b"udpu"), _) => Self::Udpu,
            (Some(b"udp"), _) | (_, Dialect::Two) => Self::Udp,
            (_, Dialect::Three) => Self::Knet,
        }
    }

    const fn name(self) -> &'static str {
        match self {
            Self::Knet => "knet",
            Self::Udp => "udp",
            Self::Udpu => "udpu",
        }
    }
}

/// Data from the file that several lints need.
pub(super) struct Facts<'a, 's> {
    pub(super) dialect: Dialect,
    pub(super) stored: &'s Cmap<'a>,
    pub(super) nodes: Nodes<'a>,
    pub(super) transport: Transport,
    pub(super) ip_version: IpVersion,
    pub(super) nodelist_line: Option<usize>,
    pub(super) device_line: Option<usize>,
    /// The link number and line of each `interface` section.
    interface_lines: Vec<(u32, usize)>,
}

impl<'a, 's> Facts<'a, 's> {
    pub(super) fn read(document: &Document, dialect: Dialect, stored: &'s Cmap<'a>) -> Self {
        let transport = Transport::read(stored.text("totem.transport"), dialect);
        let line = |path: &SectionPath| document.section(path).map(|section| section.line());
        Self {
            dialect,
            stored,
            nodes: Nodes::read(stored),
            transport,
            ip_version: links::ip_version(stored.text("totem.ip_version"), transport),
            nodelist_line: line(&SectionPath::top("nodelist")),
            device_line: line(&SectionPath::top("quorum").child("device", 0)),
            interface_lines: interface_lines(document, dialect.link_key()),
        }
    }

    /// Returns the links that corosync configures: those with an address or an `interface` section.
    pub(super) fn links(&self) -> BTreeSet<u32> {
        let of_nodes = self.nodes.links().into_keys();
        let of_interfaces = nodes::interface_links(self.stored, self.transport == Transport::Udp);
        of_nodes.chain(of_interfaces).collect()
    }

    pub(super) fn members_of_link_0(&self) -> u32 {
        let members = self.nodes.links().get(&0).copied().unwrap_or(0);
        u32::try_from(members).unwrap_or(u32::MAX)
    }

    pub(super) fn interface_line(&self, link: u32) -> Option<usize> {
        self.interface_lines.iter().find(|(of, _)| *of == link).map(|(_, line)| *line)
    }

    /// Whether a link's addresses are IPv6. `None` if it has only host names or no addresses.
    pub(super) fn is_link_v6(&self, link: u32) -> Option<bool> {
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
