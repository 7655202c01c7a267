//! Notices that guests have vanished with their directory or with an older database, and lists their
//! files as lost writes.
//!
//! Proxmox VE destroys a guest by its file alone, and its steps are often too short to be recorded. So
//! a missing configuration alone is no proof of a mistake.

use std::collections::BTreeSet;

use pvecm_core::pve::history::loss::{Deletion, DeletionKind};
use pvecm_core::pve::history::paths::{Item, configured_guest, is_below, is_missed_when_lost};
use rusqlite::params;

use super::coverage::local_time;
use super::losses::by_item;
use super::store::{Cause, Kind, State, Store, Version};

/// The history sees the steps of one `rm -r` at most this far apart. Thousands of files take minutes.
const LONGEST_PAUSE_SECS: i64 = 10;
/// The deletions by a node that are still in effect.
const DELETED: &str = "kind = 'deleted' AND replaced IS NULL AND cause = 'write' AND batch > ?";

/// The nodes whose guests are missed.
#[derive(Debug)]
pub(super) enum Owners {
    Members(BTreeSet<String>),
    /// A host that has left its cluster deletes the other nodes' directories on purpose.
    Standalone(String),
}

impl Owners {
    /// What has gone with this path, if it is a directory that has their guests.
    fn extent<'a>(&self, path: &'a str) -> Option<&'a str> {
        let names: Vec<&str> = path.split('/').collect();
        let node = match names.as_slice() {
            ["nodes"] => return matches!(self, Self::Members(_)).then_some(""),
            ["nodes", node] | ["nodes", node, "qemu-server" | "lxc"] => *node,
            _other => return None,
        };
        let is_owner = match self {
            Self::Members(members) => members.contains(node),
            Self::Standalone(host) => host == node,
        };
        is_owner.then_some(path)
    }
}

/// The lowest directory that has both.
fn common_directory(first: &str, second: &str) -> String {
    let pairs = first.split('/').zip(second.split('/'));
    let shared: Vec<&str> = pairs.take_while(|(a, b)| a == b).map(|(name, _)| name).collect();
    shared.join("/")
}

/// The last version of a file, and its deletion.
type DeletedFile = (Version, Version);

fn guests_in(files: &[DeletedFile]) -> BTreeSet<u32> {
    files.iter().filter_map(|(old, _)| configured_guest(&old.path)).collect()
}

impl Store {
    /// Looks at the deletions of the batch that is being written, and at those right before it.
    /// `rewritten` has the paths that existed before the batch and that it has changed. A directory among
    /// them was deleted, even if `pvecm updatecerts` has already created it again.
    pub(super) fn add_deletion(
        &self,
        state: &mut State,
        owners: &Owners,
        rewritten: &[&str],
    ) -> rusqlite::Result<()> {
        let newest = self.select("batch = ? AND kind = 'deleted' LIMIT 1", [state.serial + 1])?;
        let Some(newest) = newest.first() else { return Ok(()) };
        let mut directories: Vec<String> =
            rewritten.iter().filter_map(|path| owners.extent(path)).map(str::to_owned).collect();
        let mut since_secs = newest.writing.time_secs - LONGEST_PAUSE_SECS;
        let recent = params![state.replaced_batch, since_secs];
        self.visit(&format!("{DELETED} AND time >= ? ORDER BY id"), recent, |version| {
            directories.extend(owners.extent(&version.path).map(str::to_owned));
        })?;
        if directories.is_empty() {
            return Ok(());
        }
        let directories: Vec<&str> = directories.iter().map(String::as_str).collect();
        let mut deleted = Vec::new();
        self.visit(&format!("{DELETED} ORDER BY id DESC"), [state.replaced_batch], |version| {
            let is_inside = directories.iter().any(|above| is_below(&version.path, above));
            if is_inside && version.writing.time_secs >= since_secs {
                since_secs = since_secs.min(version.writing.time_secs - LONGEST_PAUSE_SECS);
                deleted.push(version);
            }
        })?;
        deleted.reverse();
        let Some(first) = deleted.first().cloned() else { return Ok(()) };
        let mut files = self.deleted_files(deleted)?;
        // A rename leaves a directory whose guests have moved.
        if guests_in(&files).is_empty() && !directories.contains(&"") {
            return Ok(());
        }
        let kind = match owners {
            Owners::Members(_) => DeletionKind::MemberDirectory,
            Owners::Standalone(_) => {
                files.retain(|(old, _)| configured_guest(&old.path).is_some());
                DeletionKind::StandaloneDirectory
            }
        };
        self.report(state, kind, &first, &directories, files)
    }

