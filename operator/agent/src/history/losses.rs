//! The lost writes in the store: which versions a merge has undone, and what has become of them.

use std::collections::{BTreeMap, BTreeSet};

use pvecm_core::ids::Digest;
use pvecm_core::pve::guest_config::GuestConfig;
use pvecm_core::pve::history::guest::LostGuest;
use pvecm_core::pve::history::loss::{
    LossDetails, LostFile, LostWrite, Removal, Writing, conflict,
};
use pvecm_core::pve::history::paths::{Item, configured_guest, is_missed_when_lost};
use rusqlite::params;
use rusqlite::types::Value;

use super::guests::{Depth, GuestIndex};
use super::restoration::Request;
use super::schema::{GUEST_ID, MAY_BE_GUEST};
use super::store::{Cause, Kind, State, Store, Version};
use crate::ports::Content;

/// The agent keeps this many lost writes in memory. Its status has room for half of them.
const MOST_REPORTED: usize = 512;

/// A lost write with its files.
#[derive(Debug, Clone)]
pub(crate) struct Loss {
    pub write: LostWrite,
    /// The versions that the merge has replaced.
    pub versions: Vec<Version>,
    /// /etc/pve has these contents again.
    pub is_restored: bool,
    /// What it has done to a guest's configuration.
    pub guest: Option<LostGuest>,
    /// A file that it had deleted and that is back, unless it had deleted that with its guest.
    pub deleted_file: Option<String>,
}

impl Loss {
    pub fn removal(&self) -> Option<&Removal> {
        match &self.guest {
            Some(guest) => guest.removal.as_ref(),
            None => self.deleted_file.as_ref().map(|_| &Removal::Deleted),
        }
    }

    /// The guest or file that it had deleted. Making the change again deletes that.
    pub fn deleted(&self) -> Option<Item> {
        if self.removal() == Some(&Removal::Deleted) {
            return Some(self.write.item.clone());
        }
        self.deleted_file.clone().map(Item::File)
    }
}

/// What is known about the causes of these lost writes.
pub(super) fn details(losses: &[Loss], state: &State) -> LossDetails {
    let mut details = LossDetails::default();
    for loss in losses {
        details.removals.extend(loss.removal().map(|it| (loss.write.id.clone(), it.clone())));
        if let Some(path) = &loss.deleted_file {
            details.deleted_files.insert(loss.write.id.clone(), path.clone());
        }
    }
    let is_open = |ids: &BTreeSet<String>| {
        losses.len() == MOST_REPORTED || losses.iter().any(|loss| ids.contains(&loss.write.id))
    };
    details.deletion = state.deletion.clone().filter(|deletion| is_open(&deletion.writes));
    details
}

/// Groups replaced versions, each with its successor, into lost writes with their IDs.
///
/// The ID depends on the cause. Otherwise a decision about a merge would also settle a later deletion
/// of the same version.
pub(super) fn by_item(
    replaced: Vec<(Version, Version)>,
    cause: Cause,
) -> impl Iterator<Item = (String, Vec<(Version, Version)>)> {
    let mut items: BTreeMap<Item, Vec<(Version, Version)>> = BTreeMap::new();
    for (old, new) in replaced {
        // A vector would otherwise have room for four pairs, for each of thousands of guests.
        items.entry(Item::of(&old.path)).or_insert_with(|| Vec::with_capacity(1)).push((old, new));
    }
    let suffix = if cause == Cause::Merge { "" } else { " deleted" };
    items.into_iter().map(move |(item, versions)| {
        // Each node notices a deletion at another moment, so the file that has come back names it.
        let stamp = |(old, new): &(Version, Version)| {
            if old.kind == Kind::File { old.stamp } else { new.stamp }
        };
        let newest = versions.iter().map(stamp).max().unwrap_or_default();
        let named = format!("{item} {} {} {}{suffix}", newest.version, newest.writer, newest.mtime);
        let mut id = Digest::of(named.as_bytes()).to_string();
        id.truncate(12);
        (id, versions)
    })
}

/// When a version was written. The log has it at the time of the merge that brought it.
fn written(version: Version) -> Writing {
    let time_secs =
        if version.cause == Cause::Merge { version.stamp.mtime } else { version.writing.time_secs };
    Writing { time_secs, ..version.writing }
}

