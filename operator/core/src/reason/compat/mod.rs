//! The only code that reads a sentence of the product (ADR 36).
//!
//! A released agent or operator sends some facts only as a sentence, and some released formats have no
//! other room for them. The phrases here are therefore a part of those formats, and never change.

use super::program::Program;
use super::step::{Means, Precondition, Step};
use super::timeline::TimelineEntry;
use crate::change::{Plan, Proposed, Stage};
use crate::net::link_quality::{KEEPS_GOING_DOWN, UNFIT};

#[cfg(test)]
mod tests;

/// The start of an agent's answer if Ceph objects.
pub const CEPH_OBJECTS: &str = "Ceph cannot do without";
/// The start of a guard's message in a condition.
pub(super) const REFUSED: &str = "the plan is refused: ";
/// Follows the name of a host that was too late for a stage.
pub(crate) const NOT_PREPARED: &str = "was not prepared in time";
/// Ends the message of a rollback that has to wait.
pub(crate) const POSTPONED: &str = "; the rollback waits, because quorum depends on the joining host. Bring \
                         the missing members back, or declare them dead";
/// Stands before the node's local time, which ends the headline of a reboot.
pub(crate) const AT: &str = " at ";

/// The steps of a problem that has only its sentence.
#[must_use]
pub fn steps(next: &str) -> Vec<Step> {
    let (precondition, mut rest) = precondition(next).map_or((None, next), |it| (Some(it.0), it.1));
    let mut steps = Vec::new();
    while let Some((words, after)) = rest.split_once("`kubectl pvecm ")
        && let Some((command, after)) = after.split_once('`')
    {
        steps.push(Step::new(words, Means::command(command)));
        rest = after;
    }
    steps.extend((!rest.is_empty()).then(|| Step::new(rest, Means::Manual)));
    if let Some(first) = steps.first_mut() {
        first.preconditions.extend(precondition);
    }
    steps
}

/// How every release writes a command in a sentence, and how `pvecmctl` does. The order matters.
/// Each has a backtick, which a quoted log line never has.
const COMMANDS_OF_THE_FRONT: [(&str, &str); 10] = [
    ("`kubectl pvecm", "`pvecmctl"),
    ("`kubectl-pvecm ", "`pvecmctl "),
    ("`kubectl ", "`pvecmctl kubectl "),
    ("`pvecm-agent doctor", "`pvecmctl doctor"),
    ("; pvecm-agent doctor`", "; pvecmctl doctor`"),
    ("`pvecm-agent copy", "`pvecmctl copy"),
    ("`pvecm-agent files", "`pvecmctl files"),
    ("`pvecm-agent host-edits", "`pvecmctl host-edits"),
    ("`pvecm-server login", "`pvecmctl login"),
    ("`pvecm-server ", "`pvecmctl server "),
];

/// The advice in the findings about a corosync.conf. Their other backticks enclose parts of the file.
const ADVICE_IN_FINDINGS: [&str; 4] = [
    "`kubectl pvecm conf lint FILE`",
    "`kubectl pvecm conf convert FILE --to knet`",
    "on one node run `kubectl-pvecm conf ",
    "run `kubectl pvecm import ",
];

/// A sentence of ours, such as a condition's message, for a reader who has this program (ADR 38).
/// Only its commands change, which are between backticks. It is not for evidence or for a value.
#[must_use]
pub fn for_reader(program: Program, text: &str) -> String {
    let names: &[(&str, &str)] = match program {
        Program::Plugin => &[],
        Program::Front => &COMMANDS_OF_THE_FRONT,
    };
    names.iter().fold(text.to_owned(), |text, (stored, own)| text.replace(stored, own))
}

/// The same for a finding about a corosync.conf, whose quotes of the file stay.
#[must_use]
pub fn finding_for_reader(program: Program, finding: &str) -> String {
    let rename = |text: String, advice: &&str| text.replace(advice, &for_reader(program, advice));
    ADVICE_IN_FINDINGS.iter().fold(finding.to_owned(), rename)
}

/// A sentence for a reader whose commands use this namespace anyway.
#[must_use]
pub fn without_namespace(namespace: &str, text: &str) -> String {
    let flag = format!(" -n {namespace}");
    let mut parts: Vec<String> = text.split('`').map(str::to_owned).collect();
    let is_ours =
        |part: &str| [Program::Plugin, Program::Front].iter().any(|it| part.starts_with(it.name()));
    for command in parts.iter_mut().skip(1).filter(|part| is_ours(part)) {
        *command = command.replace(&format!("{flag} "), " ");
        command.truncate(command.strip_suffix(&flag).unwrap_or(command).len());
    }
    parts.join("`")
}

fn precondition(next: &str) -> Option<(Precondition, &str)> {
    const WAIT: &str = "wait while the running change makes progress, because it may have caused \
                        this. Otherwise ";
    if let Some(rest) = next.strip_prefix("first bring quorum back. Then ") {
        return Some((Precondition::Quorum, rest));
    }
    if let Some(rest) = next.strip_prefix(WAIT) {
        return Some((Precondition::NoRunningChange, rest));
    }
    let rest = next.strip_prefix("first make the disk of ")?;
    let (node, rest) = rest.split_once(" writable again. Then ")?;
    Some((Precondition::WritableDisk(node.to_owned()), rest))
}

/// Whether an agent's answer to a maintenance task is Ceph's objection.
#[must_use]
pub fn is_ceph_objection(obstacle: &str) -> bool {
    obstacle.starts_with(CEPH_OBJECTS)
}

/// The timeline of a reboot that has only its lines.
#[must_use]
pub fn timeline<'a>(lines: impl Iterator<Item = &'a str>) -> Vec<TimelineEntry> {
    let entry = |line: &str| match line.split_once("  ") {
        Some((time, event)) => TimelineEntry::event(time, event),
        None => TimelineEntry::remark(line),
    };
    lines.map(entry).collect()
}

/// The node's local time in the headline of a reboot.
pub(crate) fn time_of_reboot(headline: &str) -> Option<&str> {
    Some(headline.rsplit_once(AT)?.1)
}

/// The two parts of sshd's refusal of root, for which the released `HostState` has one text.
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

/// Whether the message of a condition comes from a guard. Some blockers and guards share a reason.
pub(super) fn is_refusal(message: &str) -> bool {
    message.starts_with(REFUSED)
}

/// Stands in for the identity of a plan, which a Rust caller of an earlier release does not pass.
pub(crate) fn has_same_summary(earlier: &str, proposed: &Plan<Proposed>) -> bool {
    earlier == proposed.summary
}

/// Whether two plans of an import list the same losses. A `PveChange` has them only in the summary
/// that was approved, so another wording needs another approval.
pub(crate) fn list_same_losses(one: &[Stage], other: &[Stage]) -> bool {
    fn summaries(stages: &[Stage]) -> impl Iterator<Item = &String> {
        stages.iter().filter(|stage| stage.checks_import()).map(|stage| &stage.summary)
    }
    summaries(one).eq(summaries(other))
}
