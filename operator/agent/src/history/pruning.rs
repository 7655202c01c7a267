//! Keeps the store within its bounds. Current versions and lost writes always stay.
//!
//! At the bound on the size, the guest or file with the most bytes loses its oldest version first. So
//! no busy file pushes out the versions of a quiet one.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};

use pvecm_core::pve::history::paths::{Item, configured_guest};
use rusqlite::{OptionalExtension as _, params};

use super::error::HistoryError;
use super::guests::{Depth, GuestIndex};
use super::schema::{GUEST_ID, MAY_BE_GUEST};
use super::settings::Bounds;
use super::store::{Kind, State, Store, Version};

const NOT_LOST: &str =
    "id NOT IN (SELECT version FROM loss UNION SELECT base FROM loss WHERE base NOT NULL)";
/// The bytes of a row and its indexes, besides the file.
const ROW_BYTES: u64 = 200;
/// One scan of the store chooses this many versions, so that its memory is bounded.
const PER_SCAN: usize = 4096;

/// A replaced version. The greatest one goes first.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    /// Its bytes, and those of the newer replaced versions of its guest or file.
    depth: u64,
    id: Reverse<i64>,
}

impl Store {
    /// Deletes the versions that exceed the bounds, and notes that in the state. Returns whether the
    /// store has changed.
    pub(super) fn prune(
        &self,
        state: &mut State,
        bounds: Bounds,
        now_secs: i64,
    ) -> Result<bool, HistoryError> {
        let cutoff = now_secs - bounds.max_age_secs;
        let expired = format!("version WHERE kept = 0 AND replaced < ? AND {NOT_LOST}");
        let until = self.delete(&expired, "replaced", cutoff)?;
        let until = until.max(self.delete("shortened WHERE until < ?", "until", cutoff)?);
        state.complete_since = state.complete_since.max(until.unwrap_or(0));
        let is_forgotten = state.emptied_secs.take_if(|secs| *secs < cutoff).is_some();
        let has_deleted = self.shrink(bounds.max_size_mib)? || until.is_some();
        if has_deleted {
            self.0.execute_batch(&format!(
                "DELETE FROM version WHERE kind = 'deleted' AND {NOT_LOST} \
                 AND path NOT IN (SELECT path FROM shortened) AND NOT EXISTS \
                 (SELECT 1 FROM version older WHERE older.path = version.path AND older.id < version.id)"
            ))?;
            let summary = "SELECT (SELECT count(*) FROM shortened), path FROM shortened \
                           ORDER BY until DESC LIMIT 1";
            let found = self.0.query_row(summary, [], |row| row.try_into()).optional()?;
            state.shortened = found.map(|(files, path): (u32, String)| (files.into(), path));
        }
        Ok(has_deleted || is_forgotten)
    }

    /// Deletes rows, and returns the newest time among them.
    fn delete(&self, rows: &str, time: &str, cutoff: i64) -> rusqlite::Result<Option<i64>> {
        let newest = format!("SELECT max({time}) FROM {rows}");
        let newest: Option<i64> = self.0.query_row(&newest, [cutoff], |row| row.get(0))?;
        if newest.is_some() {
            self.0.execute(&format!("DELETE FROM {rows}"), [cutoff])?;
        }
        Ok(newest)
    }

    /// Returns whether the store was too large.
    fn shrink(&self, max_size_mib: u64) -> Result<bool, HistoryError> {
        // The state is written afterwards, and needs some room too.
        let limit = (max_size_mib << 20) / 20 * 19;
        if self.size()? <= limit {
            return Ok(false);
        }
        // Each scan reads all rows, so it makes room for many writes.
        let target = (max_size_mib << 20) / 20 * 18;
        let index = GuestIndex::new(self, Depth::Recent)?;
        let mut spared = BTreeSet::new();
        for is_kept in [false, true] {
            while self.size()? > target {
                let candidates = self.candidates(is_kept, &spared)?;
                if candidates.is_empty() {
                    break;
                }
                self.delete_down_to(target, &candidates, &index, &mut spared)?;
            }
        }
        if self.size()? > limit { Err(HistoryError::TooLarge(max_size_mib)) } else { Ok(true) }
    }

