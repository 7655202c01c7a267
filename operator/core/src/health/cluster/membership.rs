//! Nodes that are in no membership, and members without an agent.

use super::view::{Cluster, Member};
use super::without_quorum::{advise_without_quorum, regain_quorum};
use crate::ids::LinkNumber;
use crate::reason::code::Code;
use crate::reason::{Means, STEP, Step};
use crate::situation::host_health::PathTest;
use crate::situation::observed::HostView;
use crate::situation::problem::{Problem, Subject, listed};

const ASKS: &str = "which asks what has happened to it";

pub(super) fn check(cluster: &Cluster<'_>) -> Vec<Problem> {
    let mut found = Vec::new();
    for member in cluster.members.iter().filter(|member| !cluster.is_explained(**member)) {
        let is_seen = cluster.is_seen(member.node.id);
        found.extend(match member.view {
            Some(view) if view.members.is_empty() => not_running(cluster, *member, view),
            Some(_) => None,
            None if is_seen || cluster.running().next().is_none() => {
                without_agent(cluster, *member)
            }
            // The problems of its links say more.
            None if cluster.answers_elsewhere(*member) => None,
            None => absent(cluster, *member),
        });
    }
    advise_without_quorum(cluster, &mut found);
    alone(cluster, &found).map_or(found, |problem| vec![problem])
}

fn problem(member: Member<'_>, code: Code, state: &str) -> Problem {
    Problem::new(code, Subject::node(member.name()), format!("{} {state}", member.name()))
}

/// A node whose agent reports no membership, and no finding that says why.
fn not_running(cluster: &Cluster<'_>, member: Member<'_>, view: &HostView) -> Option<Problem> {
    if view.is_empty() {
        let is_new = cluster
            .running()
            .any(|(_, it)| it.node_directories.never_joined.contains(&member.node.name));
        let mut problem = never_joined(cluster, member);
        if !is_new {
            problem.headline =
                format!("{} is in the nodelist but has no cluster configuration", member.name());
            "Its vote is missing. It was reinstalled or made standalone, or its join was \
             interrupted."
                .clone_into(&mut problem.evidence);
            if let Some(repair) = cluster.repair() {
                problem.set_steps(vec![Step::new("run ", repair)]);
            }
        }
        return Some(problem);
    }
    let name = member.name();
    let evidence = view
        .idle
        .as_ref()
        .map_or("Its agent does not know why.".to_owned(), |why| format!("Its agent says: {why}."));
    let stopped = Problem::new(
        Code::CorosyncStopped,
        Subject::node(name),
        format!("corosync is stopped on {name}"),
    );
    let will_explain = member.health.is_some_and(|health| health.checks_itself);
    let stopped =
        stopped.because(evidence).then_run("systemctl start corosync").tentative(will_explain);
    view.running_version.is_none().then_some(stopped)
}

fn never_joined(cluster: &Cluster<'_>, member: Member<'_>) -> Problem {
    let name = member.name();
    let problem = problem(member, Code::NodeNeverJoined, "is in the nodelist but has not joined")
        .because("Its vote is missing.");
    match &cluster.scope.cluster {
        Some(own) => {
            let plan = cluster.plugin(&format!("plan {own}"));
            problem.then_use(format!("see what the join waits for with {STEP}"), [plan])
        }
        None => problem.then(format!(
            "run `{}pvecm delnode {name}` on a member, and join it again if you need it",
            regain_quorum(cluster, member).unwrap_or_default()
        )),
    }
}

fn without_agent(cluster: &Cluster<'_>, member: Member<'_>) -> Option<Problem> {
    let name = member.name();
    let state = if cluster.is_seen(member.node.id) {
        "The node is a member"
    } else {
        "No other node can tell whether it runs"
    };
    let problem = match member
        .host
        .filter(|(_, it)| !it.hostname.is_empty() || it.unreadable.is_some())
    {
        None => problem(member, Code::NotEnrolled, "has no agent")
            .because(format!("{state}, and no agent reports its host name."))
            .then_use(format!("run {STEP}"), [cluster.plugin(&format!("host enrol --ssh {name}"))]),
        // The cluster is stalled for an invalid status, with the field that cannot be read.
        Some((_, view)) if !view.connected && view.unreadable.is_none() => Problem::new(
            Code::AgentSilent,
            Subject::node(name),
            format!("The agent on {name} does not report"),
        )
        .because(format!("{state}. Its health is unknown, and changes wait."))
        .then_use(
            format!("run {STEP}. If its package is gone, run {STEP}"),
            [
                Means::Shell {
                    command: "systemctl restart pvecm-agent; pvecm-agent doctor".to_owned(),
                    nodes: vec![name.to_owned()],
                },
                cluster.plugin(&format!("host enrol --ssh {name}")),
            ],
        ),
        Some(_) => return None,
    };
    cluster.scope.has_all_reports.then(|| problem.tentative(true))
}

