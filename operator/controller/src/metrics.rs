//! Prometheus metrics for this process and for each cluster's status. Labels are object names and
//! API enum values. The one exception is the message of `cluster_keys_not_shared`, which its alert
//! shows.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::ResourceExt as _;
use parking_lot::Mutex;
use prometheus_client::encoding::text::encode;
use prometheus_client::encoding::{EncodeLabelSet, EncodeLabelValue};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use pvecm_core::rollout::Outcome;
use pvecm_crds::cluster::PveClusterStatus;
use pvecm_crds::host::{AbsenceKind, PveHost};
use pvecm_crds::outside_copy::OutsideCopyStatus;
use pvecm_crds::problem::Problem;

use crate::object_key::{ClusterKey, HostKey};

/// A member whose agent reports `KeysShared: False`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unshared {
    /// The node's name.
    pub node: String,
    /// Whether an attempt has failed. Otherwise the first one is still running, or the agent is too
    /// old to report it.
    pub has_failed: bool,
    /// The agent's message, with the error of `pvecm updatecerts` if there is one.
    pub message: String,
}

/// The outcome of a reconcile.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, EncodeLabelValue)]
pub enum ReconcileResult {
    /// No work was needed.
    Idle,
    /// One effect was performed.
    Acted,
    /// The cluster waits for a host, an approval or a retry.
    Waiting,
    /// An administrator has to act.
    Stalled,
    /// The API server failed or refused.
    Error,
    /// It panicked.
    Panic,
}

