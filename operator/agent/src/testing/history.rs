//! The database of pmxcfs and the history of the in-memory host.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use pvecm_core::health::host::DiskSpace;
use pvecm_core::pve::history::lineage::{Listing, Stamp};

use super::FakeHost;
use super::pmxcfs::FakeLock;
use crate::ports::{ConfLock, Content, FileHistory, Snapshot};

/// A database of pmxcfs.
#[derive(Debug, Clone, Default)]
pub struct Database {
    listing: Listing,
    contents: BTreeMap<String, Content>,
}

impl Database {
    /// The same rows in another file.
    pub fn in_file(mut self, file: &str) -> Self {
        file.clone_into(&mut self.listing.file);
        self
    }

    /// The bytes of its files by their paths.
    pub fn files(&self) -> BTreeMap<String, Vec<u8>> {
        let bytes = |(path, content): (&String, &Content)| match content {
            Content::File(bytes) => Some((path.clone(), bytes.clone())),
            Content::Absent | Content::Directory => None,
        };
        self.contents.iter().filter_map(bytes).collect()
    }

    /// One write by a node, at a time in seconds since 1970.
    pub fn write(&mut self, path: &str, content: Content, writer: u32, mtime: i64) {
        let stamp = Stamp { version: self.listing.tip.version + 1, writer, mtime };
        self.listing.tip = stamp;
        if content == Content::Absent {
            self.listing.rows.remove(path);
        } else {
            self.listing.rows.insert(path.to_owned(), stamp);
        }
        self.contents.insert(path.to_owned(), content);
    }
}

impl Snapshot for Database {
    fn listing(&self) -> &Listing {
        &self.listing
    }
    fn content(&self, path: &str) -> io::Result<Content> {
        Ok(self.contents.get(path).cloned().unwrap_or(Content::Absent))
    }
    fn is_intact(&self) -> bool {
        true
    }
}

/// The part of the host that only the history uses.
#[derive(Debug, Default)]
pub struct History {
    pub database: Option<Database>,
    /// The directory of the store, once it was opened.
    pub directory: Option<tempfile::TempDir>,
    pub disk: Option<DiskSpace>,
    /// The last checkpoint, once the write-ahead log is deleted.
    pub without_log: Option<Database>,
    /// The cluster-wide locks that another program holds.
    pub held_locks: BTreeSet<&'static str>,
    /// The paths that pmxcfs does not let anything write.
    pub refused: BTreeSet<String>,
}

impl FileHistory for FakeHost {
    fn has_database(&self) -> bool {
        self.world().history.database.is_some()
    }
    fn database_activity(&self) -> Option<String> {
        let history = &self.world().history;
        history
            .database
            .as_ref()
            .filter(|_| history.without_log.is_none())
            .map(|it| format!("{:?}", it.listing.tip))
    }
    fn snapshot(&self) -> io::Result<Option<Box<dyn Snapshot + '_>>> {
        let history = &self.world().history;
        let database = history.database.clone().filter(|_| history.without_log.is_none());
        Ok(database.map(|it| Box::new(it) as _))
    }
    fn activity_without_log(&self) -> Option<String> {
        self.world().history.without_log.as_ref().map(|it| format!("{:?}", it.listing.tip))
    }
    fn snapshot_without_log(&self) -> io::Result<Option<Box<dyn Snapshot + '_>>> {
        Ok(self.world().history.without_log.clone().map(|it| Box::new(it) as _))
    }
    fn has_history(&self) -> bool {
        self.world().history.directory.is_some()
    }
    fn open_history(&self) -> rusqlite::Result<rusqlite::Connection> {
        let history = &mut self.world().history;
        let directory = history.directory.get_or_insert_with(|| tempfile::tempdir().unwrap());
        rusqlite::Connection::open(directory.path().join("history.db"))
    }
    fn history_disk(&self) -> Option<DiskSpace> {
        self.world().history.disk
    }
    fn lock_cluster(&self, name: &str, _: u64) -> io::Result<Box<dyn ConfLock>> {
        if self.world().history.held_locks.contains(name) {
            return Err(io::Error::other(format!("another program holds the lock {name}")));
        }
        Ok(Box::new(FakeLock))
    }
    fn write_path(&self, path: &str, content: &Content) -> io::Result<()> {
        let now = crate::ports::Clock::time(self).as_second();
        let mut world = self.world();
        let is_too_large = matches!(content, Content::File(bytes) if bytes.len() > 1 << 20);
        if is_too_large || world.history.refused.contains(path) {
            return Err(io::Error::other(format!("/etc/pve/{path}: refused")));
        }
        let database = world.history.database.get_or_insert_default();
        if *content == Content::Absent && !database.listing.rows.contains_key(path) {
            return Err(io::ErrorKind::NotFound.into());
        }
        database.write(path, content.clone(), 1, now);
        Ok(())
    }
}
