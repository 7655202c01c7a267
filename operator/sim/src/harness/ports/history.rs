//! The database of pmxcfs as the history reads it, and the history's store. Only runs with the
//! feature `divergence` have them, because the real `SQLite` is slow.

use std::io;
use std::sync::atomic::{AtomicU64, Ordering};

use pvecm_agent::ports::{ConfLock, Content, FileHistory, Snapshot};
use pvecm_core::health::host::DiskSpace;
use pvecm_core::pve::history::lineage::{Listing, Stamp};
use pvecm_core::pve::history::paths::configured_guest;
use rusqlite::Connection;

use super::Port;
use crate::model::{Db, Mode, denied};
use crate::workload::features::Feature;

/// The guests' files. The model has no write numbers for other files.
struct Files(Listing);

fn path(id: u32, directory: usize) -> String {
    format!("nodes/n{}/qemu-server/{id}.conf", directory + 1)
}

fn content(path: &str) -> Content {
    Content::File(format!("name: guest-{:?}\n", configured_guest(path)).into_bytes())
}

impl Files {
    fn of(db: &Db) -> Self {
        let mut listing = Listing {
            tip: Stamp { version: db.version, writer: db.writer, mtime: 0 },
            ..Listing::default()
        };
        for (id, directory) in &db.guests {
            listing.rows.insert(
                path(*id, *directory),
                db.guests_written.get(id).copied().unwrap_or_default(),
            );
        }
        let others = [("corosync.conf", db.conf.is_some()), ("datacenter.cfg", db.version > 0)];
        let others = others.into_iter().filter(|(_, exists)| *exists);
        listing.rows.extend(others.map(|(name, _)| (name.to_owned(), Stamp::default())));
        Self(listing)
    }
}

impl Snapshot for Files {
    fn listing(&self) -> &Listing {
        &self.0
    }
    fn content(&self, path: &str) -> io::Result<Content> {
        Ok(content(path))
    }
    fn is_intact(&self) -> bool {
        true
    }
}

impl FileHistory for Port {
    fn has_database(&self) -> bool {
        self.inspect(|world| {
            world.features.has(Feature::Divergence) && world.hosts[self.at].qnetd.is_none()
        })
    }
    fn database_activity(&self) -> Option<String> {
        self.inspect(|world| {
            let host = &world.hosts[self.at];
            (host.mode != Mode::Down).then(|| format!("{} {}", host.db.version, host.db.writer))
        })
    }
    fn snapshot(&self) -> io::Result<Option<Box<dyn Snapshot + '_>>> {
        Ok(Some(Box::new(self.inspect(|world| Files::of(&world.hosts[self.at].db)))))
    }
    /// No simulated program deletes the log.
    fn activity_without_log(&self) -> Option<String> {
        None
    }
    fn snapshot_without_log(&self) -> io::Result<Option<Box<dyn Snapshot + '_>>> {
        Ok(None)
    }
    fn has_history(&self) -> bool {
        self.inspect(|world| world.hosts[self.at].history.is_some())
    }
    /// A database in memory lasts while one connection to it is open, and the host keeps that one.
    fn open_history(&self) -> rusqlite::Result<Connection> {
        static STORES: AtomicU64 = AtomicU64::new(0);
        self.effect(|world| {
            let history = &mut world.hosts[self.at].history;
            if let Some((name, _)) = history {
                return Connection::open(name);
            }
            let name =
                format!("file:/history-{}?vfs=memdb", STORES.fetch_add(1, Ordering::Relaxed));
            *history = Some((name.clone(), Connection::open(&name)?));
            Connection::open(name)
        })
    }
    fn history_disk(&self) -> Option<DiskSpace> {
        None
    }
    /// Only the guests' configurations are restored here, and they have no such lock.
    fn lock_cluster(&self, _: &str, _: u64) -> io::Result<Box<dyn ConfLock>> {
        Err(denied())
    }
    fn write_path(&self, written: &str, wanted: &Content) -> io::Result<()> {
        let id = configured_guest(written).ok_or_else(denied)?;
        self.effect(|world| {
            let directory = (0..world.hosts.len()).find(|at| path(id, *at) == written);
            if *wanted != content(written) || world.hosts[self.at].db.guests.contains_key(&id) {
                world.broken(format!("a restore deletes, changes or overwrites guest {id}"));
            }
            let directory = directory.filter(|_| world.can_commit(self.at)).ok_or_else(denied)?;
            world.edit_db(self.at, |db| _ = db.guests.insert(id, directory))
        })
    }
}
