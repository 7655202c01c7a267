//! Reads and writes this node's guest files in /etc/pve, and stages them in the agent's state
//! directory. The staged files are plain copies, so that an administrator can handle them.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use pvecm_core::protocol::Attempt;
use pvecm_core::pve::guest_import::files::{ImportFile, ImportFiles};

use super::archive::entries;
use super::atomic_file::{read_optional, replace_file};
use super::disk::{make_backups, prefix, sync_database};
use super::lock_directory::{create_if_missing, with_path};
use super::pmxcfs::RealPmxcfs;
use crate::STATE_FOLDER;
use crate::ports::{GuestFiles, Pmxcfs};

const DIRECTORIES: [&str; 3] = ["qemu-server", "lxc", "firewall"];

/// The guest files of the local machine.
#[derive(Debug)]
pub(super) struct RealGuestFiles {
    pmxcfs: RealPmxcfs,
    staging: PathBuf,
}

/// The path in the staging directory, and the end of the path in /etc/pve.
fn relative(file: ImportFile) -> String {
    match file {
        ImportFile::Vm(id) => format!("qemu-server/{id}.conf"),
        ImportFile::Container(id) => format!("lxc/{id}.conf"),
        ImportFile::Firewall(id) => format!("firewall/{id}.fw"),
        ImportFile::Storages => "storage.cfg".to_owned(),
    }
}

fn sync(directory: &Path) -> io::Result<()> {
    File::open(directory)?.sync_all()
}

impl RealGuestFiles {
    pub fn new(pmxcfs: RealPmxcfs) -> Self {
        Self { pmxcfs, staging: Path::new(STATE_FOLDER).join("import") }
    }

    fn node_directory(&self) -> PathBuf {
        self.pmxcfs.root().join("nodes").join(self.pmxcfs.hostname())
    }

    /// The files of a pmxcfs that is down look as if they did not exist.
    fn read_mounted(&self, path: &Path) -> io::Result<Option<Vec<u8>>> {
        match read_optional(path).map_err(|error| with_path(path, &error))? {
            None if !self.pmxcfs.mounted() => {
                Err(with_path(path, &io::ErrorKind::NotConnected.into()))
            }
            found => Ok(found),
        }
    }

    fn path(&self, file: ImportFile) -> PathBuf {
        match file.guest() {
            Some(_) => self.node_directory().join(relative(file)),
            None => self.pmxcfs.root().join(relative(file)),
        }
    }
}

impl GuestFiles for RealGuestFiles {
    fn read_guest_file(&self, file: ImportFile) -> io::Result<Option<Vec<u8>>> {
        self.read_mounted(&self.path(file))
    }

    fn write_guest_file(&self, file: ImportFile, bytes: &[u8]) -> io::Result<()> {
        // This also fails while pmxcfs is down. It cannot start on a mount point with files.
        self.pmxcfs.create_node_directory(&self.pmxcfs.hostname())?;
        let path = self.path(file);
        if let Some(directory) = path.parent().filter(|directory| !directory.is_dir()) {
            create_if_missing(directory)?;
        }
        self.pmxcfs.put(&path, bytes)
    }

    fn flush(&self) -> io::Result<()> {
        self.pmxcfs.write_through()?;
        sync_database()
    }

