//! The times for which a history has every version, and those in which it saw no write.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use pvecm_core::pve::history::Shortened;
use serde::{Deserialize, Serialize};

use super::store::{Gap, State};
use crate::host::small_file::{self, Stored};
use crate::ports::{Host, Note};

/// A time in the host's time zone, as `files restore --at` reads it.
pub(crate) fn local_time(secs: i64) -> String {
    let time = Timestamp::from_second(secs).unwrap_or_default();
    time.to_zoned(TimeZone::system()).strftime("%F %T").to_string()
}

/// The agent looks every two seconds. After this time without a look, it was stopped or cut off.
const LONGEST_PAUSE_SECS: u64 = 10;
const MOST_GAPS: usize = 64;

/// What one node's history knows completely.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct Coverage {
    /// Older versions have expired, or were never recorded.
    pub since_secs: i64,
    /// The oldest first.
    pub gaps: Vec<Gap>,
}

impl Coverage {
    pub fn gap_before(&self, batch: i64) -> Option<Gap> {
        self.gaps.iter().copied().find(|gap| gap.batch == batch)
    }

    /// Whether it has the versions that another history lacks.
    pub fn fills(&self, other: Gap) -> bool {
        let overlaps = |gap: &Gap| gap.from_secs < other.to_secs && other.from_secs < gap.to_secs;
        self.since_secs <= other.from_secs && !self.gaps.iter().any(overlaps)
    }
}

impl State {
    pub fn coverage(&self) -> Coverage {
        Coverage { since_secs: self.complete_since, gaps: self.gaps.clone() }
    }

    /// Why it lacks versions that are younger than its period.
    pub fn shortened(&self) -> Option<Shortened> {
        let full =
            self.shortened.clone().map(|(files, shortest)| Shortened::Full { files, shortest });
        self.emptied_secs.map(|secs| Shortened::Emptied(local_time(secs))).or(full)
    }

    /// Notes a gap before the next batch, unless the history has looked recently.
    pub(super) fn note_gap(&mut self, host: &Host) {
        let to_secs = host.clock.time().as_second();
        let from_secs = match small_file::read_json(host, Note::HistorySeen) {
            Stored::Found(seen_secs) => seen_secs,
            // A boot removes the note. The last write is no later than the last look.
            Stored::Missing | Stored::Unreadable(_) | Stored::Damaged(_) => self.tip.mtime,
        };
        if to_secs.abs_diff(from_secs) <= LONGEST_PAUSE_SECS {
            return;
        }
        self.gaps.push(Gap { from_secs: from_secs.min(to_secs), to_secs, batch: self.serial + 1 });
        self.gaps.retain(|gap| gap.to_secs >= self.complete_since);
        if self.gaps.len() > MOST_GAPS {
            self.complete_since = self.gaps.remove(0).to_secs;
        }
    }
}

/// Notes that the history has the cluster's present files. The store cannot say so, because an idle
/// history writes nothing to the disk.
pub(super) fn note_seen(host: &Host) {
    let now = host.clock.time().as_second().to_string();
    // Without the note, the history claims a gap that it does not have. That is safe.
    let _run_is_full = host.notes.write_note(Note::HistorySeen, now.as_bytes());
}
