//! Carries a host's backup jobs and its keys of encrypted backups through its join, beside its guests.

use std::collections::BTreeSet;
use std::io;

use pvecm_core::pve::history::paths::cluster_lock;
use pvecm_core::pve::latin1;
use pvecm_core::situation::catalog::{
    Catalog, JOBS, KEY_DIRECTORY, imported_jobs, imported_key_path,
};
use zeroize::Zeroizing;

use super::catalog::read_catalog;
use crate::ports::{Content, Host};

const LOCK_TIMEOUT_MS: u64 = 5_000;

/// Copies them to the local disk. `own` is the catalog of the host's own database.
pub(super) fn stage(host: &Host, own: &Catalog) -> io::Result<()> {
    let keys = own.storage_keys().map(|name| (name, format!("{KEY_DIRECTORY}/{name}")));
    for (name, path) in keys.chain([(JOBS, JOBS.to_owned())]) {
        if let Some(bytes) = host.guest_files.read_path(&path)?.map(Zeroizing::new) {
            host.guest_files.stage_named(name, Some(bytes.as_slice()))?;
        }
    }
    Ok(())
}

/// Writes the staged ones into /etc/pve, unless the cluster has them.
pub(super) fn import(host: &Host, own: &Catalog) -> io::Result<()> {
    for name in own.storage_keys() {
        let Some(key) = host.guest_files.read_staged_named(name)? else { continue };
        if host.guest_files.read_path(&format!("{KEY_DIRECTORY}/{name}"))?.as_ref() != Some(&key) {
            write(host, &imported_key_path(&host.machine.hostname(), name, &key), key)?;
        }
        host.guest_files.stage_named(name, None)?;
    }
    import_jobs(host, own)
}

fn import_jobs(host: &Host, own: &Catalog) -> io::Result<()> {
    let Some(staged) = host.guest_files.read_staged_named(JOBS)? else { return Ok(()) };
    let lock =
        host.history.lock_cluster(&cluster_lock(JOBS).unwrap_or_default(), LOCK_TIMEOUT_MS)?;
    let cluster = read_catalog(host, &BTreeSet::new())?;
    let added = imported_jobs(&latin1::decode(&staged), own, &cluster, &host.machine.hostname());
    if !added.is_empty() {
        let mut all = host.guest_files.read_path(JOBS)?.unwrap_or_default();
        // Only an empty line ends a section.
        all.extend(all.last().is_some_and(|last| *last != b'\n').then_some(b'\n'));
        all.extend(latin1::encode(&added));
        if !lock.is_own() {
            return Err(io::Error::other("lost the lock on /etc/pve/jobs.cfg"));
        }
        write(host, JOBS, all)?;
    }
    host.guest_files.stage_named(JOBS, None)
}

fn write(host: &Host, path: &str, bytes: Vec<u8>) -> io::Result<()> {
    host.history.write_path(path, &Content::File(bytes.clone()))?;
    host.guest_files.flush()?;
    if host.guest_files.read_path(path)? == Some(bytes) {
        Ok(())
    } else {
        Err(io::Error::other(format!("/etc/pve/{path} differs after it was written")))
    }
}
