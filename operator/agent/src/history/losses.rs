//! The lost writes in the store: which versions a merge has undone, and what has become of them.

use std::collections::BTreeMap;

use pvecm_core::ids::Digest;
use pvecm_core::pve::history::loss::{LostFile, LostWrite, conflict};
use pvecm_core::pve::history::paths::{Item, configured_guest, is_missed_when_lost};
use rusqlite::params;

use super::store::{Kind, Store, Version};
use crate::ports::Content;

/// A lost write with its files.
#[derive(Debug, Clone)]
pub(crate) struct Loss {
    pub write: LostWrite,
    /// The versions that the merge has replaced.
    pub versions: Vec<Version>,
    /// /etc/pve has these contents again.
    pub is_restored: bool,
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
            if is_file && old.stamp.version > after && is_missed_when_lost(&old.path) {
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
        let mut items: BTreeMap<Item, Vec<(Version, Version)>> = BTreeMap::new();
        for (old, new) in self.undone(batch, fork)? {
            items.entry(Item::of(&old.path)).or_default().push((old, new));
        }
        for (item, versions) in items {
            // Each node notices a deletion at another moment, so the file that has come back names it.
            let stamp = |(old, new): &(Version, Version)| {
                if old.kind == Kind::File { old.stamp } else { new.stamp }
            };
            let newest = versions.iter().map(stamp).max().unwrap_or_default();
            let named = format!("{item} {} {} {}", newest.version, newest.writer, newest.mtime);
            let mut id = Digest::of(named.as_bytes()).to_string();
            id.truncate(12);
            for (old, new) in &versions {
                let insert = "INSERT OR IGNORE INTO loss VALUES (?, ?, ?)";
                self.0.execute(
                    insert,
                    params![old.id, id, self.base(old, new, fork)?.map(|it| it.id)],
                )?;
            }
        }
        Ok(())
    }

    /// The version that both sides had. A row that the winner has from before the fork is that version, also if
    /// this host has never recorded it.
    fn base(
        &self,
        lost: &Version,
        winner: &Version,
        fork: u64,
    ) -> rusqlite::Result<Option<Version>> {
        if winner.kind == Kind::File && winner.stamp.version <= fork {
            return Ok(Some(winner.clone()));
        }
        let earlier = "path = ? AND id < ? AND number <= ? ORDER BY id DESC LIMIT 1";
        Ok(self.select(earlier, params![lost.path, lost.id, fork.cast_signed()])?.pop())
    }

    pub(super) fn remove_loss(&self, id: &str) -> rusqlite::Result<()> {
        self.0.execute("DELETE FROM loss WHERE name = ?", [id]).map(drop)
    }

    /// The lost writes that are not settled, with the guests first.
    pub fn losses(&self) -> rusqlite::Result<Vec<Loss>> {
        let mut by_id: BTreeMap<String, Vec<(Version, Option<Version>)>> = BTreeMap::new();
        let mut query = self.0.prepare("SELECT name, version, base FROM loss")?;
        let mut rows = query.query([])?;
        while let Some(row) = rows.next()? {
            let version = |column| {
                Ok::<_, rusqlite::Error>(
                    self.select("id = ?", [row.get::<_, Option<i64>>(column)?])?.pop(),
                )
            };
            if let Some(lost) = version(1)? {
                by_id.entry(row.get(0)?).or_default().push((lost, version(2)?));
            }
        }
        if by_id.is_empty() {
            return Ok(Vec::new());
        }
        let guests = self.guests()?;
        let mut losses = Vec::new();
        for (id, versions) in by_id {
            losses.extend(self.judge(id, &versions, &guests)?);
        }
        losses.sort_by(|a, b| a.write.item.cmp(&b.write.item));
        Ok(losses)
    }

    /// The configuration that each guest has now.
    pub fn guests(&self) -> rusqlite::Result<BTreeMap<u32, Version>> {
        let files =
            self.select("replaced IS NULL AND kind = 'file' AND path GLOB 'nodes/*.conf'", [])?;
        Ok(files
            .into_iter()
            .filter_map(|file| Some((configured_guest(&file.path)?, file)))
            .collect())
    }

    fn judge(
        &self,
        id: String,
        versions: &[(Version, Option<Version>)],
        guests: &BTreeMap<u32, Version>,
    ) -> rusqlite::Result<Option<Loss>> {
        let Some((last, _)) = versions.iter().max_by_key(|(lost, _)| &lost.writing) else {
            return Ok(None);
        };
        let item = Item::of(&last.path);
        let configuration = item.guest().and_then(|id| guests.get(&id));
        let (mut files, mut newest) = (Vec::new(), configuration.map(|it| it.writing.clone()));
        for (lost, base) in versions {
            let current = self.current(&lost.path)?.filter(|it| it.kind == Kind::File);
            files.push(LostFile {
                path: &lost.path,
                base: self.digest(base.as_ref())?,
                lost: self.digest(Some(lost))?,
                current: self.digest(current.as_ref())?,
            });
            newest = newest.max(current.map(|it| it.writing));
        }
        let conflict = conflict(&files, configuration.map(|it| it.path.as_str()));
        Ok(Some(Loss {
            write: LostWrite { id, item, conflict, lost: last.writing.clone(), current: newest },
            is_restored: files.iter().all(|file| file.current == file.lost),
            versions: versions.iter().map(|(lost, _)| lost.clone()).collect(),
        }))
    }

    fn digest(&self, version: Option<&Version>) -> rusqlite::Result<Option<Digest>> {
        Ok(match self.content(version)? {
            Content::File(bytes) => Some(Digest::of(&bytes)),
            Content::Absent | Content::Directory => None,
        })
    }
}
