//! Packs and unpacks tar archives. No path of an archive reaches the file system unchecked.

use std::io::{Read, Write};

use anyhow::{Context as _, Result, bail, ensure};
use tar::{EntryType, Header};

use super::contents::Contents;
use super::files::Files;
use crate::ports::Content;

/// The limit of pmxcfs for one file.
const LARGEST_FILE: u64 = 1 << 20;
/// pmxcfs stores 128 MiB in all. The rest is for tar's headers.
pub const LARGEST_ARCHIVE: u64 = 256 << 20;

/// The header of a file with this length, or of a directory.
pub fn header(length: Option<usize>, mtime: i64) -> Header {
    let mut header = Header::new_gnu();
    header.set_entry_type(if length.is_some() { EntryType::Regular } else { EntryType::Directory });
    header.set_mode(if length.is_some() { 0o600 } else { 0o700 });
    header.set_mtime(mtime.unsigned_abs());
    header.set_size(length.unwrap_or(0) as u64);
    header
}

pub fn pack(files: &dyn Files, mtime: i64, output: impl Write) -> Result<()> {
    let mut archive = tar::Builder::new(output);
    files.visit(&mut |path, bytes| {
        let data = bytes.unwrap_or_default();
        check_entry(path, data.len() as u64).context("a restore would refuse this copy")?;
        Ok(archive.append_data(&mut header(bytes.map(<[u8]>::len), mtime), path, data)?)
    })?;
    Ok(archive.into_inner()?.flush()?)
}

pub fn unpack(reader: impl Read) -> Result<Contents> {
    let mut archive = tar::Archive::new(reader.take(LARGEST_ARCHIVE));
    let contents = read_entries(&mut archive);
    let has_room = archive.into_inner().limit() > 0;
    ensure!(has_room, "its files exceed the limit of {} MiB", LARGEST_ARCHIVE >> 20);
    contents
}

fn read_entries(archive: &mut tar::Archive<impl Read>) -> Result<Contents> {
    let mut contents = Contents::default();
    for entry in archive.entries()? {
        let mut entry = entry?;
        let path =
            String::from_utf8(entry.path_bytes().into_owned()).context("a path is not UTF-8")?;
        let size = entry.size();
        check_entry(&path, size)?;
        let mut bytes = Vec::with_capacity(size.try_into()?);
        ensure!(entry.read_to_end(&mut bytes)? as u64 == size, "it ends inside {path:?}");
        let content = match entry.header().entry_type() {
            EntryType::Regular => Content::File(bytes),
            EntryType::Directory => Content::Directory,
            _ => bail!("its entry {path:?} is neither a file nor a directory"),
        };
        ensure!(contents.0.insert(path.clone(), content).is_none(), "it has {path:?} twice");
    }
    Ok(contents)
}

fn check_entry(path: &str, size: u64) -> Result<()> {
    let stays_inside = path.split('/').all(|name| !["", ".", ".."].contains(&name));
    ensure!(stays_inside, "its path {path:?} leaves its directory");
    ensure!(
        size <= LARGEST_FILE,
        "its entry {path:?} has {size} bytes, and the limit is {LARGEST_FILE}"
    );
    Ok(())
}
