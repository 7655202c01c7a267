//! Compares a file before and after an edit: which findings refuse the edit, and what to warn of.

use pvecm_core::conf::keys::TakesEffect;
use pvecm_core::conf::lint::{Effect, Finding, Reader, lint};
use pvecm_core::conf::{Change, Document, diff};

/// The result of the comparison.
#[derive(Debug, Default)]
pub(super) struct Review {
    /// The lint findings that block the edit: those that it adds, and any that means the file would
    /// be rejected or harm the cluster.
    pub blocking: Vec<Finding>,
    /// Findings of the new file that the old file had too.
    pub existing: Vec<Finding>,
    /// Changes that a reload does not apply, with their consequences.
    pub warnings: Vec<String>,
}

impl Review {
    pub fn of(old: &Document, new: &Document) -> Self {
        let mut before = findings(old);
        let mut review = Self::default();
        for (finding, line) in findings(new) {
            let is_same = |(other, other_line): &(Finding, &[u8])| {
                (other.reader, other.code, other.effect, *other_line)
                    == (finding.reader, finding.code, finding.effect, line)
            };
            let existed = before.iter().position(is_same).map(|at| before.remove(at)).is_some();
            if existed {
                review.existing.push(finding.clone());
            }
            if !existed || finding.effect != Effect::Misreads {
                review.blocking.push(finding);
            }
        }
        if review.blocking.is_empty() {
            let changes = diff(old, new).changes.into_iter().filter(needs_more_than_a_reload);
            let warning = |change: Change| format!("{}: {}", change.summary, change.consequence);
            review.warnings = changes.map(warning).collect();
        }
        review
    }
}

/// The lint findings that are more than advice, each with the content of its line. An edit shifts
/// line numbers, so the content identifies a finding.
fn findings(document: &Document) -> Vec<(Finding, &[u8])> {
    let lines: Vec<&[u8]> = document.as_bytes().split(|byte| *byte == b'\n').collect();
    let with_line = |finding: Finding| {
        let line = finding.line.and_then(|line| lines.get(line.checked_sub(1)?).copied());
        (finding, line.unwrap_or_default())
    };
    let all = lint(document, &Reader::TODAY).into_iter();
    all.filter(|finding| finding.effect != Effect::Advice).map(with_line).collect()
}

fn needs_more_than_a_reload(change: &Change) -> bool {
    match change.takes_effect {
        TakesEffect::Never | TakesEffect::Live | TakesEffect::LiveAfterSecondReload => false,
        TakesEffect::QdeviceRestart
        | TakesEffect::RestartLogged
        | TakesEffect::RestartSilent
        | TakesEffect::RefusesFile
        | TakesEffect::FullStop => true,
    }
}
