//! Erases a cluster's secrets from the backups and the state directory of a host that has left it.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use pvecm_core::ids::Digest;
use pvecm_core::pve::history::paths::{Item, configured_guest, node_of};
use pvecm_core::situation::catalog::is_storage_key;

use super::archive::entries;
use super::atomic_file::{remove_unfinished, replace_file};
use super::database::open_backup;
use super::lock_directory::with_path;
use crate::ports::{Content, Snapshot};

const AUTHORITY_KEY: &str = "priv/pve-root-ca.key";

fn files(directory: &Path, has_name: impl Fn(&str) -> bool) -> io::Result<Vec<PathBuf>> {
    let all = entries(directory)?.into_iter();
    let named = all.filter(|entry| has_name(&entry.file_name().to_string_lossy()));
    Ok(named.map(|entry| entry.path()).filter(|path| path.is_file()).collect())
}

fn remove(path: &Path) -> io::Result<()> {
    fs::remove_file(path).map_err(|error| with_path(path, &error))
}

/// Erases the copies of corosync's authkey and of the QDevice's keys.
pub(super) fn erase_corosync_keys(backups: &Path) -> io::Result<()> {
    let endings = [".authkey", ".authkey.new", ".authkey.old", ".rejected-authkey"];
    let is_key = |name: &str| {
        endings.iter().any(|ending| name.ends_with(ending))
            || name.contains(".nssdb.") && !is_storage_key(name)
    };
    remove_unfinished(backups)?;
    files(backups, is_key)?.iter().try_for_each(|path| remove(path))
}

/// Erases the saved files of the other nodes, whose settings may have passwords.
pub(super) fn erase_saved_files(directory: &Path, node: &str) -> io::Result<()> {
    let own = format!("{node}.json");
    files(directory, |name| name != own)?.iter().try_for_each(|path| remove(path))
}

/// Erases each database that is a cluster's or has one of its keys, and the copies of those keys. The
/// node's guests in such a database stay as plain files. A file that cannot be read holds up no other.
pub(super) fn erase_databases(backups: &Path, node: &str) -> io::Result<()> {
    let mut result = Ok(());
    let mut readable = Vec::new();
    for path in files(backups, |name| Path::new(name).extension().is_some_and(|it| it == "db"))? {
        match Backup::read(&path, node) {
            Ok(Some(backup)) => readable.push(backup),
            // A repair has replaced it with the other members' copy.
            Ok(None) => remove(&path)?,
            Err(error) => result = Err(with_path(&path, &error)),
        }
    }
    let (clustered, standalone): (Vec<_>, Vec<_>) =
        readable.into_iter().partition(|backup| backup.is_clustered);
    let keys: BTreeSet<Digest> = clustered.iter().flat_map(|it| &it.keys).copied().collect();
    for path in files(backups, is_storage_key)? {
        if keys.contains(&Digest::of(&fs::read(&path)?)) {
            remove(&path)?;
        }
    }
    // The cluster's databases go last, because a second attempt needs their keys.
    let related = standalone.iter().filter(|backup| !backup.keys.is_disjoint(&keys));
    related.chain(&clustered).try_for_each(Backup::erase)?;
    erase_parts(backups)?;
    result
}

/// Erases the write-ahead logs whose databases are gone, and unfinished copies.
fn erase_parts(backups: &Path) -> io::Result<()> {
    let is_left = |name: &str| match name.rsplit_once(".db") {
        Some((stem, "-wal" | "-shm")) => !backups.join(format!("{stem}.db")).exists(),
        Some((_, ".part" | "-wal.part" | "-shm.part")) => true,
        Some(_) | None => false,
    };
    files(backups, is_left)?.iter().try_for_each(|path| remove(path))
}

/// A backup of the database of pmxcfs.
struct Backup {
    path: PathBuf,
    is_clustered: bool,
    /// The digests of the authority's key and of the keys of encrypted backups.
    keys: BTreeSet<Digest>,
    /// The files of the node's guests, each with a name such as `lxc.101.conf`.
    guest_files: Vec<(String, Vec<u8>)>,
}

impl Backup {
    /// `None` if it is damaged.
    fn read(path: &Path, node: &str) -> io::Result<Option<Self>> {
        let Some(snapshot) = open_backup(path)? else { return Ok(None) };
        let rows = &snapshot.listing().rows;
        let is_clustered = rows.contains_key("corosync.conf");
        let own = rows.keys().filter(|file| !is_clustered || node_of(file) == Some(node));
        let guests: BTreeSet<u32> = own.filter_map(|file| configured_guest(file)).collect();
        let mut keys = BTreeSet::new();
        let mut guest_files = Vec::new();
        for file in rows.keys() {
            if file == AUTHORITY_KEY || file.starts_with("priv/") && is_storage_key(file) {
                keys.insert(Digest::of(&bytes(&*snapshot, file)?));
            } else if Item::of(file).guest().is_some_and(|id| guests.contains(&id)) {
                let names: Vec<&str> = file.split('/').collect();
                guest_files.push((names[names.len() - 2..].join("."), bytes(&*snapshot, file)?));
            }
        }
        Ok(Some(Self { path: path.to_owned(), is_clustered, keys, guest_files }))
    }

