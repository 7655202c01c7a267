//! Finds the entries in /etc/pve that name a node: replication jobs, HA rules, storages and backup
//! jobs. Removing a node leaves them all behind (pve.md 4.1).
//!
//! This module also removes a node from lists that name other nodes too. All these files have the
//! same format: `type: id`, then indented lines with a key and its value. Lines that cannot be
//! parsed are skipped, as Proxmox VE does.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A type of entry in /etc/pve that can name a node. Each type has its own file.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub enum ReferenceKind {
    /// A replication job. Without its node it can neither run nor be removed (pve.md 4.1).
    ReplicationJob,
    /// An HA rule.
    HaRule,
    /// An HA group, used before Proxmox VE 9.
    HaGroup,
    /// A storage that only some nodes have.
    Storage,
    /// A backup job of one node.
    BackupJob,
    /// An HA-managed guest of the node.
    HaResource,
    /// A Ceph daemon on the node. Its data or its vote is lost with the node (pve.md 4.1).
    CephService,
}

/// A section of a file that names a node.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Reference {
    /// The kind of section.
    pub kind: ReferenceKind,
    /// The section's name.
    pub name: String,
    /// The same list also names other nodes, so this node can be removed from it.
    pub names_others: bool,
}

impl ReferenceKind {
    /// Every kind.
    pub const ALL: [Self; 7] = [
        Self::ReplicationJob,
        Self::HaRule,
        Self::HaGroup,
        Self::Storage,
        Self::BackupJob,
        Self::HaResource,
        Self::CephService,
    ];

    /// The file that contains such entries, relative to /etc/pve.
    pub const fn file(self) -> &'static str {
        match self {
            Self::ReplicationJob => "replication.cfg",
            Self::HaRule => "ha/rules.cfg",
            Self::HaGroup => "ha/groups.cfg",
            Self::Storage => "storage.cfg",
            Self::BackupJob => "jobs.cfg",
            Self::HaResource => "ha/resources.cfg",
            Self::CephService => "ceph.conf",
        }
    }

    /// The keys whose values are nodes.
    const fn keys(self) -> &'static [&'static str] {
        match self {
            Self::ReplicationJob => &["target", "source"],
            Self::HaRule | Self::HaGroup | Self::Storage => &["nodes"],
            Self::BackupJob => &["node"],
            // ha/resources.cfg names only the guest (see `crate::situation::separation`). ceph.conf names at
            // most the monitors, so the agent detects Ceph daemons on the node itself.
            Self::HaResource | Self::CephService => &[],
        }
    }

    /// Whether a value is a list of nodes. A job names a single node.
    const fn is_list(self) -> bool {
        match self {
            Self::HaRule | Self::HaGroup | Self::Storage => true,
            Self::ReplicationJob | Self::BackupJob | Self::HaResource | Self::CephService => false,
        }
    }

    /// The plural noun for messages.
    pub const fn plural(self) -> &'static str {
        match self {
            Self::ReplicationJob => "replication jobs",
            Self::HaRule => "HA rules",
            Self::HaGroup => "HA groups",
            Self::Storage => "storages",
            Self::BackupJob => "backup jobs",
            Self::HaResource => "HA resources",
            Self::CephService => "Ceph services",
        }
    }
}

/// Returns the sections of a file that name a node.
pub fn references(kind: ReferenceKind, text: &str, node: &str) -> BTreeSet<Reference> {
    let mut found: BTreeMap<&str, bool> = BTreeMap::new();
    for (section, line) in values(kind, text).filter(|(_, line)| line.names(node)) {
        let names_others = kind.is_list() && line.tokens().any(|token| name_of(token) != node);
        found.entry(section).and_modify(|all| *all &= names_others).or_insert(names_others);
    }
    // It is not known what an unknown key means without the node, so only the administrator edits it.
    let is_unknown = |key: &str| key.contains("node") && !kind.keys().contains(&key);
    for (section, _) in values_of(text, is_unknown).filter(|(_, line)| line.names(node)) {
        found.insert(section, false);
    }
    let reference =
        |(name, names_others): (&str, _)| Reference { kind, name: name.to_owned(), names_others };
    found.into_iter().map(reference).collect()
}

