//! The database file: one tree on the host's disk.
//!
//! This module locks, reads and writes the file. Like config.db it is an `SQLite` database in WAL
//! mode with the table `tree`, because the agent reads that table.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use nix::fcntl::{Flock, FlockArg};
use parking_lot::Mutex;
use rusqlite::{Connection, params};

use crate::tree::{Node, Op, Origin, Tree, parent};

const SCHEMA: &str = "CREATE TABLE IF NOT EXISTS tree (inode INTEGER PRIMARY KEY, parent INTEGER, \
    version INTEGER, writer INTEGER, mtime INTEGER, type INTEGER, name TEXT, data BLOB)";
const REPLACE: &str = "REPLACE INTO tree VALUES (?, ?, ?, ?, ?, ?, ?, ?)";
/// The values of the column `type`.
const DIRECTORY: u8 = 4;
const FILE: u8 = 8;
/// The name of the row with inode 0, which has the last write of the whole tree.
const ROOT: &str = "__version__";

/// The number of attempts to take the lock, one second apart, as in pmxcfs.
const LOCK_TRIES: u32 = 10;

/// The database of one running process; the lock is held until it is dropped.
#[derive(Debug)]
pub struct Store {
    file: PathBuf,
    flushes: bool,
    open: Mutex<Option<Database>>,
    _lock: Flock<File>,
}

/// The open file, with the inode and the last write of each stored path.
#[derive(Debug)]
struct Database {
    connection: Connection,
    rows: BTreeMap<String, (i64, [u64; 3])>,
}

fn last_write(node: &Node) -> [u64; 3] {
    [node.version, node.writer.into(), node.mtime]
}

impl Database {
    fn open(file: &Path, flushes: bool) -> Result<Self> {
        OpenOptions::new().append(true).create(true).mode(0o600).open(file)?;
        let connection = Connection::open(file)?;
        connection.pragma_update(None, "journal_mode", "WAL")?;
        connection.pragma_update(None, "synchronous", if flushes { "FULL" } else { "OFF" })?;
        connection.execute(SCHEMA, [])?;
        Ok(Self { connection, rows: BTreeMap::new() })
    }

    fn load(&mut self) -> Result<Option<Tree>> {
        let mut query = self.connection.prepare(
            "WITH RECURSIVE named (inode, path) AS (SELECT 0, '' UNION ALL SELECT tree.inode, \
             ltrim(path || '/' || name, '/') FROM tree, named WHERE parent = named.inode AND tree.inode > 0) \
             SELECT path, inode, version, writer, mtime, type, data FROM named JOIN tree USING (inode)",
        )?;
        let mut rows = query.query([])?;
        let mut nodes = BTreeMap::new();
        while let Some(row) = rows.next()? {
            let number = |column| row.get(column).map(i64::cast_unsigned);
            let data: Option<Vec<u8>> = row.get(6)?;
            let data = (row.get::<_, u8>(5)? == FILE).then(|| data.unwrap_or_default());
            let node = Node { version: number(2)?, writer: row.get(3)?, mtime: number(4)?, data };
            self.rows.insert(row.get(0)?, (row.get(1)?, last_write(&node)));
            nodes.insert(row.get(0)?, node);
        }
        Ok(nodes.remove("").map(|root| Tree::restored(&root, nodes)))
    }

    /// Writes the rows that differ, in one transaction.
    fn save(&mut self, tree: &Tree) -> rusqlite::Result<()> {
        let transaction = self.connection.transaction()?;
        let mut newest = self.rows.values().map(|(inode, _)| *inode).max().unwrap_or(0);
        let gone = self.rows.extract_if(.., |path, _| tree.get(path).is_none());
        for (_, (inode, _)) in gone {
            transaction.prepare_cached("DELETE FROM tree WHERE inode = ?")?.execute([inode])?;
        }
        let write = |inode: i64,
                     parent: i64,
                     stamp: [u64; 3],
                     kind: u8,
                     name: &str,
                     data: Option<&Vec<u8>>| {
            let [version, writer, mtime] = stamp.map(u64::cast_signed);
            let row = params![inode, parent, version, writer, mtime, kind, name, data];
            transaction.prepare_cached(REPLACE)?.execute(row)
        };
        for (path, node) in tree.iter().filter(|(path, _)| !path.is_empty()) {
            let inode = match self.rows.get(path) {
                Some((_, stored)) if *stored == last_write(node) => continue,
                Some((inode, _)) => *inode,
                None => newest + 1,
            };
            let directory = self.rows.get(parent(path)).map_or(0, |(inode, _)| *inode);
            let name = path.rsplit('/').next().unwrap_or(path);
            let kind = if node.data.is_some() { FILE } else { DIRECTORY };
            write(inode, directory, last_write(node), kind, name, node.data.as_ref())?;
            self.rows.insert(path.to_owned(), (inode, last_write(node)));
            newest = newest.max(inode);
        }
        write(0, 0, [tree.version, tree.writer.into(), tree.mtime], FILE, ROOT, None)?;
        transaction.commit()
    }
}

