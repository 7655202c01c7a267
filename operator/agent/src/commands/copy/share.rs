//! The directory of one cluster's copies on a storage.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use nix::fcntl::{PosixFadviseAdvice, posix_fadvise};
use pvecm_core::pve::outside_copy::storage::{Place, expired};
use pvecmctl::sheet_file::COPIES;

use super::format::{Manifest, SignedCopy};
use super::outside::SYSTEM;
use crate::adapters::{UNFINISHED, remove_unfinished};

/// SMB allows no colon in a name.
const NAME: &str = "%Y-%m-%d_%H-%M-%S_UTC.tar";

fn device(path: impl AsRef<Path>) -> Option<u64> {
    fs::metadata(path).ok().map(|file| file.dev())
}

/// Fails unless a storage is mounted. It cannot be unmounted while the returned directory is open.
pub fn open_mounted(place: &Place) -> Result<File> {
    let path = &place.path;
    let directory =
        File::open(path).with_context(|| format!("{path} is not mounted or not readable"))?;
    if let Some(point) = &place.mount_point {
        ensure!(device(point) != device(Path::new(point).join("..")), "{point} is not mounted");
    }
    let is_on_system_disk = SYSTEM.map(device).contains(&Some(directory.metadata()?.dev()));
    ensure!(!is_on_system_disk, "{path} is not mounted, or is on this node's system disk");
    Ok(directory)
}

/// Whether a storage has a copy for the key with this name.
pub fn has_copies(storage: &Path, key: &str) -> bool {
    let directories = fs::read_dir(storage.join(COPIES)).into_iter().flatten().flatten();
    let mut own =
        directories.filter(|it| it.file_name().to_string_lossy().ends_with(&format!("-{key}")));
    own.any(|it| Directory(it.path()).times().is_ok_and(|times| !times.is_empty()))
}

pub struct Directory(pub PathBuf);

impl Directory {
    /// Creates the directory with this name on a storage, unless it exists.
    pub fn create(storage: &Path, name: &str) -> Result<Self> {
        let mut path = storage.to_owned();
        for part in [COPIES, name] {
            path.push(part);
            ensure!(!path.is_symlink(), "{} is a symbolic link; remove it", path.display());
            fs::create_dir_all(&path)
                .with_context(|| format!("cannot create {}", path.display()))?;
        }
        Ok(Self(path))
    }

    /// The times of the copies, in seconds since 1970. Files with other names are never touched.
    pub fn times(&self) -> io::Result<BTreeSet<i64>> {
        let mut times = BTreeSet::new();
        for entry in fs::read_dir(&self.0)? {
            let time = DateTime::strptime(NAME, entry?.file_name().as_encoded_bytes());
            times
                .extend(time.and_then(|it| Offset::UTC.to_timestamp(it)).map(Timestamp::as_second));
        }
        Ok(times)
    }

    pub fn path(&self, time: i64) -> PathBuf {
        self.0.join(Timestamp::from_second(time).unwrap_or_default().strftime(NAME).to_string())
    }

    /// When the copy with this time in its name was written. The archive's first header says so.
    pub fn written_secs(&self, time: i64) -> i64 {
        let read = || {
            let mut archive = tar::Archive::new(File::open(self.path(time)).ok()?);
            let written = archive.entries().ok()?.next()?.ok()?.header().mtime().ok()?;
            i64::try_from(written).ok()
        };
        read().unwrap_or(time)
    }

    pub fn newest(&self) -> io::Result<Option<PathBuf>> {
        Ok(self.times()?.last().map(|time| self.path(*time)))
    }

    /// Adds a copy. It gets its name only after it was synced and read back, and only then are older ones
    /// deleted. So a power cut at any moment leaves whole copies.
    pub fn add(
        &self,
        write: impl FnOnce(&File) -> Result<()>,
        now: Timestamp,
        keep_daily: usize,
    ) -> Result<(PathBuf, Manifest)> {
        remove_unfinished(&self.0)?;
        let file = tempfile::Builder::new().prefix(UNFINISHED).tempfile_in(&self.0)?;
        write(file.as_file())?;
        file.as_file().sync_all()?;
        // The read would otherwise be answered from this node's memory.
        posix_fadvise(file.as_file(), 0, 0, PosixFadviseAdvice::POSIX_FADV_DONTNEED)?;
        let written = SignedCopy::read(file.path()).ok();
        let manifest =
            written.context("the storage has returned other bytes than were written")?.manifest;
        // The new copy must sort last, also after a clock was set back.
        let after_newest = self.times()?.last().map_or(0, |newest| newest + 1);
        let path = self.path(now.as_second().max(after_newest));
        file.persist(&path).map_err(|failed| failed.error)?;
        File::open(&self.0)?.sync_all()?;
        let copies =
            self.times()?.into_iter().map(|time| (time, self.written_secs(time))).collect();
        for time in expired(&copies, keep_daily) {
            fs::remove_file(self.path(time))?;
        }
        Ok((path, manifest))
    }
}
