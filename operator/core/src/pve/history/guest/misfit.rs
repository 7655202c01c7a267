//! What an earlier configuration says about disks and snapshots that is no longer true. A restore
//! changes no storage.

use super::keys;
use super::timeline::Timeline;

/// A difference between a restored configuration and the storage.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Misfit {
    #[error("the guest was destroyed, which has deleted its disks")]
    Destroyed,
    #[error("the snapshot {0} stays on the storage, but is no longer listed")]
    UnlistedSnapshot(String),
    #[error("the snapshot {0} is listed again, but may no longer exist")]
    MissingSnapshot(String),
    #[error("the disk {0} stays on the storage, but is no longer listed")]
    UnlistedDisk(String),
    #[error("the disk {0} may no longer exist")]
    MissingDisk(String),
    #[error("the disk {volume} has the size {now}, but is listed with {then}")]
    OtherSize { volume: String, now: String, then: String },
    #[error("{slot} goes back to {volume}, which lacks all that the guest has written since")]
    OutdatedDisk { slot: String, volume: String },
    #[error("if the guest was destroyed, its disks are gone, and only a backup brings them back")]
    MayBeDestroyed,
    #[error("a restore from a backup had begun, and may have deleted its disks")]
    UnfinishedRestore,
}

impl Misfit {
    /// The message without any value from the configuration.
    pub(super) const fn without_values(&self) -> &'static str {
        match self {
            Self::Destroyed => "The guest was destroyed, which has deleted its disks.",
            Self::UnlistedSnapshot(_) => {
                "A snapshot stays on the storage, but is no longer listed."
            }
            Self::MissingSnapshot(_) => "A snapshot is listed again, but may no longer exist.",
            Self::UnlistedDisk(_) => "A disk stays on the storage, but is no longer listed.",
            Self::MissingDisk(_) => "A disk is listed again, but may no longer exist.",
            Self::OtherSize { .. } => "A disk is listed with another size than it has.",
            Self::OutdatedDisk { .. } => "A disk goes back to an outdated volume.",
            Self::MayBeDestroyed => "If the guest was destroyed, its disks do not come back.",
            Self::UnfinishedRestore => {
                "A restore from a backup had begun, and may have deleted the guest's disks."
            }
        }
    }
}

/// Compares a version with the guest's last one, which is the best evidence of what the storage has.
pub fn misfits(timeline: &Timeline, version: i64) -> Vec<Misfit> {
    let Some(wanted) = timeline.file_at(version) else { return Vec::new() };
    let last = timeline.files().rfind(|file| file.guest == wanted.guest).unwrap_or(wanted);
    if last.config.lock() == Some("destroyed") {
        return vec![Misfit::Destroyed];
    }
    let last = timeline.complete_files_of(wanted).next_back().unwrap_or(wanted);
    let mut found = Vec::new();
    for slot in
        wanted.settings.differences(&last.settings).into_iter().filter(|it| keys::is_slot(it))
    {
        let volumes = wanted.settings.volume(slot).zip(last.settings.volume(slot));
        if let Some((volume, _)) = volumes.filter(|(then, now)| then != now) {
            found.push(Misfit::OutdatedDisk { slot: slot.to_owned(), volume: volume.to_owned() });
        }
    }
    let then = wanted.config.snapshots();
    let now = last.config.snapshots();
    found.extend(now.difference(&then).map(|name| Misfit::UnlistedSnapshot((*name).to_owned())));
    found.extend(then.difference(&now).map(|name| Misfit::MissingSnapshot((*name).to_owned())));
    let then = wanted.config.disks();
    let mut now = last.config.disks();
    for (volume, size) in then {
        match (size, now.remove(volume)) {
            (_, None) => found.push(Misfit::MissingDisk(volume.to_owned())),
            (Some(then), Some(Some(now))) if then != now => {
                let [volume, now, then] = [volume, now, then].map(str::to_owned);
                found.push(Misfit::OtherSize { volume, now, then });
            }
            (_, Some(_)) => {}
        }
    }
    found.extend(now.into_keys().map(|volume| Misfit::UnlistedDisk(volume.to_owned())));
    found
}
