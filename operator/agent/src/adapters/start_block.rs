//! Blocks corosync from starting. The block is a copy of the corosync.conf that must not be used,
//! and a drop-in of corosync.service compares the two files. Writing a different corosync.conf (a
//! join, `pvecm add`, a manual edit) therefore lifts the block.

use std::path::{Path, PathBuf};
use std::{fs, io};

use pvecm_core::conf::Document;
use pvecm_core::node::boot_check::Held;

use super::atomic_file::{read_json, read_optional, replace_file};
use crate::STATE_FOLDER;
use crate::host::small_file::Stored;
use crate::ports::BlockRecord;

/// The directories for the marker that blocks corosync's start, and for backups of replaced files.
#[derive(Debug, Clone)]
pub struct StartBlock {
    directory: PathBuf,
    state: PathBuf,
}

impl StartBlock {
    /// Uses the agent's state directory, which the drop-in reads.
    pub fn here() -> Self {
        Self::at(Path::new(STATE_FOLDER))
    }

    /// Uses the given state directory.
    pub fn at(state: &Path) -> Self {
        Self { directory: state.join("held"), state: state.to_owned() }
    }

    fn file(&self) -> PathBuf {
        self.directory.join("corosync.conf")
    }

    fn because(&self) -> PathBuf {
        self.directory.join("because.json")
    }
}

impl BlockRecord for StartBlock {
    fn reason(&self, disk: &[u8]) -> Option<Held> {
        if read_optional(&self.file()).is_ok_and(|file| file.as_deref() != Some(disk)) {
            return None;
        }
        match read_json(&self.because()) {
            Stored::Found(held) => Some(held),
            Stored::Missing => None,
            // The block stays until a quorate member lists this host, or a node has a newer file.
            Stored::Unreadable(error) | Stored::Damaged(error) => Some(Held {
                version: Document::parse(disk).version()?,
                because: format!("an earlier boot check has blocked it, and {error}"),
            }),
        }
    }

    /// Writes the copy of corosync.conf last, because its presence is what blocks corosync's start.
    fn set(&self, disk: &[u8], held: &Held) -> io::Result<()> {
        fs::create_dir_all(&self.directory)?;
        replace_file(&self.because(), &serde_json::to_vec(held)?, 0o600)?;
        replace_file(&self.file(), disk, 0o600)
    }

    fn lift(&self) -> io::Result<()> {
        match fs::remove_file(self.file()) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            Ok(()) | Err(_) => Ok(()),
        }
    }

    fn keep(&self, disk: &[u8]) -> io::Result<()> {
        let version = Document::parse(disk).version().unwrap_or_default();
        let directory = self.state.join("replaced");
        fs::create_dir_all(&directory)?;
        replace_file(&directory.join(format!("corosync.conf.{version}")), disk, 0o600)
    }
}
