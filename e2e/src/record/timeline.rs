//! Computes from a record when a condition, such as quorum, was true.

use super::event::{Event, Line};
use super::{Cause, Gap};

/// The recorder writes a line every second. A longer pause than this counts as not recorded.
const MAX_PAUSE_MS: u64 = 5000;

/// The effect of one recorded line on a condition such as quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    /// The condition is true from this line on.
    Good,
    /// The condition is false from this line on.
    Bad(Cause),
    /// The condition is unchanged, and is still being recorded.
    Same,
    /// The line does not even show that the condition is still being recorded.
    Unrelated,
}

/// The times at which a condition became true or false.
#[derive(Clone, Debug)]
pub(super) struct Timeline {
    /// Start times in ascending order, each with the cause if the condition is false. The last
    /// entry has no end.
    changes: Vec<(u64, Option<Cause>)>,
}

impl Timeline {
    /// Builds the timeline of all `lines`, and extends it to `to_ms`.
    pub(super) fn new(lines: &[Line], to_ms: u64, classify: fn(&Event) -> State) -> Self {
        let mut now = Some(Cause::NotRecorded);
        let mut changes = vec![(0, now)];
        let mut alive_ms = 0;
        for line in lines {
            let at_ms = line.realtime_ms;
            let state = classify(&line.event);
            if state == State::Unrelated {
                continue;
            }
            if at_ms - alive_ms > MAX_PAUSE_MS {
                changes.extend([(alive_ms, Some(Cause::NotRecorded)), (at_ms, now)]);
            }
            // The state between the last line and a restart of the recorder is unknown.
            if line.event == Event::Started {
                changes.push((alive_ms, Some(Cause::NotRecorded)));
            }
            alive_ms = at_ms;
            now = match state {
                State::Good => None,
                State::Bad(cause) => Some(cause),
                State::Same | State::Unrelated => continue,
            };
            changes.push((at_ms, now));
        }
        if to_ms.saturating_sub(alive_ms) > MAX_PAUSE_MS {
            changes.push((alive_ms, Some(Cause::NotRecorded)));
        }
        Self { changes }
    }

    /// Returns the intervals in which the condition was false. Adjacent ones are merged and keep
    /// the first cause.
    pub(super) fn gaps(&self, from_ms: u64, to_ms: u64) -> Vec<Gap> {
        let mut gaps: Vec<Gap> = Vec::new();
        for (index, &(begin, cause)) in self.changes.iter().enumerate() {
            let end = self.changes.get(index + 1).map_or(u64::MAX, |next| next.0);
            let Some(cause) = cause else { continue };
            match gaps.last_mut() {
                Some(last) if last.to_ms == begin => last.to_ms = end,
                _ => gaps.push(Gap { from_ms: begin, to_ms: end, cause }),
            }
        }
        // Keep zero-length gaps, but drop a gap that ends exactly where the window starts.
        gaps.retain(|gap| gap.from_ms < to_ms && (gap.to_ms > from_ms || gap.from_ms >= from_ms));
        for gap in &mut gaps {
            gap.from_ms = gap.from_ms.max(from_ms);
            gap.to_ms = gap.to_ms.min(to_ms);
        }
        gaps
    }

    /// Returns the first time at or after `at_ms` at which the condition was true.
    pub(super) fn first_good(&self, at_ms: u64) -> Option<u64> {
        let ends = self.changes.iter().skip(1).map(|next| next.0).chain([u64::MAX]);
        let mut spans = self.changes.iter().zip(ends);
        let (&(begin, _), _) = spans.find(|&(&(begin, cause), end)| {
            let lasts = end > begin.max(at_ms);
            cause.is_none() && lasts
        })?;
        Some(begin.max(at_ms))
    }
}
