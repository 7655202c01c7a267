//! Carries the firewall and the restriction of root's login into the empty /etc/pve of a removed host.
//!
//! They wait in a file on the local disk while the database is replaced.

use std::io;

use pvecm_core::pve::latin1;
use pvecm_core::pve::protections::{Files, for_empty_host, sources};

use super::small_file;
use crate::ports::{Content, DiskFile, Host};

/// Saves them from the database of the stopped pmxcfs.
pub(crate) fn save(host: &Host) -> io::Result<()> {
    let node = host.machine.hostname();
    let files = read_database(host, &node).unwrap_or_else(|error| {
        tracing::warn!(%error, "cannot read the firewall rules that this host should keep");
        Files::new()
    });
    let kept = for_empty_host(&files, &node);
    // After a crash, the database may be the new one already.
    let is_saved = host.disk.read(DiskFile::Protections)?.is_some();
    if kept.is_empty() || is_saved && !files.contains_key("corosync.conf") {
        return Ok(());
    }
    host.disk.replace(DiskFile::Protections, &serde_json::to_vec(&kept)?)
}

fn read_database(host: &Host, node: &str) -> io::Result<Files> {
    let mut files = Files::new();
    if !host.history.has_database() {
        return Ok(files);
    }
    let snapshot = match host.history.snapshot()? {
        Some(snapshot) => snapshot,
        None => host.history.snapshot_without_log()?.ok_or(io::ErrorKind::InvalidData)?,
    };
    let paths = sources(node).chain(["corosync.conf".to_owned()]);
    for path in paths.filter(|path| snapshot.listing().rows.contains_key(path)) {
        if let Content::File(bytes) = snapshot.content(&path)? {
            files.insert(path, latin1::decode(&bytes));
        }
    }
    Ok(files)
}

/// Writes what was saved into /etc/pve. A file that an administrator has written since stays.
pub(crate) fn restore(host: &Host) -> io::Result<()> {
    let saved = small_file::read_json::<Files>(host, DiskFile::Protections).or_fail()?;
    let Some(files) = saved else { return Ok(()) };
    for (path, text) in files {
        if host.guest_files.read_path(&path)?.is_none() {
            host.history.write_path(&path, &Content::File(latin1::encode(&text)))?;
            tracing::info!("wrote /etc/pve/{path}, so that this host is no more open than before");
        }
    }
    host.guest_files.flush()?;
    host.disk.remove(DiskFile::Protections)
}
