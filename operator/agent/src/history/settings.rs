//! The cluster's settings for the history. They are on the host's disk, so that they also hold at a
//! boot without the API server.

use std::io;

use pvecm_crds::cluster::{DEFAULT_MAX_AGE_DAYS, FileHistory};

use super::error::HistoryError;
use crate::host::small_file::{self, Stored};
use crate::ports::{DiskFile, Host};

const DAY_SECS: i64 = 86_400;

/// The bounds of a history that is switched on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Bounds {
    pub max_age_secs: i64,
    pub max_size_mib: u64,
}

/// Stores the settings of the spec, unless the disk has them.
pub(crate) fn write(host: &Host, settings: FileHistory) -> io::Result<()> {
    let is_stored = match small_file::read_json::<FileHistory>(host, DiskFile::HistorySettings) {
        Stored::Found(stored) => stored == settings,
        Stored::Missing => settings == FileHistory::default(),
        Stored::Unreadable(_) | Stored::Damaged(_) => false,
    };
    if is_stored {
        return Ok(());
    }
    host.disk.replace(DiskFile::HistorySettings, &serde_json::to_vec(&settings)?)
}

/// Fails if the history is switched off. Unknown settings stop it too, because the defaults could
/// prune a longer history, or record one that is not wanted.
pub(crate) fn bounds(host: &Host) -> Result<Bounds, HistoryError> {
    let stored = small_file::read_json(host, DiskFile::HistorySettings).or_fail();
    let settings: FileHistory = stored.map_err(HistoryError::Settings)?.unwrap_or_default();
    if settings.enabled == Some(false) {
        return Err(HistoryError::Off);
    }
    Ok(Bounds {
        max_age_secs: i64::from(settings.max_age_days.unwrap_or(DEFAULT_MAX_AGE_DAYS)) * DAY_SECS,
        max_size_mib: settings.max_size_mib.unwrap_or(256).unsigned_abs().into(),
    })
}
