//! Where the copies go, which node writes them, and which of them are kept.

use std::collections::{BTreeMap, BTreeSet};

use crate::pve::sections::sections;

/// The file with the storages of all nodes.
pub const STORAGES: &str = "storage.cfg";
/// The number of newest copies that are kept, whatever their day.
const KEEP_LAST: usize = 10;

/// Why a node cannot write to a storage.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum StorageError {
    /// storage.cfg lacks it.
    #[error("there is no storage {0}; `pvesm status` lists the storages")]
    Unknown(String),
    /// Its type has no directory outside the cluster.
    #[error(
        "the storage {0} has the type {1}; choose a share (nfs or cifs), or a directory on a disk of its own"
    )]
    NoDirectory(String, String),
    /// It is disabled, or restricted to other nodes.
    #[error("the storage {0} is not enabled on {1}")]
    NotEnabled(String, String),
}

/// A storage in the file system.
#[derive(Debug, PartialEq, Eq)]
pub struct Place {
    /// Its directory.
    pub path: String,
    /// The directory that must be a mount point, if storage.cfg says so.
    pub mount_point: Option<String>,
    /// The name or address of the machine that serves a share.
    pub server: Option<String>,
    /// It has the type `cephfs` without monitors of its own, and so that of this cluster.
    pub is_own_ceph: bool,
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
    let server = storage.value("server").map(str::to_owned);
    let is_own_ceph = storage.kind == "cephfs" && storage.value("monhost").is_none();
    Ok(Place { path, mount_point, server, is_own_ceph })
}

/// Where to find a storage without storage.cfg: a share as `mount` takes it, or else its directory.
pub fn source(storages: &str, id: &str) -> Option<String> {
    let storage = sections(storages).find(|section| section.name == id)?;
    let value = |key| storage.value(key).unwrap_or_default();
    let server = value("server");
    Some(match storage.kind {
        "nfs" if server.contains(':') => format!("[{server}]:{}", value("export")),
        "nfs" => format!("{server}:{}", value("export")),
        "cifs" => format!("//{server}/{}{}", value("share"), value("subdir")),
        _ => storage.value("path").map_or_else(|| format!("/mnt/pve/{id}"), str::to_owned),
    })
}

/// The first of these nodes that has the storage. If none has it, the first one tries and reports why
/// it fails.
pub fn writer<'a>(storages: &str, id: &str, nodes: &'a BTreeSet<String>) -> Option<&'a String> {
    nodes.iter().find(|node| place(storages, id, node).is_ok()).or(nodes.first())
}

/// Selects the copies to delete. `copies` has the time in each one's name, and the time at which it was
/// written. Those differ after a clock that was ahead, because a new name must sort last.
///
/// Only days that have a copy count, so neither a quiet month nor a wrong clock deletes the older ones.
pub fn expired(copies: &BTreeMap<i64, i64>, keep_daily: usize) -> Vec<i64> {
    let mut days = BTreeSet::new();
    let mut expired = Vec::new();
    for (rank, (named, written)) in copies.iter().rev().enumerate() {
        let is_last_of_day = days.insert(written.div_euclid(86_400));
        let is_kept = rank < KEEP_LAST || (is_last_of_day && days.len() <= keep_daily);
        if !is_kept {
            expired.push(*named);
        }
    }
    expired
}
