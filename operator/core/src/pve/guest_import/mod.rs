//! A host that joins with its guests (ADR 24).
//!
//! The join replaces the host's database. Its agent first copies the guests' files and storage.cfg
//! to the local disk (it stages them), and writes them into the cluster's /etc/pve once the join is
//! committed.

pub mod files;
mod listing;
pub mod storage;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

pub use listing::listed;
use storage::Storage;

/// What a host brings into the cluster. Its agent refuses to join if it finds anything else.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GuestImport {
    /// The IDs of all guests in its database.
    pub guests: BTreeSet<u32>,
    /// The IDs of the storages that it uses.
    pub storages: BTreeSet<String>,
}

impl GuestImport {
    /// The import of a host with these guests, and these entries in its storage.cfg.
    pub fn of(guests: BTreeSet<u32>, storages: &[Storage]) -> Self {
        Self { guests, storages: storage::used(storages).map(|used| used.name).collect() }
    }
}

/// The parts of a host's spec and report that concern an import.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ImportView {
    /// `PveHost.spec.importGuests`.
    pub is_requested: bool,
    /// The entries of the host's storage.cfg.
    pub storages: Vec<Storage>,
    /// Whether files wait on the host's disk.
    pub state: ImportState,
}

/// Whether a host has staged files that are not in /etc/pve yet.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum ImportState {
    /// It has none.
    #[default]
    Idle,
    /// Its agent is about to write them.
    Pending,
    /// The last attempt failed with this message. The agent keeps trying.
    Failed(String),
}
