//! The versions of the files, in an `SQLite` database with the [`schema`](super::schema).

use std::collections::{BTreeMap, VecDeque};

use pvecm_core::pve::history::lineage::{Lineage, Listing, Merge, Stamp};
use pvecm_core::pve::history::loss::{Deletion, Writing};
use pvecm_core::pve::history::paths::configured_guest;
use rusqlite::types::Type;
use rusqlite::{Connection, OptionalExtension as _, Params, Row, params};
use serde::{Deserialize, Serialize};

use super::error::HistoryError;
use super::schema::{self, GUEST_ID, MAY_BE_GUEST};
use crate::ports::{Content, Host};

const COLUMNS: &str = "id, path, batch, cause, kind, time, node, number, writer, mtime";

/// What the history needs besides the versions.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct State {
    /// Counts the transactions. The versions that one adds are a batch with this number.
    pub serial: i64,
    /// Every version since this time is still there, in seconds since 1970.
    pub complete_since: i64,
    /// These two are those of the last [`Listing`].
    pub file: String,
    pub tip: Stamp,
    /// The locks and status files, of which no version is kept.
    pub unrecorded: BTreeMap<String, Stamp>,
    pub lineage: Lineage,
    /// The batches that may have been merges, until a peer proves it.
    pub merges: VecDeque<(i64, Merge)>,
    /// The IDs of the lost writes that were restored or given up, for the other agents.
    pub settled: VecDeque<String>,
    /// The times in which files have changed unseen.
    pub gaps: Vec<Gap>,
    /// The last batch in which the host has got another database, as by a join. It deletes nothing by
    /// mistake.
    pub replaced_batch: i64,
    /// The last batch in which the host has given up its own files for those of a cluster.
    pub joined_batch: i64,
    /// The deletion whose files are among the lost writes.
    pub deletion: Option<Deletion>,
    /// The number of files that have lost versions to the bound on the size, and the one that has lost
    /// the newest.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shortened: Option<(u64, String)>,
    /// When the store's file was found empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub emptied_secs: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unfinished_restore: Option<UnfinishedRestore>,
}

/// A command that has begun to take back the last change of a directory. Its own writes are the last
/// change now, so a repetition needs this record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct UnfinishedRestore {
    pub target: String,
    pub time_secs: i64,
    /// The first version of the change that it takes back.
    pub first_version: i64,
    /// The newest version when it began.
    pub newest_version: i64,
}

/// The disk has returned other bytes than were stored.
#[derive(Debug, thiserror::Error)]
#[error("version {} of /etc/pve/{} does not match its checksum", .0.id, .0.path)]
struct Damaged(Version);

/// A time in which files have changed unseen. The history has only the result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Gap {
    pub from_secs: i64,
    pub to_secs: i64,
    /// The batch that has the result.
    pub batch: i64,
}

/// Why a version came about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cause {
    /// The file was there when the history began.
    First,
    Write,
    Merge,
    Restore,
}

/// What a version is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Deleted,
    Directory,
    File,
}

const CAUSES: [(Cause, &str); 4] = [
    (Cause::First, "first"),
    (Cause::Write, "write"),
    (Cause::Merge, "merge"),
    (Cause::Restore, "restore"),
];
const KINDS: [(Kind, &str); 3] =
    [(Kind::Deleted, "deleted"), (Kind::Directory, "directory"), (Kind::File, "file")];

