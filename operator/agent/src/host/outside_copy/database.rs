//! Reads many files of /etc/pve at one moment, so that a migrating guest is in exactly one directory.

use std::collections::BTreeMap;
use std::time::Duration;
use std::{io, thread};

use crate::ports::{Content, Host};

/// The wanted files and directories, by their path below /etc/pve.
pub(crate) fn read_database(
    host: &Host,
    is_wanted: fn(&str) -> bool,
) -> io::Result<BTreeMap<String, Content>> {
    if host.history.activity_without_log().is_some() {
        return Err(io::Error::other(
            "it lacks its latest writes; run `systemctl restart pve-cluster`",
        ));
    }
    for _ in 0..20 {
        if let Some(snapshot) = host.history.snapshot()? {
            let paths = snapshot.listing().rows.keys().filter(|path| is_wanted(path));
            let read = paths.map(|path| Ok((path.clone(), snapshot.content(path)?))).collect();
            // pmxcfs may have overwritten the database meanwhile.
            if snapshot.is_intact() {
                return read;
            }
        }
        thread::sleep(Duration::from_millis(200));
    }
    Err(io::Error::other("it keeps changing"))
}
