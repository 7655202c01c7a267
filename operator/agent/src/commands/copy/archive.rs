//! Packs and unpacks tar archives in memory. No path of an archive reaches the file system unchecked.

use std::io::Read;

use anyhow::{Context as _, Result, bail, ensure};
use tar::{EntryType, Header};

use super::contents::Contents;
use crate::ports::Content;

/// The limit of pmxcfs for one file.
pub const LARGEST_FILE: u64 = 1 << 20;
/// pmxcfs stores 128 MiB in all. The rest is for tar's headers.
pub const LARGEST_ARCHIVE: u64 = 256 << 20;

pub fn pack(contents: &Contents, mtime: i64) -> Result<Vec<u8>> {
    let mut archive = tar::Builder::new(Vec::new());
    for path in contents.0.keys() {
        let (kind, mode, bytes) = match contents.file(path) {
            Some(bytes) => (EntryType::Regular, 0o600, bytes),
            None => (EntryType::Directory, 0o700, &[][..]),
        };
        let mut header = Header::new_gnu();
        header.set_entry_type(kind);
        header.set_mode(mode);
        header.set_mtime(mtime.unsigned_abs());
        header.set_size(bytes.len() as u64);
        archive.append_data(&mut header, path, bytes)?;
    }
    Ok(archive.into_inner()?)
}

/// `largest` is the limit for one entry.
pub fn unpack(reader: impl Read, largest: u64) -> Result<Contents> {
    let mut archive = tar::Archive::new(reader.take(LARGEST_ARCHIVE));
    let mut contents = Contents::default();
    for entry in archive.entries()? {
        let mut entry = entry?;
        let path =
            String::from_utf8(entry.path_bytes().into_owned()).context("a path is not UTF-8")?;
        let size = entry.size();
        let mut bytes = Vec::new();
        check_entry(&path, size, largest)?;
        ensure!(entry.read_to_end(&mut bytes)? as u64 == size, "it ends inside {path:?}");
        let content = match entry.header().entry_type() {
            EntryType::Regular => Content::File(bytes),
            EntryType::Directory => Content::Directory,
            _ => bail!("its entry {path:?} is neither a file nor a directory"),
        };
        ensure!(contents.0.insert(path.clone(), content).is_none(), "it has {path:?} twice");
    }
    ensure!(archive.into_inner().limit() > 0, "it has more than {LARGEST_ARCHIVE} bytes");
    Ok(contents)
}

pub fn check_entry(path: &str, size: u64, largest: u64) -> Result<()> {
    let stays_inside = path.split('/').all(|name| !["", ".", ".."].contains(&name));
    ensure!(stays_inside, "its path {path:?} leaves its directory");
    ensure!(size <= largest, "its entry {path:?} has {size} bytes, and the limit is {largest}");
    Ok(())
}
