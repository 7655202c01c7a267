//! Gives the history its source in config.db, and opens it in the agent's state directory.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;

use pvecm_core::health::host::DiskSpace;
use rusqlite::{Connection, OpenFlags};

use super::atomic_file::UNFINISHED;
use super::database::{DATABASE, generation_with_log, generation_without_log, log_of, snapshot};
use super::inspector::disk_space;
use super::lock_directory::{create_if_missing, take, with_path};
use super::pmxcfs::RealPmxcfs;
use crate::STATE_FOLDER;
use crate::ports::{ConfLock, Content, FileHistory, Pmxcfs as _, Snapshot};

const HISTORY: &str = "history.db";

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

    /// Only root can read the file. It has its header before it gets its name, so an empty one is damaged.
    fn create_history(&self) -> Result<(), Box<dyn std::error::Error>> {
        let file = tempfile::Builder::new().prefix(UNFINISHED).tempfile_in(&self.directory)?;
        Connection::open(file.path())?.execute_batch("PRAGMA auto_vacuum = FULL")?;
        file.as_file().sync_all()?;
        file.persist_noclobber(self.directory.join(HISTORY))?;
        Ok(())
    }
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
        snapshot(&self.database, generation_with_log(&self.database))
    }

    fn activity_without_log(&self) -> Option<String> {
        generation_without_log(&self.database).map(|it| format!("{it:?}"))
    }

    fn snapshot_without_log(&self) -> io::Result<Option<Box<dyn Snapshot + '_>>> {
        snapshot(&self.database, generation_without_log(&self.database))
    }

    fn has_history(&self) -> bool {
        self.directory.join(HISTORY).exists()
    }

    fn open_history(&self) -> rusqlite::Result<Connection> {
        let path = self.directory.join(HISTORY);
        // If this fails, SQLite's own attempt gives the reason.
        if !path.exists() {
            let _ = self.create_history();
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

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::time::UNIX_EPOCH;

    use pvecm_core::pve::history::lineage::Stamp;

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
        let file = fs::metadata(directory.path().join("history.db")).unwrap();
        assert_eq!((file.mode() & 0o777, file.len() > 0), (0o600, true));
        assert!(real.write_path("storage.cfg", &Content::File(Vec::new())).is_err());
    }
}