/// Each node that a file names, with the section that does.
pub(crate) fn named_nodes(kind: ReferenceKind, text: &str) -> impl Iterator<Item = (&str, &str)> {
    let lines = values(kind, text);
    lines.flat_map(|(section, line)| line.tokens().map(move |token| (name_of(token), section)))
}

/// A section that names only the node that is to be removed from it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{section} in {} names only {node}", kind.file())]
pub struct OnlyNode {
    kind: ReferenceKind,
    section: String,
    node: String,
}

/// [`remove_node`], with the error as a message.
pub fn without(
    kind: ReferenceKind,
    text: &str,
    (node, names): (&str, &BTreeSet<&str>),
) -> Result<String, String> {
    remove_node(kind, text, node, names).map_err(|error| error.to_string())
}

/// Removes a node from the lists of the named sections, and keeps every other byte. Fails if a list
/// would become empty, because an empty list means all nodes.
pub fn remove_node(
    kind: ReferenceKind,
    text: &str,
    node: &str,
    names: &BTreeSet<&str>,
) -> Result<String, OnlyNode> {
    let mut edited = String::with_capacity(text.len());
    let mut rest = 0;
    let found = values(kind, text);
    for (section, line) in found.filter(|(name, line)| names.contains(name) && line.names(node)) {
        if !kind.is_list() || line.tokens().all(|token| name_of(token) == node) {
            return Err(OnlyNode { kind, section: section.to_owned(), node: node.to_owned() });
        }
        edited.push_str(&text[rest..line.at]);
        edited.push_str(&line.without(node));
        rest = line.at + line.value.len();
    }
    edited.push_str(&text[rest..]);
    Ok(edited)
}

/// Gives a node another name in every entry, and keeps every other byte.
pub fn rename_node(kind: ReferenceKind, text: &str, from: &str, to: &str) -> String {
    let mut edited = String::with_capacity(text.len());
    let mut rest = 0;
    for (_, Value { value, at }) in values(kind, text) {
        edited.push_str(&text[rest..at]);
        for token in value.split_inclusive(is_separator) {
            let is_own = name_of(token.trim_end_matches(is_separator)) == from;
            edited.extend(if is_own { [to, &token[from.len()..]] } else { [token, ""] });
        }
        rest = at + value.len();
    }
    edited + &text[rest..]
}

/// Adds a node to the list of a storage, and keeps every other byte. A storage without a list is
/// available on all nodes already.
pub(crate) fn add_storage_node(text: &str, storage: &str, node: &str) -> String {
    let list = values(ReferenceKind::Storage, text).find(|(name, _)| *name == storage);
    let Some((_, list)) = list.filter(|(_, list)| !list.names(node)) else {
        return text.to_owned();
    };
    let (head, tail) = text.split_at(list.at + list.value.len());
    format!("{head},{node}{tail}")
}

/// The value of a key that names nodes, and its byte offset in the file.
#[derive(Debug, Clone, Copy)]
struct Value<'a> {
    value: &'a str,
    at: usize,
}

impl<'a> Value<'a> {
    fn tokens(&self) -> impl Iterator<Item = &'a str> + use<'a> {
        self.value.split(is_separator).filter(|token| !token.is_empty())
    }

    fn names(&self, node: &str) -> bool {
        self.tokens().any(|token| name_of(token) == node)
    }

    /// Removes a node with the separators before it, or with those after it if it is the first.
    fn without(&self, node: &str) -> String {
        let mut kept = String::new();
        let mut rest = self.value;
        while !rest.is_empty() {
            let gap = rest.len() - rest.trim_start_matches(is_separator).len();
            let (separators, behind) = rest.split_at(gap);
            let (token, behind) =
                behind.split_at(behind.find(is_separator).unwrap_or(behind.len()));
            // Trailing separators stay.
            if token.is_empty() || name_of(token) != node {
                kept.push_str(if kept.is_empty() { "" } else { separators });
                kept.push_str(token);
            }
            rest = behind;
        }
        kept
    }
}

/// Every value that may name nodes, with the name of its section.
fn values(kind: ReferenceKind, text: &str) -> impl Iterator<Item = (&str, Value<'_>)> {
    values_of(text, move |key| kind.keys().contains(&key))
}