    /// Looks at a batch that has set the database back to its row number `survived`. A guest that was
    /// last written before that row was in the older database too, so it was destroyed since.
    pub(super) fn add_guests_of_newer_database(
        &self,
        state: &mut State,
        survived: u64,
    ) -> rusqlite::Result<()> {
        let deleted =
            self.select("batch = ? AND kind = 'deleted' ORDER BY id", [state.serial + 1])?;
        let first = deleted.first().cloned();
        let mut files = self.deleted_files(deleted)?;
        // A merge in the same batch has reported its own lost writes.
        let reported = self.select("id IN (SELECT version FROM loss)", [])?;
        let reported: BTreeSet<i64> = reported.iter().map(|version| version.id).collect();
        files.retain(|(old, _)| old.stamp.version > survived && !reported.contains(&old.id));
        let guests = guests_in(&files);
        files.retain(|(old, _)| Item::of(&old.path).guest().is_some_and(|id| guests.contains(&id)));
        match first.filter(|_| !guests.is_empty()) {
            Some(first) => self.report(state, DeletionKind::OlderDatabase, &first, &[""], files),
            None => Ok(()),
        }
    }

    /// Lists files as lost writes. A deletion that is still reported grows by them.
    fn report(
        &self,
        state: &mut State,
        kind: DeletionKind,
        first: &Version,
        directories: &[&str],
        files: Vec<DeletedFile>,
    ) -> rusqlite::Result<()> {
        let deletion = state.deletion.get_or_insert_with(|| Deletion {
            version: first.id - 1,
            at: local_time(first.writing.time_secs),
            directory: directories[0].to_owned(),
            kind,
            ..Deletion::default()
        });
        deletion.version = deletion.version.min(first.id - 1);
        for directory in directories {
            deletion.directory = common_directory(&deletion.directory, directory);
        }
        // The command for a directory would also take back all else that the older database has changed.
        if kind == DeletionKind::OlderDatabase {
            deletion.kind = kind;
        }
        deletion.node = deletion.node.take().or(first.writing.node.clone());
        deletion.guests.extend(guests_in(&files));
        for (id, versions) in
            by_item(files, Cause::Write).filter(|(id, _)| !state.settled.contains(id))
        {
            versions.iter().try_for_each(|(old, _)| self.add_loss(&id, old, None))?;
            deletion.writes.insert(id);
        }
        Ok(())
    }

    /// Each file that is missing, with its deletion.
    fn deleted_files(&self, deleted: Vec<Version>) -> rusqlite::Result<Vec<DeletedFile>> {
        let mut files = Vec::new();
        let configured = self.guests()?;
        for deletion in deleted.into_iter().filter(|it| is_missed_when_lost(&it.path)) {
            let guest = configured_guest(&deletion.path);
            let has_moved = guest.is_some_and(|id| configured.contains(&id));
            let old = self.before(&deletion.path, deletion.id)?;
            if let Some(old) = old.filter(|it| it.kind == Kind::File && !has_moved) {
                files.push((old, deletion));
            }
        }
        Ok(files)
    }

    /// The IDs that have a configuration now.
    fn guests(&self) -> rusqlite::Result<BTreeSet<u32>> {
        let mut ids = BTreeSet::new();
        let present = "replaced IS NULL AND kind = 'file'";
        self.visit(present, [], |file| ids.extend(configured_guest(&file.path)))?;
        Ok(ids)
    }
}
