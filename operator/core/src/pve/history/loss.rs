//! A write that a merge has undone, and whether it can simply be made again.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::paths::{Item, configured_guest};
use crate::ids::Digest;

/// The changes to one guest or file that a merge has undone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LostWrite {
    /// The same on every node that has lost them. It does not depend on any content.
    pub id: String,
    /// The guest or the file.
    pub item: Item,
    /// What stands against restoring it.
    pub conflict: Option<Conflict>,
    /// The last of the lost changes.
    pub lost: Writing,
    /// The last change to what /etc/pve has instead. `None` if it has nothing.
    pub current: Option<Writing>,
}

/// When and where a file was written.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Writing {
    /// Seconds since 1970.
    pub time_secs: i64,
    /// The node's name, if it is known.
    pub node: Option<String>,
}

/// Why a lost write is not restored without asking.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub enum Conflict {
    /// The other side has changed the file too, or the lost change had deleted or moved it, or had
    /// changed more of a guest than its settings.
    BothChanged,
    /// Another configuration has the guest's ID. It is never overwritten.
    IdInUse,
}

/// How a lost change had taken a guest's configuration from its node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Removal {
    /// It had deleted the guest.
    Deleted,
    /// It had moved the guest.
    Moved {
        /// The node.
        to: String,
    },
}

impl Removal {
    /// Says what the lost side had done, such as `n3 had moved guest 100 to n3`.
    pub fn describe(&self, lost: &Writing, guest: impl fmt::Display) -> String {
        let side = lost.node.as_deref().unwrap_or("the other side");
        match self {
            Self::Deleted => format!("{side} had deleted {guest}"),
            Self::Moved { to } => format!("{side} had moved {guest} to {to}"),
        }
    }
}

/// How guests have vanished without being destroyed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum DeletionKind {
    /// A member's directory was deleted. All its files are missed.
    #[default]
    MemberDirectory,
    /// A standalone host's own directory was deleted. Only its guests are missed, because its keys and
    /// certificates would be wrong after a join.
    StandaloneDirectory,
    /// An older config.db was put back. Only the guests that it lacks are missed.
    OlderDatabase,
}

/// Guests have vanished in a way in which Proxmox VE never removes them. Their files count as lost
/// writes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Deletion {
    /// The path below /etc/pve. It is empty if everything was deleted.
    pub directory: String,
    /// The local time.
    pub at: String,
    /// The node on which it was deleted, if that is known.
    pub node: Option<String>,
    /// This host's last version before it.
    pub version: i64,
    /// The guests that went with it.
    pub guests: BTreeSet<u32>,
    /// The IDs of its lost writes.
    pub writes: BTreeSet<String>,
    /// What has happened.
    pub kind: DeletionKind,
}

/// What a host's history knows about the causes of its lost writes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LossDetails {
    /// The lost moves of guests and deletions of guests or files, by the IDs of their writes.
    pub removals: BTreeMap<String, Removal>,
    /// The deletion that has caused some of them.
    pub deletion: Option<Deletion>,
    /// The file other than a guest's configuration that a lost change had deleted, by the ID of its write.
    pub deleted_files: BTreeMap<String, String>,
}

/// One file of a lost write, by the digests of its contents. `None` means that it does not exist.
#[derive(Debug, Clone, Copy)]
pub struct LostFile<'a> {
    pub path: &'a str,
    /// When both sides last shared a database.
    pub base: Option<Digest>,
    /// Before the merge.
    pub lost: Option<Digest>,
    /// Now.
    pub current: Option<Digest>,
}

/// Judges the files of one item. `configuration` is the path that has the guest's configuration now.
pub fn conflict(files: &[LostFile<'_>], configuration: Option<&str>) -> Option<Conflict> {
    let open = || files.iter().filter(|file| file.current != file.lost);
    let brings_guest = open().any(|it| it.lost.is_some() && configured_guest(it.path).is_some());
    // A file that both sides had is the same guest, also if the lost change has moved it.
    let is_same_guest = |path| files.iter().any(|it| it.path == path && it.base.is_some());
    if brings_guest && configuration.is_some_and(|path| !is_same_guest(path)) {
        return Some(Conflict::IdInUse);
    }
    open().any(|it| it.lost.is_none() || it.current != it.base).then_some(Conflict::BothChanged)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ON_N1: &str = "nodes/n1/qemu-server/100.conf";
    const ON_N2: &str = "nodes/n2/qemu-server/100.conf";

    /// The contents are the base, the lost one and the current one. A dash is a missing file.
    fn file(path: &'static str, contents: [&str; 3]) -> LostFile<'static> {
        let [base, lost, current] =
            contents.map(|it| (it != "-").then(|| Digest::of(it.as_bytes())));
        LostFile { path, base, lost, current }
    }

    #[test]
    fn a_write_that_only_one_side_has_made_is_no_conflict() {
        assert_eq!(conflict(&[file(ON_N1, ["-", "new", "-"])], None), None);
        assert_eq!(conflict(&[file(ON_N1, ["old", "new", "old"])], Some(ON_N1)), None);
        assert_eq!(conflict(&[file("firewall/100.fw", ["-", "new", "-"])], Some(ON_N2)), None);
    }

    #[test]
    fn the_administrator_decides_about_two_edits_a_deletion_and_a_migration() {
        let both = Some(Conflict::BothChanged);
        assert_eq!(conflict(&[file(ON_N1, ["old", "new", "other"])], Some(ON_N1)), both);
        assert_eq!(conflict(&[file(ON_N1, ["old", "new", "-"])], None), both);
        assert_eq!(conflict(&[file(ON_N1, ["old", "-", "old"])], Some(ON_N1)), both);
        let moved = [file(ON_N1, ["old", "-", "old"]), file(ON_N2, ["-", "old", "-"])];
        assert_eq!(conflict(&moved, Some(ON_N1)), both);
    }

    #[test]
    fn an_id_that_both_sides_gave_to_a_new_guest_is_in_use() {
        let in_use = Some(Conflict::IdInUse);
        assert_eq!(conflict(&[file(ON_N1, ["-", "new", "-"])], Some(ON_N2)), in_use);
        assert_eq!(conflict(&[file(ON_N1, ["-", "new", "other"])], Some(ON_N1)), in_use);
    }
}
