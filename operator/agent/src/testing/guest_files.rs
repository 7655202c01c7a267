//! The fake host's guest files, in /etc/pve and staged.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use pvecm_core::protocol::Attempt;
use pvecm_core::pve::guest_import::files::{ImportFile, ImportFiles};
use pvecm_core::pve::references::ReferenceKind;

use super::FakeHost;
use super::history::Database;
use crate::ports::{GuestFiles, NodeFiles, Pmxcfs};

impl FakeHost {
    /// The files in /etc/pve by their paths.
    fn paths(&self) -> io::Result<BTreeMap<String, Vec<u8>>> {
        let storages = self.read_guest_file(ImportFile::Storages)?;
        let world = self.world();
        let mut all = world.history.database.as_ref().map(Database::files).unwrap_or_default();
        all.extend(world.other_files.clone());
        let guests = world.guest_files.clone().into_iter();
        for (file, bytes) in guests.chain(storages.map(|bytes| (ImportFile::Storages, bytes))) {
            let path = match file {
                ImportFile::Vm(id) => format!("nodes/n1/qemu-server/{id}.conf"),
                ImportFile::Container(id) => format!("nodes/n1/lxc/{id}.conf"),
                ImportFile::Firewall(id) => format!("firewall/{id}.fw"),
                ImportFile::Storages => "storage.cfg".to_owned(),
            };
            all.insert(path, bytes);
        }
        Ok(all)
    }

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
        self.world().staged_named.clear();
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
    fn list_directory(&self, directory: &str) -> io::Result<Vec<String>> {
        let name = |path: String| {
            let (parent, name) = path.rsplit_once('/').unwrap_or(("", &path));
            (parent == directory).then(|| name.to_owned())
        };
        Ok(self.paths()?.into_keys().filter_map(name).collect())
    }
    fn read_path(&self, path: &str) -> io::Result<Option<Vec<u8>>> {
        Ok(self.paths()?.remove(path))
    }
    fn write_node_file(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.flush()?;
        self.world().other_files.insert(format!("nodes/n1/{name}"), bytes.to_vec());
        Ok(())
    }
    fn stage_named(&self, name: &str, bytes: Option<&[u8]>) -> io::Result<()> {
        self.count_import_write()?;
        match bytes {
            Some(bytes) => self.world().staged_named.insert(name.to_owned(), bytes.to_vec()),
            None => self.world().staged_named.remove(name),
        };
        Ok(())
    }
    fn read_staged_named(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        Ok(self.world().staged_named.get(name).cloned())
    }
    fn keep_key(&self, _: Attempt, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.count_import_write()?;
        self.world().kept_keys.insert(name.to_owned(), bytes.to_vec());
        Ok(())
    }
}
