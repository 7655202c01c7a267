//! Parses the output of a host's recorder, and provides the queries that scenarios run on it.
//!
//! Queries cover a window of wall-clock time, in milliseconds since the Unix epoch. Missing data
//! counts as a failure: a host is quorate or writable only while its record shows that. A recorder
//! that never ran or that crashed therefore cannot make a scenario pass. This module does no I/O.

#[path = "../recorder/src/event.rs"]
pub mod event;

#[cfg(test)]
mod tests;
mod timeline;

use std::collections::BTreeMap;
use std::fmt::{Display, Formatter};

use anyhow::{Context, bail};

use self::event::{CmapValue, Event, Line};
use self::timeline::{State, Timeline};

/// The events that one host recorded, in chronological order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Record {
    lines: Vec<Line>,
}

/// An interval in which a condition was false, clipped to the queried window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Gap {
    /// The start, in milliseconds since the Unix epoch.
    pub from_ms: u64,
    /// The exclusive end. It equals the start if the gap lasted less than a millisecond.
    pub to_ms: u64,
    /// The reason why the condition was false at the start of the interval.
    pub cause: Cause,
}

/// Why a host does not count as quorate, or as writable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The recorder was not running, or wrote nothing for too long.
    NotRecorded,
    /// The recorder had no connection to corosync.
    CorosyncDown,
    /// Corosync was running and reported no quorum, or had not reported yet.
    NotQuorate,
    /// /etc/pve was not mounted, was disconnected, or was read-only.
    ReadOnly,
}

/// A change of the ring or the members, as observed by one host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MembershipChange {
    /// Milliseconds since the Unix epoch.
    pub at_ms: u64,
    /// The new ring, `<representative's nodeid>.<sequence>`.
    pub ring_id: String,
    /// The members' node IDs, in ascending order.
    pub members: Vec<u32>,
}

/// The activation of a configuration version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VersionChange {
    /// Milliseconds since the Unix epoch.
    pub at_ms: u64,
    /// A member's node ID, or `None` for the host's own `totem.config_version`.
    pub node: Option<u32>,
    /// The version.
    pub version: u64,
}

impl Record {
    /// Parses a record. A last line without a newline is still being written and is ignored. Any
    /// other invalid line is an error that gives the line number.
    pub fn parse(text: &str) -> anyhow::Result<Self> {
        let finished = text.rfind('\n').map_or("", |end| &text[..end]);
        let parse = |(index, line): (usize, &str)| {
            serde_json::from_str(line).with_context(|| format!("line {} of a record", index + 1))
        };
        let mut lines: Vec<Line> =
            finished.lines().enumerate().map(parse).collect::<anyhow::Result<_>>()?;
        // The recorder's threads timestamp lines before queueing them, so lines can be out of
        // order.
        lines.sort_by_key(|line| line.realtime_ms);
        Ok(Self { lines })
    }

    /// Returns the intervals in which the host was not quorate or had no connection to corosync.
    pub fn quorum_gaps(&self, from_ms: u64, to_ms: u64) -> Vec<Gap> {
        Timeline::new(&self.lines, to_ms, quorate).gaps(from_ms, to_ms)
    }

    /// Returns the intervals in which /etc/pve was not writable.
    pub fn read_only_gaps(&self, from_ms: u64, to_ms: u64) -> Vec<Gap> {
        Timeline::new(&self.lines, to_ms, writable).gaps(from_ms, to_ms)
    }

    /// Returns the first time at or after `at_ms` at which the host was quorate.
    pub fn first_quorate_after(&self, at_ms: u64) -> Option<u64> {
        Timeline::new(&self.lines, at_ms, quorate).first_good(at_ms)
    }

    /// Returns the first time at or after `at_ms` at which /etc/pve was writable.
    pub fn first_writable_after(&self, at_ms: u64) -> Option<u64> {
        Timeline::new(&self.lines, at_ms, writable).first_good(at_ms)
    }

    /// Returns the changes of the ring or the members in the window. The first membership that the
    /// host observes counts as a change. Observing the same one after a reconnect does not.
    pub fn membership_changes(&self, from_ms: u64, to_ms: u64) -> Vec<MembershipChange> {
        let mut known = None;
        let mut changes = Vec::new();
        for line in &self.lines {
            let (Event::Quorum { ring_id, members, .. }
            | Event::Membership { ring_id, members, .. }) = &line.event
            else {
                continue;
            };
            let mut members = members.clone();
            members.sort_unstable();
            let current = Some((ring_id, members.clone()));
            if current != known && within(line.realtime_ms, from_ms, to_ms) {
                let at_ms = line.realtime_ms;
                changes.push(MembershipChange { at_ms, ring_id: ring_id.clone(), members });
            }
            known = current;
        }
        changes
    }

    /// Returns the changes of `config_version` in the window, for the host itself and for each
    /// member as the host observes it.
    pub fn config_versions(&self, from_ms: u64, to_ms: u64) -> Vec<VersionChange> {
        let mut known: BTreeMap<Option<u32>, u64> = BTreeMap::new();
        let mut changes = Vec::new();
        for line in &self.lines {
            let Some((node, version)) = version(&line.event) else { continue };
            let is_new = known.insert(node, version) != Some(version);
            if is_new && within(line.realtime_ms, from_ms, to_ms) {
                changes.push(VersionChange { at_ms: line.realtime_ms, node, version });
            }
        }
        changes
    }

