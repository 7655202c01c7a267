//! What remains of a boot after the host has gone down.

use std::io;

use pvecm_core::health::last_boot::{JournalEnd, Record};

/// The agent's record of a boot, and the journal.
pub trait BootLog: Send + Sync {
    /// The stored record. `None` if there is none, or if it is damaged.
    fn load_boot(&self) -> io::Result<Option<Record>>;
    /// Replaces the stored record, synced.
    fn store_boot(&self, record: &Record) -> io::Result<()>;
    /// The end of a boot's journal. Runs programs.
    fn journal_end(&self, boot_id: &str) -> JournalEnd;
}
