//! The agent's own file. Proxmox VE's parser keeps one address per interface, so further ones go there.

use std::net::IpAddr;

use ipnet::IpNet;

use super::lines::line_end;
use super::splice::Splice;
use super::{INTERFACES, NetworkFiles, Stanza, family};
use crate::net::host_files::EditRefusal;

/// The agent's file, if a `source` line of the administrator reads it at the right point.
pub const OWN_INTERFACES: &str = "/etc/network/interfaces.d/pvecm";
/// The agent's file on other hosts. It has a `source` line of its own for as long as it exists.
pub const OWN_INTERFACES_BESIDE: &str = "/etc/network/interfaces.pvecm";
const HEADER: &str =
    "# Written by pvecm-agent. Proxmox VE's web interface does not show these addresses.\n";
/// Begins the comment with the management addresses during a move.
const MOVING: &str = "# management addresses:";

pub(super) fn is_own(path: &str) -> bool {
    [OWN_INTERFACES, OWN_INTERFACES_BESIDE].contains(&path)
}

impl NetworkFiles {
    fn own_path(&self) -> &'static str {
        if self.text(OWN_INTERFACES_BESIDE).is_empty() {
            OWN_INTERFACES
        } else {
            OWN_INTERFACES_BESIDE
        }
    }

    fn own_text(&self) -> &str {
        Some(self.text(self.own_path())).filter(|text| !text.is_empty()).unwrap_or(HEADER)
    }

    fn write(&mut self, path: &'static str, text: String) {
        self.texts.insert(path, text);
        self.parse();
    }

    pub(crate) fn add_to_own_file(
        &mut self,
        interface: &str,
        address: IpNet,
    ) -> Result<(), EditRefusal> {
        let family = family(address.addr().is_ipv6());
        let stanza =
            format!("\nauto {interface}\niface {interface} {family} static\n\taddress {address}\n");
        // The file has the stanza already if it has lost its `source` line.
        if !self.own_text().contains(&stanza) {
            self.write(self.own_path(), format!("{}{stanza}", self.own_text()));
        }
        self.place_own_file()
    }

    /// Removes a stanza with the two lines that [`Self::add_to_own_file`] wrote above it.
    pub(super) fn remove_own_stanza(&self, stanza: &Stanza) -> Splice {
        let Stanza { interface, head, options, .. } = stanza;
        let above = &self.text(head.path)[..head.bytes.start];
        let start = match above.strip_suffix(&format!("\n\nauto {interface}\n")) {
            Some(rest) => rest.len() + 1,
            None => above.len(),
        };
        let end = options.last().unwrap_or(head).bytes.end;
        Splice { path: head.path, bytes: start..end, text: String::new() }
    }

    /// Moves the file to where ifupdown2 reads it at the right point, or removes it if it is empty.
    pub(super) fn place_own_file(&mut self) -> Result<(), EditRefusal> {
        let path = self.own_path();
        let text = self.own_text().to_owned();
        let is_empty = text.trim() == HEADER.trim();
        if !is_empty && self.is_read_last(path) {
            return Ok(());
        }
        self.write(path, String::new());
        let own_lines = self.sources.iter().map(|source| &source.line).filter(|line| {
            line.path == INTERFACES && line.words().eq(["source", OWN_INTERFACES_BESIDE])
        });
        self.apply(own_lines.map(super::Line::remove).collect());
        if is_empty {
            return Ok(());
        }
        self.write(OWN_INTERFACES, text.clone());
        if self.is_read_last(OWN_INTERFACES) {
            return Ok(());
        }
        self.write(OWN_INTERFACES, String::new());
        self.write(OWN_INTERFACES_BESIDE, text);
        let main = self.text(INTERFACES);
        self.write(INTERFACES, format!("{main}source {OWN_INTERFACES_BESIDE}{}", line_end(main)));
        self.is_read_last(OWN_INTERFACES_BESIDE).then_some(()).ok_or(EditRefusal::NotSourced)
    }

    /// Whether a file is read once, and after all other stanzas of its interfaces. With another order,
    /// ifupdown2 deletes all their addresses at the next reload and adds them again. The files of one
    /// `source` line have no certain order.
    fn is_read_last(&self, path: &str) -> bool {
        let mut sources = self.sources.iter().filter(|source| source.pattern.matches(path));
        let (Some(source), None) = (sources.next(), sources.next()) else { return false };
        let (own, others): (Vec<_>, Vec<_>) =
            self.stanzas[source.stanzas_before..].iter().partition(|it| it.head.path == path);
        source.pattern.is_portable
            && !others.iter().any(|other| own.iter().any(|own| own.interface == other.interface))
    }

    pub(crate) fn moving(&self) -> Vec<IpAddr> {
        let list = self.own_text().lines().find_map(|line| line.strip_prefix(MOVING));
        list.unwrap_or_default().split_whitespace().filter_map(|word| word.parse().ok()).collect()
    }

    pub(crate) fn set_moving(&mut self, addresses: &[IpAddr]) {
        let list: Vec<_> = addresses.iter().map(IpAddr::to_string).collect();
        let comment = format!("{MOVING} {}\n", list.join(" "));
        let mut lines: Vec<_> = self.own_text().split_inclusive('\n').collect();
        lines.retain(|line| !line.starts_with(MOVING));
        if !addresses.is_empty() {
            lines.insert(lines.len().min(1), &comment);
        }
        self.write(self.own_path(), lines.concat());
    }
}
