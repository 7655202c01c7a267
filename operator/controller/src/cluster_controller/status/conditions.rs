//! Builds the nine conditions of a PveCluster. All of them are always present.

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use pvecm_core::health::Code;
use pvecm_core::ids::HostName;
use pvecm_core::plan::drift::Difference;
use pvecm_core::reason::Cause;
use pvecm_core::reason::Reason;
use pvecm_core::rollout::Status;
use pvecm_crds::cluster::{LinkFault, NodeStatus};
use pvecm_crds::condition::kind;
use pvecm_crds::host::{AbsenceKind, LinkClass};
use pvecm_crds::{PveCluster, limited};

use super::draft::Draft;
use super::problems::Problems;
use super::quorate::quorate;
use crate::cluster_controller::read::Observation;
use crate::heartbeat::Liveness;

/// The inputs of the conditions.
#[derive(Debug, Clone, Copy)]
pub struct Facts<'a> {
    /// The observed objects.
    pub seen: &'a Observation,
    /// The cluster's state.
    pub status: &'a Status,
    /// The reason of `status`, which may be more exact than its type can tell.
    pub reason: &'static str,
    /// The nodes as the status reports them.
    pub nodes: &'a [NodeStatus],
    /// The broken or degraded links.
    pub links: &'a [LinkFault],
    /// The error message if a member does not get the QDevice's votes.
    pub device: Option<&'a str>,
    /// The out-of-band edits.
    pub drift: &'a [Difference],
    /// What is wrong.
    pub problems: &'a Problems,
    /// The current time.
    pub now: Timestamp,
}

/// Returns all conditions. A transition time changes only when the condition's status does.
pub fn conditions(cluster: &PveCluster, facts: &Facts<'_>) -> Vec<Condition> {
    let drafts = [
        with_exact_reason(ready(facts.status, facts.nodes, facts.links, facts.device), facts),
        with_exact_reason(reconciling(facts.status), facts),
        with_exact_reason(stalled(facts.status), facts),
        quorate(facts.seen, facts.now),
        unreadable_hosts(facts.seen).unwrap_or_else(|| hosts_connected(facts.seen)),
        links_healthy(facts),
        drifted(facts),
        paused(cluster),
        healthy(cluster, facts.problems, super::trials::are_running(facts.seen)),
    ];
    with_times(cluster, drafts, facts.now)
}

/// The status of a stalled cluster may have a reason that only stands for its cause.
fn with_exact_reason(draft: Draft, facts: &Facts<'_>) -> Draft {
    let is_of_status = draft.reason == facts.status.reason().as_str();
    if is_of_status { Draft { reason: facts.reason, ..draft } } else { draft }
}

/// The conditions of a cluster whose hosts cannot be observed.
pub fn unobserved(cluster: &PveCluster, status: &Status, now: Timestamp) -> Vec<Condition> {
    let unknown = |kind| {
        Draft::new(kind, "Unknown", Reason::Unknown, "pvecm-operator cannot observe the cluster")
    };
    let drafts = [
        ready(status, &[], &[], None),
        reconciling(status),
        stalled(status),
        unknown(kind::QUORATE),
        unknown(kind::HOSTS_CONNECTED),
        unknown(kind::LINKS_HEALTHY),
        unknown(kind::DRIFTED),
        paused(cluster),
        unknown(kind::HEALTHY),
    ];
    with_times(cluster, drafts, now)
}

fn with_times(cluster: &PveCluster, drafts: [Draft; 9], now: Timestamp) -> Vec<Condition> {
    let old = |kind: &str| {
        let conditions = cluster.status.iter().flat_map(|status| &status.conditions);
        conditions.into_iter().find(|old| old.type_ == kind)
    };
    let condition = |draft: Draft| {
        let Draft { kind, status, reason, message } = draft;
        let since = old(kind).filter(|old| old.status == status);
        Condition {
            type_: kind.to_owned(),
            status: status.to_owned(),
            reason: reason.to_owned(),
            message,
            observed_generation: cluster.metadata.generation,
            last_transition_time: since
                .map_or_else(|| Time(now), |old| old.last_transition_time.clone()),
        }
    };
    drafts.into_iter().map(condition).collect()
}