impl Store {
    /// The versions newer than write number `after` that a batch has replaced, each with its successor.
    pub(super) fn undone(
        &self,
        batch: i64,
        after: u64,
    ) -> rusqlite::Result<Vec<(Version, Version)>> {
        let mut undone = Vec::new();
        for new in self.select("batch = ?", [batch])? {
            let Some(old) = self.before(&new.path, new.id)? else { continue };
            let is_file = old.kind != Kind::Directory && new.kind != Kind::Directory;
            let is_recent_write = old.stamp.version > after && old.is_witnessed();
            if is_file && is_recent_write && is_missed_when_lost(&old.path) {
                undone.push((old, new));
            }
        }
        Ok(undone)
    }

    /// Protects a version from expiring, because a merge may have removed it.
    pub(super) fn keep(&self, version: &Version) -> rusqlite::Result<()> {
        self.0
            .prepare_cached("UPDATE version SET kept = 1 WHERE id = ?")?
            .execute([version.id])
            .map(drop)
    }

    /// Notes that a batch was a merge, which has dropped the writes after number `fork`.
    pub(super) fn add_losses(&self, batch: i64, fork: u64) -> rusqlite::Result<()> {
        self.0.execute("UPDATE version SET cause = 'merge' WHERE batch = ?", [batch])?;
        for (id, versions) in by_item(self.undone(batch, fork)?, Cause::Merge) {
            for (old, new) in &versions {
                self.add_loss(&id, old, self.base(old, new, fork)?.map(|it| it.id))?;
            }
        }
        Ok(())
    }

    pub(super) fn add_loss(
        &self,
        id: &str,
        lost: &Version,
        base: Option<i64>,
    ) -> rusqlite::Result<()> {
        let insert = "INSERT OR IGNORE INTO loss VALUES (?, ?, ?)";
        self.0.prepare_cached(insert)?.execute(params![lost.id, id, base]).map(drop)
    }

    /// The version that both sides had. A row that the winner has from before the fork is that version, also if
    /// this host has never recorded it.
    fn base(
        &self,
        lost: &Version,
        winner: &Version,
        fork: u64,
    ) -> rusqlite::Result<Option<Version>> {
        let guest = configured_guest(&lost.path);
        let is_locked = match self.content(Some(winner).filter(|_| guest.is_some()))? {
            Content::File(bytes) => GuestConfig::new(&bytes).lock().is_some(),
            Content::Absent | Content::Directory => false,
        };
        if winner.kind == Kind::File && winner.stamp.version <= fork && !is_locked {
            return Ok(Some(winner.clone()));
        }
        // The guest may have been on another node then.
        let (paths, pattern) = match guest {
            Some(id) => (format!("{MAY_BE_GUEST} AND {GUEST_ID} = ?"), Value::from(id)),
            None => ("path = ?".to_owned(), lost.path.clone().into()),
        };
        let earlier = format!("{paths} AND id < ? AND number <= ? ORDER BY id DESC LIMIT 1");
        Ok(self.select(&earlier, params![pattern, lost.id, fork.cast_signed()])?.pop())
    }

    pub(super) fn remove_loss(&self, id: &str) -> rusqlite::Result<()> {
        self.0.execute("DELETE FROM loss WHERE name = ?", [id]).map(drop)
    }

    /// Release 85b297fa has stored the files that a joining node's empty database lacked as lost deletions.
    pub(super) fn remove_unwitnessed_losses(&self) -> rusqlite::Result<()> {
        for version in self.select("id IN (SELECT version FROM loss) AND kind = 'deleted'", [])? {
            if !version.is_witnessed() {
                self.0.execute("DELETE FROM loss WHERE version = ?", [version.id])?;
            }
        }
        Ok(())
    }

    /// The lost writes that are not settled, with the guests first.
    pub fn losses(&self) -> rusqlite::Result<Vec<Loss>> {
        self.select_losses(usize::MAX, |_| Ok(true))
    }

    /// The first of those that are `wanted`. That function sees all.
    pub(super) fn first_losses(
        &self,
        wanted: impl FnMut(&Loss) -> rusqlite::Result<bool>,
    ) -> rusqlite::Result<Vec<Loss>> {
        self.select_losses(MOST_REPORTED, wanted)
    }

    pub(super) fn select_losses(
        &self,
        most: usize,
        mut wanted: impl FnMut(&Loss) -> rusqlite::Result<bool>,
    ) -> rusqlite::Result<Vec<Loss>> {
        let mut names = self.0.prepare("SELECT DISTINCT name FROM loss ORDER BY name")?;
        let names: Vec<String> =
            names.query_map([], |row| row.get(0))?.collect::<Result<_, _>>()?;
        if names.is_empty() {
            return Ok(Vec::new());
        }
        let index = GuestIndex::new(self, Depth::Recent)?;
        let mut losses = BTreeMap::new();
        for id in names {
            let versions = self.versions_of_loss(&id)?;
            let Some(loss) = self.judge(id, &versions, &index)? else { continue };
            if wanted(&loss)? {
                losses.insert((loss.write.item.clone(), loss.write.id.clone()), Box::new(loss));
            }
            if losses.len() > most {
                losses.pop_last();
            }
        }
        Ok(losses.into_values().map(|loss| *loss).collect())
    }

