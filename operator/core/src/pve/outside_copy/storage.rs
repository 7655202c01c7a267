//! Where the copies go, which node writes them, and which of them are kept.

use std::collections::BTreeSet;

use crate::pve::sections::sections;

/// The number of newest copies that are kept, whatever their day.
const KEEP_LAST: usize = 10;

/// Why a node cannot write to a storage.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StorageError {
    /// storage.cfg lacks it.
    #[error("there is no storage {0}; `pvesm status` lists the storages")]
    Unknown(String),
    /// Its type has no directory outside the cluster.
    #[error(
        "the storage {0} has the type {1}; choose one of the type nfs, cifs, cephfs, dir or btrfs"
    )]
    NoDirectory(String, String),
    /// It is disabled, or restricted to other nodes.
    #[error("the storage {0} is not enabled on {1}")]
    NotEnabled(String, String),
}

/// A storage in the file system.
#[derive(Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Place {
    /// Its directory.
    pub path: String,
    /// The directory that must be a mount point, if storage.cfg says so.
    pub mount_point: Option<String>,
}

/// Finds a storage of a node in the text of storage.cfg.
pub fn place(storages: &str, id: &str, node: &str) -> Result<Place, StorageError> {
    let found = sections(storages).find(|section| section.name == id);
    let storage = found.ok_or_else(|| StorageError::Unknown(id.to_owned()))?;
    let path = storage.value("path").map_or_else(|| format!("/mnt/pve/{id}"), str::to_owned);
    let mount_point = match (storage.kind, storage.value("is_mountpoint")) {
        ("dir" | "btrfs", None | Some("0" | "no" | "off" | "false")) => None,
        ("dir" | "btrfs", Some(other)) if other.starts_with('/') => Some(other.to_owned()),
        ("dir" | "btrfs" | "nfs" | "cifs" | "cephfs", _) => Some(path.clone()),
        (kind, _) => return Err(StorageError::NoDirectory(id.to_owned(), kind.to_owned())),
    };
    if !storage.is_of(node) {
        return Err(StorageError::NotEnabled(id.to_owned(), node.to_owned()));
    }
    Ok(Place { path, mount_point })
}

/// The first of these nodes that has the storage. If none has it, the first one tries and reports why
/// it fails.
#[must_use]
pub fn writer<'a>(storages: &str, id: &str, nodes: &'a BTreeSet<String>) -> Option<&'a String> {
    nodes.iter().find(|node| place(storages, id, node).is_ok()).or(nodes.first())
}

/// The times of the copies to delete, in seconds since 1970. Only days that have a copy count, so
/// neither a quiet month nor a wrong clock deletes the older ones.
#[must_use]
pub fn expired(times: &BTreeSet<i64>, keep_daily: usize) -> Vec<i64> {
    let (mut days, mut expired) = (BTreeSet::new(), Vec::new());
    for (rank, time) in times.iter().rev().enumerate() {
        let is_last_of_day = days.insert(time.div_euclid(86_400));
        let is_kept = rank < KEEP_LAST || (is_last_of_day && days.len() <= keep_daily);
        if !is_kept {
            expired.push(*time);
        }
    }
    expired
}
