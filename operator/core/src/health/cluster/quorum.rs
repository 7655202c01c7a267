//! Lost quorum and split brain. Lost quorum is a symptom, so it raises the severity of its causes,
//! and is listed by itself only if none is known.

use std::collections::BTreeSet;

use super::view::Cluster;
use crate::conf::Document;
use crate::conf::lint::{self, Finding, Reader, lint};
use crate::reason::code::{Code, Effect, Severity};
use crate::reason::{Means, STEP};
use crate::situation::freshness::split_brain;
use crate::situation::observed::HostView;
use crate::situation::problem::{Problem, Subject, listed};

pub(super) fn rate(cluster: &Cluster<'_>, problems: &mut Vec<Problem>) {
    let is_cause = |it: &Problem| {
        matches!(it.code.effect(), Effect::Absence | Effect::Link | Effect::Vote)
            || cluster.keeps_corosync_down(it)
            || cluster.keeps_qdevice_down(it)
    };
    let unexplained = !problems.iter().any(is_cause);
    let partitions = partitions(cluster);
    if split_brain(cluster.running().map(|(_, view)| view)).is_some() {
        let problem =
            Problem::new(Code::SplitBrain, Subject::default(), "The cluster has a split brain")
                .because(format!(
                    "{} each have quorum, and can start the same guests.",
                    listed(&partitions)
                ))
                .then("power off all but one of these partitions, then repair the network");
        problems.push(problem);
    } else if unexplained && partitions.len() > 1 {
        let headline = "The nodes form separate partitions";
        let problem = Problem::new(Code::Partitioned, Subject::default(), headline)
            .because(format!("They are {}.", listed(&partitions)))
            .then("read `journalctl -u corosync` on a node of each partition");
        problems.push(ask_linter(cluster, problem));
    }
    if is_lost(cluster) {
        let whose = if cluster.scope.has_all_reports { "The cluster" } else { "This partition" };
        let effect =
            format!("{whose} has no quorum, so /etc/pve is read-only and no guest starts.");
        for problem in problems.iter_mut().filter(|it| is_cause(it)) {
            problem.severity = Severity::Critical;
            problem.evidence = format!("{} {effect}", problem.evidence);
        }
        if !problems.iter().any(is_cause) {
            let headline = format!("{whose} has no quorum");
            let problem = Problem::new(Code::NoQuorum, Subject::default(), headline)
                .because("/etc/pve is read-only and no guest starts.")
                .then_run("pvecm status");
            problems.push(ask_linter(cluster, problem));
        }
    }
    // A witness is quicker to bring back than a node.
    problems.sort_by_key(|it| {
        let is_quickest = it.severity == Severity::Critical && it.code.effect() == Effect::Vote;
        (it.code != Code::SplitBrain, it.severity, !is_quickest)
    });
}

/// What the linter finds in corosync.conf that corosync accepts, and that breaks the cluster.
pub(super) fn harmful_finding(cluster: &Cluster<'_>) -> Option<Finding> {
    let mut files = cluster.running().filter_map(|(_, view)| view.disk_file.as_ref());
    let text = files.find_map(|file| file.text.as_ref())?;
    let findings = lint(&Document::parse(text.as_bytes()), &[Reader::Corosync3]);
    findings.into_iter().find(|finding| finding.effect == lint::Effect::Breaks)
}

/// Completes a problem for which no check has a cause with what the linter finds in corosync.conf.
fn ask_linter(cluster: &Cluster<'_>, problem: Problem) -> Problem {
    let Some(Finding { line, message, .. }) = harmful_finding(cluster) else {
        let evidence = format!("{} The checks have found no cause.", problem.evidence);
        return problem.because(evidence).tentative(true);
    };
    let place = line.map(|line| format!(" in line {line}")).unwrap_or_default();
    let evidence = format!("{} corosync.conf has an error{place}: {message}.", problem.evidence);
    let problem = problem.because(evidence).tentative(true);
    let correct = "correct /etc/pve/corosync.conf, and raise its `config_version`";
    match restore_votes(cluster) {
        Some(command) => problem
            .then_use(format!("run {STEP}, which gives quorum back. Then {correct}"), [command]),
        None => problem.then(format!(
            "correct /etc/corosync/corosync.conf on each node, and restart corosync there. Once \
             they have quorum, {correct}"
        )),
    }
}

/// The command that expects exactly the cluster's votes. With all nodes in one membership, no other
/// partition exists that could have quorum too.
fn restore_votes(cluster: &Cluster<'_>) -> Option<Means> {
    let is_complete = |view: &HostView| view.members.len() == cluster.members.len();
    let (member, _) = cluster.running().find(|(_, view)| is_complete(view))?;
    let of_nodes: u64 = cluster.members.iter().map(|it| u64::from(it.node.votes())).sum();
    let votes = of_nodes + cluster.config.qdevice_votes();
    let nodes = vec![member.name().to_owned()];
    Some(Means::Shell { command: format!("pvecm expected {votes}"), nodes })
}

/// A node that has stopped corosync knows nothing about the others.
fn is_lost(cluster: &Cluster<'_>) -> bool {
    match cluster.main_partition() {
        Some(main) => !main.quorate,
        None => cluster.members.iter().all(|member| member.view.is_some()),
    }
}

/// Each membership as its names in brackets.
fn partitions(cluster: &Cluster<'_>) -> BTreeSet<String> {
    let names = |(_, view): (_, &HostView)| {
        let inside = cluster.members.iter().filter(|it| view.members.contains(&it.node.id));
        format!("[{}]", inside.map(super::view::Member::name).collect::<Vec<_>>().join(", "))
    };
    cluster.running().map(names).collect()
}
