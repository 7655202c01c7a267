//! Remembers since when a source has not answered.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;
use tokio::time::Instant;

use crate::ports::{Clock, Source};

/// How long a source may be silent before the status says so. Sixteen nodes synchronise within 9 s.
const REPORTED_AFTER: Duration = Duration::from_secs(10);

/// The sources that did not answer the last observation.
#[derive(Debug, Default)]
pub(crate) struct Silence {
    sources: BTreeMap<Source, Since>,
    has_all_answered_once: bool,
}

#[derive(Debug)]
struct Since {
    /// The first deadline that was missed.
    noticed: Instant,
    /// The time of the request with that deadline.
    asked: Timestamp,
}

impl Since {
    fn is_reported(&self) -> bool {
        self.noticed.elapsed() + Source::DEADLINE >= REPORTED_AFTER
    }
}

impl Silence {
    /// Records the silent sources of an observation.
    pub fn update(&mut self, silent: &BTreeSet<Source>, clock: &dyn Clock) {
        self.has_all_answered_once |= silent.is_empty();
        self.sources.retain(|source, _| silent.contains(source));
        for source in silent {
            self.sources.entry(*source).or_insert_with(|| {
                tracing::warn!("{source} does not answer");
                let now = clock.time();
                let asked = now.checked_sub(Source::DEADLINE).unwrap_or(now);
                Since { noticed: Instant::now(), asked }
            });
        }
    }

    /// Whether a part of the last observation is old. Only a rescue may act on such a host.
    pub fn is_any(&self) -> bool {
        !self.sources.is_empty()
    }

    /// Whether this source did not answer the last observation.
    pub fn is_silent(&self, source: Source) -> bool {
        self.sources.contains_key(&source)
    }

    /// Whether this source has been silent for long enough to be reported.
    pub fn has_lasted(&self, source: Source) -> bool {
        self.sources.get(&source).is_some_and(Since::is_reported)
    }

    /// Whether a part of the host has been unknown since the agent started.
    pub fn has_lasted_since_start(&self) -> bool {
        self.is_any() && !self.has_all_answered_once
    }

    /// Whether a source is silent, but not for long enough to be reported.
    pub fn is_recent(&self) -> bool {
        self.sources.values().any(|since| !since.is_reported())
    }

    /// Names the sources that have been silent for long. It gives a time and not an age, so that
    /// the status is written only once.
    pub fn message(&self) -> Option<String> {
        let reported = self.sources.iter().filter(|(_, since)| since.is_reported());
        let each: Vec<_> = reported
            .map(|(source, since)| format!("{source} has not answered since {:.0}", since.asked))
            .collect();
        (!each.is_empty()).then(|| each.join("; "))
    }
}