fn values_of(
    text: &str,
    is_wanted: impl Fn(&str) -> bool,
) -> impl Iterator<Item = (&str, Value<'_>)> {
    let mut section = None;
    let mut at = 0;
    text.split_inclusive('\n').filter_map(move |line| {
        let begins = at;
        at += line.len();
        if line.trim_start().starts_with('#') {
            return None;
        }
        if !line.starts_with(char::is_whitespace) {
            section = line.split_once(':').map(|(_, name)| name.trim());
            return None;
        }
        let (key, behind) = line.trim().split_once(char::is_whitespace)?;
        let value = behind.trim_start();
        let at = begins + line.trim_end().len() - value.len();
        is_wanted(key).then_some((section?, Value { value, at }))
    })
}

fn is_separator(c: char) -> bool {
    c.is_whitespace() || c == ',' || c == ';'
}

/// In HA rules and groups, a colon and a priority may follow the node name.
fn name_of(token: &str) -> &str {
    token.split_once(':').map_or(token, |(name, _)| name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn named(kind: ReferenceKind, text: &str) -> Vec<String> {
        let found = references(kind, text, "n4");
        assert!(found.iter().all(|reference| reference.kind == kind));
        found.into_iter().map(|reference| reference.name).collect()
    }

    #[test]
    fn a_renamed_node_keeps_its_place_and_its_priority() {
        let rules = "node-affinity: n4\n\tnodes n40,n4:2, n1\n\tcomment n4\n";
        assert_eq!(
            rename_node(ReferenceKind::HaRule, rules, "n4", "b1"),
            rules.replace("n4:2", "b1:2")
        );
    }

    #[test]
    fn a_replication_job_names_its_source_and_target() {
        let jobs = "local: 100-0\n\ttarget n4\n\tschedule */15\n\tsource n1\n\nlocal: \
                    101-0\n\ttarget n2\n\tsource n4\n\nlocal: 102-0\n\ttarget n40\n";
        assert_eq!(named(ReferenceKind::ReplicationJob, jobs), ["100-0", "101-0"]);
    }

    #[test]
    fn a_rule_and_a_group_name_nodes_with_and_without_priority() {
        let rules = "node-affinity: near\n\tnodes n1:2,n4:1\n\tresources \
                     vm:100\n\nresource-affinity: apart\n\taffinity negative\n\tresources \
                     vm:100,vm:104\n\nnode-affinity: strict\n\tnodes n4\n\tresources ct:101\n";
        assert_eq!(named(ReferenceKind::HaRule, rules), ["near", "strict"]);
        let groups =
            "group: first\n\tnodes n2,n4:10\n\trestricted 1\n\ngroup: second\n\tnodes n1\n";
        assert_eq!(named(ReferenceKind::HaGroup, groups), ["first"]);
    }

    #[test]
    fn a_storage_node_list_accepts_any_separator() {
        let storages = "dir: local\n\tpath /var/lib/vz\n\tcontent iso\n\nzfspool: fast\n\tpool \
                        n4\n\tnodes n1,n2;n4 n3\n\n# lvm: old\n#\tnodes n4\nlvm: thick\n\tnodes \
                        n1\n  # nodes n4\n";
        assert_eq!(named(ReferenceKind::Storage, storages), ["fast"]);
    }

    #[test]
    fn a_backup_job_names_one_node() {
        let jobs = "vzdump: nightly\n\tschedule 21:00\n\tnode n4\n\tall 1\n\nvzdump: \
                    weekly\n\tschedule sun 03:00\n\tall 1\n\nrealm-sync: n4\n\trealm n4\n";
        assert_eq!(named(ReferenceKind::BackupJob, jobs), ["nightly"]);
    }

    #[test]
    fn a_node_is_removable_only_if_every_list_names_another_node() {
        let can = |kind, text| {
            let found = references(kind, text, "n4");
            found.into_iter().map(|one| one.names_others).collect::<Vec<_>>()
        };
        let storages = "dir: a\n\tnodes n1,n4\n\ndir: b\n\tnodes n4\n\ndir: c\n\tnodes n4 , n4;\n";
        assert_eq!(can(ReferenceKind::Storage, storages), [true, false, false]);
        let twice = "dir: a\n\tnodes n1,n4\n\ndir: a\n\tnodes n4\n";
        assert_eq!(can(ReferenceKind::Storage, twice), [false]);
        let job = "vzdump: nightly\n\tnode n4\n";
        assert_eq!(can(ReferenceKind::BackupJob, job), [false]);
        let job = "local: 100-0\n\ttarget n4\n\tsource n1\n";
        assert_eq!(can(ReferenceKind::ReplicationJob, job), [false]);
    }

    /// The input has other keys, comments, and the line endings and spacing of different writers.
    #[test]
    fn removing_a_node_keeps_all_other_bytes() {
        let before = "dir: local\n\tpath /var/lib/n4\n\tcontent iso\n\n# nodes n4 of old\nzfspool: \
             fast\r\n\tpool n4\r\n\tnodes  n4,n1;n40  n2 \r\n\nnfs: far\n    nodes n1 ,n4; \
             n2,\n\tserver n4\n\nlvm: last\n\tnodes n1,n4";
        let after = before
            .replace("nodes  n4,n1", "nodes  n1")
            .replace("n1 ,n4; n2", "n1; n2")
            .replace("last\n\tnodes n1,n4", "last\n\tnodes n1");
        let names = BTreeSet::from(["fast", "far", "last"]);
        assert_eq!(without(ReferenceKind::Storage, before, ("n4", &names)).unwrap(), after);
        let none = BTreeSet::from(["local", "gone"]);
        assert_eq!(without(ReferenceKind::Storage, before, ("n4", &none)).unwrap(), before);
        assert_eq!(without(ReferenceKind::Storage, before, ("n7", &names)).unwrap(), before);
    }

    #[test]
    fn a_priority_is_removed_with_its_node() {
        let rules = "node-affinity: near\n\tnodes n1:2,n4:1,n2\n\tresources vm:100\n\tstrict 1\n";
        let names = BTreeSet::from(["near"]);
        let cleaned = without(ReferenceKind::HaRule, rules, ("n4", &names)).unwrap();
        assert_eq!(cleaned, rules.replace(",n4:1", ""));
        let again = without(ReferenceKind::HaRule, &cleaned, ("n4", &names)).unwrap();
        assert_eq!(again, cleaned);
    }

    #[test]
    fn refuses_to_empty_a_list() {
        let names = BTreeSet::from(["near", "nightly", "100-0"]);
        let error = |kind, text| without(kind, text, ("n4", &names)).unwrap_err();
        let rules = "node-affinity: near\n\tnodes n4:1\n";
        let message = error(ReferenceKind::HaRule, rules);
        assert_eq!(message, "near in ha/rules.cfg names only n4");
        let message = error(ReferenceKind::BackupJob, "vzdump: nightly\n\tnode n4\n");
        assert!(message.contains("nightly in jobs.cfg"), "{message}");
        let job = "local: 100-0\n\ttarget n4\n";
        assert!(error(ReferenceKind::ReplicationJob, job).contains("100-0"));
    }

    #[test]
    fn malformed_lines_name_no_node() {
        for text in [
            "",
            "\tnodes n4\n",
            "dir local\n\tnodes n4\n",
            "dir: a\nnodes n4\n",
            "dir: a\n\tnodes\n",
        ] {
            assert_eq!(named(ReferenceKind::Storage, text), [""; 0], "{text}");
        }
    }

    #[test]
    fn every_kind_has_a_unique_file_and_plural() {
        let files: BTreeSet<_> = ReferenceKind::ALL.map(ReferenceKind::file).into();
        let plurals: BTreeSet<_> = ReferenceKind::ALL.map(ReferenceKind::plural).into();
        assert_eq!((files.len(), plurals.len()), (7, 7));
    }

    #[test]
    fn an_unknown_key_for_nodes_is_reported_and_never_edited() {
        let rules = "future: near\n\tnodes n1,n4:x\n\tspare-nodes n2,n4\n\tstrict maybe\n";
        let found = Vec::from_iter(references(ReferenceKind::HaRule, rules, "n4"));
        assert!(matches!(found[..], [Reference { names_others: false, .. }]), "{found:?}");
        let removed = remove_node(ReferenceKind::HaRule, rules, "n4", &["near"].into());
        assert_eq!(removed, Ok(rules.replace(",n4:x", "")));
        let renamed = rename_node(ReferenceKind::HaRule, rules, "n4", "b1");
        assert_eq!(renamed, rules.replace("n4:x", "b1:x"));
    }
}
