//! The decisions behind the history of /etc/pve (ADR 29). The agent stores the versions.
//!
//! [`lineage`] finds out that a merge has dropped this host's database, [`loss`] says what can be
//! done about each lost write, [`guest`] what may be done to a guest, and [`paths`] which files matter.
//! `effects` says what Proxmox VE does after the restore of another file, and [`entries`] what a version
//! has changed in one.

pub mod effects;
pub mod entries;
pub mod guest;
pub mod lineage;
pub mod loss;
pub mod paths;
pub mod related;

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
    /// Why the history lacks versions that are younger than its period.
    pub shortened: Option<Shortened>,
    /// The database, while it follows no quorate cluster.
    pub database: Option<IdleDatabase>,
}

/// Why a history is shorter than its period.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Shortened {
    /// It has reached its size.
    Full {
        /// The number of files that have lost versions.
        files: u64,
        /// The one whose history is the shortest.
        shortest: String,
    },
    /// Its file was empty at this local time.
    Emptied(String),
}

/// A database that gets no writes from a cluster. It will meet the others with these figures.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct IdleDatabase {
    /// The number of its writes. When databases meet, the highest one wins.
    pub version: u64,
    /// Its latest changes, each with the IDs of the nodes that are not known to have got it.
    pub unshared: BTreeMap<Item, BTreeSet<u32>>,
}
