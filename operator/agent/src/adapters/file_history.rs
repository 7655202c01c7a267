//! Reads config.db beside the running pmxcfs, and opens the history in the agent's state directory.
//!
//! An ordinary connection to config.db would be dangerous. pmxcfs opens the database before it forks,
//! so it holds none of `SQLite`'s locks (facts/pmxcfs.md 5). Another connection believes that it is
//! alone: it resets the shared index, and deletes the write-ahead log when it closes. So this one takes
//! no lock, builds its own index in memory, and checks afterwards that its pages were not overwritten.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use pvecm_core::health::host::DiskSpace;
use pvecm_core::pve::history::lineage::{Listing, Stamp};
use rusqlite::config::DbConfig;
use rusqlite::{Connection, OpenFlags};

use super::disk::DATABASE;
use super::inspector::disk_space;
use super::lock_directory::{create_if_missing, take, with_path};
use super::pmxcfs::RealPmxcfs;
use crate::STATE_FOLDER;
use crate::ports::{ConfLock, Content, FileHistory, Pmxcfs as _, Snapshot, UnknownLayout};

const HISTORY: &str = "history.db";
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

/// Implements [`FileHistory`] for the local machine.
#[derive(Debug)]
pub(super) struct RealFileHistory {
    pmxcfs: RealPmxcfs,
    database: PathBuf,
    directory: PathBuf,
}

impl RealFileHistory {
    pub fn new(pmxcfs: RealPmxcfs) -> Self {
        Self { pmxcfs, database: DATABASE.into(), directory: STATE_FOLDER.into() }
    }

    fn read(&self, before: Option<Generation>) -> io::Result<Option<Box<dyn Snapshot + '_>>> {
        let Some(before) = before else { return Ok(None) };
        let read = RealSnapshot::read(&self.database, before);
        if generation(&self.database) != Some(before) {
            return Ok(None);
        }
        Ok(Some(Box::new(read.map_err(io::Error::other)?)))
    }
}

fn log_of(database: &Path) -> PathBuf {
    database.with_extension("db-wal")
}

/// Changes when pmxcfs overwrites pages: a checkpoint writes to the database, and a restart of the
/// write-ahead log gives that a new header. Other writes only append to the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Generation {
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

fn generation_with_log(database: &Path) -> Option<Generation> {
    generation(database).filter(|it| it.log_header.is_some())
}

