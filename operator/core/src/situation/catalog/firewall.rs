//! Reads the firewall files of the cluster, a host, a guest and an SDN network.
//!
//! Proxmox VE skips a rule whose alias, IP set or group it cannot find, even a DROP rule.

use std::collections::{BTreeMap, BTreeSet};

use crate::situation::host_catalog::{Catalog, Settings, digest, entry_name, setting};

/// Defined while the firewall is on. It is off by default, and then filters no guest.
pub(super) const ENABLE: &str = "firewall/enable";
/// Defined while the filters for MAC addresses and ARP are off.
pub(super) const NO_EBTABLES: &str = "firewall/ebtables";
/// The options of cluster.fw that this version does not know.
pub(super) const UNKNOWN_OPTIONS: &str = "firewall/unknown-options";
const KNOWN_OPTIONS: [&str; 6] =
    ["ebtables", "enable", "log_ratelimit", "policy_forward", "policy_in", "policy_out"];
/// Applies to every filtered guest, although no rule names it.
pub(super) const BLACKLIST: &str = "ipset/blacklist";
/// The rules and policies of cluster.fw, which protect the hosts.
const HOST_RULES: &str = "firewall/rules";

/// A firewall file without its comments.
#[derive(Debug, Default)]
pub(super) struct Firewall {
    options: BTreeMap<String, String>,
    rules: Vec<String>,
    /// The lines of each alias, IP set and group.
    entries: BTreeMap<String, Vec<String>>,
    /// The names that each of those refers to.
    nested: BTreeMap<String, BTreeSet<String>>,
    /// Those of them that were not defined yet at that line.
    undefined: BTreeMap<String, BTreeSet<String>>,
    /// The names that the file refers to and does not define itself.
    pub external: BTreeSet<String>,
}

impl Firewall {
    pub fn parse(text: &str) -> Self {
        let mut file = Self::default();
        let mut section = String::new();
        for line in text.lines() {
            let words: Vec<_> = line.split('#').next().unwrap_or("").split_whitespace().collect();
            let line = words.join(" ");
            if let Some(header) = line.strip_prefix('[').and_then(|it| it.strip_suffix(']')) {
                section = header.to_lowercase().replace(' ', "/");
                if section.contains('/') {
                    file.entries.insert(section.clone(), Vec::new());
                }
            } else if !line.is_empty() {
                file.add_line(&section, line);
            }
        }
        file
    }

    fn add_line(&mut self, section: &str, line: String) {
        match section {
            "options" => {
                let (key, value) = line.split_once(':').unwrap_or((&line, ""));
                self.options.insert(key.to_lowercase(), value.trim().to_owned());
            }
            "aliases" => {
                let (name, address) = line.split_once(' ').unwrap_or((&line, ""));
                let name = entry_name("alias", &name.to_lowercase());
                self.entries.insert(name, vec![address.to_owned()]);
            }
            "rules" => {
                self.refer(section, rule_references(&line));
                self.rules.push(line);
            }
            _ if section.starts_with("group/") => {
                self.refer(section, rule_references(&line));
                self.entries.entry(section.to_owned()).or_default().push(line);
            }
            _ if section.starts_with("ipset/") => {
                self.refer(section, address_reference(line.trim_start_matches(['!', ' '])));
                self.entries.entry(section.to_owned()).or_default().push(line);
            }
            _ => {}
        }
    }

    /// Proxmox VE checks a line against the definitions above it, so a later one does not count.
    fn refer(&mut self, section: &str, references: impl IntoIterator<Item = Reference>) {
        for Reference { name, may_be_local } in references {
            let is_defined = self.entries.contains_key(&name);
            if !is_defined {
                self.undefined.entry(section.to_owned()).or_default().insert(name.clone());
            }
            if !may_be_local || !is_defined {
                self.external.insert(name.clone());
            }
            self.nested.entry(section.to_owned()).or_default().insert(name);
        }
    }

    pub fn is_enabled(&self) -> bool {
        self.options.get("enable").is_some_and(|value| value == "1")
    }

