//! Finds out whether restoring the running configuration reverts something that the spec does not
//! manage.

use crate::conf::{Document, flat};
use crate::kinds::common::plan::managed_keys::is_managed;
use crate::situation::desired::DesiredCluster;
use crate::situation::observed::FileView;

/// Whether the rejected file may have edits of keys that the spec does not manage.
pub(crate) fn has_unmanaged_edits(
    desired: &DesiredCluster,
    running: &str,
    rejected: Option<&FileView>,
) -> bool {
    let Some(rejected) = rejected else { return false };
    let Some(text) = rejected.text.as_deref() else { return true };
    if text.trim().is_empty() {
        return false;
    }
    let document = Document::parse(text.as_bytes());
    // With a syntax error, it is unknown which section a line belongs to.
    if !document.problems().is_empty() {
        return settings(text).ne(settings(running));
    }
    let old = flat(&Document::parse(running.as_bytes()));
    let new = flat(&document);
    let mut edited = old.keys().chain(new.keys()).filter(|key| old.get(*key) != new.get(*key));
    edited.any(|key| key != "totem.config_version" && !is_managed(desired, key))
}

/// The lines that set a value, except the version.
fn settings(text: &str) -> impl Iterator<Item = &str> {
    let is_setting = |line: &&str| {
        line.contains(':') && !line.starts_with('#') && !line.starts_with("config_version")
    };
    text.lines().map(str::trim).filter(is_setting)
}
