//! Reads /etc/hosts, and renames a node in it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::{Files, HOSTS};

/// The address and the names of a line.
fn entry(line: &str) -> Option<(IpAddr, Vec<&str>)> {
    let mut words = line.split('#').next()?.split_whitespace();
    Some((words.next()?.parse().ok()?, words.collect()))
}

fn can_be_node(address: IpAddr) -> bool {
    !address.is_loopback() && !address.is_unspecified() && !address.is_multicast()
}

/// The entries that can be those of nodes.
fn node_entries(files: &Files) -> impl Iterator<Item = (IpAddr, Vec<&str>)> {
    let lines = files.get(HOSTS).into_iter().flat_map(|text| text.lines());
    lines.filter_map(entry).filter(|(address, _)| can_be_node(*address))
}

/// A name's first label, and its domain with the leading dot.
fn split_name(name: &str) -> (&str, &str) {
    name.split_at(name.find('.').unwrap_or(name.len()))
}

/// The first address that /etc/hosts has for a name, apart from loopback. pmxcfs announces it.
pub(crate) fn name_address(files: &Files, name: &str) -> Option<IpAddr> {
    let has_name = |names: &[&str]| names.iter().any(|known| known.eq_ignore_ascii_case(name));
    node_entries(files).find(|(_, names)| has_name(names)).map(|(address, _)| address)
}

/// Tells a node's lines from those of a namesake in another domain.
struct Owners {
    /// The first address of each name without a domain.
    addresses: BTreeMap<String, IpAddr>,
    /// The domains beside each of these names at that address.
    domains: BTreeSet<(String, String)>,
    hostname: String,
}

impl Owners {
    fn of(files: &Files, hostname: &str) -> Self {
        let mut addresses = BTreeMap::new();
        for (address, names) in node_entries(files) {
            for name in names.iter().filter(|name| !name.contains('.')) {
                addresses.entry(name.to_ascii_lowercase()).or_insert(address);
            }
        }
        let hostname = hostname.to_ascii_lowercase();
        let mut domains = BTreeSet::new();
        for (address, names) in node_entries(files) {
            for name in names.iter().map(|name| name.to_ascii_lowercase()) {
                let (label, domain) = split_name(&name);
                let first = addresses.get(label);
                if first == Some(&address) || first.is_none() && label == hostname {
                    domains.insert((label.to_owned(), domain.to_owned()));
                }
            }
        }
        Self { addresses, domains, hostname }
    }

    /// A line is a node's if it has the address of the node's name, or if it has that name in no other
    /// domain than the node's or this host's.
    fn is_line_of(&self, node: &str, address: IpAddr, names: &[&str]) -> bool {
        let node = node.to_ascii_lowercase();
        let is_local = |domain: &str| {
            let has = |name: &String| self.domains.contains(&(name.clone(), domain.to_lowercase()));
            domain.is_empty() || has(&node) || has(&self.hostname)
        };
        let names = names.iter().map(|name| split_name(name));
        let own: Vec<_> = names.filter(|(label, _)| label.eq_ignore_ascii_case(&node)).collect();
        let has_address = address.is_loopback() || self.addresses.get(&node) == Some(&address);
        !own.is_empty() && (has_address || own.iter().all(|(_, domain)| is_local(domain)))
    }
}

/// The names that a rename would edit, so that the planner waits for no other. The bounds are those of
/// the host's status.
pub(super) fn known_names(files: &Files, hostname: &str) -> BTreeSet<(String, IpAddr)> {
    let owners = Owners::of(files, hostname);
    let mut known = BTreeSet::new();
    for (address, names) in node_entries(files) {
        for (label, _) in names.iter().map(|name| split_name(name)) {
            let fits = (1..=63).contains(&label.len()) && known.len() < 256;
            if fits && owners.is_line_of(label, address, &names) {
                known.insert((label.to_owned(), address));
            }
        }
    }
    known
}

/// What becomes of a node's old name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OldName {
    Alias,
    Dropped,
}

/// /etc/hosts of the host `hostname`, with the new name on the lines of the node `from`.
pub(crate) fn renamed_hosts(
    files: &Files,
    hostname: &str,
    from: &str,
    to: &str,
    old_name: OldName,
) -> Option<String> {
    let owners = Owners::of(files, hostname);
    let edit = |line: &str| match entry(line) {
        Some((address, names)) if owners.is_line_of(from, address, &names) => {
            renamed_line(line, from, to, old_name)
        }
        Some(_) | None => line.to_owned(),
    };
    Some(files.get(HOSTS)?.split_inclusive('\n').map(edit).collect())
}

/// The new name takes the place of the old one, because a reverse lookup returns the first name.
fn renamed_line(line: &str, from: &str, to: &str, old_name: OldName) -> String {
    let words = line.split('#').next().unwrap_or(line).trim_end();
    let mut text = String::new();
    let mut aliases = String::new();
    let mut new_names = BTreeSet::new();
    for piece in words.split_inclusive(char::is_whitespace) {
        let word = piece.trim_end();
        let is_address = text.trim().is_empty();
        let (label, domain) = split_name(word);
        let is_old = label.eq_ignore_ascii_case(from);
        if is_address || !is_old && label != to {
            text.push_str(piece);
            continue;
        }
        if new_names.insert(domain) {
            text.push_str(&format!("{to}{}", &piece[label.len()..]));
        }
        if is_old && old_name == OldName::Alias {
            aliases.push_str(&format!(" {word}"));
        }
    }
    format!("{}{aliases}{}", text.trim_end(), &line[words.len()..])
}
