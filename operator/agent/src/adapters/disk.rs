//! The files of corosync and pmxcfs on the host's local disk, and their backups.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;

use pvecm_core::protocol::Attempt;

use super::archive::entries;
use super::atomic_file::{read_optional, replace_file};
use super::database::DATABASE;
use super::erasure;
use crate::host::outside_copy::RESTORED;
use crate::host::saved_files::store::DIRECTORY as SAVED_FILES;
use crate::ports::{Disk, DiskFile, Rejected};

const BACKUPS: &str = "/var/lib/pve-cluster/backup";
/// corosync's state directory, which contains the ID of its last ring.
const RINGS: &str = "/var/lib/corosync";

/// The path of the database backup for one attempt at a stage. It is unique, so that a rollback
/// never restores another attempt's backup.
fn backup_path(attempt: Attempt) -> String {
    format!("{}.db", prefix(attempt))
}

/// The path prefix of all backups of this attempt.
pub(super) fn prefix(attempt: Attempt) -> String {
    format!("{BACKUPS}/{}", name(attempt))
}

fn name(attempt: Attempt) -> String {
    let Attempt { change, stage, attempt } = attempt;
    format!("before-change-{change}-{stage}-{attempt}")
}

/// Renames all files called `name.*`, so that they are not mistaken for this attempt's backups.
fn rename_older(directory: &Path, name: &str, now: i64) -> io::Result<()> {
    for entry in entries(directory)? {
        let file = entry.file_name();
        let file = file.to_string_lossy();
        if file.strip_prefix(name).is_some_and(|rest| rest.starts_with('.')) {
            fs::rename(entry.path(), directory.join(format!("earlier-{now}-{file}")))?;
        }
    }
    Ok(())
}

/// Creates the backup directory. Only root may read it, because it contains keys.
pub(super) fn make_backups() -> io::Result<()> {
    fs::create_dir_all(BACKUPS)?;
    fs::set_permissions(BACKUPS, Permissions::from_mode(0o700))
}

fn sync_backups() -> io::Result<()> {
    make_backups()?;
    File::open(BACKUPS)?.sync_all()
}

/// Syncs the database of the running pmxcfs, which leaves its latest writes in the page cache
/// (facts/pve.md 3.4).
pub(super) fn sync_database() -> io::Result<()> {
    for suffix in ["-wal", ""] {
        match File::open(format!("{DATABASE}{suffix}")) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            file => file?.sync_all()?,
        }
    }
    Ok(())
}

/// Identifies the state of a database and of its write-ahead log, which has the latest writes after a crash.
fn stamp(database: &str) -> io::Result<String> {
    let of = |it: fs::Metadata| (it.ino(), it.len(), it.ctime(), it.ctime_nsec());
    let log = fs::metadata(format!("{database}-wal")).ok().map(of);
    Ok(format!("{:?} {log:?}", of(fs::metadata(database)?)))
}

/// The files of corosync and pmxcfs.
#[derive(Debug, Clone, Copy, Default)]
pub struct RealDisk;

impl RealDisk {
    fn path(file: DiskFile) -> (&'static Path, u32) {
        let mode = match file {
            DiskFile::Conf | DiskFile::TrialConf | DiskFile::Hosts => 0o644,
            DiskFile::Authkey | DiskFile::NewAuthkey | DiskFile::OldAuthkey => 0o400,
            DiskFile::CheckedDatabase
            | DiskFile::CopySettings
            | DiskFile::HistorySettings
            | DiskFile::ClusterMemory
            | DiskFile::HaRules
            | DiskFile::Noout
            | DiskFile::KeptOff
            | DiskFile::Protections => 0o600,
        };
        (Path::new(file.path()), mode)
    }
}

impl Disk for RealDisk {
    fn keep_older_apart(&self, attempt: Attempt) -> io::Result<()> {
        let now = jiff::Timestamp::now().as_millisecond();
        rename_older(Path::new(BACKUPS), &name(attempt), now)
    }

    fn read(&self, file: DiskFile) -> io::Result<Option<Vec<u8>>> {
        read_optional(Self::path(file).0)
    }

    fn replace(&self, file: DiskFile, bytes: &[u8]) -> io::Result<()> {
        let (path, mode) = Self::path(file);
        replace_file(path, bytes, mode)
    }

