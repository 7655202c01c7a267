//! The decisions behind the history of /etc/pve (ADR 29). The agent stores the versions.
//!
//! [`lineage`] finds out that a merge has dropped this host's database, [`loss`] says what can be
//! done about each lost write, [`guest`] what may be done to a guest, and [`paths`] which files matter.
//! `effects` says what Proxmox VE does after the restore of another file.

pub mod effects;
pub mod guest;
pub mod lineage;
pub mod loss;
pub mod paths;

use std::collections::{BTreeMap, BTreeSet};

use self::loss::LostWrite;
use self::paths::Item;

/// What one host's history has found. It has no content of any file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HistoryReport {
    /// The writes that a merge has undone, with the guests first.
    pub lost: Vec<LostWrite>,
    /// Why the history records nothing although it is switched on.
    pub failure: Option<String>,
    /// The database, while it follows no quorate cluster.
    pub database: Option<IdleDatabase>,
}

/// A database that gets no writes from a cluster. It will meet the others with these figures.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct IdleDatabase {
    /// The number of its writes. When databases meet, the highest one wins.
    pub version: u64,
    /// Its latest changes, each with the IDs of the nodes that are not known to have got it.
    pub unshared: BTreeMap<Item, BTreeSet<u32>>,
}
