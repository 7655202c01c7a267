//! The fake host's guest files, in /etc/pve and staged.

use std::collections::BTreeSet;
use std::io;

use pvecm_core::guest_import::files::{ImportFile, ImportFiles};
use pvecm_core::references::ReferenceKind;

use super::FakeHost;
use crate::ports::{GuestFiles, NodeFiles, Pmxcfs};

impl FakeHost {
    fn count_import_write(&self) -> io::Result<()> {
        if let Some(left) = &mut self.world().import_writes_left {
            *left = left.checked_sub(1).ok_or_else(|| io::Error::other("interrupted"))?;
        }
        Ok(())
    }
}

impl GuestFiles for FakeHost {
    fn read_guest_file(&self, file: ImportFile) -> io::Result<Option<Vec<u8>>> {
        if !self.mounted() {
            return Err(io::ErrorKind::NotConnected.into());
        }
        if file == ImportFile::Storages {
            return self.read_references(ReferenceKind::Storage);
        }
        Ok(self.world().guest_files.get(&file).cloned())
    }
    fn write_guest_file(&self, file: ImportFile, bytes: &[u8]) -> io::Result<()> {
        self.flush()?;
        if file == ImportFile::Storages {
            return self.replace_references(ReferenceKind::Storage, bytes);
        }
        self.world().guest_files.insert(file, bytes.to_vec());
        Ok(())
    }
    fn flush(&self) -> io::Result<()> {
        self.count_import_write()?;
        self.writable().then_some(()).ok_or_else(|| io::ErrorKind::PermissionDenied.into())
    }
    fn stage(&self, files: &ImportFiles) -> io::Result<()> {
        self.count_import_write()?;
        self.world().staged.clone_from(files);
        Ok(())
    }
    fn staged(&self) -> io::Result<BTreeSet<ImportFile>> {
        Ok(self.world().staged.keys().copied().collect())
    }
    fn read_staged(&self, file: ImportFile) -> io::Result<Option<Vec<u8>>> {
        Ok(self.world().staged.get(&file).cloned())
    }
    fn unstage(&self, file: ImportFile) -> io::Result<()> {
        self.count_import_write()?;
        self.world().staged.remove(&file);
        Ok(())
    }
}
