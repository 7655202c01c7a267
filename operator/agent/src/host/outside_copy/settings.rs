//! The settings of the outside copy and its last attempt, which the agent shares with its commands.

use std::io;
use std::time::Duration;

use jiff::Timestamp;
use pvecm_crds::outside_copy::{OutsideCopy, OutsideCopyStatus};
use serde::{Deserialize, Serialize};

use crate::host::small_file::{self, Stored};
use crate::ports::{DiskFile, Host, Note};

/// The host's copy of the spec's settings, or else of those in [`super::record`]. With it, the copies go on
/// without the API server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Settings {
    pub copy: OutsideCopy,
    /// The record replaces such settings when the spec no longer has any.
    pub is_from_spec: bool,
}

/// `None` if the copy is switched off.
pub(crate) fn settings(host: &Host) -> io::Result<Option<Settings>> {
    stored_settings(host).or_fail()
}

pub(super) fn stored_settings(host: &Host) -> Stored<Settings> {
    small_file::read_json(host, DiskFile::CopySettings)
}

/// Also forgets the last attempt, which says nothing about these settings.
pub(crate) fn store_settings(host: &Host, settings: &Settings) -> io::Result<()> {
    host.notes.write_note(Note::Copy, b"")?;
    host.disk.replace(DiskFile::CopySettings, &serde_json::to_vec(settings)?)
}

/// An attempt to bring the copy up to date.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Attempt {
    #[serde(flatten)]
    pub status: OutsideCopyStatus,
    /// Why the copies would be lost together with the cluster.
    pub weakness: Option<String>,
    pub rehearsal: Option<Rehearsal>,
}

/// A rehearsal that takes longer than this has failed.
pub(crate) const LONGEST_REHEARSAL: Duration = Duration::from_mins(4);

/// The last rehearsal that has begun. Its result is in the status.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Rehearsal {
    pub began: Timestamp,
    /// Changes with an upgrade of pmxcfs or of the agent.
    pub programs: String,
    pub has_ended: bool,
}

impl Rehearsal {
    pub fn is_running(&self, now: Timestamp) -> bool {
        !self.has_ended && now.duration_since(self.began).unsigned_abs() < LONGEST_REHEARSAL
    }
}

/// The last attempt of this host with these settings.
pub(crate) fn last_attempt(host: &Host, copy: &OutsideCopy) -> Option<Attempt> {
    match small_file::read_json::<Attempt>(host, Note::Copy) {
        Stored::Found(attempt) => attempt.status.is_for(copy).then_some(attempt),
        Stored::Missing => None,
        // The note may have told of a failure. The next attempt replaces it.
        Stored::Unreadable(error) | Stored::Damaged(error) => {
            let mut attempt = Attempt::default();
            attempt.status.storage.clone_from(&copy.storage);
            attempt.status.recipient.clone_from(&copy.recipient);
            attempt.status.failure = Some(error.to_string());
            Some(attempt)
        }
    }
}

/// Records an attempt. It starts from the previous one, so that a failure keeps the newest copy's time.
pub(crate) fn record_attempt(
    host: &Host,
    copy: &OutsideCopy,
    edit: impl FnOnce(&mut Attempt),
) -> io::Result<()> {
    let mut attempt = last_attempt(host, copy).unwrap_or_default();
    attempt.status.storage.clone_from(&copy.storage);
    attempt.status.recipient.clone_from(&copy.recipient);
    edit(&mut attempt);
    for text in [&mut attempt.status.failure, &mut attempt.status.rehearsal_failure] {
        *text = text.as_deref().map(pvecm_crds::limited);
    }
    host.notes.write_note(Note::Copy, &serde_json::to_vec(&attempt)?)
}

/// The last attempt of this host with its present settings.
pub(crate) fn present_attempt(host: &Host) -> Option<Attempt> {
    last_attempt(host, &settings(host).ok()??.copy)
}

/// Why this host writes no copy, although it should.
pub(crate) fn failure(host: &Host) -> Option<String> {
    match settings(host) {
        Ok(settings) => last_attempt(host, &settings?.copy)?.status.failure,
        Err(error) => Some(error.to_string()),
    }
}
