//! Merges a joining host's storage.cfg into the cluster's.
//!
//! A guest names its disks by storage ID, so each ID must mean the same place after the join.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::listing::listed;
use crate::ids::Digest;
use crate::pve::references::add_storage_node;
use crate::pve::sections::{Section, sections};

/// The storage that Proxmox VE has on every node, and its entry if storage.cfg has none
/// (pve.md 4.3).
const LOCAL: &str = "local";
const DEFAULT_LOCAL: &str =
    "dir: local\n\tpath /var/lib/vz\n\tcontent images,iso,rootdir,snippets\n";

/// The keys that do not affect where a volume is or how it is opened.
const POLICY_KEYS: [&str; 10] = [
    "bwlimit",
    "comment",
    "content",
    "format",
    "max-protected-backups",
    "maxfiles",
    "nodes",
    "preallocation",
    "prune-backups",
    "sparse",
];

/// The content types that a guest's configuration can refer to, each with the volume types that it
/// stands for. Proxmox VE 9.3 also accepts those as content types.
const GUEST_CONTENT: [(&str, &[&str]); 4] = [
    ("images", &["vm-state", "vm-vol"]),
    ("iso", &["iso"]),
    ("rootdir", &["ct-vol"]),
    ("snippets", &["snippets"]),
];
/// The content types that no guest refers to. A guest may refer to an unknown one.
const OTHER_CONTENT: [&str; 5] = ["", "backup", "import", "none", "vztmpl"];

/// Where a storage keeps its data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum StorageScope {
    /// On each node's own disks.
    Local,
    /// On a server, whose credentials may be in /etc/pve/priv.
    Shared,
    /// In the Ceph that /etc/pve/ceph.conf describes. Equal entries of two clusters are different
    /// storages.
    Ceph,
}

/// An entry of storage.cfg.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Storage {
    /// The storage ID.
    pub name: String,
    /// Where it keeps its data.
    pub scope: StorageScope,
    /// Digest of its type and of the keys that locate its volumes.
    pub digest: Digest,
    /// Its content types that guests can refer to.
    pub content: BTreeSet<String>,
    /// It is enabled, and available on the node that read the file.
    pub is_used: bool,
}

/// Why the cluster cannot take a storage of a joining host.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StorageConflict {
    /// The ID means another place in the cluster.
    #[error("storage {0} is defined differently in the cluster")]
    Differs(String),
    /// Proxmox VE would refuse to start guests with such volumes.
    #[error("storage {0} lacks the content types {types} in the cluster", types = listed(.1))]
    LacksContent(String, Vec<String>),
    /// Credentials are not imported.
    #[error("the shared storage {0} is not defined in the cluster")]
    SharedMissing(String),
    /// The join replaces ceph.conf and the keyrings.
    #[error("storage {0} is in the host's own Ceph")]
    OwnCeph(String),
}

/// Reads the entries of a node's storage.cfg.
pub fn storages(text: &str, node: &str) -> Vec<Storage> {
    sections(text).map(|section| storage(&section, node)).collect()
}

fn storage(section: &Section<'_>, node: &str) -> Storage {
    let is_ceph = ["rbd", "cephfs"].contains(&section.kind) && section.value("monhost").is_none();
    let scope = match (is_ceph, section.is_shared() || section.kind == "esxi") {
        (true, _) => StorageScope::Ceph,
        (false, true) => StorageScope::Shared,
        (false, false) => StorageScope::Local,
    };
    let content = section.value("content").unwrap_or_default().split(',').map(str::trim);
    let content = content.filter(|kind| !OTHER_CONTENT.contains(kind));
    let is_everywhere = section.name == LOCAL && !section.flag("disable");
    Storage {
        name: section.name.to_owned(),
        scope,
        digest: digest(section),
        // These are the limits of a host's status.
        content: content.take(16).map(|kind| kind.chars().take(32).collect()).collect(),
        is_used: is_everywhere || section.is_of(node),
    }
}

/// The volume types that a content type allows.
pub(crate) fn volume_types(content: &str) -> Vec<&str> {
    let known = GUEST_CONTENT.iter().find(|(generic, _)| *generic == content);
    known.map_or_else(|| vec![content], |(_, types)| types.to_vec())
}

