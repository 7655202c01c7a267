//! Tells apart the guests that have had one ID. Proxmox VE gives the lowest free ID to a new guest.

use std::collections::BTreeSet;

use crate::ids::Digest;
use crate::pve::guest_config::GuestConfig;

/// How the history came to see a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Sight {
    /// Within seconds.
    Watched,
    /// After a time in which it saw no write.
    AfterGap,
    /// In a merge with a database that was written apart.
    Merged,
}

/// What the versions of one guest have shown about it.
#[derive(Debug, Default)]
struct Marks {
    is_container: bool,
    uid: Option<String>,
    uuid: Option<String>,
    mac_addresses: BTreeSet<String>,
    contents: BTreeSet<Digest>,
}

impl Marks {
    fn of(config: &GuestConfig, is_container: bool) -> Self {
        let content = config.lock().is_none().then(|| Digest::of(config.unlocked().as_bytes()));
        Self {
            is_container,
            uid: config.uid().map(str::to_owned),
            uuid: config.uuid().map(str::to_lowercase),
            mac_addresses: config.mac_addresses(),
            contents: content.into_iter().collect(),
        }
    }

    /// Whether both are the same guest, if the marks prove it either way.
    fn proof(&self, other: &Self) -> Option<bool> {
        if self.is_container != other.is_container {
            return Some(false);
        }
        let uids = self.uid.as_ref().zip(other.uid.as_ref());
        uids.or(self.uuid.as_ref().zip(other.uuid.as_ref())).map(|(own, other)| own == other)
    }

    /// A container has no UUID, but its MAC addresses are random too.
    fn resembles(&self, other: &Self) -> bool {
        let shares_something = !self.mac_addresses.is_disjoint(&other.mac_addresses)
            || !self.contents.is_disjoint(&other.contents);
        self.proof(other).unwrap_or(shares_something)
    }

    fn learn(&mut self, newer: Self) {
        self.is_container = newer.is_container;
        self.uid = newer.uid.or(self.uid.take());
        self.uuid = newer.uuid.or(self.uuid.take());
        self.mac_addresses.extend(newer.mac_addresses);
        self.contents.extend(newer.contents);
    }
}

/// The guests that have had one ID, numbered in the order in which they appeared.
#[derive(Debug, Default)]
pub(super) struct Identities {
    guests: Vec<Marks>,
    /// The guest that has the ID, unless its destruction has begun.
    living: Option<usize>,
}

impl Identities {
    /// Returns the number of the guest whose configuration this next version is.
    pub fn identify(&mut self, config: &GuestConfig, is_container: bool, sight: Sight) -> usize {
        let marks = Marks::of(config, is_container);
        let guest = self.recognise(&marks, sight).unwrap_or_else(|| {
            self.guests.push(Marks::default());
            self.guests.len() - 1
        });
        self.guests[guest].learn(marks);
        self.living = (config.lock() != Some("destroyed")).then_some(guest);
        guest
    }

    /// Notes that no configuration has the ID.
    pub const fn end(&mut self) {
        self.living = None;
    }

    fn recognise(&self, marks: &Marks, sight: Sight) -> Option<usize> {
        let proven = self.guests.iter().position(|guest| guest.proof(marks) == Some(true));
        let living = self.living.filter(|guest| self.guests[*guest].proof(marks).is_none());
        let similar = self.guests.iter().rposition(|guest| guest.resembles(marks));
        match sight {
            Sight::Watched => proven.or(living).or(similar),
            // The guest may have been destroyed, and its ID given to another one.
            Sight::AfterGap | Sight::Merged => {
                let lacks_mac = |guest: &usize| {
                    marks.mac_addresses.is_empty() || self.guests[*guest].mac_addresses.is_empty()
                };
                proven.or(similar).or(living.filter(lacks_mac))
            }
        }
    }
}
