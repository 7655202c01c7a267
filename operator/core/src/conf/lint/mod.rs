//! Lints a corosync.conf for each program that reads it (reader): corosync 2 or 3, Proxmox VE's
//! Perl parser, and pmxcfs. A reader can reject the file, misread it, or accept it with harmful
//! results.
//!
//! The lints check only the file. Unlike `corosync -t`, they do not check a host's addresses, names
//! or keys.

mod code;
mod corosync2;
mod corosync3;
mod finding;
mod pmxcfs;
mod pve;
mod report;
mod syntax;

#[cfg(test)]
mod tests;

pub use code::Code;
pub use finding::{Effect, Finding, Reader, UnknownReader};

use std::collections::BTreeMap;

use super::Document;

/// Returns the findings for these programs, sorted by line, program and code.
pub fn lint(document: &Document, readers: &[Reader]) -> Vec<Finding> {
    let chosen = Reader::ALL.into_iter().filter(|reader| readers.contains(reader));
    let mut findings: Vec<_> = chosen.flat_map(|reader| read(reader, document)).collect();
    findings.sort_by_key(|found| (found.line, found.reader, found.code.name, found.effect));
    findings
}

/// Whether corosync refuses the file on any host.
pub(crate) fn is_refused(document: &Document) -> bool {
    read(Reader::Corosync3, document).iter().any(|finding| finding.effect == Effect::Refuses)
}

fn read(reader: Reader, document: &Document) -> Vec<Finding> {
    match reader {
        Reader::Corosync3 => corosync3::findings(document),
        Reader::Corosync2 => corosync2::findings(document),
        Reader::Pve => pve::findings(document),
        Reader::Pmxcfs => pmxcfs::findings(document),
    }
}

/// Returns the lint codes for all programs, sorted by name and without duplicates.
pub fn codes() -> impl Iterator<Item = &'static Code> {
    let all = syntax::CODES.iter().chain(corosync2::CODES).copied().chain(corosync3::codes());
    let all = all.chain(pve::CODES.iter().chain(pmxcfs::CODES).copied());
    all.map(|code| (code.name, code)).collect::<BTreeMap<_, _>>().into_values()
}
