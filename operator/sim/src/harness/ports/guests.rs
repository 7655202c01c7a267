//! The guests' processes, and the agent's notes.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::IpAddr;

use pvecm_agent::ports::{ConfLock, Guests, Note, Notes, SetCommand};

use super::Port;

/// No simulated task competes for a guest's lock.
struct FreeLock;

impl ConfLock for FreeLock {
    fn is_own(&self) -> bool {
        true
    }
}

impl Guests for Port {
    fn running_guests(&self) -> Option<BTreeSet<u32>> {
        self.inspect(|world| Some(world.hosts[self.at].running_guests.clone()))
    }
    fn lock_guest(&self, _: &str) -> io::Result<Box<dyn ConfLock>> {
        Ok(Box::new(FreeLock))
    }
    fn destroyed_guests(&self) -> BTreeMap<u32, i64> {
        BTreeMap::new()
    }
    fn set_guest(&self, _: &SetCommand, _: Option<IpAddr>) -> io::Result<()> {
        Err(io::Error::other("a simulated guest has no settings"))
    }
}

impl Notes for Port {
    fn read_note(&self, note: Note) -> io::Result<Option<Vec<u8>>> {
        Ok(self.inspect(|world| world.hosts[self.at].notes.get(&note).cloned()))
    }
    fn write_note(&self, note: Note, bytes: &[u8]) -> io::Result<()> {
        self.shared.with(|world| world.hosts[self.at].notes.insert(note, bytes.to_vec()));
        Ok(())
    }
}
