//! Reads this host's catalog from /etc/pve, and keeps the keys that a join would take away.

use std::collections::BTreeSet;
use std::io;

use pvecm_core::protocol::Attempt;
use pvecm_core::situation::catalog::{
    Catalog, Files, KEY_DIRECTORY, directories, is_parsed, is_storage_key,
};
use zeroize::Zeroizing;

use crate::ports::Host;

/// Reads the catalog. `removed` are the nodes that have left their directories behind.
pub fn read_catalog(host: &Host, removed: &BTreeSet<String>) -> io::Result<Catalog> {
    let node = host.machine.hostname();
    let owners = host.node_files.guests()?;
    let read = |path: &str| {
        let bytes = host.guest_files.read_path(path)?.unwrap_or_default();
        io::Result::Ok(String::from_utf8_lossy(&bytes).into_owned())
    };
    let mut files = Files::new();
    for directory in directories(&node) {
        for name in host.guest_files.list_directory(&directory)? {
            let path = if directory.is_empty() { name } else { format!("{directory}/{name}") };
            let is_needed = is_parsed(&path, |id| owners.get(&id) == Some(&node));
            let text = if is_needed { read(&path)? } else { String::new() };
            files.insert(path, text);
        }
    }
    Catalog::of(&files, &node, &owners, removed, read)
}

/// Copies the keys of encrypted backups to the local disk. The backup of the database has them too,
/// but a restore of a guest needs a plain file.
pub fn keep_storage_keys(host: &Host, attempt: Attempt) -> io::Result<()> {
    let names = host.guest_files.list_directory(KEY_DIRECTORY)?;
    for name in names.iter().filter(|name| is_storage_key(name)) {
        if let Some(key) = host.guest_files.read_path(&format!("{KEY_DIRECTORY}/{name}"))? {
            host.guest_files.keep_key(attempt, name, &Zeroizing::new(key))?;
        }
    }
    Ok(())
}
