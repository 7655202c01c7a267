//! What a restore may do to a key that attaches a volume. It never takes a volume out of its slot,
//! and never puts another one there.

use super::keys::{self, OF_VOLUME};
use super::left::Left;
use super::timeline::{GuestFile, Timeline};
use crate::pve::guest_config::{option, options};

/// One slot in the guest's last version, and in the version that is to be restored.
pub(super) struct Slot<'a> {
    pub name: &'a str,
    pub timeline: &'a Timeline,
    pub last: &'a GuestFile,
    pub wanted: &'a GuestFile,
}

impl Slot<'_> {
    /// The value that the slot may get. `None` empties it.
    pub fn restorable(&self) -> Result<Option<String>, Left> {
        let Self { name, last, wanted, .. } = *self;
        let value = wanted.settings.intended(name);
        // A disk whose removal is pending is still in its slot.
        let values = [last.settings.intended(name), last.settings.current(name)];
        let present = values.into_iter().flatten().find_map(|it| Some((it, keys::volume(it)?)));
        let earlier = value.zip(wanted.settings.volume(name));
        match (present, earlier) {
            (None, None) => Ok(value.map(str::to_owned)),
            (None, Some((value, volume))) => self.attach(value, volume).map(Some),
            (Some((present, own)), Some((value, volume))) if own == volume => {
                if keys::has_fixed_options(name, present) && present != value {
                    return Err(Left::Unknown { name: name.to_owned() });
                }
                Ok(Some(with_facts_of(value, present)))
            }
            (Some((_, volume)), _) => {
                Err(Left::Volume { slot: name.to_owned(), volume: volume.to_owned() })
            }
        }
    }

    /// The size that the slot's volume keeps, if it had another one.
    pub fn kept_size(&self) -> Option<Left> {
        let [now, then] = [self.last, self.wanted].map(|it| it.settings.intended(self.name));
        let size = option(now?, "size")
            .filter(|size| Some(*size) != then.and_then(|it| option(it, "size")))?;
        let is_same =
            self.last.settings.volume(self.name)? == self.wanted.settings.volume(self.name)?;
        is_same.then(|| Left::Size { slot: self.name.to_owned(), size: size.to_owned() })
    }

    fn attach(&self, value: &str, volume: &str) -> Result<String, Left> {
        let not_attached =
            |why| Left::Detached { slot: self.name.to_owned(), volume: volume.to_owned(), why };
        let settings = &self.last.settings;
        if settings.current(self.name).or(settings.intended(self.name)).is_some() {
            return Err(not_attached("the slot has a CD drive now"));
        }
        if settings.attachment(volume).is_some() {
            return Err(not_attached("that volume is in another slot"));
        }
        if settings.unused_key(volume).is_none() {
            return Err(not_attached(
                "that volume is not listed as unused; if it still exists, `qm rescan` or `pct rescan` \
                 lists it",
            ));
        }
        match self.last_attachment(volume) {
            Some(last) => Ok(with_facts_of(value, last)),
            None => Err(not_attached("that volume may be outdated, or another one of that name")),
        }
    }

    /// The slot's last value, if this volume was detached from it and nothing else has happened to
    /// either. The source of a disk move is unused too, and a new volume may get a deleted one's name.
    fn last_attachment(&self, volume: &str) -> Option<&str> {
        let own = self.timeline.complete_files_of(self.wanted);
        let mut later = own.filter(|file| file.version >= self.wanted.version);
        let mut previous = &later.next()?.settings;
        let mut value = previous.attachment(volume)?.1;
        for settings in later.map(|file| &file.settings) {
            let was_listed = previous.volumes().contains(volume);
            let was_attached = previous.attachment(volume).is_some();
            let is_same = match settings.attachment(volume) {
                Some((slot, attached)) => {
                    value = attached;
                    slot == self.name && was_listed
                }
                None if was_attached => settings.volumes().is_subset(&previous.volumes()),
                None => !was_listed || settings.volumes().contains(volume),
            };
            if !is_same || settings.volume(self.name).is_some_and(|other| other != volume) {
                return None;
            }
            previous = settings;
        }
        Some(value)
    }
}

/// An earlier value of a slot, with the size and the format that its volume has now.
fn with_facts_of(earlier: &str, present: &str) -> String {
    if keys::options_of_use(earlier) == keys::options_of_use(present) {
        return present.to_owned();
    }
    if OF_VOLUME.iter().all(|fact| option(earlier, fact) == option(present, fact)) {
        return earlier.to_owned();
    }
    let mut parts: Vec<_> =
        options(earlier).filter(|(name, _)| !OF_VOLUME.contains(name)).collect();
    parts.extend(options(present).filter(|(name, _)| OF_VOLUME.contains(name)));
    // Proxmox VE writes the volume, the path of a mount point, and then the others by name.
    parts.sort_by_key(|(name, _)| (!name.is_empty(), *name != "mp", *name));
    let text = |(name, value): (&str, &str)| match name {
        "" => value.to_owned(),
        _ => format!("{name}={value}"),
    };
    parts.into_iter().map(text).collect::<Vec<_>>().join(",")
}
