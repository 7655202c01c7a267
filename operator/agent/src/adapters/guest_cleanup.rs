//! Archives the permissions, pool memberships and firewall rules of guests that are on the other
//! side after a host has left the cluster with its guests (a separation). Their IDs become free,
//! and a new guest must not inherit any of this.

use std::collections::BTreeSet;
use std::path::Path;
use std::{fs, io};

use pvecm_core::pve::guest_access::without_guests;

use super::archive::{append, entries, free_name};
use super::cluster_file::read_cluster_file;
use super::lock_directory::take;
use super::pmxcfs::RealPmxcfs;
use super::vmlist::guest_id;

/// Proxmox VE writes user.cfg under this lock.
const USER_LOCK: &str = "file-user_cfg";
const LOCK_TIMEOUT_MS: u64 = 5_000;

/// Cleans up for the guests in a node's directory. Call it before that directory is moved, so that
/// a retry still finds their IDs.
pub(super) fn archive_guest_settings(
    files: &RealPmxcfs,
    node_directory: &Path,
    archive: &Path,
) -> io::Result<()> {
    let guests = guests_in(node_directory)?;
    if guests.is_empty() {
        return Ok(());
    }
    for id in &guests {
        let name = format!("firewall/{id}.fw");
        let rules = files.root().join(&name);
        if rules.try_exists()? {
            fs::create_dir_all(archive.join("firewall"))?;
            fs::rename(rules, free_name(&archive.join(name)))?;
        }
    }
    let path = files.root().join("user.cfg");
    if !path.try_exists()? {
        return Ok(());
    }
    let lock = take(files.root(), USER_LOCK, LOCK_TIMEOUT_MS)?;
    let edited = without_guests(&read_cluster_file(&path)?.unwrap_or_default(), &guests);
    if edited.replaced.is_empty() {
        return Ok(());
    }
    append(archive, "user.cfg", &edited.replaced)?;
    if !lock.is_own() {
        return Err(io::Error::other("lost the lock on /etc/pve/user.cfg"));
    }
    files.put(&path, &edited.contents)
}

fn guests_in(node_directory: &Path) -> io::Result<BTreeSet<u32>> {
    let mut guests = BTreeSet::new();
    for directory in entries(node_directory)? {
        if directory.file_type()?.is_dir() {
            let files = entries(&directory.path())?;
            guests.extend(files.iter().filter_map(|file| guest_id(&file.path())));
        }
    }
    Ok(guests)
}
