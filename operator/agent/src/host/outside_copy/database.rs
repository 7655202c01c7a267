//! Reads many files of /etc/pve at one moment, so that a migrating guest is in exactly one directory.

use std::collections::BTreeMap;
use std::time::Duration;
use std::{io, thread};

use crate::ports::{Content, Host, Snapshot};

const OVERWRITTEN: &str = "config.db keeps changing while it is read";

/// Repeats `read` if it has failed because pmxcfs has overwritten the database. It has to call
/// [`ensure_intact`] before it uses what it has read.
pub(crate) fn with_snapshot<T, E: From<io::Error>>(
    host: &Host,
    mut read: impl FnMut(&dyn Snapshot) -> Result<T, E>,
) -> Result<T, E> {
    if host.history.activity_without_log().is_some() {
        let outdated = "config.db lacks its latest writes; run `systemctl restart pve-cluster`";
        return Err(io::Error::other(outdated).into());
    }
    for _ in 0..20 {
        if let Some(snapshot) = host.history.snapshot()? {
            let result = read(&*snapshot);
            if result.is_ok() || snapshot.is_intact() {
                return result;
            }
        }
        thread::sleep(Duration::from_millis(200));
    }
    Err(io::Error::other(OVERWRITTEN).into())
}

pub(crate) fn ensure_intact(snapshot: &dyn Snapshot) -> io::Result<()> {
    if snapshot.is_intact() { Ok(()) } else { Err(io::Error::other(OVERWRITTEN)) }
}

/// The wanted files and directories, by their path below /etc/pve.
pub(crate) fn read_files(
    snapshot: &dyn Snapshot,
    is_wanted: fn(&str) -> bool,
) -> io::Result<BTreeMap<String, Content>> {
    let paths = snapshot.listing().rows.keys().filter(|path| is_wanted(path));
    let read = paths.map(|path| Ok((path.clone(), snapshot.content(path)?))).collect();
    ensure_intact(snapshot).and(read)
}