impl ReconcileResult {
    const ALL: [Self; 6] =
        [Self::Idle, Self::Acted, Self::Waiting, Self::Stalled, Self::Error, Self::Panic];
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ReconcileLabels {
    outcome: ReconcileResult,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ChangeLabels {
    outcome: String,
}

impl From<Outcome> for ChangeLabels {
    fn from(outcome: Outcome) -> Self {
        Self { outcome: format!("{outcome:?}") }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ClusterLabels {
    namespace: String,
    name: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ConditionLabels {
    namespace: String,
    name: String,
    condition: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct UnsharedLabels {
    namespace: String,
    name: String,
    node: String,
    message: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct HostLabels {
    namespace: String,
    name: String,
    host: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct UnclaimedLabels {
    namespace: String,
    host: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ProblemLabels {
    namespace: String,
    name: String,
    code: String,
    severity: String,
    node: String,
    link: String,
}

/// A host's message as a label value. The encoder escapes nothing.
fn label_value(message: &str) -> String {
    let safe = |c: char| match c {
        '"' => '\'',
        '\\' => '/',
        c if c.is_control() => ' ',
        c => c,
    };
    message.chars().take(512).map(safe).collect()
}

/// Which count of quorum votes a series shows, such as the expected or the present votes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, EncodeLabelValue)]
enum Votes {
    Present,
    Expected,
    /// The votes needed for quorum.
    Needed,
    /// The QDevice's share of the present votes.
    Device,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct VotesLabels {
    namespace: String,
    name: String,
    votes: Votes,
}

/// The metrics of one cluster.
#[derive(Debug)]
struct ClusterMetrics {
    /// Type of a condition; 1: True, 0: False, -1: Unknown.
    conditions: Vec<(String, i64)>,
    votes: Vec<(Votes, i64)>,
    failures_survived: Option<i64>,
    nodes: i64,
    nodes_online: i64,
    link_faults: i64,
    config_version: Option<i64>,
    /// Every node, with the message of its agent if the cluster does not have its SSH keys yet.
    unshared: Vec<(String, Option<String>)>,
    of_hosts: HostTimes,
    /// The code, severity, node and link of each problem.
    problems: Vec<[String; 4]>,
}

/// The Unix times in the reports of a cluster's hosts.
#[derive(Debug, Default)]
struct HostTimes {
    token_expiry: Vec<(String, i64)>,
    /// When the newest outside copy was written, and when one was last restored in a rehearsal.
    copy_written: Option<i64>,
    copy_rehearsed: Option<i64>,
}

/// All metrics of the operator.
#[derive(Debug)]
pub struct Metrics {
    passes: Family<ReconcileLabels, Counter>,
    changes: Family<ChangeLabels, Counter>,
    clusters: Mutex<BTreeMap<ClusterKey, ClusterMetrics>>,
    unseen: Mutex<BTreeSet<ClusterKey>>,
    without_cluster: Family<UnclaimedLabels, Gauge>,
}

impl Default for Metrics {
    /// Starts all counters at zero, because Prometheus sees no increase in a series' first sample.
    fn default() -> Self {
        let passes = Family::default();
        let changes = Family::default();
        for outcome in ReconcileResult::ALL {
            drop(passes.get_or_create(&ReconcileLabels { outcome }));
        }
        for outcome in Outcome::ALL {
            drop(changes.get_or_create(&ChangeLabels::from(outcome)));
        }
        Self {
            passes,
            changes,
            clusters: Mutex::default(),
            unseen: Mutex::default(),
            without_cluster: Family::default(),
        }
    }
}

impl Metrics {
    /// Counts a reconcile.
    pub fn passed(&self, outcome: ReconcileResult) {
        self.passes.get_or_create(&ReconcileLabels { outcome }).inc();
    }

    /// Records the clusters that exist when this process becomes the leader.
    pub fn took_over(&self, clusters: BTreeSet<ClusterKey>) {
        *self.unseen.lock() = clusters;
    }

    /// Records that a reconcile of this cluster has completed.
    pub fn seen(&self, key: &ClusterKey) {
        self.unseen.lock().remove(key);
    }

    /// Counts a change that ended.
    pub fn ended(&self, outcome: Outcome) {
        self.changes.get_or_create(&ChangeLabels::from(outcome)).inc();
    }

    /// Updates a cluster's metrics from its status.
    pub fn cluster(&self, key: &ClusterKey, status: &PveClusterStatus, unshared: &[Unshared]) {
        let mut clusters = self.clusters.lock();
        let of_hosts = clusters.remove(key).map(|old| old.of_hosts).unwrap_or_default();
        let metrics = ClusterMetrics { of_hosts, ..ClusterMetrics::of(status, unshared) };
        clusters.insert(key.clone(), metrics);
    }

    /// Records the times in the reports of a cluster's hosts. A dead host needs no token.
    pub fn hosts<'a>(&self, key: &ClusterKey, hosts: impl Iterator<Item = &'a PveHost>) {
        let hosts: Vec<_> = hosts.collect();
        let expiry = |host: &PveHost| {
            let absence = host.spec.absence.as_ref().map(|absence| absence.kind);
            let time = host.status.as_ref()?.token_expiry.as_ref()?;
            (absence != Some(AbsenceKind::Dead)).then(|| (host.name_any(), time.0.as_second()))
        };
        let reports = || hosts.iter().filter_map(|it| it.status.as_ref()?.health.as_ref());
        let newest = |time: fn(&OutsideCopyStatus) -> Option<&Time>| {
            let times = reports().filter_map(|health| time(health.outside_copy.as_ref()?));
            times.map(|Time(time)| time.as_second()).max()
        };
        if let Some(cluster) = self.clusters.lock().get_mut(key) {
            cluster.of_hosts = HostTimes {
                token_expiry: hosts.iter().copied().filter_map(expiry).collect(),
                copy_written: newest(|copy| copy.written_at.as_ref()),
                copy_rehearsed: newest(|copy| copy.rehearsed_at.as_ref()),
            };
        }
    }

    /// Records whether a host is a member of a cluster that has lost its `PveCluster`.
    pub fn set_without_cluster(&self, key: &HostKey, is_without: bool) {
        let labels = UnclaimedLabels { namespace: key.namespace.clone(), host: key.name.clone() };
        if is_without {
            self.without_cluster.get_or_create(&labels).set(1);
        } else {
            self.without_cluster.remove(&labels);
        }
    }

    /// Forgets a cluster that is gone.
    pub fn forget(&self, key: &ClusterKey) {
        self.clusters.lock().remove(key);
    }

    /// Renders all metrics in the `OpenMetrics` text format. Cluster metrics are included only if
    /// `leads`, because those of a standby replica are stale.
    pub fn render(&self, leads: bool) -> Result<String, std::fmt::Error> {
        let mut registry = Registry::with_prefix("pvecm_operator");
        let leader = Gauge::<i64>::default();
        leader.set(leads.into());
        registry.register("leader", "1 if this process is the leader", leader);
        registry.register("reconciles", "Cluster reconciles by outcome", self.passes.clone());
        registry.register("changes", "Changes that ended, by outcome", self.changes.clone());
        if leads {
            let unseen = Gauge::<i64>::default();
            unseen.set(count(self.unseen.lock().len()));
            let help =
                "Clusters without a completed reconcile since this process became the leader";
            registry.register("unseen_clusters", help, unseen);
            let help = "1: the host is a member of a cluster whose PveCluster is missing";
            registry.register("host_without_cluster", help, self.without_cluster.clone());
            let clusters = self.clusters.lock();
            Gauges::of(&clusters).register(&mut registry);
        }
        let mut text = String::new();
        encode(&mut text, &registry)?;
        Ok(text)
    }
}

fn count(number: usize) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

fn problem_labels(problem: &Problem) -> [String; 4] {
    let node = problem.node.as_deref().unwrap_or_default();
    let link = problem.link;
    let link = link.map(|link| link.to_string()).unwrap_or_default();
    [label_value(&problem.code), format!("{:?}", problem.severity), label_value(node), link]
}

impl ClusterMetrics {
    fn of(status: &PveClusterStatus, unshared: &[Unshared]) -> Self {
        let condition = |status: &str| match status {
            "True" => 1,
            "False" => 0,
            _ => -1,
        };
        let conditions = status.conditions.iter().map(|c| (c.type_.clone(), condition(&c.status)));
        let votes = status.quorum.iter().flat_map(|quorum| {
            let device = quorum.device.map(|votes| (Votes::Device, votes));
            let present = Votes::Present;
            let expected = Votes::Expected;
            let own = [(present, quorum.present), (expected, quorum.expected)];
            own.into_iter().chain([(Votes::Needed, quorum.needed)]).chain(device)
        });
        let quorum = status.quorum.as_ref();
        let message = |node: &str| {
            unshared.iter().find(|one| one.node == node).map(|one| label_value(&one.message))
        };
        Self {
            conditions: conditions.collect(),
            votes: votes.collect(),
            failures_survived: quorum.map(|quorum| quorum.failures_survived.into()),
            nodes: count(status.nodes.len()),
            nodes_online: count(status.nodes.iter().filter(|node| node.online).count()),
            link_faults: count(status.links.len()),
            config_version: status.config_version,
            of_hosts: HostTimes::default(),
            problems: status.problems.iter().map(problem_labels).collect(),
            unshared: status
                .nodes
                .iter()
                .map(|node| (node.name.clone(), message(&node.name)))
                .collect(),
        }
    }
}

/// The clusters' metrics as Prometheus families.
#[derive(Debug, Default)]
struct Gauges {
    conditions: Family<ConditionLabels, Gauge>,
    votes: Family<VotesLabels, Gauge>,
    failures_survived: Family<ClusterLabels, Gauge>,
    nodes: Family<ClusterLabels, Gauge>,
    nodes_online: Family<ClusterLabels, Gauge>,
    link_faults: Family<ClusterLabels, Gauge>,
    config_version: Family<ClusterLabels, Gauge>,
    keys_not_shared: Family<UnsharedLabels, Gauge>,
    token_expiry: Family<HostLabels, Gauge>,
    copy_written: Family<ClusterLabels, Gauge>,
    copy_rehearsed: Family<ClusterLabels, Gauge>,
    problems: Family<ProblemLabels, Gauge>,
}

impl Gauges {
    fn of(clusters: &BTreeMap<ClusterKey, ClusterMetrics>) -> Self {
        let gauges = Self::default();
        for (ClusterKey { namespace, name }, figures) in clusters {
            let of = ClusterLabels { namespace: namespace.clone(), name: name.clone() };
            let set = |family: &Family<ClusterLabels, Gauge>, value: i64| {
                family.get_or_create(&of).set(value);
            };
            set(&gauges.nodes, figures.nodes);
            set(&gauges.nodes_online, figures.nodes_online);
            set(&gauges.link_faults, figures.link_faults);
            let optional = [
                (&gauges.failures_survived, figures.failures_survived),
                (&gauges.config_version, figures.config_version),
                (&gauges.copy_written, figures.of_hosts.copy_written),
                (&gauges.copy_rehearsed, figures.of_hosts.copy_rehearsed),
            ];
            for (family, value) in optional {
                if let Some(value) = value {
                    set(family, value);
                }
            }
            for (condition, value) in &figures.conditions {
                let ClusterLabels { namespace, name } = of.clone();
                let labels = ConditionLabels { namespace, name, condition: condition.clone() };
                gauges.conditions.get_or_create(&labels).set(*value);
            }
            for (node, message) in &figures.unshared {
                let ClusterLabels { namespace, name } = of.clone();
                let value = i64::from(message.is_some());
                let node = node.clone();
                let message = message.clone().unwrap_or_default();
                let labels = UnsharedLabels { namespace, name, node, message };
                gauges.keys_not_shared.get_or_create(&labels).set(value);
            }
            for (host, time) in &figures.of_hosts.token_expiry {
                let ClusterLabels { namespace, name } = of.clone();
                let labels = HostLabels { namespace, name, host: host.clone() };
                gauges.token_expiry.get_or_create(&labels).set(*time);
            }
            for [code, severity, node, link] in figures.problems.iter().cloned() {
                let ClusterLabels { namespace, name } = of.clone();
                let labels = ProblemLabels { namespace, name, code, severity, node, link };
                gauges.problems.get_or_create(&labels).inc();
            }
            for (votes, value) in &figures.votes {
                let ClusterLabels { namespace, name } = of.clone();
                let labels = VotesLabels { namespace, name, votes: *votes };
                gauges.votes.get_or_create(&labels).set(*value);
            }
        }
        gauges
    }

    fn register(self, registry: &mut Registry) {
        let condition = "Conditions of a PveCluster; 1: True, 0: False, -1: Unknown";
        registry.register("cluster_condition", condition, self.conditions);
        registry.register("cluster_votes", "Votes of a cluster", self.votes);
        let failures =
            "Node failures that the cluster tolerates in the worst case without losing quorum";
        registry.register("cluster_failures_survived", failures, self.failures_survived);
        registry.register("cluster_nodes", "Nodes of the cluster or of its spec", self.nodes);
        let online = "Nodes in the membership that the quorate hosts see";
        registry.register("cluster_nodes_online", online, self.nodes_online);
        let faults = "Configured links between two nodes that are disconnected or degraded";
        registry.register("cluster_link_faults", faults, self.link_faults);
        let version = "The config_version that all hosts run";
        registry.register("cluster_config_version", version, self.config_version);
        let keys = "1: the certificate and SSH keys of this new member are not set up";
        registry.register("cluster_keys_not_shared", keys, self.keys_not_shared);
        let expiry = "Unix time at which the token of a host's agent expires";
        registry.register("cluster_token_expiry_timestamp_seconds", expiry, self.token_expiry);
        let written = "Unix time at which the newest outside copy was written";
        registry.register("cluster_copy_written_timestamp_seconds", written, self.copy_written);
        let rehearsed = "Unix time at which the outside copy was last restored in a rehearsal";
        registry.register(
            "cluster_copy_rehearsed_timestamp_seconds",
            rehearsed,
            self.copy_rehearsed,
        );
        registry.register(
            "cluster_problems",
            "Problems that the health checks list",
            self.problems,
        );
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn populated() -> Metrics {
        let metrics = Metrics::default();
        metrics.took_over(["prod", "test"].map(|name| ClusterKey::new("pve", name)).into());
        metrics.passed(ReconcileResult::Idle);
        metrics.seen(&ClusterKey::new("pve", "prod"));
        metrics.ended(Outcome::Succeeded);
        let condition = |kind: &str, status: &str| {
            json!({"type": kind, "status": status, "reason": "Some", "message": "",
                   "lastTransitionTime": "2026-01-01T00:00:00Z"})
        };
        let node = |name: &str, online: bool| json!({"name": name, "online": online});
        let status = json!({
            "configVersion": 7,
            "conditions": [condition("Ready", "False"), condition("Quorate", "True"),
                           condition("HostsConnected", "Unknown")],
            "nodes": [node("n1", true), node("n2", false)],
            "links": [{"number": 0, "from": "n1", "to": "n2"}],
            "quorum": {"present": 2, "expected": 3, "needed": 2, "device": 1,
                "failuresSurvived": 0},
        });
        metrics.cluster(
            &ClusterKey::new("pve", "prod"),
            &serde_json::from_value(status).expect("a status"),
            &[Unshared {
                node: "n2".to_owned(),
                has_failed: true,
                message: "CA\nexpires".to_owned(),
            }],
        );
        let copy = json!({"storage": "nas", "recipient": "age1",
            "writtenAt": "1970-01-01T00:01:00Z", "rehearsedAt": "1970-01-01T00:02:00Z"});
        let host = json!({"metadata": {}, "spec": {}, "status": {"health": {"outsideCopy": copy}}});
        let host = serde_json::from_value(host).expect("a host");
        metrics.hosts(&ClusterKey::new("pve", "prod"), [&host].into_iter());
        metrics.set_without_cluster(&HostKey::new("lab", "n7"), true);
        metrics
    }

    #[test]
    fn renders_every_metric() {
        let text = populated().render(true).unwrap();
        // The series of a family are unordered.
        let mut lines: Vec<_> = text.lines().filter(|line| !line.starts_with('#')).collect();
        lines.sort_unstable();
        insta::assert_snapshot!(lines.join("\n"));
    }

    #[test]
    fn every_metric_is_documented() {
        const PAGE: &str = include_str!("../../docs/metrics.md");
        let text = populated().render(true).unwrap();
        let types = text.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split_once(' '));
        for (name, kind) in types {
            let suffix = if kind == "counter" { "_total" } else { "" };
            let row = format!("| `{name}{suffix}` |");
            assert!(
                PAGE.contains(&row),
                "operator/docs/metrics.md has no row that begins with {row}"
            );
        }
    }

    #[test]
    fn only_the_leader_exports_clusters_and_only_while_they_exist() {
        let metrics = populated();
        assert!(!metrics.render(false).unwrap().contains("prod"));
        metrics.forget(&ClusterKey::new("pve", "prod"));
        let text = metrics.render(true).unwrap();
        assert!(!text.contains("prod") && text.contains("pvecm_operator_leader 1\n"), "{text}");
    }
}