impl Store {
    /// Locks the directory of `file`. Waits up to ten seconds for another process to exit.
    /// With `flushes`, a power cut loses no write.
    pub fn lock(file: &Path, flushes: bool) -> Result<Self> {
        let dir = file.parent().context("the database needs a directory")?;
        fs::create_dir_all(dir)?;
        let path = dir.join(".pmxcfs.lockfile");
        let mut lock = OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(false)
            .mode(0o600)
            .open(&path)
            .with_context(|| format!("opening {}", path.display()))?;
        for _ in 0..LOCK_TRIES {
            match Flock::lock(lock, FlockArg::LockExclusiveNonblock) {
                Ok(locked) => {
                    return Ok(Self {
                        file: file.to_owned(),
                        flushes,
                        open: Mutex::default(),
                        _lock: locked,
                    });
                }
                Err((free, _)) => lock = free,
            }
            tracing::warn!("[main] notice: unable to acquire pmxcfs lock - trying again");
            sleep(Duration::from_secs(1));
        }
        bail!("unable to acquire the lock {}", path.display());
    }

    fn with_database<T>(&self, act: impl FnOnce(&mut Database) -> Result<T>) -> Result<T> {
        match &mut *self.open.lock() {
            Some(database) => act(database),
            closed @ None => act(closed.insert(Database::open(&self.file, self.flushes)?)),
        }
    }

    /// The stored tree; `None` when there is no database yet.
    pub fn load(&self) -> Result<Option<Tree>> {
        let loaded = self.with_database(Database::load);
        loaded.with_context(|| format!("unable to open database {}", self.file.display()))
    }

    /// Replaces the stored tree, so that it survives a restart of this process.
    pub fn save(&self, tree: &Tree) -> Result<()> {
        self.with_database(|database| Ok(database.save(tree)?))
    }

    /// Flushes the latest writes to disk. `save` need not, because pmxcfs does not flush every
    /// change either.
    pub fn sync(&self) -> io::Result<()> {
        match File::open(format!("{}-wal", self.file.display())) {
            // pmxcfs does not notice that another program has deleted the log.
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            log => log?.sync_all(),
        }
    }

    /// Moves the latest writes into the file and removes the write-ahead log, as pmxcfs does when
    /// it exits. Later writes block until the process has ended.
    pub fn close(&self) {
        let mut open = self.open.lock();
        *open = None;
        std::mem::forget(open);
    }
}

/// The tree of a fresh database, with this host's corosync.conf when it has one.
///
/// Its version is always 1 and its time 0, so that a joining host's fresh database never replaces
/// the cluster's.
pub fn fresh(corosync_conf: Option<Vec<u8>>) -> Tree {
    let mut tree = Tree::default();
    if let Some(data) = corosync_conf.filter(|text| !text.is_empty()) {
        let path = String::from("corosync.conf");
        let origin = Origin { node: 0, time: 0 };
        let imported = tree
            .apply(&Op::Create { path: path.clone() }, origin)
            .and_then(|()| tree.apply(&Op::Write { path, offset: 0, data }, origin));
        if let Err(error) = imported {
            tracing::error!("[main] crit: corosync.conf was not imported: {error}");
        }
    }
    (tree.version, tree.mtime) = (1, 0);
    tree
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loads_a_saved_tree_and_locks_out_a_second_process() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("config.db");
        let store = Store::lock(&file, false).unwrap();
        assert_eq!(store.load().unwrap(), None);
        let mut tree = fresh(Some(b"config_version: 1".to_vec()));
        store.save(&tree).unwrap();
        assert_eq!(store.load().unwrap().as_ref(), Some(&tree));
        let origin = Origin { node: 2, time: 7 };
        tree.apply(&Op::Mkdir { path: "priv".into() }, origin).unwrap();
        tree.apply(&Op::Rename { from: "corosync.conf".into(), to: "priv/old".into() }, origin)
            .unwrap();
        store.save(&tree).unwrap();
        assert_eq!(store.load().unwrap(), Some(tree));
        let second = File::open(dir.path().join(".pmxcfs.lockfile")).unwrap();
        assert!(Flock::lock(second, FlockArg::LockExclusiveNonblock).is_err());
    }

    #[test]
    fn a_fresh_tree_has_the_lowest_version_and_time() {
        let tree = fresh(Some(b"config_version: 9".to_vec()));
        assert_eq!((tree.version, tree.mtime), (1, 0));
        assert_eq!(tree.file("corosync.conf"), Some(&b"config_version: 9"[..]));
        assert!(fresh(None).file("corosync.conf").is_none());
    }
}
