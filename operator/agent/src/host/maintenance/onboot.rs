//! Keeps a boot from starting the guests that were stopped before a maintenance.
//!
//! A guest is recorded on the disk before it loses `onboot`, and forgotten after it has got that back.
//! So the setting returns after any crash, and without the server.

use std::collections::BTreeSet;
use std::io;

use super::guest::{Guest, address_of, find};
use crate::host::small_file;
use crate::ports::{DiskFile, Host, SetCommand};

/// The guests that are to get their `onboot` back. Runs no program.
pub fn recorded(host: &Host) -> io::Result<BTreeSet<u32>> {
    Ok(small_file::read_json(host, DiskFile::KeptOff).or_fail()?.unwrap_or_default())
}

/// Edits at most one guest, and returns the desired and recorded ones that are dealt with.
pub fn apply(host: &Host, desired: &BTreeSet<u32>) -> io::Result<BTreeSet<u32>> {
    let mut record = recorded(host)?;
    let mut done = &record - desired;
    // pve-guests reads the setting while the machine is starting.
    if let Some(id) = done.first().copied().filter(|_| !host.inspector.is_in_transition()) {
        if let Some(guest) = find(host, id)?.filter(|it| !it.config.starts_at_boot()) {
            set_onboot(host, id, guest, "1")?;
        }
        record.remove(&id);
        done.remove(&id);
        store(host, &record)?;
    }
    for id in desired {
        let Some(guest) = find(host, *id)?.filter(|it| it.config.starts_at_boot()) else {
            done.insert(*id);
            continue;
        };
        record.insert(*id);
        store(host, &record)?;
        set_onboot(host, *id, guest, "0")?;
        done.insert(*id);
        break;
    }
    Ok(done)
}

fn store(host: &Host, record: &BTreeSet<u32>) -> io::Result<()> {
    if record.is_empty() {
        return host.disk.remove(DiskFile::KeptOff);
    }
    host.disk.replace(DiskFile::KeptOff, &serde_json::to_vec(record)?)
}

fn set_onboot(host: &Host, id: u32, guest: Guest, value: &str) -> io::Result<()> {
    let Guest { node, is_container, config } = guest;
    let address = address_of(host, &node)?;
    let values = [("onboot".to_owned(), Some(value.to_owned()))].into();
    let digest = SetCommand::digest_of(&config);
    host.guests.set_guest(&SetCommand { guest: id, node, is_container, values, digest }, address)
}