    /// Each lost version, with the last one that both sides had.
    fn versions_of_loss(&self, id: &str) -> rusqlite::Result<Vec<(Version, Option<Version>)>> {
        let mut query = self
            .0
            .prepare_cached("SELECT version, base FROM loss WHERE name = ? ORDER BY version")?;
        let version = |id: Option<i64>| self.select("id = ?", [id]).map(|mut found| found.pop());
        let mut versions = Vec::new();
        for row in query.query_map([id], |row| row.try_into())? {
            let (lost, base) = row?;
            if let Some(lost) = version(lost)?.filter(Version::is_witnessed) {
                versions.push((lost, version(base)?));
            }
        }
        Ok(versions)
    }

    /// What makes a lost write again.
    pub fn request_of(&self, loss: &Loss) -> rusqlite::Result<Request> {
        let mut request = Request::default();
        if let Some((id, guest)) = loss.write.item.guest().zip(loss.guest.as_ref()) {
            request.configuration =
                guest.is_open.then(|| self.content_for(&guest.goal)).transpose()?;
            request.guest = Some((id, guest.goal.clone()));
        }
        for version in loss.versions.iter().filter(|it| configured_guest(&it.path).is_none()) {
            request.files.extend(self.edit(&version.path, self.content(Some(version))?)?);
        }
        Ok(request)
    }

    fn judge(
        &self,
        id: String,
        versions: &[(Version, Option<Version>)],
        index: &GuestIndex<'_>,
    ) -> rusqlite::Result<Option<Loss>> {
        let Some((last, _)) = versions.iter().max_by_key(|(lost, _)| &lost.writing) else {
            return Ok(None);
        };
        let item = Item::of(&last.path);
        let (configurations, others): (Vec<_>, Vec<_>) =
            versions.iter().partition(|(lost, _)| configured_guest(&lost.path).is_some());
        let mut files = Vec::new();
        let mut newest = None;
        for (lost, base) in others {
            let current = self.current(&lost.path)?.filter(|it| it.kind == Kind::File);
            files.push(LostFile {
                path: &lost.path,
                base: self.digest(base.as_ref())?,
                lost: self.digest(Some(lost))?,
                current: self.digest(current.as_ref())?,
            });
            newest = newest.max(current.map(written));
        }
        let mut guest = None;
        if let Some(id) = item.guest() {
            let sides = versions.iter().flat_map(|(lost, base)| [Some(lost), base.as_ref()]);
            let needed: Vec<i64> = sides.flatten().map(|version| version.id).collect();
            let timeline = index.timeline_with(id, &needed)?;
            let bases = configurations.iter().filter_map(|(_, base)| base.as_ref());
            guest = Some(match configurations.iter().map(|(version, _)| version.id).max() {
                Some(version) => LostGuest::of(&timeline, bases.map(|it| it.id).max(), version),
                // Only its firewall rules were lost.
                None => LostGuest::of(&timeline, Some(last.id), last.id),
            });
            if let Some(present) = timeline.present() {
                newest = newest.max(self.current(&present.path)?.map(written));
            }
        }
        let conflict = conflict(&files, None).max(guest.as_ref().and_then(|it| it.conflict));
        let are_files_back = files.iter().all(|file| file.current == file.lost);
        let is_guest_deleted =
            guest.as_ref().is_some_and(|it| it.removal == Some(Removal::Deleted));
        let deleted_file = files.iter().find(|file| file.lost.is_none() && file.current.is_some());
        Ok(Some(Loss {
            deleted_file: deleted_file.filter(|_| !is_guest_deleted).map(|it| it.path.to_owned()),
            write: LostWrite { id, item, conflict, lost: last.writing.clone(), current: newest },
            is_restored: are_files_back && guest.as_ref().is_none_or(|it| !it.is_open),
            versions: versions.iter().map(|(lost, _)| lost.clone()).collect(),
            guest,
        }))
    }

    fn digest(&self, version: Option<&Version>) -> rusqlite::Result<Option<Digest>> {
        Ok(match self.content(version)? {
            Content::File(bytes) => Some(Digest::of(&bytes)),
            Content::Absent | Content::Directory => None,
        })
    }
}
