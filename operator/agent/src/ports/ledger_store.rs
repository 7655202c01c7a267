//! The storage of the agent's persistent state.

use std::io;

/// The storage of the agent's state file (ledger). Data is durable once [`LedgerStore::save`]
/// returns.
pub trait LedgerStore: Send + Sync {
    /// Returns the file's contents; `None` if it does not exist yet.
    fn load(&self) -> io::Result<Option<Vec<u8>>>;
    /// Replaces the contents atomically: temporary file, fsync, rename, fsync of the directory.
    fn save(&self, bytes: &[u8]) -> io::Result<()>;
}
