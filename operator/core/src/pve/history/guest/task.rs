//! Recognises the tasks of Proxmox VE that change a configuration. A restore does not undo them by
//! default, because they have changed the disks too.

use super::keys;
use super::settings::Settings;

/// A task that has led from one complete version of a guest to the next.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Task {
    #[error("was restored from a backup")]
    BackupRestore,
    #[error("was rolled back to a snapshot")]
    Rollback,
    #[error("had a disk moved, replaced or resized")]
    DiskMove,
}

impl Task {
    /// The task of which a version is an intermediate state.
    pub(super) fn in_progress(version: &Settings) -> Option<Self> {
        let is_unpacking =
            version.current("memory") == Some("128") && version.has_only(&["memory"]);
        match version.current("lock") {
            Some("rollback") => Some(Self::Rollback),
            Some("create") => Some(Self::BackupRestore),
            Some(_) | None => is_unpacking.then_some(Self::BackupRestore),
        }
    }

    /// The task that a change shows by its result. The history often misses the intermediate states.
    pub(super) fn between(old: &Settings, new: &Settings) -> Option<Self> {
        let generations = old.current("vmgenid").zip(new.current("vmgenid"));
        if generations.is_some_and(|(old, new)| old != new) {
            // A backup has no snapshots.
            let has_snapshot = new.current("parent").is_some();
            return Some(if has_snapshot { Self::Rollback } else { Self::BackupRestore });
        }
        let differences = old.differences(new);
        // A migration with local disks adds their format.
        let is_no_edit = |slot: &&str| {
            let volumes = old.volume(slot).zip(new.volume(slot));
            let [old_use, new_use] =
                [old, new].map(|it| it.intended(slot).map(keys::options_of_use));
            volumes.is_some_and(|(old, new)| old != new || old_use == new_use)
        };
        (!differences.is_empty() && differences.iter().all(is_no_edit)).then_some(Self::DiskMove)
    }

    /// Whether it has replaced all settings, so that the edits before it are gone already.
    pub(super) const fn replaces_settings(self) -> bool {
        match self {
            Self::BackupRestore | Self::Rollback => true,
            Self::DiskMove => false,
        }
    }
}
