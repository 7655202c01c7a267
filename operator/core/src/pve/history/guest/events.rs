//! The part of a timeline that may leave the host: names and times, and no value of a setting.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::adjustment::adjust;
use super::identity::Sight;
use super::left::Left;
use super::misfit::Misfit;
use super::rule::{Goal, Reason, Refusal, Whereabouts, decide};
use super::timeline::{GuestFile, Step, Timeline};
use crate::ids::Digest;

const MAY_WAIT: &str =
    "If the guest runs, a setting that Proxmox VE cannot hot-plug waits for its next start.";
/// The bounds of the list of settings in the API.
const MOST_NAMES: usize = 16;
const LONGEST_NAME: usize = 32;

/// What has happened to a guest's configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum GuestChangeKind {
    Created,
    Changed,
    Moved,
    Deleted,
    Restored,
}

/// One change of a guest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// The guest's ID.
    pub guest: u32,
    /// The guest's name.
    pub name: Option<String>,
    /// The guest's node afterwards, or before its deletion.
    pub node: String,
    /// The number of the change in the history.
    pub version: i64,
    /// Seconds since 1970.
    pub time_secs: i64,
    /// What has happened.
    pub kind: GuestChangeKind,
    /// The names of the changed settings.
    pub settings: Vec<String>,
    /// Versions before it may be missing, so none is offered.
    pub follows_gap: bool,
    /// `None` if there is nothing to restore.
    pub restore: Result<Option<Offer>, Refusal>,
}

/// The offer to restore the configuration from before an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Offer {
    /// It also depends on the present version, so a request cannot undo a change that came after it.
    pub id: String,
    /// What the rule is asked for.
    pub goal: Goal,
    /// The names of the settings that would change.
    pub settings: Vec<String>,
    /// What the restore leaves, and how the configuration may not fit the storage.
    pub warnings: BTreeSet<&'static str>,
}

impl Offer {
    /// The guest of an offer's ID. `None` for the ID of a lost write.
    pub fn guest_of(id: &str) -> Option<u32> {
        id.split_once('-')?.0.parse().ok()
    }
}

/// The events of a timeline, the newest first. `host` has that timeline in its history.
pub fn events<'a>(timeline: &'a Timeline, host: &'a str) -> impl Iterator<Item = Event> + 'a {
    let earlier = timeline.visible().rev().skip(1).map(Some).chain([None]);
    let steps = timeline.visible().rev().zip(earlier);
    steps.filter_map(move |(step, earlier)| event(timeline, host, step, earlier))
}

fn event(timeline: &Timeline, host: &str, step: &Step, earlier: Option<&Step>) -> Option<Event> {
    let old = earlier.and_then(|earlier| earlier.file.as_ref());
    let (kind, file, settings) = match (old, &step.file) {
        (Some(old), None) => (GuestChangeKind::Deleted, old, Vec::new()),
        (None, Some(new)) if versions_of(timeline, new).any(|version| version < new.version) => {
            (GuestChangeKind::Restored, new, Vec::new())
        }
        (None, Some(new)) => (GuestChangeKind::Created, new, Vec::new()),
        (Some(old), Some(new)) if step.is_edit_of(earlier?) => {
            (GuestChangeKind::Changed, new, changed_settings(timeline, old, new))
        }
        (Some(old), Some(new)) if old.path != new.path => (GuestChangeKind::Moved, new, Vec::new()),
        (Some(_), Some(_)) | (None, None) => return None,
    };
    let follows_gap = step.sight == Sight::AfterGap;
    let wanted = old.filter(|old| !follows_gap && is_open(timeline, kind, old));
    Some(Event {
        guest: timeline.id(),
        name: file.config.name().map(str::to_owned),
        node: file.node().to_owned(),
        version: step.version,
        time_secs: step.time_secs,
        kind,
        settings,
        follows_gap,
        restore: wanted.map_or(Ok(None), |wanted| offer(timeline, host, wanted)),
    })
}

/// The names of the settings that an edit has changed. Those that still wait for a start say so.
fn changed_settings(timeline: &Timeline, old: &GuestFile, new: &GuestFile) -> Vec<String> {
    let present = timeline.present().map(|file| &file.settings);
    let mut names = Vec::new();
    for name in new.settings.differences(&old.settings) {
        let waits = present.is_some_and(|now| {
            now.is_pending(name) && now.intended(name) == new.settings.intended(name)
        });
        let marked =
            Some(format!("{name} (pending)")).filter(|it| waits && it.len() <= LONGEST_NAME);
        names.push(marked.unwrap_or_else(|| name.to_owned()));
    }
    if new.config.snapshots() != old.config.snapshots() {
        names.push("snapshots".to_owned());
    }
    bounded(names)
}

/// The last name may count the rest.
fn bounded(mut names: Vec<String>) -> Vec<String> {
    if names.len() > MOST_NAMES {
        let rest = names.split_off(MOST_NAMES - 1).len();
        names.push(format!("{rest} more"));
    }
    names
}

/// Whether an event can still be taken back. A missing guest returns only by its last deletion.
fn is_open(timeline: &Timeline, kind: GuestChangeKind, old: &GuestFile) -> bool {
    match kind {
        GuestChangeKind::Created | GuestChangeKind::Restored | GuestChangeKind::Moved => false,
        GuestChangeKind::Changed => timeline.present().is_some_and(|now| !now.has_content_of(old)),
        GuestChangeKind::Deleted => {
            versions_of(timeline, old).all(|version| version <= old.version)
        }
    }
}

/// The versions of this file's guest, without the intermediate states.
fn versions_of(timeline: &Timeline, own: &GuestFile) -> impl Iterator<Item = i64> {
    let files = timeline.settled().filter_map(|step| step.file.as_ref());
    files.filter(|file| file.guest == own.guest).map(|file| file.version)
}

/// `None` if a restore would change nothing, as after a disk move.
fn offer(timeline: &Timeline, host: &str, wanted: &GuestFile) -> Result<Option<Offer>, Refusal> {
    let goal = Goal::Restore(wanted.version);
    // The nodes are asked where the guest runs only when it is restored.
    let whereabouts = Whereabouts::default();
    match decide(timeline, &goal, &whereabouts) {
        Ok(_) | Err(Refusal { reason: Reason::MayRun { .. }, .. }) => {}
        Err(refusal) => return Err(refusal),
    }
    let adjustment = adjust(timeline, &goal, &wanted.path, &whereabouts);
    let Some(adjustment) = adjustment.filter(|it| it.replaces_file || !it.changes.is_empty())
    else {
        return Ok(None);
    };
    let mut warnings: BTreeSet<_> = adjustment.left.iter().map(Left::without_values).collect();
    warnings.extend(adjustment.misfit.as_ref().map(Misfit::without_values));
    if adjustment.changes.iter().any(|change| change.is_pending) {
        warnings.insert(MAY_WAIT);
    }
    let settings = bounded(adjustment.changes.into_iter().map(|change| change.name).collect());
    let last = timeline.visible().next_back().map(|step| (step.version, step.time_secs));
    let (version, time_secs) = last.unwrap_or_default();
    let named = format!("{host} {} {version} {time_secs}", wanted.version);
    let id = format!("{}-{:.12}", timeline.id(), Digest::of(named.as_bytes()).to_string());
    Ok(Some(Offer { id, goal, settings, warnings }))
}