fn ready(
    status: &Status,
    nodes: &[NodeStatus],
    links: &[LinkFault],
    device: Option<&str>,
) -> Draft {
    if !status.is_settled() {
        return Draft::new(kind::READY, "False", status.reason(), status.to_string());
    }
    let (absent, here): (Vec<_>, Vec<_>) =
        nodes.iter().partition(|node| !node.online && node.absence.is_some());
    let sick = here.iter().find_map(|node| Some((node, node.message.as_ref()?)));
    if let Some((node, why)) = sick {
        let sentence = format!("{}: {why}", node.name);
        return Draft::new(kind::READY, "False", Reason::NodeUnhealthy, sentence);
    }
    if let Some(node) = here.iter().find(|node| !node.online) {
        let sentence = format!("{} is not in the corosync membership", node.name);
        return Draft::new(kind::READY, "False", Reason::NodeUnhealthy, sentence);
    }
    let is_missed = |fault: &&LinkFault| absent.iter().any(|node| node.name == fault.to);
    let is_broken = |fault: &&LinkFault| fault.class == LinkClass::Broken;
    if let Some(fault) = links.iter().filter(is_broken).find(|fault| !is_missed(fault)) {
        let sentence = limited(&format!("link {fault}"));
        return Draft::new(kind::READY, "False", Reason::Cause(Cause::LinkNotConnected), sentence);
    }
    if let Some(why) = device {
        let sentence = limited(why);
        return Draft::new(kind::READY, "False", Reason::DeviceNotVoting, sentence);
    }
    // An offline node does not have the desired configuration, even if its absence is declared.
    if let Some((node, absence)) =
        absent.first().and_then(|node| Some((node, node.absence.as_ref()?)))
    {
        let name = &node.name;
        let because = &absence.because;
        let (reason, what) = match absence.kind {
            AbsenceKind::Away => (
                Reason::Cause(Cause::HostAway),
                format!("{name} is declared away ({because}) and will be updated when it returns"),
            ),
            AbsenceKind::Dead => (
                Reason::NodeUnhealthy,
                format!(
                    "{name} is declared dead ({because}), so changes go ahead without it: remove \
                     it from spec.nodes"
                ),
            ),
        };
        let sentence = limited(&format!("{status}; {what}"));
        return Draft::new(kind::READY, "False", reason, sentence);
    }
    Draft::new(kind::READY, "True", Reason::AsWanted, status.to_string())
}

fn reconciling(status: &Status) -> Draft {
    match status {
        Status::Progressing(_) | Status::Waiting(_) => {
            Draft::new(kind::RECONCILING, "True", status.reason(), status.to_string())
        }
        Status::UpToDate(_) | Status::Deleted | Status::Paused(_) | Status::Stalled(_) => {
            Draft::new(kind::RECONCILING, "False", status.reason(), "no change is in progress")
        }
    }
}

fn stalled(status: &Status) -> Draft {
    match status {
        Status::Stalled(_) => {
            Draft::new(kind::STALLED, "True", status.reason(), status.to_string())
        }
        Status::UpToDate(_)
        | Status::Deleted
        | Status::Progressing(_)
        | Status::Waiting(_)
        | Status::Paused(_) => {
            Draft::new(kind::STALLED, "False", Reason::AsWanted, "no manual action is needed")
        }
    }
}

/// A fresh heartbeat is of no use while the host's status is invalid.
fn unreadable_hosts(seen: &Observation) -> Option<Draft> {
    let hosts = seen.state.observed.hosts.iter().map(|(name, view)| (name, &view.unreadable));
    let witnesses =
        seen.state.witnesses.iter().map(|(name, witness)| (name, &witness.view.unreadable));
    let errors = hosts.chain(witnesses).filter_map(|(name, error)| {
        Some(format!("PveHost {name} is invalid: {}", error.as_ref()?))
    });
    let errors: Vec<_> = errors.collect();
    (!errors.is_empty()).then(|| {
        let message = named(errors.iter().take(NAMED).cloned(), errors.len());
        Draft::new(kind::HOSTS_CONNECTED, "False", Reason::Cause(Cause::HostUnreadable), message)
    })
}

