//! Reads a config.db, also beside the running pmxcfs.
//!
//! An ordinary connection to config.db would be dangerous. pmxcfs opens the database before it forks,
//! so it holds none of `SQLite`'s locks (facts/pmxcfs.md 5). Another connection believes that it is
//! alone: it resets the shared index, and deletes the write-ahead log when it closes. So this one takes
//! no lock, builds its own index in memory, and checks afterwards that its pages were not overwritten.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use pvecm_core::pve::history::lineage::{Listing, Stamp};
use rusqlite::config::DbConfig;
use rusqlite::{Connection, ErrorCode, OpenFlags};

use crate::ports::{Content, Snapshot, UnknownLayout};

pub(super) const DATABASE: &str = "/var/lib/pve-cluster/config.db";
/// The values of the column `type`.
const DIRECTORY: u8 = 4;
const FILE: u8 = 8;
/// The name of the row with inode 0, which has the last write.
const TIP: &str = "__version__";
/// Every column of the known layout, with its table.
const COLUMNS: [&str; 8] = [
    "tree.data",
    "tree.inode",
    "tree.mtime",
    "tree.name",
    "tree.parent",
    "tree.type",
    "tree.version",
    "tree.writer",
];

/// An error of `SQLite`, or an [`UnknownLayout`].
type ReadError = Box<dyn std::error::Error + Send + Sync>;

pub(super) fn log_of(database: &Path) -> PathBuf {
    database.with_extension("db-wal")
}

/// Changes when pmxcfs overwrites pages: a checkpoint writes to the database, and a restart of the
/// write-ahead log gives that a new header. Other writes only append to the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Generation {
    inode: u64,
    modified: (i64, i64),
    /// `None` if there is no log.
    log_header: Option<[u8; 32]>,
}

fn generation(database: &Path) -> Option<Generation> {
    let file = fs::metadata(database).ok()?;
    let mut header = [0; 32];
    let log_header = match File::open(log_of(database)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        log => {
            let _shorter_while_empty = log.ok()?.read(&mut header).ok()?;
            Some(header)
        }
    };
    Some(Generation { inode: file.ino(), modified: (file.mtime(), file.mtime_nsec()), log_header })
}

pub(super) fn generation_with_log(database: &Path) -> Option<Generation> {
    generation(database).filter(|it| it.log_header.is_some())
}

/// `None` also for a database whose header says that it works without a log.
pub(super) fn generation_without_log(database: &Path) -> Option<Generation> {
    let generation = generation(database).filter(|it| it.log_header.is_none())?;
    let mut header = [0; 20];
    File::open(database).ok()?.read_exact(&mut header).ok()?;
    (header.starts_with(b"SQLite format 3") && header.ends_with(&[2, 2])).then_some(generation)
}

fn begin_reading(database: &Path, generation: Generation) -> Result<Connection, ReadError> {
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_URI;
    // SQLite would create a missing log, even for a reader.
    let option = if generation.log_header.is_some() { "" } else { "?immutable=1" };
    let uri = format!("file:{}{option}", database.display());
    let connection = Connection::open_with_flags_and_vfs(uri, flags, "unix-none")?;
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true)?;
    connection.execute_batch("PRAGMA locking_mode = EXCLUSIVE; PRAGMA cache_size = -256; BEGIN")?;
    check_tables(&connection)?;
    Ok(connection)
}

/// A further column or table may have a part of the files, or change the meaning of the others.
fn check_tables(connection: &Connection) -> Result<(), ReadError> {
    if connection.query_row("PRAGMA user_version", [], |it| it.get::<_, i64>(0))? != 0 {
        return Err(UnknownLayout("a later format number").into());
    }
    let mut query = connection.prepare(
        "SELECT t.name || '.' || c.name FROM sqlite_master t, pragma_table_info(t.name) c \
         WHERE t.type = 'table' AND t.name NOT GLOB 'sqlite_*' ORDER BY 1",
    )?;
    let columns: Vec<String> = query.query_map([], |row| row.get(0))?.collect::<Result<_, _>>()?;
    if columns == COLUMNS { Ok(()) } else { Err(UnknownLayout("other tables or columns").into()) }
}

/// The number of the last write. `None` if pmxcfs has overwritten the database meanwhile.
pub(super) fn database_version() -> Option<u64> {
    let database = Path::new(DATABASE);
    let before = generation_with_log(database)?;
    let connection = begin_reading(database, before).ok()?;
    let version =
        connection.query_row("SELECT version FROM tree WHERE inode = 0", [], |it| it.get(0));
    version.ok().filter(|_| generation(database) == Some(before)).map(i64::cast_unsigned)
}

