//! Reduces the conditions of a cluster to one verdict, for `status` and `status --check`.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use pvecm_core::health::Code;
use pvecm_core::reason::{Cause, is_progress, repeats_a_problem};
use pvecm_crds::PveCluster;
use pvecm_crds::cluster::PveClusterStatus;
use pvecm_crds::condition::{kind, reason};
use pvecm_crds::maintenance::Maintenance;
use pvecm_crds::problem::Severity;

use crate::output::render::problems;
use crate::output::{Tone, terms};

const SPLIT_BRAIN: &str = "SPLIT BRAIN";

/// How urgently a cluster needs an administrator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Level {
    /// The cluster matches its spec and is healthy.
    Healthy,
    /// A change is running and needs no help.
    Changing,
    /// A node in maintenance is down, and nothing else is wrong.
    Planned,
    /// The cluster has quorum, but needs attention.
    Warning,
    /// The cluster has no quorum or a critical problem, or a change could not be rolled back.
    Critical,
    /// It is not known whether the cluster has quorum.
    Unknown,
}

impl Level {
    /// The colour of a verdict of this level.
    pub const fn tone(self) -> Tone {
        match self {
            Self::Healthy => Tone::Good,
            Self::Changing | Self::Planned => Tone::Progress,
            Self::Warning | Self::Unknown => Tone::Warning,
            Self::Critical => Tone::Bad,
        }
    }
}

/// The state of a cluster in a few words.
#[derive(Debug, PartialEq, Eq)]
pub struct Health {
    pub level: Level,
    pub verdict: String,
}

impl Health {
    /// Rates the cluster's health from its stored status. The caller checks that an operator keeps
    /// it current.
    pub fn of(cluster: &PveCluster) -> Self {
        let Some(status) = cluster.reported() else {
            return Self::new(Level::Unknown, "No status yet");
        };
        let of_conditions = Self::of_conditions(cluster, status);
        let Some(cause) = problems::cause(status) else { return of_conditions.or_planned(status) };
        match of_conditions {
            split if split.verdict == SPLIT_BRAIN => split,
            Self { level: Level::Critical, verdict } => {
                Self::new(Level::Critical, format!("{verdict}, {cause}"))
            }
            Self { level: Level::Unknown, .. } => {
                Self::new(Level::Unknown, format!("Quorum unknown, {cause}"))
            }
            Self { .. } if status.problems.iter().any(|it| it.severity == Severity::Critical) => {
                Self::new(Level::Critical, cause)
            }
            Self { .. } => Self::new(Level::Warning, format!("Degraded, {cause}")),
        }
    }

    /// The verdict without an incident, if a node may be down.
    fn or_planned(self, status: &PveClusterStatus) -> Self {
        let Some(node) = status.excused_node() else { return self };
        let lacks_something = status.maintenance.iter().any(Maintenance::lacks_something);
        if lacks_something && matches!(self.level, Level::Healthy | Level::Changing) {
            return Self::new(
                Level::Warning,
                format!("Not everything is back after the maintenance of {node}"),
            );
        }
        let offline = offline_members(status);
        let is_down = offline.contains(&node) || !problems::faults(status).is_empty();
        let has_other_trouble = matches!(self.level, Level::Critical | Level::Unknown)
            || self.level == Level::Warning && offline.iter().any(|other| *other != node);
        if is_down && !has_other_trouble {
            Self::new(Level::Planned, format!("{node} is down for its maintenance"))
        } else {
            self
        }
    }

    fn of_conditions(cluster: &PveCluster, status: &PveClusterStatus) -> Self {
        let quorate = condition(status, kind::QUORATE);
        match quorate.map(|quorate| (quorate.status.as_str(), quorate.reason.as_str())) {
            Some(("True", reason::SPLIT_BRAIN)) => Self::new(Level::Critical, SPLIT_BRAIN),
            Some(("False", _)) => Self::new(Level::Critical, "NO QUORUM"),
            _ if status.observed_generation < cluster.metadata.generation => {
                let reader = terms::operator();
                Self::new(
                    Level::Warning,
                    format!("Waiting for the {reader} to read the edited spec"),
                )
            }
            // A cluster that is being created has no quorum to lose.
            Some(("True", _) | (_, reason::NOT_FORMED)) => Self::of_progress(status),
            _ => match Self::of_progress(status) {
                failed @ Self { level: Level::Critical, .. } => failed,
                Self { verdict, .. } => {
                    Self::new(Level::Unknown, format!("{verdict}, quorum unknown"))
                }
            },
        }
    }

    fn new(level: Level, verdict: impl Into<String>) -> Self {
        Self { level, verdict: verdict.into() }
    }