fn hosts_connected(seen: &Observation) -> Draft {
    let hosts = |wanted: Liveness| {
        let found = seen.heard.iter().filter(move |(_, heard)| **heard == wanted);
        found.map(|(name, _)| name).filter(move |name| !seen.is_former_member(name))
    };
    let named = |wanted| hosts(wanted).map(HostName::as_str).collect::<Vec<_>>().join(", ");
    let silent = named(Liveness::Silent);
    let unknown = named(Liveness::Unknown);
    let is_known = |name: &&HostName| {
        seen.state.observed.hosts.get(*name).is_some_and(|view| view.declared_away().is_some())
    };
    let has_never_reported = |name: &HostName| {
        let view = seen.state.observed.hosts.get(name);
        view.is_some_and(|view| view.hostname.is_empty() && view.unreadable.is_none())
    };
    if !silent.is_empty() && hosts(Liveness::Silent).all(|name| is_known(&name)) {
        let sentence = format!("no heartbeat from hosts that are declared away: {silent}");
        let reason = Reason::Cause(Cause::HostAway);
        Draft::new(kind::HOSTS_CONNECTED, "False", reason, sentence)
    } else if !silent.is_empty() && hosts(Liveness::Silent).all(has_never_reported) {
        let sentence = format!("no agent has reported from {silent} yet");
        Draft::new(kind::HOSTS_CONNECTED, "False", Reason::NeverSeen, sentence)
    } else if !silent.is_empty() {
        let sentence = format!("no heartbeat from {silent}; check pvecm-agent there");
        Draft::new(kind::HOSTS_CONNECTED, "False", Reason::HeartbeatStale, sentence)
    } else if !unknown.is_empty() {
        let sentence = format!("no heartbeat since pvecm-operator started: {unknown}");
        Draft::new(kind::HOSTS_CONNECTED, "Unknown", Reason::Unknown, sentence)
    } else if seen.heard.is_empty() {
        Draft::new(kind::HOSTS_CONNECTED, "False", Reason::NeverSeen, "there are no hosts yet")
    } else {
        let sentence = "all agents are connected";
        Draft::new(kind::HOSTS_CONNECTED, "True", Reason::HeartbeatFresh, sentence)
    }
}

/// A degraded link shows here but does not affect `Ready`. Links to nodes that are offline and
/// declared absent are ignored.
fn links_healthy(facts: &Facts<'_>) -> Draft {
    let is_off = |name: &String| {
        facts.nodes.iter().any(|node| node.name == *name && node.absence.is_some() && !node.online)
    };
    let faults: Vec<_> = facts.links.iter().filter(|fault| !is_off(&fault.to)).collect();
    if facts.seen.state.observed.current().next().is_none() {
        let sentence = "no agent of this cluster is connected";
        return Draft::new(kind::LINKS_HEALTHY, "Unknown", Reason::Unknown, sentence);
    }
    let Some(worst) = faults.iter().map(|fault| fault.class).max_by_key(|class| severity(*class))
    else {
        let sentence = "all configured links are connected and within their limits";
        return Draft::new(kind::LINKS_HEALTHY, "True", Reason::AsWanted, sentence);
    };
    let reason = match worst {
        LinkClass::Broken => Reason::Cause(Cause::LinkNotConnected),
        LinkClass::Good | LinkClass::Slow | LinkClass::Lossy => Reason::LinksDegraded,
    };
    let worst: Vec<_> = faults.iter().filter(|fault| fault.class == worst).collect();
    let said = worst.iter().take(NAMED).map(|fault| format!("link {fault}"));
    Draft::new(kind::LINKS_HEALTHY, "False", reason, named(said, worst.len()))
}

fn severity(class: LinkClass) -> pvecm_core::net::link_quality::LinkClass {
    class.into()
}

/// The most items that a condition's message lists. The status has the full list.
const NAMED: usize = 3;

/// Joins the first [`NAMED`] items and says how many of `all` are omitted.
fn named(first: impl Iterator<Item = String>, all: usize) -> String {
    let mut said: Vec<_> = first.collect();
    said.extend(all.checked_sub(NAMED + 1).map(|more| format!("and {} more", more + 1)));
    limited(&said.join("; "))
}

/// The `Drifted` condition. Its message names the keys and hosts.
fn drifted(facts: &Facts<'_>) -> Draft {
    let drift = facts.drift;
    let view = &facts.seen.state.observed;
    if !view.hosts.is_empty() && view.current().next().is_none() {
        return Draft::new(
            kind::DRIFTED,
            "Unknown",
            Reason::Unknown,
            "no host has a current report",
        );
    }
    if drift.is_empty() {
        let sentence = "no managed value was edited out of band";
        return Draft::new(kind::DRIFTED, "False", Reason::AsWanted, sentence);
    }
    let sentence = named(drift.iter().take(NAMED).map(ToString::to_string), drift.len());
    Draft::new(kind::DRIFTED, "True", Reason::EditedElsewhere, sentence)
}

