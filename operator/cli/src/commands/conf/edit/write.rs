//! Atomic file replacement: after a crash, the file has either the old or the new content.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, chown};
use std::path::Path;

/// Replaces a file, keeping its owner and mode. Follows symbolic links.
pub(super) fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let path = fs::canonicalize(path)?;
    let directory = path.parent().unwrap_or(Path::new("/"));
    let old = fs::metadata(&path)?;
    let mut file = tempfile::Builder::new().prefix(".pvecm-").tempfile_in(directory)?;
    file.write_all(bytes)?;
    // pmxcfs assigns the owner and mode itself and rejects changes, so set them only if they
    // differ.
    let new = file.as_file().metadata()?;
    if (new.uid(), new.gid()) != (old.uid(), old.gid()) {
        chown(file.path(), Some(old.uid()), Some(old.gid()))?;
    }
    if new.mode() != old.mode() {
        file.as_file().set_permissions(old.permissions())?;
    }
    file.as_file().sync_all()?;
    file.persist(&path).map_err(|failed| failed.error)?;
    File::open(directory)?.sync_all()
}
