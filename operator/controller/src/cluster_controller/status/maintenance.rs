//! Decides whether the node in the annotation `pvecm.io/maintenance` may go down, and when it is back.

use std::collections::BTreeMap;

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::ResourceExt as _;
use pvecm_core::pve::ha::DisarmObstacle;
use pvecm_crds::cluster::{NodeStatus, PveClusterStatus};
use pvecm_crds::maintenance::MaintenanceState::{
    Checking, Evacuating, Granted, Overdue, Refused, Returning,
};
use pvecm_crds::maintenance::{HA_ANNOTATION, Maintenance, MaintenanceAnswer, MaintenanceState};
use pvecm_crds::{PveCluster, limited};

use crate::cluster_controller::read::Observation;

/// After this time, the problems of a node that has not returned are notified.
const RETURNS_WITHIN_SECS: i64 = 15 * 60;

/// What the decision needs besides the `PveCluster`.
pub struct Facts<'a> {
    /// The status that is about to be written.
    status: &'a PveClusterStatus,
    /// A problem was found that has not lasted yet.
    is_undecided: bool,
    /// Why HA could not recover a guest now.
    ha_fault: Option<String>,
    /// The answers of the connected agents, by node.
    answers: BTreeMap<&'a str, &'a MaintenanceAnswer>,
}

impl<'a> Facts<'a> {
    pub fn of(seen: &'a Observation, status: &'a PveClusterStatus, is_undecided: bool) -> Self {
        let current = || seen.state.observed.current();
        let ha_fault = current().find_map(|(host, view)| {
            view.fitness
                .disarm_obstacle
                .filter(|it| *it != DisarmObstacle::LrmStopped)
                .map(|it| it.message(host))
        });
        let answers = current().filter_map(|(host, view)| {
            Some((
                seen.state.situation_of_hosts().node_name(view),
                seen.hosts.get(host)?.status.as_ref()?.health.as_ref()?.maintenance.as_ref()?,
            ))
        });
        Self {
            status,
            is_undecided: is_undecided || seen.state.awaits_heartbeats,
            ha_fault,
            answers: answers.collect(),
        }
    }

    fn node(&self, name: &str) -> Option<&NodeStatus> {
        self.status.nodes.iter().find(|node| node.name == name && node.node_id.is_some())
    }

    /// The answer of the node's agent to its current task.
    fn answer(&self, of: &Maintenance) -> Option<&MaintenanceAnswer> {
        self.answers.get(of.node.as_str()).copied().filter(|it| Some(it.task) == of.task())
    }

    /// Why the cluster cannot do without a node now. The node's own problems are no reason.
    fn refusal(&self, name: &str) -> Option<String> {
        let Some(node) = self.node(name) else { return Some(format!("{name} is not a member")) };
        if let Some(change) = &self.status.change {
            return Some(format!("the change {} has not ended", change.name));
        }
        let mut faults = self
            .status
            .problems
            .iter()
            .filter(|it| it.is_fault() && it.node.as_deref() != Some(name));
        if let Some(problem) = faults.next() {
            return Some(format!("the cluster has another problem: {}", problem.headline));
        }
        if let Some(other) = self
            .status
            .nodes
            .iter()
            .find(|it| it.name != name && it.node_id.is_some() && !it.online)
        {
            return Some(format!("{} is offline", other.name));
        }
        let Some(quorum) = &self.status.quorum else {
            return Some("the quorum is unknown".to_owned());
        };
        let left = quorum.present - node.votes.filter(|_| node.online).unwrap_or(0);
        // Only the prediction knows how a QDevice votes afterwards.
        let survives =
            quorum.failures_survived > 0 || quorum.device.is_none() && left >= quorum.needed;
        if !survives && self.status.nodes.len() > 1 {
            return Some(format!(
                "the cluster would lose quorum: it has {} votes, and needs {}",
                quorum.present, quorum.needed
            ));
        }
        None
    }

