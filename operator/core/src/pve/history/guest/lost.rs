//! What a lost write has done to a guest, whichever paths it has touched.

use super::adjustment::adjust;
use super::rule::{Goal, Reason, Refusal, Whereabouts};
use super::timeline::{GuestFile, Timeline};
use crate::ids::Digest;
use crate::pve::history::loss::{Conflict, LostFile, Removal, conflict};

/// The lost change to a guest's configuration. A lock is no change, but a hibernation and a resume are.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LostGuest {
    /// What makes the change again.
    pub goal: Goal,
    /// There is such a change, and /etc/pve lacks it.
    pub is_open: bool,
    /// What stands against restoring any of the guest's files.
    pub conflict: Option<Conflict>,
    /// The change had taken the configuration from its node.
    pub removal: Option<Removal>,
    /// Why a restore of its settings would not make the whole change again.
    pub remainder: Option<Refusal>,
}

impl LostGuest {
    /// Compares the guest at two versions of the history with the present one. Both sides had `base`.
    pub fn of(timeline: &Timeline, base: Option<i64>, lost: i64) -> Self {
        // A hibernated guest has a lock, so its versions are none of the sides.
        let saved = timeline.saved_memory_at(lost);
        let is_saved_memory_lost = timeline.present().is_some_and(|now| {
            let at_fork = base.and_then(|version| timeline.saved_memory_at(version));
            base.is_some() && saved != at_fork && saved != timeline.saved_memory_at(now.version)
        });
        let base = base.and_then(|version| timeline.file_at(version));
        let is_deletion = timeline.was_only_deleted_after(lost);
        let lost = timeline.file_at(lost);
        let present = timeline.present();
        let sides = Sides { base, lost, present, is_deletion };
        let removal = sides.removal();
        let goal = match (sides.lost, &removal) {
            (None, _) => Goal::Remove,
            (Some(file), Some(_)) => Goal::Move(file.version),
            (Some(file), None) => Goal::Restore(file.version),
        };
        let is_changed = removal.is_some() || digest(sides.base) != digest(sides.lost);
        let is_back = sides.is_back(removal.is_some());
        let is_open = is_changed && !is_back || is_saved_memory_lost && lost.is_some();
        let adjusted = present
            .filter(|_| is_open && removal.is_none())
            .and_then(|present| adjust(timeline, &goal, &present.path, &Whereabouts::default()));
        let id = timeline.id();
        let remainder = if is_saved_memory_lost && saved.is_some() {
            Some(Refusal { guest: id, reason: Reason::LostHibernation { id } })
        } else {
            adjusted.and_then(|adjustment| adjustment.remainder)
        };
        let is_volume_reused =
            present.is_none() && lost.is_some_and(|lost| timeline.has_successor_on_volume_of(lost));
        let conflict =
            if is_volume_reused || sides.has_other_guest() && !(is_back && lost.is_some()) {
                Some(Conflict::IdInUse)
            } else if !is_open {
                None
            } else if removal.is_some() || remainder.is_some() {
                Some(Conflict::BothChanged)
            } else {
                sides.conflict_of_contents()
            };
        Self { goal, is_open, conflict, removal: removal.filter(|_| is_open), remainder }
    }
}

fn digest(file: Option<&GuestFile>) -> Option<Digest> {
    file.map(|file| Digest::of(file.config.unlocked().as_bytes()))
}

struct Sides<'a> {
    base: Option<&'a GuestFile>,
    lost: Option<&'a GuestFile>,
    present: Option<&'a GuestFile>,
    /// A deletion has lost the write, so there never were two sides.
    is_deletion: bool,
}

impl Sides<'_> {
    fn removal(&self) -> Option<Removal> {
        let base = self.base?;
        let Some(lost) = self.lost else { return Some(Removal::Deleted) };
        let has_moved = lost.guest == base.guest && lost.path != base.path;
        has_moved.then(|| Removal::Moved { to: lost.node().to_owned() })
    }

    /// Two guests that were created apart are never the same one, however alike they are.
    fn has_other_guest(&self) -> bool {
        let Some(present) = self.present else { return false };
        let is_present = |file: &GuestFile| file.guest == present.guest;
        let shared = self.base.or(self.lost.filter(|_| self.is_deletion));
        !(shared.is_some_and(is_present) && self.lost.is_none_or(is_present))
    }

    fn is_back(&self, has_moved: bool) -> bool {
        match (self.lost, self.present) {
            // Another node may have restored a later version, which this history has missed.
            (Some(lost), Some(present)) if self.is_deletion => lost.guest == present.guest,
            (Some(lost), Some(present)) => {
                let may_be_elsewhere = !has_moved && !self.has_other_guest();
                lost.is_equivalent_to(&present.config, &present.settings)
                    && (may_be_elsewhere || lost.path == present.path)
            }
            (None, Some(_)) => self.has_other_guest(),
            (lost, None) => lost.is_none(),
        }
    }

    /// A migration on the other side is no conflict, so all three count as one file.
    fn conflict_of_contents(&self) -> Option<Conflict> {
        let path = &self.present.or(self.lost)?.path;
        let [base, lost, current] = [self.base, self.lost, self.present].map(digest);
        conflict(&[LostFile { path, base, lost, current }], self.present.map(|it| it.path.as_str()))
    }
}
