//! Compares two corosync.conf files and predicts the effect of a reload.
//!
//! The files may be of any dialect. Nodes are matched by ID, links by number, and everything else
//! by key. The new file is also evaluated as a whole: one rejected change blocks all others, but a
//! change that waits for a restart does not (corosync.md 5.6).
//! The result assumes that every node runs the old file.

mod change;
mod display;
mod effect;
mod find;
mod sides;

#[cfg(test)]
mod tests;

pub use change::{Change, Reload, What};

use serde::Serialize;

use super::document::Document;
use super::keys::TakesEffect;
use super::settings::Settings;
use sides::Sides;

/// The difference between two files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Diff {
    /// The changes: nodes first, then links, cluster-wide settings and other keys.
    pub changes: Vec<Change>,
    /// The outcome of reloading the new file.
    pub reload: Reload,
    /// Warnings about the combined effect of the changes.
    pub warnings: Vec<String>,
}

/// Compares two files.
pub fn diff(old: &Document, new: &Document) -> Diff {
    let sides = Sides { old: &Settings::at_runtime(old), new: &Settings::at_runtime(new) };
    let mut changes = find::changes(&sides);
    if has_other_comments(old, new) || (changes.is_empty() && old != new) {
        changes.push(effect::text_only());
    }
    let syntax_error = new.problems().first();
    let reload = match syntax_error {
        Some(_) => Reload::Refused,
        None if sides.new.aborts() => Reload::Aborts,
        None => reload(&changes),
    };
    let mut warnings = Vec::new();
    if let Some(problem) = syntax_error {
        warnings.push(format!("corosync rejects the new file: {problem}"));
    }
    warnings.extend(sides.warnings(&changes, reload));
    Diff { changes, reload, warnings }
}

fn reload(changes: &[Change]) -> Reload {
    let is = |effects: &[TakesEffect]| changes.iter().any(|c| effects.contains(&c.takes_effect));
    let later = [
        TakesEffect::QdeviceRestart,
        TakesEffect::RestartLogged,
        TakesEffect::RestartSilent,
        TakesEffect::FullStop,
    ];
    if is(&[TakesEffect::RefusesFile]) {
        Reload::Refused
    } else if is(&later) {
        Reload::InPart
    } else if is(&[TakesEffect::Live, TakesEffect::LiveAfterSecondReload]) {
        Reload::Applied
    } else {
        Reload::Nothing
    }
}

fn has_other_comments(old: &Document, new: &Document) -> bool {
    let comments = |document: &Document| -> Vec<Vec<u8>> {
        let lines = document.as_bytes().split(|byte| *byte == b'\n');
        let text = lines.map(<[u8]>::trim_ascii).filter(|line| line.starts_with(b"#"));
        text.map(<[u8]>::to_vec).collect()
    };
    comments(old) != comments(new)
}