    pub fn has_rules(&self) -> bool {
        !self.rules.is_empty()
    }

    /// Identifies the options and rules.
    pub fn digest(&self) -> String {
        digest(&format!("{:?}{:?}", self.options, self.rules))
    }

    /// Adds the names that the groups and IP sets among these refer to. A group can name an IP set,
    /// and that an alias, so two rounds find all.
    pub fn with_nested(&self, mut names: BTreeSet<String>) -> BTreeSet<String> {
        for _ in 0..2 {
            let nested = names.iter().filter_map(|name| self.nested.get(name)).flatten();
            let nested: Vec<_> = nested.cloned().collect();
            names.extend(nested);
        }
        names
    }

    /// Adds the definitions of cluster.fw.
    pub fn define(&self, catalog: &mut Catalog) {
        let mut define = |name: &str, key: &str, value: &str| {
            catalog.definitions.insert(name.to_owned(), Settings::from([setting(key, value)]));
        };
        for (name, lines) in &self.entries {
            // A line that names a later definition is skipped, so equal lines can differ in effect.
            let undefined = self.undefined.get(name).into_iter().flatten();
            let too_late: Vec<_> = undefined.filter(|it| self.entries.contains_key(*it)).collect();
            if name.starts_with("alias/") {
                define(name, "address", &lines.concat());
            } else if name.starts_with("ipset/") {
                let sorted: BTreeSet<_> = lines.iter().collect();
                define(name, "entries", &digest(&format!("{sorted:?}{too_late:?}")));
            } else {
                define(name, "rules", &digest(&format!("{lines:?}{too_late:?}")));
            }
        }
        if self.is_enabled() {
            define(ENABLE, "enable", "1");
        }
        if self.options.get("ebtables").is_some_and(|value| value == "0") {
            define(NO_EBTABLES, "ebtables", "0");
        }
        let unknown = self.options.iter().filter(|(key, _)| !KNOWN_OPTIONS.contains(&key.as_str()));
        let unknown: Vec<_> = unknown.collect();
        if !unknown.is_empty() {
            define(UNKNOWN_OPTIONS, "options", &digest(&format!("{unknown:?}")));
        }
        let policies = self.options.iter().filter(|(key, _)| key.starts_with("policy_"));
        let policies: Vec<_> = policies.collect();
        if self.has_rules() || !policies.is_empty() {
            define(HOST_RULES, "rules", &digest(&format!("{policies:?}{:?}", self.rules)));
        }
    }
}

/// A name in a rule or an IP set.
struct Reference {
    name: String,
    /// A definition in the same file takes precedence over the cluster's.
    may_be_local: bool,
}

/// A disabled rule counts too, because it can be enabled with one click.
fn rule_references(rule: &str) -> Vec<Reference> {
    let words: Vec<_> = rule.trim_start_matches('|').split_whitespace().collect();
    let reference = |(at, pair): (usize, &[&str])| match pair[0] {
        kind if at == 0 && kind.eq_ignore_ascii_case("group") => {
            let name = entry_name("group", &pair[1].to_lowercase());
            Some(Reference { name, may_be_local: false })
        }
        "-source" | "--source" | "-dest" | "--dest" => address_reference(pair[1]),
        _ => None,
    };
    words.windows(2).enumerate().filter_map(reference).collect()
}

/// Returns `None` for a literal address, range or list.
fn address_reference(address: &str) -> Option<Reference> {
    let address = address.to_lowercase();
    let (kind, rest) = address.strip_prefix('+').map_or(("alias", &*address), |it| ("ipset", it));
    let (scope, name) = rest.split_once('/').unwrap_or(("", rest));
    let is_name = name.starts_with(|c: char| c.is_ascii_alphabetic())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
    let kind = match scope {
        "sdn" => "sdn-ipset",
        "" | "dc" | "guest" => kind,
        _ => return None,
    };
    let may_be_local = ["", "guest"].contains(&scope);
    is_name.then(|| Reference { name: entry_name(kind, name), may_be_local })
}