fn name_of<T: PartialEq>(names: &[(T, &'static str)], value: &T) -> &'static str {
    names.iter().find(|(known, _)| known == value).map_or("", |(_, name)| name)
}

fn named<T: Copy>(names: &[(T, &str)], row: &Row<'_>, column: usize) -> rusqlite::Result<T> {
    let name: String = row.get(column)?;
    let found = names.iter().find(|(_, known)| *known == name);
    found.map(|(value, _)| *value).ok_or(rusqlite::Error::InvalidColumnType(
        column,
        name,
        Type::Text,
    ))
}

/// One version of a path, without its content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Version {
    pub id: i64,
    pub path: String,
    pub batch: i64,
    pub cause: Cause,
    pub kind: Kind,
    pub writing: Writing,
    /// For a deletion, the last write to the database when it was noticed. A file that has gone with a
    /// whole database has [`Stamp::without_write`].
    pub stamp: Stamp,
    /// The time of its successor, which may have expired.
    pub replaced_secs: Option<i64>,
    /// The length of a file.
    pub bytes: u32,
}

impl Version {
    /// Whether a node has made this change. A file that another database merely lacks was not deleted.
    pub(super) fn is_witnessed(&self) -> bool {
        let came_with_database = self.cause == Cause::Merge || self.stamp.is_of_new_database();
        !(self.kind == Kind::Deleted && came_with_database)
    }

    fn from_row(row: &Row<'_>) -> rusqlite::Result<Self> {
        Ok(Self {
            id: row.get(0)?,
            path: row.get(1)?,
            batch: row.get(2)?,
            cause: named(&CAUSES, row, 3)?,
            kind: named(&KINDS, row, 4)?,
            writing: Writing { time_secs: row.get(5)?, node: row.get(6)? },
            stamp: Stamp {
                version: row.get(7).map(i64::cast_unsigned)?,
                writer: row.get(8)?,
                mtime: row.get(9)?,
            },
            replaced_secs: row.get(10)?,
            bytes: row.get(11)?,
        })
    }
}

/// A version to add.
#[derive(Debug)]
pub(super) struct NewVersion<'a> {
    pub path: &'a str,
    pub batch: i64,
    pub cause: Cause,
    pub writing: Writing,
    pub stamp: Stamp,
    pub content: Content,
}

/// An open store. Dropping it rolls back a transaction that is not committed.
#[derive(Debug)]
pub(crate) struct Store(pub(super) Connection);

impl Store {
    pub fn open(host: &Host) -> Result<Self, HistoryError> {
        let has_existed = host.history.has_history();
        let store = Self(host.history.open_history()?);
        let is_new = schema::prepare(&store.0)?;
        if is_new && has_existed {
            let emptied_secs = Some(host.clock.time().as_second());
            store.edit_state(|state| state.emptied_secs = emptied_secs)?;
        }
        Ok(store)
    }

    /// `None` if nothing was ever recorded.
    pub fn open_existing(host: &Host) -> Option<Result<Self, HistoryError>> {
        host.history.has_history().then(|| Self::open(host))
    }

    /// Begins a transaction that no other writer interrupts.
    pub(super) fn begin(&self) -> rusqlite::Result<()> {
        self.0.execute_batch("BEGIN IMMEDIATE")
    }

    pub(super) fn commit(&self, state: &State) -> rusqlite::Result<()> {
        let json = serde_json::to_string(state)
            .map_err(|it| rusqlite::Error::ToSqlConversionFailure(it.into()))?;
        self.0.execute("REPLACE INTO state VALUES (1, ?)", [json])?;
        self.0.execute_batch("COMMIT")
    }

    /// Changes the state outside an observation.
    pub fn edit_state(&self, edit: impl FnOnce(&mut State)) -> rusqlite::Result<()> {
        self.begin()?;
        let mut state = self.state()?;
        edit(&mut state);
        // Another serial makes the running recorder read the store again. 0 means that nothing is recorded.
        state.serial += i64::from(state.serial > 0);
        self.commit(&state)
    }

    pub fn state(&self) -> rusqlite::Result<State> {
        let json: Option<String> =
            self.0.query_row("SELECT json FROM state", [], |row| row.get(0)).optional()?;
        serde_json::from_str(json.as_deref().unwrap_or("{}"))
            .map_err(|error| rusqlite::Error::FromSqlConversionFailure(0, Type::Text, error.into()))
    }

    /// The database as it was last recorded.
    pub(super) fn listing(&self, state: &State) -> rusqlite::Result<Listing> {
        let mut rows = state.unrecorded.clone();
        self.visit("replaced IS NULL AND kind != 'deleted'", [], |version| {
            rows.insert(version.path, version.stamp);
        })?;
        Ok(Listing { file: state.file.clone(), tip: state.tip, rows })
    }

    /// The versions that meet an SQL condition.
    pub(super) fn select(
        &self,
        condition: &str,
        values: impl Params,
    ) -> rusqlite::Result<Vec<Version>> {
        let mut versions = Vec::new();
        self.visit(condition, values, |version| versions.push(version))?;
        Ok(versions)
    }

    /// The same, one at a time.
    pub(super) fn visit(
        &self,
        condition: &str,
        values: impl Params,
        mut visit: impl FnMut(Version),
    ) -> rusqlite::Result<()> {
        let mut query = self.0.prepare_cached(&format!(
            "SELECT {COLUMNS}, replaced, coalesce(length(data), 0) FROM version WHERE {condition}"
        ))?;
        query.query_map(values, Version::from_row)?.try_for_each(|row| row.map(&mut visit))
    }

    /// The newest versions of an ID's configuration on all nodes up to a batch, the newest first.
    pub(super) fn of_guest(
        &self,
        id: u32,
        batch: i64,
        most: i64,
    ) -> rusqlite::Result<Vec<Version>> {
        let condition =
            format!("{MAY_BE_GUEST} AND {GUEST_ID} = ? AND +batch <= ? ORDER BY id DESC LIMIT ?");
        let mut versions = self.select(&condition, params![id, batch, most])?;
        versions.retain(|version| configured_guest(&version.path) == Some(id));
        Ok(versions)
    }

    /// The versions of a file, or of a directory and all that is in it, the oldest first.
    pub fn below(&self, path: &str) -> rusqlite::Result<Vec<Version>> {
        // The digit follows the slash in ASCII.
        let mut versions = match path {
            "" => self.select("true", [])?,
            _ => self.select("path = ?1 OR path > ?1 || '/' AND path < ?1 || '0'", [path])?,
        };
        versions.sort_by_key(|version| version.id);
        Ok(versions)
    }

    /// Whether a merge or a deletion has lost this version, and that is not settled.
    pub fn is_lost(&self, version: &Version) -> rusqlite::Result<bool> {
        let mut query = self.0.prepare_cached("SELECT 1 FROM loss WHERE version = ?")?;
        Ok(version.is_witnessed() && query.exists([version.id])?)
    }

    /// The versions that came with the cluster's database when the host last joined.
    pub fn versions_of_join(&self) -> rusqlite::Result<Vec<Version>> {
        self.select("batch = ? ORDER BY id", [self.state()?.joined_batch])
    }

    /// The ID of the last version of any path.
    pub fn newest_id(&self) -> rusqlite::Result<i64> {
        self.0.query_row("SELECT coalesce(max(id), 0) FROM version", [], |row| row.get(0))
    }

    /// Every path that has a version.
    pub fn paths(&self) -> rusqlite::Result<Vec<String>> {
        let mut query = self.0.prepare("SELECT DISTINCT path FROM version ORDER BY path")?;
        query.query_map([], |row| row.get(0))?.collect()
    }

    /// The versions of a path, the oldest first.
    pub fn versions(&self, path: &str) -> rusqlite::Result<Vec<Version>> {
        self.select("path = ? ORDER BY id", [path])
    }

    /// The newest version of a path that is older than the one with this ID.
    pub fn before(&self, path: &str, id: i64) -> rusqlite::Result<Option<Version>> {
        Ok(self.select("path = ? AND id < ? ORDER BY id DESC LIMIT 1", params![path, id])?.pop())
    }

    pub fn current(&self, path: &str) -> rusqlite::Result<Option<Version>> {
        self.before(path, i64::MAX)
    }

    /// What a version holds. Without a version, the path does not exist.
    pub fn content(&self, version: Option<&Version>) -> rusqlite::Result<Content> {
        let Some(version) = version else { return Ok(Content::Absent) };
        self.intact_content(version)?
            .ok_or_else(|| rusqlite::Error::ToSqlConversionFailure(Damaged(version.clone()).into()))
    }

    /// `None` if the disk has altered it.
    pub fn intact_content(&self, version: &Version) -> rusqlite::Result<Option<Content>> {
        match version.kind {
            Kind::Deleted => Ok(Some(Content::Absent)),
            Kind::Directory => Ok(Some(Content::Directory)),
            Kind::File => {
                let mut query =
                    self.0.prepare_cached("SELECT data, checksum FROM version WHERE id = ?")?;
                let (bytes, stored): (Vec<u8>, Option<u32>) =
                    query.query_row([version.id], |row| row.try_into())?;
                let is_intact = stored.is_none_or(|stored| stored == schema::checksum(&bytes));
                Ok(is_intact.then_some(Content::File(bytes)))
            }
        }
    }

    /// Adds a version. A write that has left the content as it was only renews the stamp.
    pub(super) fn add(&self, new: &NewVersion<'_>) -> rusqlite::Result<()> {
        let NewVersion { path, batch, cause, writing, stamp, content } = new;
        let number = stamp.version.cast_signed();
        let current = self.current(path)?;
        let id = current.as_ref().map(|version| version.id);
        let stored = match &current {
            Some(version) => self.intact_content(version)?,
            None => Some(Content::Absent),
        };
        if stored.as_ref() == Some(content) {
            let renew = "UPDATE version SET number = ?, writer = ?, mtime = ? WHERE id = ?";
            return self
                .0
                .prepare_cached(renew)?
                .execute(params![number, stamp.writer, stamp.mtime, id])
                .map(drop);
        }
        // The versions of a path stay in order if a clock is set back, or a merge brings an older file.
        let time =
            current.map_or(writing.time_secs, |it| it.writing.time_secs.max(writing.time_secs));
        self.0
            .prepare_cached("UPDATE version SET replaced = ? WHERE id = ?")?
            .execute(params![time, id])?;
        let (kind, data) = match content {
            Content::Absent => (Kind::Deleted, None),
            Content::Directory => (Kind::Directory, None),
            Content::File(bytes) => (Kind::File, Some(bytes)),
        };
        let cause = name_of(&CAUSES, cause);
        let kind = name_of(&KINDS, &kind);
        let insert = format!(
            "INSERT INTO version ({COLUMNS}, data, checksum) VALUES (NULL, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"
        );
        let row = params![
            path,
            batch,
            cause,
            kind,
            time,
            writing.node,
            number,
            stamp.writer,
            stamp.mtime,
            data,
            data.map(|bytes| schema::checksum(bytes))
        ];
        self.0.prepare_cached(&insert)?.execute(row).map(drop)
    }

    /// The size of the file in bytes, once the transaction is committed.
    pub fn size(&self) -> rusqlite::Result<u64> {
        let used = "SELECT (page_count - freelist_count) * page_size \
                    FROM pragma_page_count, pragma_freelist_count, pragma_page_size";
        self.0.query_row(used, [], |row| row.get(0)).map(i64::cast_unsigned)
    }
}