/// `None` also for a database whose header says that it works without a log.
fn generation_without_log(database: &Path) -> Option<Generation> {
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

impl FileHistory for RealFileHistory {
    fn has_database(&self) -> bool {
        self.database.exists()
    }

    fn database_activity(&self) -> Option<String> {
        let log = fs::metadata(log_of(&self.database)).ok()?;
        Some(format!("{} {} {}.{}", log.ino(), log.len(), log.mtime(), log.mtime_nsec()))
    }

    fn snapshot(&self) -> io::Result<Option<Box<dyn Snapshot + '_>>> {
        self.read(generation_with_log(&self.database))
    }

    fn activity_without_log(&self) -> Option<String> {
        generation_without_log(&self.database).map(|it| format!("{it:?}"))
    }

    fn snapshot_without_log(&self) -> io::Result<Option<Box<dyn Snapshot + '_>>> {
        self.read(generation_without_log(&self.database))
    }

    fn has_history(&self) -> bool {
        self.directory.join(HISTORY).exists()
    }

    fn open_history(&self) -> rusqlite::Result<Connection> {
        let path = self.directory.join(HISTORY);
        // SQLite would let everybody read a new file. If this fails, its own attempt gives the reason.
        if !path.exists() {
            let _ = File::options().append(true).create(true).mode(0o600).open(&path);
        }
        Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_WRITE)
    }

    fn history_disk(&self) -> Option<DiskSpace> {
        disk_space(&self.directory)
    }

    fn lock_cluster(&self, name: &str, at_most_ms: u64) -> io::Result<Box<dyn ConfLock>> {
        take(self.pmxcfs.root(), name, at_most_ms)
    }

    fn write_path(&self, path: &str, content: &Content) -> io::Result<()> {
        let mut target = self.pmxcfs.root().to_owned();
        // pmxcfs cannot start on a mount point that has files.
        if !self.pmxcfs.mounted() {
            return Err(with_path(&target, &io::ErrorKind::NotConnected.into()));
        }
        for name in path.split('/') {
            if *content != Content::Absent && !target.is_dir() {
                create_if_missing(&target)?;
            }
            target.push(name);
        }
        match content {
            Content::Absent => fs::remove_file(&target).map_err(|error| with_path(&target, &error)),
            Content::Directory => create_if_missing(&target),
            Content::File(bytes) => self.pmxcfs.put(&target, bytes),
        }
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::adapters::node_references::tests::files;

    /// A database as a running pmxcfs has it, with its latest writes in the write-ahead log.
    fn running() -> (tempfile::TempDir, Connection, RealFileHistory) {
        let (directory, pmxcfs) = files(&[]);
        let database = directory.path().join("config.db");
        let writer = Connection::open(&database).unwrap();
        let rows = "PRAGMA journal_mode = WAL;
            CREATE TABLE tree (inode INTEGER PRIMARY KEY, parent, version, writer, mtime, type, name, data);
            INSERT INTO tree VALUES (0, 0, 9, 2, 70, 8, '__version__', NULL), (5, 0, 5, 1, 50, 4, 'priv', NULL),
                (2, 5, 9, 2, 70, 8, 'token.cfg', x'6b6579'), (7, 0, 7, 1, 60, 8, 'empty', NULL)";
        writer.execute_batch(rows).unwrap();
        let real = RealFileHistory { pmxcfs, database, directory: directory.path().into() };
        (directory, writer, real)
    }

    #[test]
    fn a_snapshot_has_the_writes_in_the_log_and_changes_no_file() {
        let (_directory, _writer, real) = running();
        let bytes =
            || ["db", "db-wal"].map(|it| fs::read(real.database.with_extension(it)).unwrap());
        let before = bytes();
        let snapshot = real.snapshot().unwrap().unwrap();
        assert_eq!(snapshot.listing().tip, Stamp { version: 9, writer: 2, mtime: 70 });
        assert_eq!(
            snapshot.listing().rows.keys().collect::<Vec<_>>(),
            ["empty", "priv", "priv/token.cfg"]
        );
        assert_eq!(snapshot.content("priv/token.cfg").unwrap(), Content::File(b"key".into()));
        assert_eq!(snapshot.content("empty").unwrap(), Content::File(Vec::new()));
        assert_eq!(snapshot.content("priv").unwrap(), Content::Directory);
        drop(snapshot);
        assert!(bytes() == before);
    }

    #[test]
    fn a_reader_never_holds_up_the_writer_and_notices_overwritten_pages() {
        let (_directory, writer, real) = running();
        let snapshot = real.snapshot().unwrap().unwrap();
        writer.execute_batch("UPDATE tree SET data = 'new' WHERE inode = 2").unwrap();
        assert_eq!(snapshot.content("priv/token.cfg").unwrap(), Content::File(b"key".into()));
        assert!(snapshot.is_intact());
        let is_blocked: bool =
            writer.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |it| it.get(0)).unwrap();
        assert!(!is_blocked && !snapshot.is_intact());
        drop(writer);
        assert_eq!(real.database_activity(), None, "the writer has removed its log");
    }

    #[test]
    fn without_its_log_the_last_checkpoint_is_read_and_no_log_is_created() {
        let (_directory, writer, real) = running();
        let checkpoint = || writer.query_row("PRAGMA wal_checkpoint", [], |_| Ok(())).unwrap();
        let token = || real.snapshot_without_log().unwrap().unwrap().content("priv/token.cfg");
        assert_eq!(real.activity_without_log(), None);
        checkpoint();
        fs::remove_file(log_of(&real.database)).unwrap();
        File::open(&real.database).unwrap().set_modified(UNIX_EPOCH).unwrap();
        let before = real.activity_without_log().unwrap();
        writer.execute_batch("UPDATE tree SET data = 'new' WHERE inode = 2").unwrap();
        assert!(real.snapshot().unwrap().is_none());
        assert_eq!(token().unwrap(), Content::File(b"key".into()));
        assert_eq!(real.activity_without_log().unwrap(), before);
        checkpoint();
        assert_ne!(real.activity_without_log().unwrap(), before);
        assert_eq!(token().unwrap(), Content::File(b"new".into()));
        assert!(!log_of(&real.database).exists());
    }

    #[test]
    fn a_database_that_needs_no_log_has_not_lost_one() {
        let (_directory, writer, real) = running();
        writer.query_row("PRAGMA journal_mode = DELETE", [], |_| Ok(())).unwrap();
        assert_eq!((real.database_activity(), real.activity_without_log()), (None, None));
    }

    #[test]
    fn an_unknown_layout_is_not_read() {
        let error_after = |change| {
            let (_directory, writer, real) = running();
            writer.execute_batch(change).unwrap();
            real.snapshot().err().map(|error| error.to_string()).unwrap_or_default()
        };
        for change in [
            "ALTER TABLE tree ADD COLUMN compression",
            "ALTER TABLE tree RENAME TO entries",
            "CREATE TABLE chunks (inode, data)",
            "PRAGMA user_version = 1",
            "UPDATE tree SET type = 10 WHERE inode = 7",
            "DELETE FROM tree WHERE inode = 0",
            "UPDATE tree SET name = '' WHERE inode = 0",
        ] {
            assert!(
                error_after(change).contains("a layout that this agent does not know"),
                "{change}"
            );
        }
        for harmless in ["CREATE INDEX parents ON tree (parent); ANALYZE", "DELETE FROM tree"] {
            assert_eq!(error_after(harmless), "");
        }
    }

    #[test]
    fn the_history_is_private_and_an_unmounted_etc_pve_is_not_written() {
        let (directory, _writer, real) = running();
        real.open_history().unwrap();
        assert_eq!(
            fs::metadata(directory.path().join("history.db")).unwrap().mode() & 0o777,
            0o600
        );
        assert!(real.write_path("storage.cfg", &Content::File(Vec::new())).is_err());
    }
}