    fn judge(&self, request: &Maintenance) -> (MaintenanceState, String) {
        let is_evacuating = request.state == Evacuating;
        // The guests that HA moves for this request keep it busy.
        let ha_fault = self.ha_fault.clone().filter(|_| !is_evacuating);
        let (stays, waits) =
            if is_evacuating { (Evacuating, Evacuating) } else { (Refused, Checking) };
        if let Some(why) = self.refusal(&request.node).or(ha_fault) {
            return (stays, why);
        }
        match self.answer(request).map(|it| it.obstacle.clone()) {
            None => (waits, unanswered(request)),
            Some(Some(why)) => (stays, why),
            Some(None) if self.is_undecided => {
                (waits, "the health checks have not settled".to_owned())
            }
            Some(None) if request.moves_ha_guests && !is_evacuating => (Evacuating, String::new()),
            Some(None) => (Granted, String::new()),
        }
    }

    /// Why a node does not count as back. One that has left, or is declared absent, is not waited for.
    fn absence(&self, of: &Maintenance) -> Option<String> {
        let node = self.node(&of.node).filter(|node| node.absence.is_none())?;
        let mut faults = self.status.problems.iter().filter(|it| it.is_fault());
        let own =
            faults.find(|it| [&it.node, &it.peer].iter().any(|it| it.as_ref() == Some(&node.name)));
        own.map(|it| it.headline.clone())
            .or_else(|| (!node.online).then(|| format!("{} is offline", node.name)))
            .or_else(|| {
                self.answer(of).map_or_else(|| Some(unanswered(of)), |it| it.obstacle.clone())
            })
            .or_else(|| node.message.clone())
            .or_else(|| self.is_undecided.then(|| "the health checks have not settled".to_owned()))
    }
}

fn unanswered(of: &Maintenance) -> String {
    format!("the agent of {} has not answered yet", of.node)
}

/// The next state. A permission lasts as long as its request, and blocks others until its node is healthy.
pub fn next(cluster: &PveCluster, facts: &Facts<'_>, now: Timestamp) -> Option<Maintenance> {
    let since = Time(Timestamp::from_second(now.as_second()).unwrap_or(now));
    let (requested, before) = (cluster.maintenance_request(), cluster.maintenance());
    let enter = |mut it: Maintenance, (state, message): (MaintenanceState, String)| {
        if it.state != state {
            it.since = since.clone();
        }
        (it.state, it.message) = (state, limited(&message));
        Some(it)
    };
    if let Some(held) = before.filter(|it| !matches!(it.state, Refused | Checking)).cloned() {
        let is_requested = requested == Some(&held.node);
        match held.state {
            Granted if is_requested => return Some(held),
            Evacuating if is_requested => return enter(held.clone(), facts.judge(&held)),
            Granted | Evacuating => return enter(held, (Returning, String::new())),
            // A node that has not returned may go down again, for its repair.
            _ if is_requested
                && facts.absence(&held).is_some()
                && facts.refusal(&held.node).is_none() =>
            {
                return enter(held, (Granted, String::new()));
            }
            state => {
                if let Some(why) = facts.absence(&held) {
                    let is_late = state == Overdue
                        || now.as_second() - held.since.0.as_second() >= RETURNS_WITHIN_SECS;
                    return enter(held, (if is_late { Overdue } else { Returning }, why));
                }
            }
        }
    }
    let moves_ha_guests = cluster.annotations().get(HA_ANNOTATION).is_some_and(|it| it == "true");
    let mut request = Maintenance::new(requested?, moves_ha_guests, since.clone());
    if let Some(known) =
        before.filter(|it| it.node == request.node && matches!(it.state, Refused | Checking))
    {
        (request.state, request.since) = (known.state, known.since.clone());
    }
    enter(request.clone(), facts.judge(&request))
}

#[cfg(test)]
mod tests {
    use pvecm_crds::maintenance::{MaintenanceTask, NODE_ANNOTATION};
    use serde_json::{Value, json};

    use super::*;

    /// A cluster whose agents answer every task at once.
    struct Case {
        cluster: PveCluster,
        status: Value,
        obstacle: Option<&'static str>,
        ha_fault: Option<String>,
        now: i64,
    }

    impl Case {
        fn of(nodes: i64) -> Self {
            let listed: Vec<_> = (1..=nodes).map(|id| json!({"name": format!("n{id}"), "nodeId": id, "votes": 1, "online": true})).collect();
            let quorum = json!({"present": nodes, "expected": nodes, "needed": nodes / 2 + 1, "failuresSurvived": (nodes - 1) / 2});
            let cluster =
                serde_json::from_value(json!({"metadata": {}, "spec": {"nodes": []}})).unwrap();
            Self {
                cluster,
                status: json!({"nodes": listed, "quorum": quorum}),
                obstacle: None,
                ha_fault: None,
                now: 0,
            }
        }