/// Whether it is known which keys of a guest refer to a volume type.
pub(crate) fn is_known_type(volume_type: &str) -> bool {
    GUEST_CONTENT.iter().any(|(_, types)| types.contains(&volume_type))
}

/// The content types that `theirs` needs to allow as much as `own`. If it has no part of a generic type,
/// that type is named, because every version of Proxmox VE accepts it.
fn lacking_content(own: &BTreeSet<String>, theirs: &BTreeSet<String>) -> Vec<String> {
    let allowed: BTreeSet<&str> = theirs.iter().flat_map(|it| volume_types(it)).collect();
    let mut lacking = BTreeSet::new();
    for needed in own.iter().flat_map(|it| volume_types(it)).filter(|it| !allowed.contains(it)) {
        let generic = GUEST_CONTENT.iter().find(|(_, types)| {
            types.contains(&needed) && !types.iter().any(|it| allowed.contains(it))
        });
        lacking.insert(generic.map_or(needed, |(name, _)| name).to_owned());
    }
    lacking.into_iter().collect()
}

/// The order of the keys does not count.
pub(crate) fn digest(section: &Section<'_>) -> Digest {
    let locating = locating_properties(section).map(|(key, value)| format!("{key} {value}"));
    let lines: Vec<_> = locating.collect::<BTreeSet<_>>().into_iter().collect();
    Digest::of(format!("{}\n{}", section.kind, lines.join("\n")).as_bytes())
}

/// The keys that affect where a volume is or how it is opened, with each flag in one spelling.
pub(crate) fn locating_properties<'a>(
    section: &Section<'a>,
) -> impl Iterator<Item = (&'a str, &'a str)> {
    section.properties().filter_map(|(key, value, _)| match (key, value) {
        _ if POLICY_KEYS.contains(&key) => None,
        ("shared" | "disable" | "krbd", "0") => None,
        (_, "") => Some((key, "1")),
        _ => Some((key, value)),
    })
}

/// These storages, and `local` if they lack it.
pub(crate) fn with_local(all: &[Storage]) -> impl Iterator<Item = Storage> {
    let is_listed = all.iter().any(|storage| storage.name == LOCAL);
    let default = if is_listed { Vec::new() } else { storages(DEFAULT_LOCAL, "") };
    default.into_iter().chain(all.iter().cloned())
}

/// The storages that a host uses.
pub fn used(own: &[Storage]) -> impl Iterator<Item = Storage> {
    with_local(own).filter(|storage| storage.is_used)
}

/// The storages that a host uses and that the cluster does not have.
pub fn added(own: &[Storage], cluster: &[Storage]) -> impl Iterator<Item = Storage> {
    used(own).filter(|storage| with_local(cluster).all(|other| other.name != storage.name))
}

/// Compares a joining host's storages with the cluster's.
pub fn conflicts(own: &[Storage], cluster: &[Storage]) -> Vec<StorageConflict> {
    let conflict = |Storage { name, scope, digest, content, .. }| match (
        scope,
        with_local(cluster).find(|other| other.name == name),
    ) {
        (StorageScope::Ceph, _) => Some(StorageConflict::OwnCeph(name)),
        (StorageScope::Shared, None) => Some(StorageConflict::SharedMissing(name)),
        (StorageScope::Local, None) => None,
        (_, Some(other)) if other.digest != digest => Some(StorageConflict::Differs(name)),
        (_, Some(other)) => {
            let lacking = lacking_content(&content, &other.content);
            (!lacking.is_empty()).then_some(StorageConflict::LacksContent(name, lacking))
        }
    };
    used(own).filter_map(conflict).collect()
}

/// Returns the cluster's storage.cfg with the storages of `node`. A new entry is restricted to that
/// node, and a restricted one gains it. All other bytes stay, and a second merge changes nothing.
pub fn merge(cluster: &str, own: &str, node: &str) -> Result<String, Vec<StorageConflict>> {
    merge_needed(cluster, own, node, &storages(own, node))
}