/// A node without a current report, which no running node has in its membership.
fn absent(cluster: &Cluster<'_>, member: Member<'_>) -> Option<Problem> {
    let name = member.name();
    let can_see =
        |link: &LinkNumber| cluster.running().any(|(other, _)| !cluster.is_broken(other, *link));
    if !member.node.addresses.keys().any(can_see) {
        return without_agent(cluster, member);
    }
    if let Some(absence) = member.host.and_then(|(_, view)| view.absence.as_ref()) {
        let state = if absence.is_dead { "is declared dead" } else { "is away" };
        let evidence = format!("The administrator's reason is: {}.", absence.because);
        let away = problem(member, Code::NodeAway, state).because(evidence);
        return Some(match cluster.repair().filter(|_| absence.is_dead) {
            Some(repair) => away.then_use(format!("run {STEP}, {ASKS}"), [repair]),
            None => away.then("switch it on when the work on it is done"),
        });
    }
    if cluster
        .running()
        .any(|(_, view)| view.node_directories.never_joined.contains(&member.node.name))
    {
        return Some(never_joined(cluster, member));
    }
    let tests = cluster.tests_of(member);
    let agent = if cluster.scope.has_all_reports { ", and its agent is silent" } else { "" };
    if tests.iter().any(|test| matches!(test, PathTest::Answers | PathTest::OnlySmall(_))) {
        let evidence = format!(
            "It answers on the network{agent}. Either its corosync does not run, or a firewall or another key keeps it out."
        );
        let problem =
            problem(member, Code::NodeNotConnected, "is not in the cluster").because(evidence);
        let doctor = format!("run `pvecm-agent doctor` on {name}");
        let problem = match cluster.repair() {
            Some(repair) => problem.then_use(
                format!("if it was reinstalled, run {STEP}. Otherwise {doctor}"),
                [repair],
            ),
            None => problem.then(doctor),
        };
        // A node that boots, or whose corosync hangs, reports its own cause a little later.
        return Some(problem.tentative(true));
    }
    let evidence =
        if tests.is_empty() { "corosync reaches it on no link" } else { "It answers on no link" };
    let mut offline = problem(member, Code::NodeOffline, "is offline")
        .because(format!("{evidence}{agent}."))
        .then("switch it on");
    if let Some(repair) = cluster.repair() {
        offline.add_steps(Step::fill(&format!(", or run {STEP}, {ASKS}"), [repair]));
    } else if cluster.main_partition().is_none_or(|main| main.quorate) {
        let give_up = format!(". If it is gone permanently: `pvecm delnode {name}`");
        offline.add_steps(vec![Step::new(give_up, Means::Manual)]);
    }
    Some(offline.tentative(tests.is_empty()))
}

/// A node that knows only itself and reaches no other cannot tell whether they are all off.
fn alone(cluster: &Cluster<'_>, found: &[Problem]) -> Option<Problem> {
    let (member, _) = cluster.running().next().filter(|_| !cluster.scope.has_all_reports)?;
    let offline = found.iter().filter(|it| it.code == Code::NodeOffline);
    let others: Vec<&String> = offline.filter_map(|it| it.subject.node.as_ref()).collect();
    (others.len() > 1 && others.len() + 1 == cluster.members.len()).then(|| {
        problem(member, Code::NodeCutOff, "reaches no other node")
            .because(format!(
                "{} answer on no link. Either they are off, or this node is cut off.",
                listed(&others)
            ))
            .then(format!(
                "check the cables and switches of {}, and that the other nodes have power",
                member.name()
            ))
    })
}
