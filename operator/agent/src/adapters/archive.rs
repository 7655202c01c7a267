//! Adds to the archive in /etc/pve without overwriting anything.

use std::fs::{self, DirEntry, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// Appends to a file in the archive and syncs it.
pub(super) fn append(archive: &Path, name: &str, bytes: &[u8]) -> io::Result<()> {
    fs::create_dir_all(archive)?;
    let mut file = OpenOptions::new().create(true).append(true).open(archive.join(name))?;
    file.write_all(bytes)?;
    file.sync_all()
}

/// Returns the path, with a number appended if needed, so that no archived file is overwritten.
pub fn free_name(path: &Path) -> PathBuf {
    let numbered = |number: u32| path.with_added_extension(number.to_string());
    let names = std::iter::once(path.to_owned()).chain((1..).map(numbered));
    names.into_iter().find(|name| !name.exists()).unwrap_or_else(|| path.to_owned())
}

/// Lists a directory. A missing one counts as empty.
pub(super) fn entries(directory: &Path) -> io::Result<Vec<DirEntry>> {
    match fs::read_dir(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        entries => entries?.collect(),
    }
}