        fn request(&mut self, node: Option<&str>) -> &mut Self {
            self.cluster.annotations_mut().remove(NODE_ANNOTATION);
            self.cluster
                .annotations_mut()
                .extend(node.map(|it| (NODE_ANNOTATION.to_owned(), it.to_owned())));
            self
        }

        fn step(&mut self) -> String {
            let mut status: PveClusterStatus = serde_json::from_value(self.status.clone()).unwrap();
            let before = self.cluster.maintenance().cloned();
            let answer = before.as_ref().and_then(|it| {
                Some((it.node.as_str(), MaintenanceAnswer::new(it.task()?, self.obstacle)))
            });
            let answers = answer.iter().map(|(node, answer)| (*node, answer)).collect();
            let facts = Facts {
                status: &status,
                is_undecided: false,
                ha_fault: self.ha_fault.clone(),
                answers,
            };
            status.maintenance =
                next(&self.cluster, &facts, Timestamp::from_second(self.now).unwrap());
            let shown = status
                .maintenance
                .as_ref()
                .map(|it| format!("{} {:?} {}", it.node, it.state, it.message));
            self.cluster.status = Some(status);
            shown.unwrap_or_default().trim().to_owned()
        }

        fn settled(&mut self) -> String {
            (0..4).map(|_| self.step()).last().unwrap()
        }
    }

    #[test]
    fn a_node_that_does_not_return_blocks_the_next() {
        let mut case = Case::of(5);
        assert_eq!(
            case.request(Some("n1")).step(),
            "n1 Checking the agent of n1 has not answered yet"
        );
        assert_eq!(case.step(), "n1 Granted");
        case.status["nodes"][0]["online"] = json!(false);
        assert_eq!(case.settled(), "n1 Granted");
        assert_eq!(case.request(Some("n2")).settled(), "n1 Returning n1 is offline");
        case.now += RETURNS_WITHIN_SECS;
        assert_eq!(case.settled(), "n1 Overdue n1 is offline");
        (case.status["nodes"][0]["online"], case.obstacle) =
            (json!(true), Some("n1 is shutting down"));
        assert_eq!(case.settled(), "n1 Overdue n1 is shutting down");
        case.obstacle = None;
        assert_eq!(case.settled(), "n2 Granted");
        assert_eq!(case.request(None).settled(), "");
    }

    #[test]
    fn each_refusal_has_its_reason() {
        let refused = |nodes, edit: fn(&mut Case)| {
            let mut case = Case::of(nodes);
            edit(case.request(Some("n1")));
            case.settled().replace("n1 Refused ", "")
        };
        assert_eq!(
            refused(2, |_| {}),
            "the cluster would lose quorum: it has 2 votes, and needs 2"
        );
        assert_eq!(
            refused(3, |it| it.status["nodes"][2]["online"] = json!(false)),
            "n3 is offline"
        );
        assert_eq!(refused(3, |it| it.obstacle = Some("Ceph says no")), "Ceph says no");
        assert_eq!(refused(3, |it| it.ha_fault = Some("no master".to_owned())), "no master");
        assert_eq!(
            refused(3, |it| it.status["nodes"][0]["nodeId"] = Value::Null),
            "n1 is not a member"
        );
        let change = |it: &mut Case| {
            it.status["change"] = json!({"name": "c-1", "stage": 0, "stages": 1, "sentence": ""});
        };
        assert_eq!(refused(3, change), "the change c-1 has not ended");
    }

    #[test]
    fn ha_moves_its_guests_before_the_permission_and_back_after_it() {
        let mut case = Case::of(3);
        case.cluster.annotations_mut().insert(HA_ANNOTATION.to_owned(), "true".to_owned());
        case.request(Some("n1")).step();
        assert_eq!(case.step(), "n1 Evacuating");
        (case.obstacle, case.ha_fault) = (Some("vm:100 is still there"), Some("busy".to_owned()));
        assert_eq!(case.settled(), "n1 Evacuating vm:100 is still there");
        case.obstacle = None;
        assert_eq!(case.settled(), "n1 Granted");
        case.request(None).step();
        assert_eq!(case.cluster.maintenance().unwrap().task(), Some(MaintenanceTask::ReturnToHa));
    }
}