    /// The IDs of the versions that go first, in that order. A guest counts as one on all nodes.
    fn candidates(&self, is_kept: bool, spared: &BTreeSet<i64>) -> rusqlite::Result<Vec<i64>> {
        let mut greatest = BinaryHeap::new();
        let mut owner = None;
        let mut depth = 0;
        let mut consider = |version: Version| {
            if spared.contains(&version.id) {
                return;
            }
            let own = Some(configured_guest(&version.path).ok_or(version.path));
            if own != owner {
                (owner, depth) = (own, 0);
            }
            depth += u64::from(version.bytes) + ROW_BYTES;
            greatest.push(Reverse(Candidate { depth, id: Reverse(version.id) }));
            if greatest.len() > PER_SCAN {
                greatest.pop();
            }
        };
        // The plus keeps SQLite on the index that has this order, so it sorts nothing.
        let replaced = format!("+kept = ? AND +replaced NOT NULL AND {NOT_LOST}");
        for rest in [
            format!("{MAY_BE_GUEST} AND {GUEST_ID} >= 0 ORDER BY {GUEST_ID} DESC, id DESC"),
            format!("NOT {MAY_BE_GUEST} ORDER BY path DESC, id DESC"),
        ] {
            self.visit(&format!("{replaced} AND {rest}"), [is_kept], &mut consider)?;
        }
        Ok(greatest.into_sorted_vec().into_iter().map(|Reverse(it)| it.id.0).collect())
    }

    fn delete_down_to(
        &self,
        target: u64,
        candidates: &[i64],
        index: &GuestIndex<'_>,
        spared: &mut BTreeSet<i64>,
    ) -> rusqlite::Result<()> {
        let mut delete = self.0.prepare("DELETE FROM version WHERE id = ?")?;
        let mut note = self.0.prepare(
            "INSERT INTO shortened VALUES (?1, ?2) ON CONFLICT DO UPDATE SET until = max(until, ?2)",
        )?;
        for id in candidates {
            let Some(version) = self.select("id = ?", [id])?.pop() else { continue };
            if self.is_last_of_missing_guest(&version, index)? {
                spared.insert(version.id);
                continue;
            }
            delete.execute([id])?;
            note.execute(params![version.path, version.replaced_secs])?;
            if self.size()? <= target {
                break;
            }
        }
        Ok(())
    }

    /// Whether a restore of a guest without a configuration would write this version.
    fn is_last_of_missing_guest(
        &self,
        version: &Version,
        index: &GuestIndex<'_>,
    ) -> rusqlite::Result<bool> {
        let Some(id) = Item::of(&version.path).guest() else { return Ok(false) };
        let is_missing = self.of_guest(id, i64::MAX, 1)?.iter().any(|it| it.kind == Kind::Deleted);
        if !is_missing || version.kind != Kind::File {
            return Ok(false);
        }
        if configured_guest(&version.path).is_none() {
            let later = "path = ? AND id > ? AND kind = 'file' LIMIT 1";
            return Ok(self.select(later, params![version.path, version.id])?.is_empty());
        }
        Ok(index.timeline(id)?.last_settled_file().is_some_and(|file| file.version == version.id))
    }

    /// Until when the bound on the size has taken versions of these paths, in seconds since 1970.
    pub fn shortened_until(&self, versions: &[Version]) -> rusqlite::Result<Option<i64>> {
        let mut query = self.0.prepare_cached("SELECT until FROM shortened WHERE path = ?")?;
        let mut until = None;
        for path in versions.iter().map(|version| &version.path).collect::<BTreeSet<_>>() {
            until = until.max(query.query_row([path], |row| row.get(0)).optional()?);
        }
        Ok(until)
    }
}