    fn remove(&self, file: DiskFile) -> io::Result<()> {
        let (path, _) = Self::path(file);
        match fs::remove_file(path) {
            Ok(()) => path.parent().map_or(Ok(()), |directory| File::open(directory)?.sync_all()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(error),
        }
    }

    fn keep_rejected(&self, attempt: Attempt, file: Rejected, bytes: &[u8]) -> io::Result<()> {
        let name = match file {
            Rejected::ClusterConf => "rejected-pve-corosync.conf",
            Rejected::LocalConf => "rejected-local-corosync.conf",
            Rejected::Authkey => "rejected-authkey",
            Rejected::Hosts => "rejected-hosts",
            Rejected::Authority => "rejected-pve-root-ca.pem",
        };
        make_backups()?;
        replace_file(Path::new(&format!("{}.{name}", prefix(attempt))), bytes, 0o400)
    }

    fn set_database_aside(&self, attempt: Attempt) -> io::Result<()> {
        if !Path::new(DATABASE).exists() {
            return Ok(());
        }
        make_backups()?;
        let backup_path = backup_path(attempt);
        // After a crash the original database may already be backed up. Do not overwrite that
        // backup.
        let to = if Path::new(&backup_path).exists() {
            format!("{BACKUPS}/config-{}.db", jiff::Timestamp::now().as_millisecond())
        } else {
            backup_path
        };
        move_database(DATABASE, &to)?;
        File::open(BACKUPS)?.sync_all()
    }

    fn database_stamp(&self) -> io::Result<String> {
        stamp(DATABASE)
    }

    fn has_database_backup(&self, attempt: Attempt) -> io::Result<bool> {
        Path::new(&backup_path(attempt)).try_exists()
    }

    fn bring_database_back(&self, attempt: Attempt) -> io::Result<()> {
        let backup_path = backup_path(attempt);
        if !Path::new(&backup_path).exists() {
            return Ok(());
        }
        // Delete the current database, main file last. If that file is already gone, the
        // write-ahead log belongs to the backup and was restored by an earlier attempt.
        if Path::new(DATABASE).exists() {
            for suffix in ["-wal", "-shm", ""] {
                let left_over = format!("{DATABASE}{suffix}");
                if Path::new(&left_over).exists() {
                    fs::remove_file(left_over)?;
                }
            }
        }
        move_database(&backup_path, DATABASE)
    }

    fn copy_database_aside(&self, attempt: Attempt) -> io::Result<()> {
        if !Path::new(DATABASE).exists() {
            return Ok(());
        }
        make_backups()?;
        copy_database(DATABASE, &backup_path(attempt))?;
        File::open(BACKUPS)?.sync_all()
    }

    fn set_corosync_aside(&self, attempt: Attempt) -> io::Result<()> {
        make_backups()?;
        let files = [
            (DiskFile::Conf, "corosync.conf"),
            (DiskFile::Authkey, "authkey"),
            (DiskFile::NewAuthkey, "authkey.new"),
            (DiskFile::OldAuthkey, "authkey.old"),
        ];
        for (file, name) in files {
            let Some(bytes) = self.read(file)? else { continue };
            // Copy and delete, because /etc and /var may be different file systems.
            replace_file(Path::new(&format!("{}.{name}", prefix(attempt))), &bytes, 0o400)?;
            self.remove(file)?;
        }
        File::open("/etc/corosync")?.sync_all()?;
        // With its old ring IDs, a host that joins another cluster would claim to have seen newer
        // rings (duties.md G34).
        set_files_aside(Path::new(RINGS), &prefix(attempt))
    }

    fn erase_corosync_keys(&self) -> io::Result<()> {
        erasure::erase_corosync_keys(Path::new(BACKUPS))?;
        sync_backups()
    }

    fn erase_cluster_files(&self, node: &str) -> io::Result<()> {
        erasure::erase_saved_files(Path::new(SAVED_FILES), node)?;
        if Path::new(RESTORED).exists() {
            fs::remove_dir_all(RESTORED)?;
        }
        erasure::erase_databases(Path::new(BACKUPS), node)?;
        sync_backups()
    }
}

/// Moves each file of a directory to `{to}.{name}`. It copies and deletes, because /etc and /var
/// may be different file systems.
pub(super) fn set_files_aside(from: &Path, to: &str) -> io::Result<()> {
    let files = match fs::read_dir(from) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        files => files?,
    };
    for entry in files {
        let entry = entry?;
        if entry.file_type()?.is_file() {
            let name = entry.file_name();
            let kept = format!("{to}.{}", name.to_string_lossy());
            replace_file(Path::new(&kept), &fs::read(entry.path())?, 0o400)?;
            fs::remove_file(entry.path())?;
        }
    }
    File::open(from)?.sync_all()
}