    fn erase(&self) -> io::Result<()> {
        for (name, bytes) in &self.guest_files {
            replace_file(&self.path.with_extension(name), bytes, 0o400)?;
        }
        remove(&self.path)
    }
}

fn bytes(snapshot: &dyn Snapshot, path: &str) -> io::Result<Vec<u8>> {
    Ok(match snapshot.content(path)? {
        Content::File(bytes) => bytes,
        Content::Absent | Content::Directory => Vec::new(),
    })
}

#[cfg(test)]
mod tests {
    use rusqlite::config::DbConfig;
    use rusqlite::{Connection, params};

    use super::*;

    /// A database whose rows are still in its write-ahead log, as after a crash of pmxcfs.
    fn database(path: &Path, files: &[(&str, &str)]) {
        let writer = Connection::open(path).unwrap();
        writer.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true).unwrap();
        let empty = "PRAGMA journal_mode = WAL;
            CREATE TABLE tree (inode INTEGER PRIMARY KEY, parent, version, writer, mtime, type, name, data);
            INSERT INTO tree VALUES (0, 0, 9, 1, 1, 8, '__version__', NULL)";
        writer.execute_batch(empty).unwrap();
        let insert = "INSERT INTO tree VALUES (NULL, ?, 1, 1, 1, ?, ?, ?)";
        for (file, text) in files {
            let mut parent = 0;
            let mut names = file.split('/').peekable();
            while let Some(name) = names.next() {
                let (kind, data) = if names.peek().is_some() { (4, "") } else { (8, *text) };
                writer.execute(insert, params![parent, kind, name, data]).unwrap();
                parent = writer.last_insert_rowid();
            }
        }
    }

    fn names(directory: &Path) -> Vec<String> {
        let mut paths = files(directory, |name| !name.ends_with("-shm")).unwrap();
        paths.sort();
        paths.iter().map(|path| path.file_name().unwrap().display().to_string()).collect()
    }

    #[test]
    fn only_the_guests_and_the_hosts_own_secrets_stay_in_the_backups() {
        let directory = tempfile::tempdir().unwrap();
        let backups = directory.path();
        let authority = (AUTHORITY_KEY, "hunter2");
        database(&backups.join("joined.db"), &[(AUTHORITY_KEY, "own")]);
        database(&backups.join("rejoined.db"), &[authority, ("nodes/old/lxc/101.conf", "ct")]);
        let cluster = [
            authority,
            ("corosync.conf", ""),
            ("priv/storage/pbs.enc", "hunter2 of pbs"),
            ("nodes/n1/qemu-server/100.conf", "vm"),
            ("firewall/100.fw", "rules"),
            ("nodes/n2/qemu-server/200.conf", "cipassword: hunter2"),
        ];
        database(&backups.join("left.db"), &cluster);
        let keys =
            "a.authkey a.authkey.old a.rejected-authkey a.7.nssdb.key4.db a.db.part damaged.db";
        for name in keys.split(' ') {
            fs::write(backups.join(name), "hunter2".repeat(100)).unwrap();
        }
        fs::write(backups.join("a.pbs.enc"), "hunter2 of pbs").unwrap();
        fs::write(backups.join("a.authkey.enc"), "own").unwrap();
        for _attempt in 0..2 {
            erase_corosync_keys(backups).unwrap();
            erase_databases(backups, "n1").unwrap();
            let kept = "a.authkey.enc joined.db joined.db-wal left.firewall.100.fw \
                left.qemu-server.100.conf rejoined.lxc.101.conf";
            assert_eq!(names(backups).join(" "), kept);
        }
        assert_eq!(fs::read(backups.join("left.qemu-server.100.conf")).unwrap(), b"vm");
    }

    #[test]
    fn a_database_with_an_unknown_layout_stays_and_is_named() {
        let directory = tempfile::tempdir().unwrap();
        let later = directory.path().join("later.db");
        Connection::open(&later).unwrap().execute_batch("CREATE TABLE chunks (data)").unwrap();
        database(&directory.path().join("left.db"), &[("corosync.conf", "")]);
        let error = erase_databases(directory.path(), "n1").unwrap_err().to_string();
        assert!(error.contains("later.db"), "{error}");
        assert_eq!(names(directory.path()), ["later.db"]);
    }
}
