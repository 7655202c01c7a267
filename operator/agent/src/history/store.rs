//! The versions of the files, in an `SQLite` database. Its format is `user_version`, and every later
//! release has to read it.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use pvecm_core::pve::history::lineage::{Lineage, Listing, Merge, Stamp};
use pvecm_core::pve::history::loss::{Deletion, Writing};
use rusqlite::types::Type;
use rusqlite::{Connection, OptionalExtension as _, Params, Row, params};
use serde::{Deserialize, Serialize};

use super::error::HistoryError;
use super::settings::Bounds;
use crate::ports::{Content, Host};

const FORMAT: u32 = 1;
/// A version is current until it is `replaced`. One that a merge has replaced is `kept` for longest.
/// A `loss` names a version that a merge has undone, and the last one that both sides had.
const SCHEMA: &str = "
    PRAGMA auto_vacuum = FULL;
    BEGIN IMMEDIATE;
    CREATE TABLE IF NOT EXISTS version (
        id INTEGER PRIMARY KEY AUTOINCREMENT, path TEXT NOT NULL, batch INTEGER NOT NULL,
        cause TEXT NOT NULL, kind TEXT NOT NULL, time INTEGER NOT NULL, node TEXT,
        number INTEGER NOT NULL, writer INTEGER NOT NULL, mtime INTEGER NOT NULL,
        replaced INTEGER, kept INTEGER NOT NULL DEFAULT 0, data BLOB);
    CREATE INDEX IF NOT EXISTS by_path ON version (path, id);
    CREATE INDEX IF NOT EXISTS by_batch ON version (batch);
    CREATE INDEX IF NOT EXISTS by_age ON version (kept, replaced) WHERE replaced IS NOT NULL;
    CREATE TABLE IF NOT EXISTS loss (
        version INTEGER PRIMARY KEY, name TEXT NOT NULL, base INTEGER);
    CREATE TABLE IF NOT EXISTS state (id INTEGER PRIMARY KEY CHECK (id = 1), json TEXT NOT NULL);
    PRAGMA user_version = 1;
    COMMIT";
const COLUMNS: &str = "id, path, batch, cause, kind, time, node, number, writer, mtime";
const NOT_LOST: &str =
    "id NOT IN (SELECT version FROM loss UNION SELECT base FROM loss WHERE base NOT NULL)";
/// The agent, its boot check and the commands may all write.
const BUSY: Duration = Duration::from_secs(20);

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
}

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
        let connection = host.history.open_history()?;
        connection.busy_timeout(BUSY)?;
        connection.execute_batch(
            "PRAGMA synchronous = FULL; PRAGMA secure_delete = ON; PRAGMA cache_size = -512;
             PRAGMA temp_store = MEMORY",
        )?;
        match connection.query_row("PRAGMA user_version", [], |row| row.get(0))? {
            0 => connection.execute_batch(SCHEMA)?,
            FORMAT => {}
            newer => return Err(HistoryError::NewerFormat(newer)),
        }
        Ok(Self(connection))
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

    pub fn state(&self) -> rusqlite::Result<State> {
        let json: Option<String> =
            self.0.query_row("SELECT json FROM state", [], |row| row.get(0)).optional()?;
        serde_json::from_str(json.as_deref().unwrap_or("{}"))
            .map_err(|error| rusqlite::Error::FromSqlConversionFailure(0, Type::Text, error.into()))
    }

    /// The database as it was last recorded.
    pub(super) fn listing(&self, state: &State) -> rusqlite::Result<Listing> {
        let current = self.select("replaced IS NULL AND kind != 'deleted'", [])?;
        let mut rows = state.unrecorded.clone();
        rows.extend(current.into_iter().map(|version| (version.path, version.stamp)));
        Ok(Listing { file: state.file.clone(), tip: state.tip, rows })
    }

    /// The versions that meet an SQL condition.
    pub(super) fn select(
        &self,
        condition: &str,
        values: impl Params,
    ) -> rusqlite::Result<Vec<Version>> {
        let mut query = self.0.prepare_cached(&format!(
            "SELECT {COLUMNS}, replaced FROM version WHERE {condition}"
        ))?;
        query.query_map(values, Version::from_row)?.collect()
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
        match version.map(|version| (version.kind, version.id)) {
            None | Some((Kind::Deleted, _)) => Ok(Content::Absent),
            Some((Kind::Directory, _)) => Ok(Content::Directory),
            Some((Kind::File, id)) => {
                let mut query = self.0.prepare_cached("SELECT data FROM version WHERE id = ?")?;
                query.query_row([id], |row| row.get(0)).map(Content::File)
            }
        }
    }

    /// Adds a version. A write that has left the content as it was only renews the stamp.
    pub(super) fn add(&self, new: &NewVersion<'_>) -> rusqlite::Result<()> {
        let NewVersion { path, batch, cause, writing, stamp, content } = new;
        let number = stamp.version.cast_signed();
        let current = self.current(path)?;
        let id = current.as_ref().map(|version| version.id);
        if self.content(current.as_ref())? == *content {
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
            "INSERT INTO version ({COLUMNS}, data) VALUES (NULL, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"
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
            data
        ];
        self.0.prepare_cached(&insert)?.execute(row).map(drop)
    }

    /// The size of the file in bytes, once the transaction is committed.
    pub fn size(&self) -> rusqlite::Result<u64> {
        let used = "SELECT (page_count - freelist_count) * page_size \
                    FROM pragma_page_count, pragma_freelist_count, pragma_page_size";
        self.0.query_row(used, [], |row| row.get(0)).map(i64::cast_unsigned)
    }

    /// Deletes the versions that exceed the bounds, the oldest first. Current versions and lost writes stay.
    /// Returns the time at which the newest deleted version was replaced.
    pub(super) fn prune(&self, bounds: Bounds, now_secs: i64) -> Result<Option<i64>, HistoryError> {
        const AT_ONCE: i64 = 32;
        let cutoff = now_secs - bounds.max_age_secs;
        let mut newest = self.delete("kept = 0 AND replaced < ?", cutoff)?;
        // The state is written afterwards, and needs some room too.
        while self.size()? > (bounds.max_size_mib << 20) / 20 * 19 {
            let oldest =
                self.delete("replaced IS NOT NULL ORDER BY kept, replaced LIMIT ?", AT_ONCE)?;
            newest = newest.max(Some(oldest.ok_or(HistoryError::TooLarge(bounds.max_size_mib))?));
        }
        if newest.is_some() {
            self.0.execute_batch(&format!(
                "DELETE FROM version WHERE kind = 'deleted' AND {NOT_LOST} AND NOT EXISTS \
                 (SELECT 1 FROM version older WHERE older.path = version.path AND older.id < version.id)"
            ))?;
        }
        Ok(newest)
    }

    fn delete(&self, condition: &str, value: i64) -> rusqlite::Result<Option<i64>> {
        let those = format!("SELECT id FROM version WHERE {NOT_LOST} AND {condition}");
        let mut delete = self.0.prepare_cached(&format!(
            "DELETE FROM version WHERE id IN ({those}) RETURNING replaced"
        ))?;
        let times: rusqlite::Result<Vec<i64>> =
            delete.query_map([value], |row| row.get(0))?.collect();
        Ok(times?.into_iter().max())
    }
}
