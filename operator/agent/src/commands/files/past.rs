//! Cuts the versions of a file or a guest at a point, and says if the history is unsure about it.

use pvecm_core::pve::history::guest::{Step, Timeline};

use crate::history::coverage::Coverage;
use crate::history::store::{Cause, Gap, Kind, Version};

/// The boundary between the versions that count and the later ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Cut {
    /// At this time, in seconds since 1970.
    Time(i64),
    /// Right after this version.
    After(i64),
    /// Right before this version, whenever the one before it was written.
    Before(i64),
}

/// Why the version before a cut may not be the one that /etc/pve had then.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Doubt {
    /// The versions before this time are gone.
    Expired { since_secs: i64 },
    /// The disk has altered the version with this number.
    Damaged(i64),
    /// `known` is the last version from before the gap.
    Gap { gap: Gap, known: Option<i64> },
}

impl Cut {
    pub fn includes(self, id: i64, time_secs: i64) -> bool {
        match self {
            Self::Time(secs) => time_secs <= secs,
            Self::After(last) => id <= last,
            Self::Before(first) => id < first,
        }
    }

    /// The last of one path's versions that counts.
    pub fn version(self, versions: &[Version]) -> Option<&Version> {
        versions.iter().rfind(|version| self.includes(version.id, version.writing.time_secs))
    }

    /// The last of a guest's steps that counts, and is no intermediate state.
    pub fn step(self, timeline: &Timeline) -> Option<&Step> {
        timeline.settled().rfind(|step| self.includes(step.version, step.time_secs))
    }

    /// `chosen` is the ID of the one among `versions` that counts. None is missing after `since_secs`.
    pub fn doubt(
        self,
        versions: &[Version],
        chosen: Option<i64>,
        since_secs: i64,
        coverage: &Coverage,
    ) -> Option<Doubt> {
        let next = versions.iter().find(|version| Some(version.id) > chosen)?;
        let previous = versions.iter().find(|version| Some(version.id) == chosen);
        // Such a deletion may be the half of a move that is left.
        let is_unexplained = |it: &Version| {
            let is_shortened = since_secs > coverage.since_secs;
            is_shortened && it.kind == Kind::Deleted && it.writing.time_secs <= since_secs
        };
        let previous = previous.filter(|it| !is_unexplained(it));
        let next_secs = next.writing.time_secs;
        let has_expired = match previous {
            // A missing version says nothing about a time before the history's beginning.
            None => next_secs <= since_secs || !self.is_after(since_secs),
            // A version that a merge has replaced outlives its successors.
            Some(previous) => previous.replaced_secs.is_some_and(|secs| {
                secs < next_secs && self.is_after(secs) && !matches!(self, Self::After(_))
            }),
        };
        if has_expired {
            return Some(Doubt::Expired { since_secs });
        }
        // What a merge has replaced was this node's own database, so nothing is missing before it.
        let gap = coverage.gap_before(next.batch).filter(|_| next.cause != Cause::Merge)?;
        let is_inside = self.is_after(gap.from_secs) && !matches!(self, Self::After(_));
        is_inside.then_some(Doubt::Gap { gap, known: chosen })
    }

    /// Whether the cut may lie at or after a time.
    fn is_after(self, time_secs: i64) -> bool {
        match self {
            Self::Time(secs) => secs >= time_secs,
            Self::After(_) | Self::Before(_) => true,
        }
    }
}
