//! Tells apart the guests that have had one ID. Proxmox VE gives the lowest free ID to a new guest.

use std::collections::BTreeSet;

use super::settings::Settings;
use crate::ids::Digest;
use crate::pve::guest_config::GuestConfig;

/// How the history came to see a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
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
    /// Proxmox VE has only reserved the ID, which it does for a new guest.
    is_reservation: bool,
    /// The file is complete, so it has a uid if the guest has one.
    is_complete: bool,
    uid: Option<String>,
    uuid: Option<String>,
    creation_time: Option<String>,
    names: BTreeSet<String>,
    mac_addresses: BTreeSet<String>,
    /// The values of `unprivileged`, which no edit can change.
    privileges: BTreeSet<String>,
    contents: BTreeSet<Digest>,
}

impl Marks {
    fn of(config: &GuestConfig, settings: &Settings, is_container: bool) -> Self {
        let content = config.lock().is_none().then(|| Digest::of(config.unlocked().as_bytes()));
        let privilege = config.name().map(|_| settings.current("unprivileged").unwrap_or("0"));
        Self {
            is_container,
            is_reservation: matches!(config.lock(), Some("create" | "clone"))
                && settings.has_only(&[]),
            is_complete: config.lock().is_none()
                && (config.uuid().is_some() || settings.current("rootfs").is_some()),
            uid: config.uid().map(str::to_owned),
            uuid: config.uuid().map(str::to_lowercase),
            creation_time: config.creation_time().map(str::to_owned),
            names: config.name().map(str::to_owned).into_iter().collect(),
            mac_addresses: config.mac_addresses(),
            privileges: privilege.map(str::to_owned).into_iter().collect(),
            contents: content.into_iter().collect(),
        }
    }

    /// Whether both are the same guest, if the marks prove it either way.
    fn proof(&self, other: &Self) -> Option<bool> {
        let times = self.creation_time.as_ref().zip(other.creation_time.as_ref());
        if self.is_container != other.is_container || times.is_some_and(|(own, other)| own != other)
        {
            return Some(false);
        }
        let uids = self.uid.as_ref().zip(other.uid.as_ref());
        uids.or(self.uuid.as_ref().zip(other.uuid.as_ref())).map(|(own, other)| own == other)
    }

    /// In how many of the name, the MAC addresses and the privileges both have nothing in common.
    fn contrasts(&self, other: &Self) -> usize {
        let pairs = [
            (&self.names, &other.names),
            (&self.mac_addresses, &other.mac_addresses),
            (&self.privileges, &other.privileges),
        ];
        let known = pairs.into_iter().filter(|(own, other)| !own.is_empty() && !other.is_empty());
        known.filter(|(own, other)| own.is_disjoint(other)).count()
    }

    /// A container has no UUID, but its MAC addresses are random too.
    fn resembles(&self, other: &Self) -> bool {
        let shares_something = !self.mac_addresses.is_disjoint(&other.mac_addresses)
            || !self.contents.is_disjoint(&other.contents);
        self.proof(other).unwrap_or(shares_something)
    }

    fn learn(&mut self, newer: Self) {
        self.is_container = newer.is_container;
        self.is_reservation = newer.is_reservation;
        self.creation_time = newer.creation_time.or(self.creation_time.take());
        self.names.extend(newer.names);
        self.privileges.extend(newer.privileges);
        // A node before pve-manager 9.2.33 drops the uid, and a newer one then assigns another.
        self.uid = newer.uid.or(self.uid.take().filter(|_| !newer.is_complete));
        self.uuid = newer.uuid.or(self.uuid.take());
        self.mac_addresses.extend(newer.mac_addresses);
        self.contents.extend(newer.contents);
    }
}

/// Whether two configurations of the same kind are known to be those of one guest.
pub(crate) fn is_same_guest(one: &GuestConfig, other: &GuestConfig) -> bool {
    let marks = |config| Marks::of(config, &Settings::default(), false);
    marks(one).resembles(&marks(other))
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
    pub fn identify(
        &mut self,
        config: &GuestConfig,
        settings: &Settings,
        is_container: bool,
        sight: Sight,
    ) -> usize {
        let marks = Marks::of(config, settings, is_container);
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
        let living_if =
            |test: &dyn Fn(&Marks) -> bool| self.living.filter(|it| test(&self.guests[*it]));
        let reserved = living_if(&|guest| guest.is_reservation);
        if marks.is_reservation || reserved.is_some() && sight == Sight::Watched {
            return reserved;
        }
        let returning = self.returning(marks);
        let proven = living_if(&|guest| guest.proof(marks) == Some(true))
            .or(returning.filter(|it| self.guests[*it].proof(marks) == Some(true)));
        // One edit changes the name or a MAC address, but hardly both. A destruction and a creation may
        // both lie between two looks.
        let edited = living_if(&|guest| guest.proof(marks).is_none() && guest.contrasts(marks) < 2);
        match sight {
            Sight::Watched => proven.or(edited).or(returning),
            // The guest may have been destroyed, and its ID given to another one.
            Sight::AfterGap | Sight::Merged => {
                let similar = living_if(&|guest| guest.resembles(marks));
                let lacks_mac = |guest: &usize| {
                    marks.mac_addresses.is_empty() || self.guests[*guest].mac_addresses.is_empty()
                };
                proven.or(similar).or(returning).or(edited.filter(lacks_mac))
            }
        }
    }

    /// The deleted guest that this version restores. A guest that was made from a copied file has the
    /// same UUID, so that alone is not enough.
    fn returning(&self, marks: &Marks) -> Option<usize> {
        let deleted = (0..self.guests.len()).filter(|guest| Some(*guest) != self.living);
        let alike = deleted.filter(|guest| {
            self.guests[*guest].resembles(marks) && self.guests[*guest].contrasts(marks) == 0
        });
        alike.max_by_key(|guest| !self.guests[*guest].contents.is_disjoint(&marks.contents))
    }
}
