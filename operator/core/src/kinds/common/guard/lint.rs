//! The guard that lints every planned corosync.conf.

use std::net::IpAddr;

use super::input::{GuardInput, ParsedConfig, Step};
use crate::conf::lint::{Effect, Finding, Reader, lint};
use crate::conf::{Config, IpVersion};
use crate::reason::refusal::Refusal;

/// Prevents a corosync.conf with which no node can start. pmxcfs copies a file to every node even
/// if corosync rejects it (pmxcfs.md 2). Errors that the current file already has are ignored,
/// because they would block every change, including a recovery.
pub(crate) fn check_no_new_lint_errors(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let mut existing = None;
    let is_new = |step: &&Step<'_>| step.writes() || step.stage.rescues() || step.before.is_none();
    for step in case.steps.iter().filter(is_new) {
        for error in errors(&step.config) {
            let existing: &Vec<Finding> =
                existing.get_or_insert_with(|| case.parent.iter().flat_map(errors).collect());
            if !existing.iter().any(|old| (old.code, old.reader) == (error.code, error.reader)) {
                let Finding { code, message, .. } = error;
                return Err(Refusal::ConfigInvalid {
                    stage: step.number,
                    code: code.name,
                    message,
                    excludes_family: excludes_family(&step.config.config),
                });
            }
        }
    }
    Ok(())
}

fn excludes_family(config: &Config) -> bool {
    let addresses = config.nodes.iter().flat_map(|node| node.addresses.values());
    addresses.filter_map(|address| address.parse().ok()).any(|address| {
        matches!(
            (config.ip_version(), address),
            (IpVersion::Ipv4, IpAddr::V6(_)) | (IpVersion::Ipv6, IpAddr::V4(_))
        )
    })
}

fn errors(parsed: &ParsedConfig) -> impl Iterator<Item = Finding> + use<> {
    let findings = lint(&parsed.document, &Reader::TODAY).into_iter();
    findings.filter(|finding| matches!(finding.effect, Effect::Refuses | Effect::Breaks))
}
