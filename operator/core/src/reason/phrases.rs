//! The facts that a message between agents, or a status, carries only as a phrase (ADR 36).
//!
//! These phrases are part of the protocol, so a change of one raises its level.

use crate::change::Stage;
use crate::net::link_quality::{KEEPS_GOING_DOWN, UNFIT};

/// Follows the name of a host that was too late for a stage.
pub(crate) const NOT_PREPARED: &str = "was not prepared in time";
/// Ends the message of a rollback that has to wait.
pub(crate) const POSTPONED: &str = "; the rollback waits, because quorum depends on the joining host. Bring \
                         the missing members back, or declare them dead";
/// Stands before the node's local time, which ends the headline of a reboot.
pub(crate) const AT: &str = " at ";

/// The node's local time in the headline of a reboot.
pub(crate) fn time_of_reboot(headline: &str) -> Option<&str> {
    Some(headline.rsplit_once(AT)?.1)
}

/// The two parts of sshd's refusal of root, for which `HostState` has one text.
pub(crate) fn cause_and_fix(refusal: &str) -> Option<(&str, &str)> {
    refusal.split_once(": ")
}

/// Whether the figures of a lossy link count its outages.
pub(crate) fn counts_outages(figures: &str) -> bool {
    figures.starts_with(KEEPS_GOING_DOWN)
}

/// Whether a stage ended because a measurement found an unfit path or address.
pub(crate) fn reports_unfit_path(result: &str) -> bool {
    result.contains(UNFIT)
}

/// Whether a stage ended because a host was too late.
pub(crate) fn reports_late_host(result: &str) -> bool {
    result.contains(NOT_PREPARED)
}

/// The cause of a rollback, if that rollback has to wait.
pub(crate) fn postponed_cause(message: &str) -> Option<&str> {
    message.strip_suffix(POSTPONED)
}

/// Whether a result begins with one of the stage's hosts, as one that the agents agreed on does.
pub(crate) fn names_its_host(result: &str, stage: &Stage) -> bool {
    stage.hosts().any(|host| result.starts_with(host.as_str()))
}

/// The words before and after the edit, if a host refuses a move for lack of a gateway.
pub(crate) fn around_gateway_edit(refusal: &str) -> Option<(&str, &str)> {
    refusal.split_once("set `spec.management.gateway`")
}

/// Whether the lint error in a guard's refusal is about the IP family.
pub(super) fn blames_ip_version(lint_error: &str) -> bool {
    lint_error.contains("`ip_version`")
}

/// Whether two plans of an import list the same losses. A `PveChange` has them only in the summary
/// that was approved, so another wording needs another approval.
pub(crate) fn list_same_losses(one: &[Stage], other: &[Stage]) -> bool {
    fn summaries(stages: &[Stage]) -> impl Iterator<Item = &String> {
        stages.iter().filter(|stage| stage.checks_import()).map(|stage| &stage.summary)
    }
    summaries(one).eq(summaries(other))
}
