//! The edits of corosync.conf that no change has made.

use pvecm_crds::file_edit::FileEdit;
use pvecm_crds::host::HostHealth;

use super::live::{ClusterSnapshot, released};

/// Each host records all edits, so the one that has seen the newest counts.
fn newest_report(snapshot: &ClusterSnapshot) -> Option<&HostHealth> {
    let reports = snapshot.hosts.values().filter_map(|host| host.status.as_ref()?.health.as_ref());
    reports.max_by_key(|health| edits_of_config(health).next().map(|edit| &edit.time))
}

fn edits_of_config(health: &HostHealth) -> impl Iterator<Item = &FileEdit> {
    health.file_edits.iter().filter(|edit| edit.digest.is_some())
}

fn is_manual(snapshot: &ClusterSnapshot, edit: &FileEdit) -> bool {
    let begun = snapshot.changes.iter().filter(|change| released(change) > 0);
    let stages = begun.flat_map(|change| &change.spec.plan.stages);
    let mut written = stages.flat_map(|stage| stage.back.iter().chain([&stage.config]));
    // The change that made an older edit may have been deleted.
    let oldest = snapshot.changes.first().filter(|change| change.spec.number > 1);
    let known_since = oldest.and_then(|change| change.metadata.creation_timestamp.as_ref());
    known_since.is_none_or(|since| edit.time >= *since)
        && !written.any(|config| Some(&config.digest) == edit.digest.as_ref())
}

/// The newest first.
pub fn all(snapshot: &ClusterSnapshot) -> Vec<&FileEdit> {
    let edits = newest_report(snapshot).into_iter().flat_map(edits_of_config);
    edits.filter(|edit| is_manual(snapshot, edit)).collect()
}

/// corosync.conf before its last edit, if that was a manual one.
pub fn before_last(snapshot: &ClusterSnapshot) -> Option<&str> {
    let report = newest_report(snapshot)?;
    edits_of_config(report).next().filter(|edit| is_manual(snapshot, edit))?;
    report.earlier_config.as_deref()
}
