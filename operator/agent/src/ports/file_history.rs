//! The database behind /etc/pve, and the place of its history.

use std::io;

use pvecm_core::health::host::DiskSpace;
use pvecm_core::pve::history::lineage::Listing;

use super::pmxcfs::ConfLock;

/// What a path in /etc/pve is.
#[derive(Clone, PartialEq, Eq)]
pub enum Content {
    /// It does not exist.
    Absent,
    Directory,
    /// A file with these bytes.
    File(Vec<u8>),
}

impl Content {
    /// Empty unless it is a file.
    pub fn into_bytes(self) -> Vec<u8> {
        match self {
            Self::File(bytes) => bytes,
            Self::Absent | Self::Directory => Vec::new(),
        }
    }
}

/// The bytes may be a secret.
impl std::fmt::Debug for Content {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Absent => f.write_str("Absent"),
            Self::Directory => f.write_str("Directory"),
            Self::File(bytes) => write!(f, "File({} bytes)", bytes.len()),
        }
    }
}

/// Another release of pmxcfs may store its files in a way that would be misread.
#[derive(Debug, thiserror::Error)]
#[error("it has a layout that this agent does not know ({0}); upgrade pvecm-agent")]
pub struct UnknownLayout(pub &'static str);

/// The database of pmxcfs at one moment.
pub trait Snapshot {
    /// Its files and directories.
    fn listing(&self) -> &Listing;
    /// What one of those paths is.
    fn content(&self, path: &str) -> io::Result<Content>;
    /// Whether everything that was read so far is from that one moment. pmxcfs never waits for a
    /// reader, so it may have overwritten it.
    fn is_intact(&self) -> bool;
}

/// Reads the database of pmxcfs, opens its history, and writes files back. Paths are relative to
/// /etc/pve.
pub trait FileHistory: Send + Sync {
    /// Whether this host has a database, even one that pmxcfs cannot open.
    fn has_database(&self) -> bool;
    /// A text that changes with the writes to the database. `None` while no pmxcfs has it open.
    fn database_activity(&self) -> Option<String>;
    /// Reads the database without /etc/pve. `None` if pmxcfs has overwritten it meanwhile.
    fn snapshot(&self) -> io::Result<Option<Box<dyn Snapshot + '_>>>;
    /// If the database needs a write-ahead log and has none: a text that changes with each checkpoint.
    /// That is so while pmxcfs is stopped, and after another program has deleted the log.
    fn activity_without_log(&self) -> Option<String>;
    /// Reads such a database, which lacks the writes since its last checkpoint.
    fn snapshot_without_log(&self) -> io::Result<Option<Box<dyn Snapshot + '_>>>;
    /// Whether the history's own database exists.
    fn has_history(&self) -> bool;
    /// Opens the history's own database, which only root can read. Creates it if necessary.
    fn open_history(&self) -> rusqlite::Result<rusqlite::Connection>;
    /// The file system of the history.
    fn history_disk(&self) -> Option<DiskSpace>;
    /// Takes the cluster-wide lock of Proxmox VE that has this name, waiting at most `at_most_ms`.
    /// Dropping the guard releases it.
    fn lock_cluster(&self, name: &str, at_most_ms: u64) -> io::Result<Box<dyn ConfLock>>;
    /// Gives a path in /etc/pve this content, and creates the directories above it. Removes only
    /// files.
    fn write_path(&self, path: &str, content: &Content) -> io::Result<()>;
}
