//! The cluster's settings for the history. They are on the host's disk, so that they also hold at a
//! boot without the API server.

use std::io;

use pvecm_crds::cluster::FileHistory;

use crate::ports::{DiskFile, Host};

const DAY_SECS: i64 = 86_400;

/// The bounds of a history that is switched on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Bounds {
    pub max_age_secs: i64,
    pub max_size_mib: u64,
}

/// The stored settings. A missing or damaged file gives the defaults.
pub(crate) fn read(host: &Host) -> FileHistory {
    let bytes = host.disk.read(DiskFile::HistorySettings).ok().flatten();
    bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default()
}

/// Stores the settings of the spec, if they differ.
pub(crate) fn write(host: &Host, settings: FileHistory) -> io::Result<()> {
    if read(host) == settings {
        return Ok(());
    }
    host.disk.replace(DiskFile::HistorySettings, &serde_json::to_vec(&settings)?)
}

/// `None` if the history is switched off.
pub(crate) fn bounds(host: &Host) -> Option<Bounds> {
    let settings = read(host);
    settings.enabled.unwrap_or(true).then(|| Bounds {
        max_age_secs: i64::from(settings.max_age_days.unwrap_or(30)) * DAY_SECS,
        max_size_mib: settings.max_size_mib.unwrap_or(256).unsigned_abs().into(),
    })
}
