//! The keys of corosync.conf that go with a node, a link or the QDevice, although no spec states
//! them. A plan names them, and waits for approval.

use std::collections::BTreeSet;

use super::stage::{ConfText, Stage};
use crate::conf::Document;
use crate::conf::entries::{Entry, entries};

/// Returns such keys that the file has before these stages, and not after them.
pub(crate) fn dropped_keys(stages: &[Stage]) -> BTreeSet<String> {
    let read = |conf: &ConfText| entries(&Document::parse(conf.text.as_bytes()));
    // The first rollback returns to the file that the plan starts from.
    let first = stages.iter().find_map(|stage| stage.back.as_ref());
    let mut custom = first.map(read).unwrap_or_default();
    custom.retain(Entry::is_custom);
    let Some(last) = stages.last().filter(|_| !custom.is_empty()) else { return BTreeSet::new() };
    custom.difference(&read(&last.config)).map(|entry| entry.key.clone()).collect()
}

/// Appends the keys that these stages drop to a plan's summary.
pub(crate) fn naming_dropped_keys(summary: String, stages: &[Stage]) -> String {
    let keys: Vec<_> = dropped_keys(stages).iter().map(|key| format!("`{key}`")).collect();
    if keys.is_empty() {
        return summary;
    }
    format!("{summary}; this deletes {} from corosync.conf", keys.join(", "))
}
