//! The files of an import as an agent sees them.

use std::collections::BTreeSet;
use std::io;

use pvecm_agent::ports::GuestFiles;
use pvecm_core::guest_import::files::{ImportFile, ImportFiles};

use super::Port;
use crate::model::{Mode, denied};

impl GuestFiles for Port {
    fn read_guest_file(&self, file: ImportFile) -> io::Result<Option<Vec<u8>>> {
        self.inspect(|world| {
            if world.hosts[self.at].mode == Mode::Down {
                return Err(io::ErrorKind::NotConnected.into());
            }
            Ok(world.guest_file(self.at, file))
        })
    }
    fn write_guest_file(&self, file: ImportFile, bytes: &[u8]) -> io::Result<()> {
        self.effect(|world| world.import_file(self.at, file, bytes))
    }
    fn flush(&self) -> io::Result<()> {
        self.effect(|world| world.can_commit(self.at).then_some(()).ok_or_else(denied))
    }
    fn stage(&self, files: &ImportFiles) -> io::Result<()> {
        // The real adapter writes nothing then, so there is no moment for a crash.
        if files.is_empty() && self.staged()?.is_empty() {
            return Ok(());
        }
        self.effect(|world| world.stage_files(self.at, files));
        Ok(())
    }
    fn staged(&self) -> io::Result<BTreeSet<ImportFile>> {
        self.inspect(|world| Ok(world.hosts[self.at].staged.keys().copied().collect()))
    }
    fn read_staged(&self, file: ImportFile) -> io::Result<Option<Vec<u8>>> {
        self.inspect(|world| Ok(world.hosts[self.at].staged.get(&file).cloned()))
    }
    fn unstage(&self, file: ImportFile) -> io::Result<()> {
        self.effect(|world| world.unstage_file(self.at, file));
        Ok(())
    }
}
