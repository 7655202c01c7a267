//! The directory in /etc/pve that holds Proxmox VE's cluster-wide locks.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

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

fn create_if_missing(directory: &Path) -> io::Result<()> {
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

#[cfg(test)]
mod tests {
    use super::super::node_references::take;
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