/// A finding that has not lasted yet leaves a healthy cluster healthy, but does not make one so. The
/// same holds for a trial without a result.
fn healthy(cluster: &PveCluster, problems: &Problems, awaits_trials: bool) -> Draft {
    let mut stored = cluster.status.iter().flat_map(|status| &status.conditions);
    let was_healthy = stored.any(|it| it.type_ == kind::HEALTHY && it.status == "True");
    let faults: Vec<_> = problems.listed.iter().filter(|it| it.is_fault()).collect();
    if let Some(first) = faults.first() {
        let message = named(faults.iter().take(NAMED).map(|it| it.headline.clone()), faults.len());
        let reason = Code::named(&first.code).name();
        Draft { kind: kind::HEALTHY, status: "False", reason, message }
    } else if problems.is_undecided && !(was_healthy && problems.recheck.is_some())
        || awaits_trials && !was_healthy
    {
        Draft::new(
            kind::HEALTHY,
            "Unknown",
            Reason::Unknown,
            "the health checks have no result yet",
        )
    } else {
        let mut message = "the health checks find no problem".to_owned();
        let accepted = cluster.spec.accepted();
        if !accepted.is_empty() {
            let first = accepted.iter().take(NAMED).map(ToString::to_string);
            message += &format!(", apart from what is accepted: {}", named(first, accepted.len()));
        }
        Draft::new(kind::HEALTHY, "True", Reason::AsWanted, limited(&message))
    }
}

fn paused(cluster: &PveCluster) -> Draft {
    if cluster.spec.rollout.paused {
        let sentence = "`rollout.paused` is true: no new change is started";
        Draft::new(kind::PAUSED, "True", Reason::Paused, sentence)
    } else {
        Draft::new(kind::PAUSED, "False", Reason::NotPaused, "the rollout is not paused")
    }
}

#[cfg(test)]
mod tests {
    use pvecm_core::rollout::Progress;
    use pvecm_crds::host::Absence;

    use super::*;

    fn absent(kind: AbsenceKind) -> NodeStatus {
        let absence = Absence { kind, because: "PDU port 7 off".to_owned(), until: None };
        NodeStatus { name: "n3".to_owned(), absence: Some(absence), ..NodeStatus::default() }
    }

    #[test]
    fn ready_is_false_without_a_node_and_gives_the_next_step() {
        let settled = Status::UpToDate("as wanted".to_owned());
        let here = NodeStatus { name: "n1".to_owned(), online: true, ..NodeStatus::default() };
        let fault = |to: &str| LinkFault {
            from: "n1".to_owned(),
            to: to.to_owned(),
            ..LinkFault::default()
        };
        let said = |nodes: &[NodeStatus], links: &[LinkFault]| {
            let Draft { status, reason, message, .. } = ready(&settled, nodes, links, None);
            (status, reason, message)
        };
        let with = |node: NodeStatus| said(&[here.clone(), node], &[fault("n3")]);
        let (status, reason, message) = with(absent(AbsenceKind::Away));
        assert_eq!((status, reason), ("False", "HostAway"));
        assert_eq!(
            message,
            "as wanted; n3 is declared away (PDU port 7 off) and will be updated when it returns"
        );
        let (status, reason, message) = with(absent(AbsenceKind::Dead));
        assert_eq!((status, reason), ("False", "NodeUnhealthy"));
        let left_out = "n3 is declared dead (PDU port 7 off), so changes go ahead without it: remove it from \
             spec.nodes";
        assert_eq!(message, format!("as wanted; {left_out}"));
        let silent = NodeStatus { absence: None, ..absent(AbsenceKind::Dead) };
        assert_eq!(said(&[silent], &[]).2, "n3 is not in the corosync membership");
        let broken = said(std::slice::from_ref(&here), &[fault("n2")]);
        assert_eq!((broken.0, broken.1), ("False", "LinkNotConnected"));
        let lossy = LinkFault { class: LinkClass::Lossy, ..fault("n2") };
        assert_eq!(
            said(std::slice::from_ref(&here), &[lossy]).0,
            "True",
            "a lossy link still works"
        );
        assert_eq!(said(&[here], &[]).0, "True");
    }

    /// Otherwise the cluster would seem to tolerate one more failure than it does.
    #[test]
    fn ready_is_false_if_only_the_qdevice_does_not_vote() {
        let settled = Status::UpToDate("as wanted".to_owned());
        let here = NodeStatus { name: "n1".to_owned(), online: true, ..NodeStatus::default() };
        let device = Some("the QDevice provides no votes to n1");
        let Draft { status, reason, message, .. } =
            ready(&settled, std::slice::from_ref(&here), &[], device);
        assert_eq!((status, reason), ("False", "DeviceNotVoting"));
        assert_eq!(Some(message.as_str()), device);
        let sick = NodeStatus { message: Some("not quorate".to_owned()), ..here };
        assert_eq!(ready(&settled, &[sick], &[], device).reason, "NodeUnhealthy");
        let working = Status::Progressing(Progress::Proposing("...".to_owned()));
        assert_eq!(ready(&working, &[], &[], device).reason, "ChangeInProgress");
    }
}
