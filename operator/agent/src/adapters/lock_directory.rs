//! Proxmox VE's cluster-wide locks, which are directories in /etc/pve.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use std::{fs, io};

use nix::sys::stat::{UtimensatFlags, utimensat};
use nix::sys::time::TimeSpec;

use crate::ports::ConfLock;

/// Returns `priv/lock`, and creates it if necessary.
///
/// A new database is empty until `pvecm updatecerts` runs, so `priv` may be missing too. It is
/// created only if pmxcfs is mounted, because pmxcfs cannot start on a mount point that is not
/// empty.
pub(super) fn lock_directory(root: &Path) -> io::Result<PathBuf> {
    // pmxcfs generates this file, even for an empty database.
    if root.join(".version").exists() {
        create_if_missing(&root.join("priv"))?;
    }
    let directory = root.join("priv/lock");
    create_if_missing(&directory).map(|()| directory)
}

pub(super) fn create_if_missing(directory: &Path) -> io::Result<()> {
    match fs::create_dir(directory) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => {
            Err(with_path(directory, &error))
        }
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Adds the path to an error's message and keeps its kind.
pub(super) fn with_path(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

/// Takes the lock with this name. If the agent is killed, pmxcfs releases it after two minutes.
pub(super) fn take(root: &Path, name: &str, timeout_ms: u64) -> io::Result<Box<dyn ConfLock>> {
    let end = Instant::now() + Duration::from_millis(timeout_ms);
    let path = lock_directory(root)?.join(name);
    let mut next_request = Instant::now();
    loop {
        match fs::create_dir(&path) {
            Ok(()) => return Ok(Box::new(DirectoryLock(path))),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            Err(error) => return Err(with_path(&path, &error)),
        }
        // Unlike the attempt above, this request is a message to every node.
        if Instant::now() >= next_request {
            ask_for(&path);
            next_request = Instant::now() + Duration::from_secs(1);
        }
        if Instant::now() >= end {
            let held = format!("another program holds Proxmox VE's lock {}", path.display());
            return Err(io::Error::new(io::ErrorKind::TimedOut, held));
        }
        std::thread::sleep(Duration::from_millis(50));
    }
}

struct DirectoryLock(PathBuf);

impl ConfLock for DirectoryLock {
    fn is_own(&self) -> bool {
        unix_time().is_some_and(|now| keep(&self.0, now))
    }
}

impl Drop for DirectoryLock {
    fn drop(&mut self) {
        if self.is_own() {
            let _ = fs::remove_dir(&self.0);
        }
    }
}

const NO_FLAGS: UtimensatFlags = UtimensatFlags::FollowSymlink;

/// Asks pmxcfs to release the lock if it has expired, by `utime(0, 0)`. The call always returns an
/// error.
pub(super) fn ask_for(lock: &Path) {
    let zero = TimeSpec::new(0, 0);
    let _ = utimensat(nix::fcntl::AT_FDCWD, lock, &zero, &zero, NO_FLAGS);
}

/// Renews a lock by setting its mtime. pmxcfs refuses if the lock is gone or belongs to another
/// host.
pub(super) fn keep(lock: &Path, now: i64) -> bool {
    let time = TimeSpec::new(now, 0);
    utimensat(nix::fcntl::AT_FDCWD, lock, &time, &time, NO_FLAGS).is_ok()
}

/// Seconds since 1970.
pub(super) fn unix_time() -> Option<i64> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).ok()?;
    i64::try_from(now.as_secs()).ok()
}

#[cfg(test)]
mod tests {
    use super::super::pmxcfs::RealPmxcfs;
    use super::*;

    #[test]
    fn a_lock_is_taken_in_an_empty_database() {
        let root = tempfile::tempdir().unwrap();
        fs::write(root.path().join(".version"), "{}").unwrap();
        let lock = take(root.path(), "file-datacenter_cfg", 0).unwrap();
        assert!(lock.is_own());
    }

    #[test]
    fn without_pmxcfs_nothing_is_created_and_the_error_names_the_path() {
        let root = tempfile::tempdir().unwrap();
        let error = lock_directory(root.path()).unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::NotFound);
        assert!(error.to_string().contains("/priv/lock: No such file"), "{error}");
        assert_eq!(fs::read_dir(root.path()).unwrap().count(), 0);
    }

    #[test]
    fn a_lock_that_is_held_and_a_failed_write_are_named_by_their_paths() {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir_all(root.path().join("priv/lock/domain-ha")).unwrap();
        let held = take(root.path(), "domain-ha", 0).err().unwrap().to_string();
        assert!(held.contains("/priv/lock/domain-ha"), "{held}");
        let files = RealPmxcfs::new(root.path(), "n1".to_owned());
        let failed = files.put(&root.path().join("ha/rules.cfg"), b"").unwrap_err().to_string();
        assert!(failed.contains("/ha/rules.cfg: No such file"), "{failed}");
    }
}
