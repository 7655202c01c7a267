//! Searches files and the kernel's tables for the addresses and names that are to go (ADR 31).
//!
//! Every line counts as a use, unless `harmless` knows that the plan changes it or that nothing reads it.

mod harmless;
mod table;
#[cfg(test)]
mod tests;
mod words;

use std::collections::BTreeSet;

use self::harmless::Wanted;
pub use self::table::Table;
use self::words::{Range, has_name, ranges};
use crate::situation::rehearsal::{AddressMove, Intent, Use};

/// The rules of Proxmox VE's firewall for all nodes.
pub const CLUSTER_FIREWALL: &str = "/etc/pve/firewall/cluster.fw";

/// A line without its comment.
struct Line<'a> {
    place: String,
    /// The heading above it, in a file that has sections.
    section: &'a str,
    text: String,
    wanted: Wanted,
}

/// The uses in a file that are not accepted.
pub fn in_file(intent: &Intent, path: &str, text: &str) -> BTreeSet<Use> {
    if harmless::is_ignored(path, text) {
        return BTreeSet::new();
    }
    let mut section = "";
    let mut lines = Vec::new();
    let mut is_in_key = false;
    for (number, line) in (1_u32..).zip(text.lines()) {
        // Base64 can have a short name by chance.
        is_in_key = (is_in_key || line.contains("-----BEGIN ")) && !line.contains("-----END ");
        if is_in_key {
            continue;
        }
        let line = without_comment(line);
        if line.starts_with('[') || !line.starts_with(char::is_whitespace) && line.contains(": ") {
            section = line;
        }
        let wanted = harmless::wanted_in_file(intent, path, line);
        lines.push(Line {
            place: format!("{path}:{number}"),
            section,
            text: line.to_owned(),
            wanted,
        });
    }
    let has_realms = path.starts_with("/etc/pve/");
    let mut found = address_uses(intent, &lines);
    for line in lines.iter().filter(|line| line.wanted.names) {
        let names = intent.renames.iter().map(|rename| rename.from.as_str());
        let used = names.filter(|name| has_name(&line.text, name, has_realms));
        found.extend(used.map(|name| Use { place: line.place.clone(), what: name.to_owned() }));
    }
    unaccepted(intent, found)
}

/// The uses in a table of the kernel that are not accepted.
pub fn in_kernel(intent: &Intent, table: Table, text: &str) -> BTreeSet<Use> {
    let line = |line: &str| {
        let (place, text) = harmless::kernel_entry(table, line)?;
        let wanted =
            Wanted { networks: true, neighbours: table == Table::Routes, ..Wanted::ADDRESSES };
        Some(Line { place, section: "", text, wanted })
    };
    let lines: Vec<_> = text.lines().filter_map(line).collect();
    unaccepted(intent, address_uses(intent, &lines))
}

fn unaccepted(intent: &Intent, mut found: BTreeSet<Use>) -> BTreeSet<Use> {
    found.retain(|it| !intent.accepted.iter().any(|accepted| it.is_accepted_by(accepted)));
    found
}

fn without_comment(line: &str) -> &str {
    let starts_word = |at: &usize| line[..*at].chars().next_back().is_none_or(char::is_whitespace);
    let comment = line.match_indices('#').map(|(at, _)| at).find(starts_word);
    line[..comment.unwrap_or(line.len())].trim_end()
}

/// A line is no use if it has the new address too, or if its section has the same line for that
/// address. That is how a firewall admits both networks during a move.
fn address_uses(intent: &Intent, lines: &[Line<'_>]) -> BTreeSet<Use> {
    let mut words: Vec<(&Line<'_>, Range<'_>, Vec<String>)> = Vec::new();
    for line in lines.iter().filter(|line| line.wanted.addresses && !intent.moves.is_empty()) {
        for range in ranges(&line.text).filter(|it| line.wanted.networks || it.is_single()) {
            let rest = line.text.replacen(range.text, "", 1);
            let shape = rest.split_whitespace().chain([line.section]).map(str::to_owned).collect();
            words.push((line, range, shape));
        }
    }
    let mut found = BTreeSet::new();
    for AddressMove { from, to, .. } in &intent.moves {
        let of_new = || words.iter().filter(|(_, range, _)| range.covers(to.addr()));
        for (line, range, shape) in &words {
            let is_left_behind = from.contains(&range.first) && !to.contains(&range.first);
            let has_twin =
                || of_new().any(|(other, _, form)| std::ptr::eq(*other, *line) || form == shape);
            if range.covers(from.addr()) && !has_twin()
                || line.wanted.neighbours && is_left_behind && range.is_single()
            {
                found.insert(Use { place: line.place.clone(), what: range.text.to_owned() });
            }
        }
    }
    found
}

/// Whether cluster.fw switches the firewall on.
pub fn has_firewall(cluster_firewall: &str) -> bool {
    cluster_firewall.lines().any(|line| line.replace(' ', "") == "enable:1")
}

/// Whether the firewall stops admitting a node's former network when the node has moved. By default it
/// admits the network of the management address, which the alias `local_network` can replace.
pub fn shuts_out(cluster_firewall: &str, AddressMove { from, to, .. }: &AddressMove) -> bool {
    let lines = || cluster_firewall.lines().map(|line| without_comment(line).trim());
    let set = lines().skip_while(|line| !line.eq_ignore_ascii_case("[IPSET management]")).skip(1);
    let mut admitted = set.take_while(|line| !line.starts_with('[')).flat_map(ranges);
    has_firewall(cluster_firewall)
        && !to.trunc().contains(&from.trunc())
        && !lines().any(|line| line.starts_with("local_network "))
        && !admitted.any(|range| range.covers(from.network()) && range.covers(from.broadcast()))
}