    fn stage(&self, files: &ImportFiles) -> io::Result<()> {
        match fs::remove_dir_all(&self.staging) {
            Err(error) if error.kind() == io::ErrorKind::NotFound && files.is_empty() => {
                return Ok(());
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            removed => removed.map_err(|error| with_path(&self.staging, &error))?,
        }
        if !files.is_empty() {
            DIRECTORIES.iter().try_for_each(|name| fs::create_dir_all(self.staging.join(name)))?;
            for (file, bytes) in files {
                let path = self.staging.join(relative(*file));
                replace_file(&path, bytes, 0o600).map_err(|error| with_path(&path, &error))?;
            }
            sync(&self.staging)?;
        }
        self.staging.parent().map_or(Ok(()), sync)
    }

    fn staged(&self) -> io::Result<BTreeSet<ImportFile>> {
        if !self.staging.try_exists()? {
            return Ok(BTreeSet::new());
        }
        let mut candidates = vec![ImportFile::Storages];
        for directory in DIRECTORIES {
            for entry in entries(&self.staging.join(directory))? {
                let id = entry.path().file_stem().and_then(|stem| stem.to_str()?.parse().ok());
                let kinds = [ImportFile::Vm, ImportFile::Container, ImportFile::Firewall];
                candidates.extend(id.into_iter().flat_map(|id| kinds.map(|kind| kind(id))));
            }
        }
        let exists = |file: &ImportFile| self.staging.join(relative(*file)).exists();
        Ok(candidates.into_iter().filter(exists).collect())
    }

    fn read_staged(&self, file: ImportFile) -> io::Result<Option<Vec<u8>>> {
        read_optional(&self.staging.join(relative(file)))
    }

    fn unstage(&self, file: ImportFile) -> io::Result<()> {
        self.stage_named(&relative(file), None)
    }

    fn list_directory(&self, path: &str) -> io::Result<Vec<String>> {
        let path = self.pmxcfs.root().join(path);
        let found = entries(&path).map_err(|error| with_path(&path, &error))?;
        if found.is_empty() && !self.pmxcfs.mounted() {
            return Err(with_path(&path, &io::ErrorKind::NotConnected.into()));
        }
        Ok(found.iter().map(|entry| entry.file_name().to_string_lossy().into_owned()).collect())
    }

    fn read_path(&self, path: &str) -> io::Result<Option<Vec<u8>>> {
        self.read_mounted(&self.pmxcfs.root().join(path))
    }

    fn write_node_file(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.pmxcfs.create_node_directory(&self.pmxcfs.hostname())?;
        self.pmxcfs.put(&self.node_directory().join(name), bytes)
    }

    fn stage_named(&self, name: &str, bytes: Option<&[u8]>) -> io::Result<()> {
        let path = self.staging.join(name);
        if let Some(bytes) = bytes {
            return replace_file(&path, bytes, 0o600).map_err(|error| with_path(&path, &error));
        }
        match fs::remove_file(&path) {
            Ok(()) => path.parent().map_or(Ok(()), sync),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(with_path(&path, &error)),
        }
    }

    fn read_staged_named(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        read_optional(&self.staging.join(name))
    }

    fn keep_key(&self, attempt: Attempt, name: &str, bytes: &[u8]) -> io::Result<()> {
        make_backups()?;
        let path = PathBuf::from(format!("{}.{name}", prefix(attempt)));
        replace_file(&path, bytes, 0o400).map_err(|error| with_path(&path, &error))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::adapters::node_references::tests::files;

    #[test]
    fn staged_files_are_listed_replaced_and_removed() {
        let (directory, pmxcfs) = files(&[]);
        let real = RealGuestFiles { pmxcfs, staging: directory.path().join("import") };
        real.stage(&[(ImportFile::Vm(99), Vec::new())].into()).unwrap();
        let vm = ImportFile::Vm(100);
        let rules = ImportFile::Firewall(100);
        let all = [vm, ImportFile::Container(101), rules, ImportFile::Storages];
        real.stage(&all.map(|file| (file, relative(file).into_bytes())).into()).unwrap();
        fs::write(real.staging.join("lxc/102.bak"), "not a guest").unwrap();
        assert_eq!(real.staged().unwrap(), all.into());
        assert_eq!(real.read_staged(rules).unwrap().unwrap(), b"firewall/100.fw");
        real.unstage(vm).unwrap();
        real.unstage(vm).unwrap();
        assert_eq!(real.staged().unwrap().len(), 3);
        real.stage(&ImportFiles::new()).unwrap();
        assert!(!real.staging.exists());
    }

    #[test]
    fn an_unmounted_pmxcfs_is_neither_empty_nor_written() {
        let (directory, pmxcfs) = files(&[]);
        let real = RealGuestFiles::new(pmxcfs);
        assert!(real.read_guest_file(ImportFile::Storages).is_err());
        assert!(real.write_guest_file(ImportFile::Firewall(100), b"rules").is_err());
        assert!(real.flush().is_err());
        assert_eq!(entries(directory.path()).unwrap().len(), 0);
    }
}