/// Copies a database with its write-ahead log. The main file appears last and atomically, so its
/// presence means that the copy is complete.
fn copy_database(from: &str, to: &str) -> io::Result<()> {
    if Path::new(to).exists() {
        return Ok(());
    }
    for suffix in ["-wal", "-shm", ""] {
        let from = format!("{from}{suffix}");
        if Path::new(&from).exists() {
            let part = format!("{to}{suffix}.part");
            let copied = fs::copy(from, &part).and_then(|_| File::open(&part)?.sync_all());
            // A partial copy would use up the remaining space of a full disk.
            copied.inspect_err(|_| _ = fs::remove_file(&part))?;
            fs::rename(&part, format!("{to}{suffix}"))?;
        }
    }
    Ok(())
}

/// Moves a database with its write-ahead log, which contains the most recent writes.
fn move_database(from: &str, to: &str) -> io::Result<()> {
    for suffix in ["-wal", "-shm", ""] {
        let from = format!("{from}{suffix}");
        if Path::new(&from).exists() {
            fs::rename(from, format!("{to}{suffix}"))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use pvecm_core::ids::ChangeNumber;

    use super::*;

    #[test]
    fn a_database_is_copied_once_and_the_first_copy_stays() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| directory.path().join(name).display().to_string();
        for (suffix, text) in [("", "first"), ("-wal", "log")] {
            fs::write(path(&format!("config.db{suffix}")), text).unwrap();
        }
        let copy = || copy_database(&path("config.db"), &path("before.db")).unwrap();
        copy();
        fs::write(path("config.db"), "changed").unwrap();
        copy();
        let read = |name: &str| fs::read_to_string(path(name)).unwrap();
        assert_eq!((read("before.db"), read("before.db-wal")), ("first".into(), "log".into()));
        assert_eq!(read("config.db"), "changed");
    }

    #[test]
    fn a_write_to_the_database_or_its_log_changes_the_stamp() {
        let directory = tempfile::tempdir().unwrap();
        let database = directory.path().join("config.db").display().to_string();
        assert!(stamp(&database).is_err());
        let mut seen = std::collections::BTreeSet::new();
        for (suffix, text) in [("", "first"), ("", "second"), ("-wal", "log"), ("-wal", "longer")] {
            fs::write(format!("{database}{suffix}"), text).unwrap();
            assert!(seen.insert(stamp(&database).unwrap()));
            assert!(seen.contains(&stamp(&database).unwrap()));
        }
    }

    /// After the agent is purged and reinstalled, change numbers start from the beginning.
    #[test]
    fn backups_of_an_earlier_installation_are_renamed() {
        let directory = tempfile::tempdir().unwrap();
        let files =
            ["before-change-2-3-1.db", "before-change-2-3-1.authkey", "before-change-2-31-1.db"];
        for name in files {
            fs::write(directory.path().join(name), name).unwrap();
        }
        let attempt = Attempt { change: ChangeNumber(2), stage: 3, attempt: 1 };
        rename_older(directory.path(), &name(attempt), 7).unwrap();
        let exists = |name: &str| directory.path().join(name).exists();
        assert_eq!(files.map(exists), [false, false, true]);
        let kept = directory.path().join("earlier-7-before-change-2-3-1.db");
        assert_eq!(fs::read_to_string(kept).unwrap(), files[0]);
        rename_older(&directory.path().join("not there"), "before", 7).unwrap();
    }

    #[test]
    fn ring_ids_are_archived() {
        let directory = tempfile::tempdir().unwrap();
        let rings = directory.path().join("rings");
        let kept = directory.path().join("kept");
        fs::create_dir_all(rings.join("folder")).unwrap();
        fs::write(rings.join("ringid_3"), "8").unwrap();
        let to = kept.display().to_string();
        set_files_aside(&rings, &to).unwrap();
        assert_eq!(fs::read_to_string(format!("{to}.ringid_3")).unwrap(), "8");
        assert!(!rings.join("ringid_3").exists() && rings.join("folder").exists());
        set_files_aside(&directory.path().join("not there"), &to).unwrap();
    }
}
