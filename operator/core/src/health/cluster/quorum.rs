//! Lost quorum and split brain. Lost quorum is a symptom, so it raises the severity of its causes,
//! and is listed by itself only if none is known.

use std::collections::BTreeSet;

use super::view::Cluster;
use crate::reason::code::{Code, Effect, Severity};
use crate::situation::freshness::split_brain;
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
        let problem = Problem::new(
            Code::Partitioned,
            Subject::default(),
            "The nodes form separate partitions",
        )
        .because(format!("They are {}. The checks have found no cause.", listed(&partitions)))
        .then("read `journalctl -u corosync` on a node of each partition");
        problems.push(problem.tentative(true));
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
            let problem = Problem::new(
                Code::NoQuorum,
                Subject::default(),
                format!("{whose} has no quorum"),
            )
            .because("/etc/pve is read-only and no guest starts. The checks have found no cause.")
            .then_run("pvecm status");
            problems.push(problem.tentative(true));
        }
    }
    // A witness is quicker to bring back than a node.
    problems.sort_by_key(|it| {
        let is_quickest = it.severity == Severity::Critical && it.code.effect() == Effect::Vote;
        (it.code != Code::SplitBrain, it.severity, !is_quickest)
    });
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
    let names = |(_, view): (_, &crate::situation::observed::HostView)| {
        let inside = cluster.members.iter().filter(|it| view.members.contains(&it.node.id));
        format!("[{}]", inside.map(super::view::Member::name).collect::<Vec<_>>().join(", "))
    };
    cluster.running().map(names).collect()
}