    fn of_progress(status: &PveClusterStatus) -> Self {
        let Some(ready) = condition(status, kind::READY) else {
            return Self::new(Level::Unknown, "No status yet");
        };
        if ready.status == "True" {
            return Self::of_ready(status);
        }
        let is_stalled = condition(status, kind::STALLED).is_some_and(|one| one.status == "True");
        let has_quorum = condition(status, kind::QUORATE).is_some_and(|one| one.status == "True");
        let warning = |verdict: String| Self::new(Level::Warning, verdict);
        let offline = offline_members(status).join(", ");
        match ready.reason.as_str() {
            reason::FAILED => Self::new(Level::Critical, "Change failed"),
            // This reason also covers a cluster that has quorum but lacks a node.
            // Without quorum, the nodes that run are not listed as online either.
            code if code == Cause::NotQuorate.reason() && has_quorum && !offline.is_empty() => {
                warning(format!("Degraded ({offline} offline)"))
            }
            code if code == Cause::NotQuorate.reason() && has_quorum => {
                warning("Stalled until the nodes agree on their membership".to_owned())
            }
            code if is_stalled => warning(format!("Stalled ({code})")),
            reason::WAITING_FOR_APPROVAL => warning("Waiting for approval".to_owned()),
            reason::PAUSED => warning("Paused".to_owned()),
            code if code == Cause::NodeInMaintenance.reason() => {
                warning("Paused for a maintenance".to_owned())
            }
            code if is_progress(code) => Self::new(Level::Changing, "Change in progress"),
            code => warning(format!("Not ready ({code})")),
        }
    }

    /// A slow or lossy link does not make a cluster unready, but it needs attention.
    fn of_ready(status: &PveClusterStatus) -> Self {
        if condition(status, kind::LINKS_HEALTHY).is_some_and(|links| links.status == "False") {
            return Self::new(Level::Warning, "Ready, with degraded links");
        }
        if status.problems.iter().any(|problem| Code::named(&problem.code).is_leftover()) {
            return Self::new(Level::Healthy, "Ready, but removed settings are still active");
        }
        Self::new(Level::Healthy, "Ready")
    }
}

/// Whether a condition with this reason only repeats a listed problem. It says more if an edit of
/// the spec waits because of it.
pub fn is_symptom(cluster: &PveCluster, kind: &str, code: &str) -> bool {
    let has_faults = cluster.reported().is_some_and(|status| !problems::faults(status).is_empty());
    has_faults && [kind::QUORATE, kind::HOSTS_CONNECTED, kind::LINKS_HEALTHY].contains(&kind)
        || only_has_faults(cluster) && repeats_a_problem(code)
}

/// Whether problems are listed, and the spec has not been edited since it was last met.
pub fn only_has_faults(cluster: &PveCluster) -> bool {
    cluster.reported().is_some_and(|status| {
        let met = status.met.as_ref().map(|met| met.generation);
        met == cluster.metadata.generation && !problems::faults(status).is_empty()
    })
}

/// The condition of this type.
pub fn condition<'a>(status: &'a PveClusterStatus, kind: &str) -> Option<&'a Condition> {
    status.conditions.iter().find(|condition| condition.type_ == kind)
}

/// The nodes that are in the nodelist but not in the membership.
pub fn offline_members(status: &PveClusterStatus) -> Vec<&str> {
    let offline = status.nodes.iter().filter(|node| node.node_id.is_some() && !node.online);
    offline.map(|node| node.name.as_str()).collect()
}

