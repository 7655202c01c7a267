//! Adds the daemons' warnings to the problems of nodes, links and the witness.

use super::quorum::harmful_finding;
use super::view::{Cluster, Member};
use crate::reason::code::{Code, Effect};
use crate::reason::{Means, Step};
use crate::situation::host_health::Warning;
use crate::situation::problem::Problem;

const MOST_QUOTES: usize = 3;
/// The status has room for 1024 characters of evidence.
const LONGEST_EVIDENCE: usize = 1020;
const WITNESS: &str = "the witness";

pub(super) fn add(cluster: &Cluster<'_>, problem: &mut Problem) {
    let asks_linter = matches!(problem.code, Code::NoQuorum | Code::Partitioned);
    // Beside an error in corosync.conf, a warning would look like a second cause.
    if asks_linter && harmful_finding(cluster).is_some() {
        return;
    }
    let mut quoted: Vec<&Warning> = Vec::new();
    for (place, warning) in warnings(cluster, problem) {
        let Warning { daemon, text, count } = warning;
        let times = if *count == 1 { "once".to_owned() } else { format!("{count} times") };
        let sentence = format!(" {daemon} on {place} logged {times}: {text}.");
        // The problem of a failed unit has its last errors already, possibly without their prefix.
        let message = text.split_once("] ").map_or(text.as_str(), |(_, message)| message);
        let is_known =
            problem.evidence.contains(message) || quoted.iter().any(|it| it.is_like(text));
        let fits = problem.evidence.len() + sentence.len() <= LONGEST_EVIDENCE;
        if fits && !is_known && quoted.len() < MOST_QUOTES {
            problem.evidence += &sentence;
            quoted.push(warning);
        }
    }
    if let Some(words) = first_step(problem.code).filter(|_| !quoted.is_empty()) {
        problem.set_steps([vec![Step::new(words, Means::Manual)], problem.steps.clone()].concat());
    }
}

/// The step before the usual ones. `None` if those rest on evidence of their own.
const fn first_step(code: Code) -> Option<&'static str> {
    match code {
        Code::LinkBlocked
        | Code::LinkFlaps
        | Code::LinkLossy
        | Code::LinkSlow
        | Code::Retransmits
        | Code::NodeNotConnected
        | Code::Partitioned
        | Code::NoQuorum => Some("remove the cause that the log names. If it names none, "),
        Code::CorosyncHangs
        | Code::PmxcfsHangs
        | Code::PmxcfsOutdated
        | Code::ConfigNotLoaded
        | Code::QnetdUnreachable
        | Code::QdeviceNoVote => Some("remove the cause that the log names, if any. Then "),
        _other => None,
    }
}

/// The programs whose warnings concern a problem.
const fn daemons(code: Code) -> &'static [&'static str] {
    match (code, code.effect()) {
        // These have nothing to do with what a daemon does at present.
        (Code::NodeAway | Code::NodeNeverJoined | Code::OldSystemDisk, _) => &[],
        (Code::ConfigNotLoaded | Code::ConfigDiffers, _) | (_, Effect::Files) => {
            &["pmxcfs", "corosync"]
        }
        (
            Code::LinkFlaps
            | Code::LinkSlow
            | Code::Retransmits
            | Code::NoQuorum
            | Code::SplitBrain
            | Code::DuplicateIdentity,
            _,
        )
        | (_, Effect::Absence | Effect::Link) => &["corosync"],
        (_, Effect::Vote) => &["corosync-qdevice", "corosync-qnetd"],
        (_, Effect::Other) => &[],
    }
}

/// The warnings of the problem's own nodes come first. A fault between one node and all others may
/// show only in the others' logs.
fn warnings<'a>(cluster: &Cluster<'a>, problem: &Problem) -> Vec<(&'a str, &'a Warning)> {
    let subject = &problem.subject;
    let is_own = |member: &Member<'_>| subject.node.is_none() || subject.concerns(member.name());
    let (mut members, others): (Vec<_>, Vec<_>) = cluster.members.iter().copied().partition(is_own);
    let is_of_paths =
        matches!(problem.code, Code::LinkBlocked | Code::LinkDown | Code::NodeNotConnected);
    // A node whose corosync stands still loses the others' packets, but its own link looks sound.
    let is_degraded = matches!(problem.code, Code::LinkLossy | Code::LinkSlow);
    if is_of_paths && subject.peer.is_none() || is_degraded {
        members.extend(others);
    }
    let mut found: Vec<_> = cluster.scope.witness_warnings.iter().map(|it| (WITNESS, it)).collect();
    for member in members {
        let logged = member.health.into_iter().flat_map(|health| &health.warnings);
        found.extend(logged.map(|warning| (member.name(), warning)));
    }
    found.retain(|(_, warning)| daemons(problem.code).contains(&warning.daemon.as_str()));
    // The other warnings only tell what has followed from that.
    found.sort_by_key(|(_, warning)| !warning.text.contains("was not scheduled"));
    found
}
