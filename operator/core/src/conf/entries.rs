//! The keys of a corosync.conf, each with the node, link or QDevice that it belongs to. Comparing
//! them shows what an edit loses.

use std::collections::BTreeSet;

use super::convert::is_obsolete;
use super::document::{Document, SectionView};
use super::keys::address_link;
use super::options::LinkOptions;
use super::suspended_qdevice::SUSPENDED;
use super::values::{plain_number, text};

const QDEVICE: &str = "quorum.device";

/// What a key belongs to, and is removed with.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Owner {
    Cluster,
    Node,
    Link(u64),
    Qdevice,
}

/// One key of a file.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Entry {
    /// The dotted path. A node is labelled with its ID, which a rename keeps, and a link with its
    /// number. The keys of a suspended QDevice have the paths of an active one.
    pub key: String,
    pub owner: Owner,
    /// Only for a [custom](Self::is_custom) key. Plans change the values of the others.
    value: Option<String>,
}

impl Entry {
    /// Whether it is a key of a node, a link or the QDevice that no spec can state.
    pub fn is_custom(&self) -> bool {
        self.value.is_some()
    }

    /// Whether only corosync 2 or the udp transports use it.
    pub fn is_obsolete(&self) -> bool {
        match self.owner {
            Owner::Cluster => {
                self.key.strip_prefix("totem.").is_some_and(|it| is_obsolete("totem", it))
            }
            Owner::Link(_) => is_obsolete_link_key(inside_label(&self.key)),
            Owner::Node | Owner::Qdevice => false,
        }
    }

    fn new(key: String, owner: Owner, value: &[u8]) -> Self {
        let is_custom = match owner {
            Owner::Cluster => false,
            Owner::Node => true,
            Owner::Link(_) => {
                let name = inside_label(&key);
                !LinkOptions::has_key(name) && !is_obsolete_link_key(name)
            }
            Owner::Qdevice if key == "quorum.device.net.tls" => value == b"required",
            Owner::Qdevice => !is_stated_qdevice_key(&key),
        };
        Self { key, owner, value: is_custom.then(|| text(value)) }
    }
}

/// Whether a key follows from the spec's QDevice.
pub(crate) fn is_stated_qdevice_key(key: &str) -> bool {
    matches!(key.strip_prefix(QDEVICE), Some(".model" | ".votes" | ".net.host" | ".net.algorithm"))
}

fn is_obsolete_link_key(name: &str) -> bool {
    name == "ringnumber" || name.starts_with("member.") || is_obsolete("totem.interface", name)
}

fn inside_label(key: &str) -> &str {
    key.split_once("].").map_or(key, |(_, name)| name)
}

/// Returns all keys, except those that make up the nodelist and number the links.
pub(crate) fn entries(document: &Document) -> BTreeSet<Entry> {
    let mut found = BTreeSet::new();
    let mut waiting = vec![(document.root(), String::new(), Owner::Cluster)];
    waiting
        .extend(document.suspended_qdevice().map(|it| (it, format!("{QDEVICE}."), Owner::Qdevice)));
    while let Some((section, prefix, owner)) = waiting.pop() {
        for (name, value) in section.keys() {
            let name = String::from_utf8_lossy(name);
            if !(prefix.ends_with("].") && is_structural(owner, &name)) {
                found.insert(Entry::new(format!("{prefix}{name}"), owner, value.bytes));
            }
        }
        for inner in section.all_sections() {
            let path = format!("{prefix}{}", text(inner.name()));
            if path.strip_prefix(SUSPENDED) != Some(".device") {
                let (prefix, owner) = place(&inner, &path, owner);
                waiting.push((inner, prefix, owner));
            }
        }
    }
    found
}

fn is_structural(owner: Owner, name: &str) -> bool {
    match owner {
        Owner::Node => {
            matches!(name, "name" | "nodeid" | "quorum_votes") || address_link(name).is_some()
        }
        Owner::Link(_) => name == "linknumber",
        Owner::Cluster | Owner::Qdevice => false,
    }
}

/// Returns the prefix and the owner of a section's keys.
fn place(section: &SectionView<'_>, path: &str, outer: Owner) -> (String, Owner) {
    let number = |key| section.value(key).and_then(|value| plain_number(value.bytes));
    match path {
        "nodelist.node" => (format!("{path}[{}].", number("nodeid").unwrap_or(0)), Owner::Node),
        "totem.interface" => {
            let link = number("linknumber").unwrap_or(0);
            (format!("{path}[{link}]."), Owner::Link(link))
        }
        QDEVICE => (format!("{path}."), Owner::Qdevice),
        _ => (format!("{path}."), outer),
    }
}
