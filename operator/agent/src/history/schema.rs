//! The tables of the store. Their format is `user_version`, and every later release has to read it.

use std::time::Duration;

use rusqlite::Connection;

use super::error::HistoryError;

const FORMAT: u32 = 1;
/// A version is current until it is `replaced`. One that a merge has replaced is `kept` for longest.
/// A `loss` names a version that a merge has undone, and the last one that both sides had.
const TABLES: &str = "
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
/// True for each guest's configuration, and for few other paths.
pub(super) const MAY_BE_GUEST: &str = "path GLOB 'nodes/*.conf'";
/// The ID in such a path. A query that has both finds a guest's versions in an index.
pub(super) const GUEST_ID: &str =
    "CAST(substr(path, length(rtrim(path, '0123456789.conf')) + 1) AS INTEGER)";
/// The agent, its boot check and the commands may all write.
const BUSY: Duration = Duration::from_secs(20);

/// Sets a connection up, and creates what is missing. Returns whether the file had no byte.
pub(super) fn prepare(connection: &Connection) -> Result<bool, HistoryError> {
    connection.busy_timeout(BUSY)?;
    connection.execute_batch(
        "PRAGMA synchronous = FULL; PRAGMA secure_delete = ON; PRAGMA cache_size = -512;
         PRAGMA temp_store = MEMORY",
    )?;
    let pages: u32 = connection.query_row("PRAGMA page_count", [], |row| row.get(0))?;
    match connection.query_row("PRAGMA user_version", [], |row| row.get(0))? {
        0 => connection.execute_batch(TABLES)?,
        FORMAT => {}
        newer => return Err(HistoryError::NewerFormat(newer)),
    }
    if !has_additions(connection)? {
        connection.execute_batch("BEGIN IMMEDIATE")?;
        // Another process may have been first.
        if !has_additions(connection)? {
            make_additions(connection)?;
        }
        connection.execute_batch("COMMIT")?;
    }
    Ok(pages == 0)
}

fn has_additions(connection: &Connection) -> rusqlite::Result<bool> {
    connection.prepare("SELECT 1 FROM sqlite_master WHERE name = 'shortened'")?.exists([])
}

/// Adds what version 0.3.0 does not know. That version can still use the store, so the format stays.
/// A path is `shortened` if the bound on the size has taken its versions `until` some time.
fn make_additions(connection: &Connection) -> rusqlite::Result<()> {
    connection.execute_batch(&format!(
        "ALTER TABLE version ADD COLUMN checksum INTEGER;
         CREATE INDEX by_guest ON version ({GUEST_ID}, id) WHERE {MAY_BE_GUEST};
         CREATE INDEX by_name ON loss (name);
         CREATE TABLE shortened (path TEXT PRIMARY KEY, until INTEGER NOT NULL) WITHOUT ROWID"
    ))?;
    // The other versions expire, and rewriting them could take longer than other processes wait.
    let mut current = connection
        .prepare("SELECT id, data FROM version WHERE replaced IS NULL AND kind = 'file'")?;
    let sums =
        current.query_map([], |row| Ok((checksum(row.get_ref(1)?.as_blob()?), row.get(0)?)))?;
    let mut update = connection.prepare("UPDATE version SET checksum = ? WHERE id = ?")?;
    for sum in sums.collect::<Result<Vec<(u32, i64)>, _>>()? {
        update.execute(sum)?;
    }
    Ok(())
}

/// `SQLite` notices damage to its own structures, but not to a value.
pub(super) fn checksum(bytes: &[u8]) -> u32 {
    let mut crc = flate2::Crc::new();
    crc.update(bytes);
    crc.sum()
}