    /// Checks that the host was quorate throughout the window. The error names `host` and every
    /// gap.
    pub fn assert_quorate_throughout(
        &self,
        host: &str,
        from_ms: u64,
        to_ms: u64,
    ) -> anyhow::Result<()> {
        let gaps = self.quorum_gaps(from_ms, to_ms);
        ensure_empty(&format!("{host} was not quorate"), &gaps, from_ms)
    }

    /// Checks that /etc/pve was writable throughout the window. The error names `host` and every
    /// gap.
    pub fn assert_writable_throughout(
        &self,
        host: &str,
        from_ms: u64,
        to_ms: u64,
    ) -> anyhow::Result<()> {
        let gaps = self.read_only_gaps(from_ms, to_ms);
        ensure_empty(&format!("/etc/pve of {host} was not writable"), &gaps, from_ms)
    }

    /// Checks that the membership was recorded throughout the window and did not change. The error
    /// names `host` and every change.
    pub fn assert_no_membership_change(
        &self,
        host: &str,
        from_ms: u64,
        to_ms: u64,
    ) -> anyhow::Result<()> {
        let unobserved = Timeline::new(&self.lines, to_ms, watched).gaps(from_ms, to_ms);
        ensure_empty(&format!("the membership of {host} was not recorded"), &unobserved, from_ms)?;
        let changes = self.membership_changes(from_ms, to_ms);
        ensure_empty(&format!("the membership of {host} changed"), &changes, from_ms)
    }
}

/// An item in an error message, described with its offset from the start of the window.
trait Describe {
    fn describe(&self, from_ms: u64) -> String;
}

impl Describe for Gap {
    fn describe(&self, from_ms: u64) -> String {
        let Self { from_ms: at_ms, to_ms, cause } = self;
        format!("{} for {} ms ({cause})", format_time(*at_ms, from_ms), to_ms - at_ms)
    }
}

impl Describe for MembershipChange {
    fn describe(&self, from_ms: u64) -> String {
        let Self { at_ms, ring_id, members } = self;
        format!("{} to {members:?} (ring {ring_id})", format_time(*at_ms, from_ms))
    }
}

impl Display for Cause {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> std::fmt::Result {
        formatter.write_str(match self {
            Self::NotRecorded => "nothing recorded",
            Self::CorosyncDown => "no connection to corosync",
            Self::NotQuorate => "no quorum",
            Self::ReadOnly => "missing or read-only",
        })
    }
}

fn ensure_empty(what: &str, items: &[impl Describe], from_ms: u64) -> anyhow::Result<()> {
    if items.is_empty() {
        return Ok(());
    }
    let described: Vec<String> = items.iter().map(|item| item.describe(from_ms)).collect();
    bail!("{what}: {}", described.join(", "))
}

fn format_time(at_ms: u64, from_ms: u64) -> String {
    format!("at {at_ms} (+{} ms)", at_ms - from_ms)
}

fn within(at_ms: u64, from_ms: u64, to_ms: u64) -> bool {
    (from_ms..to_ms).contains(&at_ms)
}

/// Determines how an event affects whether the host counts as quorate. Any event shows that the
/// recorder is running.
fn quorate(event: &Event) -> State {
    match event {
        Event::Started | Event::CorosyncLost => State::Bad(Cause::CorosyncDown),
        Event::CorosyncConnected | Event::Quorum { quorate: false, .. } => {
            State::Bad(Cause::NotQuorate)
        }
        Event::Quorum { quorate: true, .. } => State::Good,
        Event::Alive | Event::Membership { .. } | Event::Cmap { .. } | Event::Writable { .. } => {
            State::Same
        }
    }
}

/// The membership is recorded while the recorder is connected to corosync.
fn watched(event: &Event) -> State {
    match event {
        Event::Started | Event::CorosyncLost => State::Bad(Cause::CorosyncDown),
        Event::CorosyncConnected => State::Good,
        Event::Alive
        | Event::Quorum { .. }
        | Event::Membership { .. }
        | Event::Cmap { .. }
        | Event::Writable { .. } => State::Same,
    }
}

/// Only samples of /etc/pve show that writability is still being recorded, because other events
/// continue while an access to /etc/pve hangs.
fn writable(event: &Event) -> State {
    match event {
        Event::Started => State::Bad(Cause::NotRecorded),
        Event::Writable { writable: true } => State::Good,
        Event::Writable { writable: false } => State::Bad(Cause::ReadOnly),
        Event::Alive
        | Event::CorosyncConnected
        | Event::CorosyncLost
        | Event::Quorum { .. }
        | Event::Membership { .. }
        | Event::Cmap { .. } => State::Unrelated,
    }
}

fn version(event: &Event) -> Option<(Option<u32>, u64)> {
    let Event::Cmap { key, value: Some(CmapValue::Number(version)) } = event else { return None };
    if key == "totem.config_version" {
        return Some((None, *version));
    }
    let node = key.strip_prefix("runtime.members.")?.strip_suffix(".config_version")?;
    Some((Some(node.parse().ok()?), *version))
}