/// Like [`merge`], where the cluster's entries only have to fit the `needed` storages.
pub fn merge_needed(
    cluster: &str,
    own: &str,
    node: &str,
    needed: &[Storage],
) -> Result<String, Vec<StorageConflict>> {
    let known = storages(cluster, node);
    let found = conflicts(needed, &known);
    if !found.is_empty() {
        return Err(found);
    }
    let mut merged = cluster.to_owned();
    for section in sections(own).filter(|section| section.name != LOCAL && section.is_of(node)) {
        if known.iter().any(|storage| storage.name == section.name) {
            merged = add_storage_node(&merged, section.name, node);
            continue;
        }
        // Only an empty line ends a section.
        while !merged.is_empty() && !merged.ends_with("\n\n") {
            merged.push('\n');
        }
        merged.extend([section.kind, ": ", section.name, "\n"]);
        for (_, _, line) in section.properties().filter(|(key, ..)| *key != "nodes") {
            merged.extend([line, "\n"]);
        }
        merged.extend(["\tnodes ", node, "\n"]);
    }
    Ok(merged)
}

#[cfg(test)]
mod tests {
    use super::*;

    const DEFAULTS: &str = "dir: local\n\tpath /var/lib/vz\n\tcontent iso,vztmpl,backup\n\n\
        lvmthin: local-lvm\n\tthinpool data\n\tvgname pve\n\tcontent rootdir,images\n";
    const NFS: &str = "nfs: nas\n\tserver 10.0.0.9\n\texport /vm\n\tcontent images\n";

    fn refusal(cluster: &str, own: &str) -> String {
        listed(merge(cluster, own, "n3").unwrap_err())
    }

    #[test]
    fn storages_that_both_sides_define_alike_change_nothing() {
        let own = "lvmthin: local-lvm\n\tcontent images\n\tvgname  pve\n\tthinpool data\n\n\
            dir: local\n\tpath /var/lib/vz\n\tcontent import,iso\n\tshared 0\n\tmaxfiles 3\n\n";
        let cluster = format!("{DEFAULTS}\n{NFS}");
        assert_eq!(merge(&cluster, &format!("{own}{NFS}"), "n3"), Ok(cluster));
        assert_eq!(merge("", "", "n3"), Ok(String::new()));
    }

    #[test]
    fn a_new_local_storage_is_restricted_to_the_node() {
        let own = format!(
            "{DEFAULTS}\nzfspool: tank\n\tpool tank\n\tnodes n3,n4\n\tsparse 1\n\n\
             dir: theirs\n\tpath /a\n\tnodes n4\n\nnfs: off\n\tserver s\n\tdisable\n"
        );
        let merged = merge(DEFAULTS.trim_end(), &own, "n3").unwrap();
        let tank = "zfspool: tank\n\tpool tank\n\tsparse 1\n\tnodes n3\n";
        assert_eq!(merged, format!("{DEFAULTS}\n{tank}"));
        assert_eq!(merge(&merged, &own, "n3").as_ref(), Ok(&merged));
        let with_both = merge(&merged, &own, "n4").unwrap();
        assert!(with_both.contains("\tsparse 1\n\tnodes n3,n4\n\ndir: theirs\n"), "{with_both}");
    }

    #[test]
    fn conflicts_are_named() {
        let other_group = DEFAULTS.replace("vgname pve", "vgname ssd");
        let differs = "storage local-lvm is defined differently in the cluster";
        assert_eq!(refusal(DEFAULTS, &other_group), differs);
        assert_eq!(refusal(&format!("{DEFAULTS}\tdisable\n"), DEFAULTS), differs);
        assert_eq!(
            refusal(DEFAULTS, ""),
            "storage local lacks the content types images, rootdir, snippets in the cluster"
        );
        assert_eq!(refusal("", NFS), "the shared storage nas is not defined in the cluster");
        let ceph = "rbd: vms\n\tpool vms\n";
        assert_eq!(refusal(ceph, ceph), "storage vms is in the host's own Ceph");
        let external = format!("{ceph}\tmonhost 10.0.0.8\n");
        assert_eq!(merge(&external, &external, "n3").as_ref(), Ok(&external));
    }

    #[test]
    fn an_unknown_key_is_imported_and_has_to_be_the_same_in_the_cluster() {
        let own = format!("{DEFAULTS}\nzfspool: tank\n\tpool tank\n\tfuture  a b\n");
        assert_eq!(merge(DEFAULTS, &own, "n3"), Ok(format!("{own}\tnodes n3\n")));
        let differs = "storage tank is defined differently in the cluster";
        assert_eq!(refusal(&own.replace("a b", "c"), &own), differs);
    }
}
