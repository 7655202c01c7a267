//! Replaces files atomically. All but the metrics are synced.

use std::fs::{self, File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

use super::archive::entries;
use crate::host::small_file::Stored;
use crate::ports::{LedgerStore, MetricsSink};

/// The name prefix of a file or directory that is still being written.
pub(crate) const UNFINISHED: &str = ".pvecm-";

fn directory_of(path: &Path) -> &Path {
    path.parent().unwrap_or(Path::new("/"))
}

/// Writes a temporary file in the same directory as `path`.
fn write_temporary(path: &Path, bytes: &[u8], mode: u32) -> io::Result<NamedTempFile> {
    let mut file = tempfile::Builder::new().prefix(UNFINISHED).tempfile_in(directory_of(path))?;
    file.write_all(bytes)?;
    file.as_file().set_permissions(Permissions::from_mode(mode))?;
    Ok(file)
}

/// Replaces a file atomically. After a crash it has either the old or the new contents.
pub fn replace_file(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    let directory = directory_of(path);
    let file = write_temporary(path, bytes, mode)?;
    file.as_file().sync_all()?;
    file.persist(path).map_err(|failed| failed.error)?;
    File::open(directory)?.sync_all()
}

/// Removes the temporary files that a killed agent left behind. They may contain secrets.
pub fn remove_unfinished(directory: &Path) -> io::Result<()> {
    for entry in entries(directory)? {
        if entry.file_name().as_encoded_bytes().starts_with(UNFINISHED.as_bytes()) {
            let path = entry.path();
            if entry.file_type()?.is_dir() {
                fs::remove_dir_all(path)
            } else {
                fs::remove_file(path)
            }?;
        }
    }
    Ok(())
}

/// Reads a file. Returns `None` if it does not exist.
pub(crate) fn read_optional(path: &Path) -> io::Result<Option<Vec<u8>>> {
    match fs::read(path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// Reads a JSON file that belongs to an adapter.
pub(crate) fn read_json<T: serde::de::DeserializeOwned>(path: &Path) -> Stored<T> {
    Stored::parse(path.display(), read_optional(path), |bytes| serde_json::from_slice(&bytes))
}

/// A world-readable file that is replaced atomically but not synced.
#[derive(Debug, Clone)]
pub struct PublicFile(pub PathBuf);

impl MetricsSink for PublicFile {
    fn show(&self, text: &str) -> io::Result<()> {
        let file = write_temporary(&self.0, text.as_bytes(), 0o644)?;
        file.persist(&self.0).map(drop).map_err(|failed| failed.error)
    }
}

/// A file that only root can read and that is replaced atomically.
#[derive(Debug, Clone)]
pub struct FileStore(pub PathBuf);

impl LedgerStore for FileStore {
    fn load(&self) -> io::Result<Option<Vec<u8>>> {
        read_optional(&self.0)
    }

    fn save(&self, bytes: &[u8]) -> io::Result<()> {
        replace_file(&self.0, bytes, 0o600)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_file_is_replaced_and_world_readable() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("agent.prom");
        let file = PublicFile(path.clone());
        for text in ["first", "second"] {
            file.show(text).unwrap();
            assert_eq!(fs::read_to_string(&path).unwrap(), text);
        }
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o644);
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    }

    #[test]
    fn removes_only_unfinished_files() {
        let directory = tempfile::tempdir().unwrap();
        let names = || {
            let entries = fs::read_dir(directory.path()).unwrap();
            let mut names: Vec<_> = entries.map(|entry| entry.unwrap().file_name()).collect();
            names.sort();
            names
        };
        replace_file(&directory.path().join("authkey"), b"key", 0o400).unwrap();
        let killed = tempfile::Builder::new().prefix(UNFINISHED).tempfile_in(directory.path());
        killed.unwrap().keep().unwrap();
        let killed = tempfile::Builder::new().prefix(UNFINISHED).tempdir_in(directory.path());
        fs::write(killed.unwrap().keep().join("key4.db"), "key").unwrap();
        assert_eq!(names().len(), 3);
        remove_unfinished(directory.path()).unwrap();
        assert_eq!(names(), ["authkey"]);
        remove_unfinished(&directory.path().join("not there")).unwrap();
    }
}