/// A warning if the status does not describe the current spec.
pub fn stale(cluster: &PveCluster) -> Option<String> {
    let seen = cluster.reported().and_then(|status| status.observed_generation);
    match (seen, cluster.metadata.generation) {
        (None, _) => Some(
            terms::choose(
                "there is no status yet; check that the operator runs and watches this namespace",
                "there is no status yet; run `kubectl pvecm check`",
            )
            .to_owned(),
        ),
        (Some(seen), Some(now)) if seen < now => Some(terms::choose(
            format!("the spec was edited, and this status is for generation {seen}, not {now}"),
            "this status is from before the last edit".to_owned(),
        )),
        (Some(_), _) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake;

    #[test]
    fn each_state_has_its_verdict_and_level() {
        use Level::{Changing, Critical, Healthy, Unknown, Warning};
        for (ready, quorate, level, verdict) in [
            ("AsWanted", "Quorate", Healthy, "Ready"),
            ("ChangeInProgress", "Quorate", Changing, "Change in progress"),
            ("WaitingForHost", "Quorate", Changing, "Change in progress"),
            ("ChangeInProgress", "NotFormed", Changing, "Change in progress"),
            ("WaitingForApproval", "Quorate", Warning, "Waiting for approval"),
            ("Paused", "Quorate", Warning, "Paused"),
            ("NodeUnhealthy", "Quorate", Warning, "Not ready (NodeUnhealthy)"),
            ("HostNotConnected", "Quorate", Warning, "Stalled (HostNotConnected)"),
            ("NotQuorate", "Quorate", Warning, "Degraded (n3 offline)"),
            ("NotQuorate", "NotQuorate", Critical, "NO QUORUM"),
            ("ChangeInProgress", "NotQuorate", Critical, "NO QUORUM"),
            ("NotQuorate", "SplitBrain", Critical, "SPLIT BRAIN"),
            ("Failed", "Quorate", Critical, "Change failed"),
            ("HostNotConnected", "Unknown", Unknown, "Stalled (HostNotConnected), quorum unknown"),
        ] {
            let cluster = serde_json::from_value(fake::reported(ready, quorate)).unwrap();
            assert_eq!(Health::of(&cluster), Health::new(level, verdict), "{ready}, {quorate}");
        }
    }

    #[test]
    fn a_listed_problem_is_the_verdict_even_if_the_cluster_matches_its_spec() {
        let of = |cluster| Health::of(&serde_json::from_value(cluster).unwrap());
        assert_eq!(
            of(fake::with_dead_node()),
            Health::new(Level::Warning, "Degraded, n3 is offline")
        );
        let problem = serde_json::json!({"code": "HostKeyChanged", "severity": "Warning", "headline": "Migrations to n3 fail"});
        let with = |quorate, problems| {
            let mut cluster = fake::reported("AsWanted", quorate);
            cluster["status"]["problems"] = problems;
            of(cluster)
        };
        let expected = Health::new(Level::Warning, "Degraded, migrations to n3 fail");
        assert_eq!(with("Quorate", vec![problem.clone()].into()), expected);
        let expected = Health::new(Level::Critical, "NO QUORUM, migrations to n3 fail, and 1 more");
        assert_eq!(with("NotQuorate", vec![problem; 2].into()), expected);
        let risk = fake::with_dead_node()["status"]["problems"][1].clone();
        assert_eq!(with("Quorate", vec![risk].into()), Health::new(Level::Healthy, "Ready"));
    }

    #[test]
    fn a_cluster_is_not_called_ready_while_a_maintenance_lacks_a_guest() {
        let mut cluster = fake::reported("AsWanted", "Quorate");
        cluster["status"]["maintenance"] = serde_json::json!({"node": "n3", "state": "Returning",
            "since": "2026-01-01T00:00:00Z", "missing": ["100"]});
        let health = Health::of(&serde_json::from_value(cluster).unwrap());
        let verdict = "Not everything is back after the maintenance of n3";
        assert_eq!(health, Health::new(Level::Warning, verdict));
    }

    #[test]
    fn a_node_that_is_down_with_permission_is_no_incident() {
        let of = |node, state| {
            let mut cluster = fake::with_dead_node();
            cluster["status"]["maintenance"] =
                serde_json::json!({"node": node, "state": state, "since": "2026-01-01T00:00:00Z"});
            Health::of(&serde_json::from_value(cluster).unwrap())
        };
        for state in ["Granted", "Returning"] {
            assert_eq!(
                of("n3", state),
                Health::new(Level::Planned, "n3 is down for its maintenance")
            );
        }
        for (node, state) in [("n3", "Overdue"), ("n3", "Refused"), ("n2", "Granted")] {
            assert_eq!(of(node, state), Health::new(Level::Warning, "Degraded, n3 is offline"));
        }
    }

    #[test]
    fn the_refusal_of_a_merge_is_shown_beside_the_problems() {
        let cluster = serde_json::from_value(fake::with_dead_node()).unwrap();
        assert!(is_symptom(&cluster, kind::STALLED, "HostsDisagree"));
        assert!(!is_symptom(&cluster, kind::STALLED, "MergeLosesGuests"));
    }

    #[test]
    fn the_status_of_an_older_spec_is_not_called_ready() {
        let mut cluster = fake::reported("AsWanted", "Quorate");
        cluster["metadata"]["generation"] = 2.into();
        let health = Health::of(&serde_json::from_value(cluster).unwrap());
        assert_eq!(health.verdict, "Waiting for the operator to read the edited spec");
    }

    #[test]
    fn a_cluster_with_all_its_votes_is_not_called_not_quorate() {
        let mut cluster = fake::reported("NotQuorate", "Quorate");
        for node in cluster["status"]["nodes"].as_array_mut().unwrap() {
            node["online"] = true.into();
        }
        let health = Health::of(&serde_json::from_value(cluster).unwrap());
        let verdict = "Stalled until the nodes agree on their membership";
        assert_eq!(health, Health::new(Level::Warning, verdict));
    }
}