/// Reads a database that had this generation. `None` if pmxcfs has overwritten it meanwhile.
pub(super) fn snapshot(
    database: &Path,
    before: Option<Generation>,
) -> io::Result<Option<Box<dyn Snapshot + '_>>> {
    let Some(before) = before else { return Ok(None) };
    let read = RealSnapshot::read(database, before);
    if generation(database) != Some(before) {
        return Ok(None);
    }
    Ok(Some(Box::new(read.map_err(io::Error::other)?)))
}

/// Reads a database that no pmxcfs has open. `None` if it is damaged.
pub(super) fn open_backup(database: &Path) -> io::Result<Option<Box<dyn Snapshot + '_>>> {
    if fs::metadata(database)?.len() == 0 {
        return Ok(None);
    }
    let is_damage = |error: &ReadError| {
        let code = error.downcast_ref().and_then(rusqlite::Error::sqlite_error_code);
        matches!(code, Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase))
    };
    match RealSnapshot::read(database, generation(database).ok_or(io::ErrorKind::InvalidData)?) {
        Ok(snapshot) => Ok(Some(Box::new(snapshot))),
        Err(error) if is_damage(&error) => Ok(None),
        Err(error) => Err(io::Error::other(error)),
    }
}

/// An open read transaction.
struct RealSnapshot<'a> {
    database: &'a Path,
    generation: Generation,
    connection: Connection,
    listing: Listing,
    inodes: BTreeMap<String, i64>,
}

impl<'a> RealSnapshot<'a> {
    fn read(database: &'a Path, generation: Generation) -> Result<Self, ReadError> {
        let connection = begin_reading(database, generation)?;
        let mut children: BTreeMap<i64, Vec<(i64, String, Stamp)>> = BTreeMap::new();
        // A new file may get the inode of a deleted one.
        let created = fs::metadata(database).and_then(|file| file.created()).ok();
        let file = format!(
            "{} {:?}",
            generation.inode,
            created.and_then(|it| it.duration_since(UNIX_EPOCH).ok())
        );
        let mut listing = Listing { file, ..Listing::default() };
        let mut inodes = BTreeMap::new();
        let mut query = connection
            .prepare("SELECT inode, parent, name, version, writer, mtime, type FROM tree")?;
        let mut rows = query.query([])?;
        let mut tip = None;
        while let Some(row) = rows.next()? {
            let version = row.get(3).map(i64::cast_unsigned)?;
            let stamp = Stamp { version, writer: row.get(4)?, mtime: row.get(5)? };
            if !matches!(row.get(6), Ok(DIRECTORY | FILE)) {
                return Err(UnknownLayout("an entry that is no file and no directory").into());
            }
            // The history has no name for a file whose name is not UTF-8.
            match (row.get(0)?, row.get::<_, String>(2)) {
                (0, Ok(name)) if name == TIP => tip = Some(stamp),
                (inode, Ok(name)) => {
                    children.entry(row.get(1)?).or_default().push((inode, name, stamp));
                }
                (_, Err(_)) => {}
            }
        }
        drop(rows);
        drop(query);
        // A new database has no row at all.
        if tip.is_none() && !children.is_empty() {
            return Err(UnknownLayout("no number of the last write").into());
        }
        listing.tip = tip.unwrap_or_default();
        let mut directories = vec![(0, String::new())];
        while let Some((directory, prefix)) = directories.pop() {
            for (inode, name, stamp) in children.remove(&directory).unwrap_or_default() {
                let path = format!("{prefix}{name}");
                if children.contains_key(&inode) {
                    directories.push((inode, format!("{path}/")));
                }
                inodes.insert(path.clone(), inode);
                listing.rows.insert(path, stamp);
            }
        }
        Ok(Self { database, generation, connection, listing, inodes })
    }
}

impl Snapshot for RealSnapshot<'_> {
    fn listing(&self) -> &Listing {
        &self.listing
    }

    fn content(&self, path: &str) -> io::Result<Content> {
        let Some(inode) = self.inodes.get(path) else { return Ok(Content::Absent) };
        let read = || {
            let mut query =
                self.connection.prepare_cached("SELECT type, data FROM tree WHERE inode = ?")?;
            query.query_row([inode], |row| {
                if row.get::<_, u8>(0)? == DIRECTORY {
                    return Ok(Content::Directory);
                }
                // A row that was edited with `sqlite3` may have text in place of a blob.
                Ok(Content::File(row.get_ref(1)?.as_bytes_or_null()?.unwrap_or_default().to_vec()))
            })
        };
        read().map_err(io::Error::other)
    }

    fn is_intact(&self) -> bool {
        generation(self.database) == Some(self.generation)
    }
}
