//! Loads and saves the agent's state file (ledger), and keeps it equal to the copy in memory.

use std::sync::Arc;

use pvecm_core::node::ledger::Ledger;

use crate::ports::LedgerStore;

/// Why the ledger cannot be read or written.
#[derive(Debug, thiserror::Error)]
pub enum LedgerError {
    /// The disk failed.
    #[error("cannot read or write the agent's state file (ledger.json)")]
    Disk(#[source] std::io::Error),
    /// The file cannot be parsed.
    #[error("the agent's state file (ledger.json) is damaged")]
    Damaged(#[source] serde_json::Error),
}

/// The ledger and its storage.
pub struct LedgerFile {
    store: Arc<dyn LedgerStore>,
    ledger: Ledger,
}

impl std::fmt::Debug for LedgerFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.ledger.fmt(f)
    }
}

impl LedgerFile {
    /// Reads the ledger. A missing file gives an empty ledger.
    pub fn open(store: Arc<dyn LedgerStore>) -> Result<Self, LedgerError> {
        let bytes = store.load().map_err(LedgerError::Disk)?;
        let parse = |bytes: Vec<u8>| serde_json::from_slice(&bytes).map_err(LedgerError::Damaged);
        let ledger = bytes.map(parse).transpose()?.unwrap_or_default();
        Ok(Self { store, ledger })
    }

    /// Like [`Self::open`], but a damaged file gives an incomplete ledger. The agent then goes on
    /// observing and recording, and changes nothing.
    pub fn open_or_replace(store: Arc<dyn LedgerStore>) -> Result<Self, LedgerError> {
        match Self::open(store.clone()) {
            Err(LedgerError::Damaged(error)) => {
                tracing::warn!(%error, "ledger.json is damaged");
                Ok(Self { store, ledger: Ledger { is_incomplete: true, ..Ledger::default() } })
            }
            result => result,
        }
    }

    pub fn ledger(&self) -> &Ledger {
        &self.ledger
    }

    /// Edits the ledger and writes it to disk, unless it is unchanged. On an error nothing changes.
    pub fn change(&mut self, edit: impl FnOnce(&mut Ledger)) -> Result<(), LedgerError> {
        let mut next = self.ledger.clone();
        edit(&mut next);
        if next == self.ledger {
            return Ok(());
        }
        let bytes = serde_json::to_vec(&next).map_err(LedgerError::Damaged)?;
        self.store.save(&bytes).map_err(LedgerError::Disk)?;
        self.ledger = next;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use pvecm_core::ids::ChangeNumber;

    use super::*;
    use crate::adapters::FileStore;

    #[test]
    fn reloads_the_ledger_and_rejects_a_truncated_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("ledger.json");
        let store = Arc::new(FileStore(path.clone()));
        let mut ledger_file = LedgerFile::open(store.clone()).unwrap();
        ledger_file.change(|ledger| ledger.highest = ChangeNumber(3)).unwrap();
        assert_eq!(LedgerFile::open(store.clone()).unwrap().ledger().highest, ChangeNumber(3));
        let whole = std::fs::read(&path).unwrap();
        std::fs::write(&path, &whole[..whole.len() / 2]).unwrap();
        assert!(matches!(LedgerFile::open(store), Err(LedgerError::Damaged(_))));
    }
}
