//! The catalog of a host, and its report.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::ids::Digest;

/// The files of a catalog by their paths below /etc/pve. A file that is only listed is empty.
pub type Files = BTreeMap<String, String>;

/// The keys of a definition with their values. A long value is replaced by its digest.
pub type Settings = BTreeMap<String, String>;

/// The key of a definition that only some nodes have. [`node_key`] lists each of them.
pub(super) const RESTRICTED: &str = "nodes";
const NODE_PREFIX: &str = "node.";

/// A summary of one host's /etc/pve. Its entries are named `KIND/NAME`, such as `alias/web`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Catalog {
    /// The storages, aliases and other things that guests can refer to.
    pub definitions: BTreeMap<String, Settings>,
    /// The names that this node refers to, defined or not, each with the guests that do. A name
    /// without guests is used by the host's own firewall.
    pub uses: BTreeMap<String, BTreeSet<u32>>,
    /// The jobs, pools and other entries that name guest IDs which no node has, with these IDs.
    pub stale: BTreeMap<String, BTreeSet<u32>>,
    /// Descriptions of the configuration that no join imports, such as `users (ann@pve)`.
    pub unimported: Vec<String>,
}

/// What a host's agent reports of its catalog.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CatalogReport {
    /// The agent is reading the files.
    Pending,
    /// Reading failed with this message.
    Unreadable(String),
    Read(Catalog),
}

/// A host's catalog, and the losses that its administrator accepts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostCatalog {
    /// The agent's report.
    pub report: CatalogReport,
    /// `PveHost.spec.acceptedLosses`.
    pub accepted: BTreeSet<String>,
}

impl HostCatalog {
    /// Combines a host's report and spec.
    pub const fn new(report: CatalogReport, accepted: BTreeSet<String>) -> Self {
        Self { report, accepted }
    }

    /// The catalog, if it is known.
    pub const fn catalog(&self) -> Option<&Catalog> {
        match &self.report {
            CatalogReport::Read(catalog) => Some(catalog),
            CatalogReport::Pending | CatalogReport::Unreadable(_) => None,
        }
    }
}

impl Catalog {
    /// The definitions of one kind, by their names without the kind.
    pub(super) fn of_kind(&self, kind: &str) -> impl Iterator<Item = (&str, &Settings)> {
        self.definitions.iter().filter_map(move |(name, settings)| {
            Some((name.strip_prefix(kind)?.strip_prefix('/')?, settings))
        })
    }

    pub(super) fn define(&mut self, kind: &str, name: &str, settings: Settings) {
        self.definitions.insert(entry_name(kind, name), settings);
    }
}

/// Joins a kind and a name. Proxmox VE's own names are shorter than the limit.
pub(super) fn entry_name(kind: &str, name: &str) -> String {
    format!("{kind}/{name}").chars().take(192).collect()
}

/// Splits the name of an entry into its kind and the rest.
pub(super) fn split_name(name: &str) -> (&str, &str) {
    name.split_once('/').unwrap_or((name, ""))
}

pub(super) fn setting(key: &str, value: &str) -> (String, String) {
    let value = if value.len() > 96 { digest(value) } else { value.to_owned() };
    (key.chars().take(96).collect(), value)
}

pub(super) fn digest(text: &str) -> String {
    format!("sha256:{:.16}", Digest::of(text.as_bytes()).to_string())
}

/// The key of a setting that concerns only one node.
pub(super) fn node_key(node: &str) -> String {
    format!("{NODE_PREFIX}{node}")
}

/// Restricts a definition to these nodes, if there are any.
pub(super) fn restrict<'a>(settings: &mut Settings, nodes: impl IntoIterator<Item = &'a str>) {
    for node in nodes {
        settings.extend([setting(RESTRICTED, ""), setting(&node_key(node), "")]);
    }
}

/// Whether a definition is in effect on a node.
pub(super) fn is_available(settings: &Settings, node: &str) -> bool {
    let is_listed = !settings.contains_key(RESTRICTED) || settings.contains_key(&node_key(node));
    is_listed && !settings.contains_key("disable")
}

/// The keys in which two definitions differ for a node, apart from whether they are available.
pub(super) fn differing_keys<'a>(
    own: &'a Settings,
    theirs: &'a Settings,
    node: &str,
) -> BTreeSet<&'a str> {
    let counts = |key: &str| match key.strip_prefix(NODE_PREFIX) {
        Some(name) => name == node,
        None => ![RESTRICTED, "disable"].contains(&key),
    };
    let value = |settings: &'a Settings, key: &str| settings.get(key).filter(|it| !it.is_empty());
    let keys = own.keys().chain(theirs.keys()).map(String::as_str);
    keys.filter(|key| counts(key) && value(own, key) != value(theirs, key)).collect()
}

/// The items of one of Proxmox VE's lists.
pub(super) fn list_items(list: &str) -> impl Iterator<Item = &str> {
    list.split([',', ';', ' ']).filter(|item| !item.is_empty())
}

/// The contents of a file. A missing file is empty.
pub(super) fn text<'a>(files: &'a Files, path: &str) -> &'a str {
    files.get(path).map_or("", String::as_str)
}

/// The names and contents of the files in one directory.
pub(super) fn files_in<'a>(
    files: &'a Files,
    directory: &'a str,
) -> impl Iterator<Item = (&'a str, &'a str)> {
    files.iter().filter_map(move |(path, text)| {
        let (parent, name) = path.rsplit_once('/').unwrap_or(("", path));
        (parent == directory).then_some((name, text.as_str()))
    })
}
