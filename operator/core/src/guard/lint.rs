//! The guard that lints every planned corosync.conf.

use super::input::{GuardInput, Text};
use super::refusal::Refusal;
use crate::conf::lint::{Effect, Finding, Reader, lint};

/// pmxcfs copies a file to every node even if corosync refuses it, and corosync then starts on none
/// of them (pmxcfs.md 2). Errors that the current file already has do not count: they would block
/// every change, including a recovery.
pub(super) fn adds_no_error(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let mut existing = None;
    for step in case.steps.iter().filter(|step| step.writes() || step.before.is_none()) {
        for error in errors(&step.config) {
            let existing: &Vec<Finding> =
                existing.get_or_insert_with(|| case.parent.iter().flat_map(errors).collect());
            if !existing.iter().any(|old| (old.code, old.reader) == (error.code, error.reader)) {
                let Finding { code, message, .. } = error;
                return Err(Refusal::ConfigInvalid {
                    stage: step.number,
                    code: code.name,
                    message,
                });
            }
        }
    }
    Ok(())
}

fn errors(text: &Text) -> impl Iterator<Item = Finding> + use<> {
    let findings = lint(&text.document, &Reader::TODAY).into_iter();
    findings.filter(|finding| matches!(finding.effect, Effect::Refuses | Effect::Breaks))
}
