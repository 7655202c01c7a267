//! The status of a `PveCluster`. It has no values that change while the cluster is idle.

use std::fmt;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use super::link_address::LinkAddress;
use crate::changed_setting::ChangedSetting;
use crate::host::{Absence, LinkClass};
use crate::problem::Problem;

/// The observed state of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct PveClusterStatus {
    /// The `metadata.generation` that this status describes. 0 until the operator first reports.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub observed_generation: Option<i64>,
    /// `Ready`, `Reconciling`, `Stalled`, `Quorate`, `HostsConnected`, `LinksHealthy`, `Drifted`,
    /// `Paused`, `Healthy`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".into()]))]
    pub conditions: Vec<Condition>,
    /// Name of the cluster in corosync.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 15))]
    pub cluster_name: Option<String>,
    /// The `config_version` that is active on all hosts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub config_version: Option<i64>,
    /// The link that carries corosync's traffic wherever it is connected. Absent with a single link,
    /// and unless the link mode is passive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 7))]
    pub preferred_link: Option<i32>,
    /// Identifies the authkey that all members share. Never contains the key itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authkey: Option<Authkey>,
    /// Healthy nodes and desired nodes, such as `3/3`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16))]
    pub nodes_ready: Option<String>,
    /// Every node of the cluster or of the spec.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub nodes: Vec<NodeStatus>,
    /// Votes, and how many node failures the cluster survives.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quorum: Option<QuorumStatus>,
    /// Configured links between two nodes that are disconnected, slow or lossy.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    pub links: Vec<LinkFault>,
    /// Settings that were changed outside the operator, one entry per key.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub drift: Vec<Drifted>,
    /// The last spec and corosync.conf that matched each other. Any later difference that the
    /// operator did not cause is a manual edit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub met: Option<SpecMet>,
    /// The settings that the spec has changed or is about to change, with their earlier values. See
    /// `spec.rollout.removedSettings`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1024))]
    pub changed_settings: Vec<ChangedSetting>,
    /// The change in progress.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<ChangeProgress>,
    /// The next planned change, and what it waits for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plan: Option<PlanReport>,
    /// What is wrong with the cluster, the most urgent first. A cause hides its symptoms.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub problems: Vec<Problem>,
    /// Entries of the spec that are valid but probably mistaken, such as an accepted problem with an
    /// unknown code. They stop no change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32), inner(length(max = 1024)))]
    pub warnings: Vec<String>,
    /// The last 100 problems that ended within 30 days, the newest first. Risks are left out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100))]
    pub problem_history: Vec<Problem>,
    /// What works between the nodes, by function and node. A failure stays here even if a problem
    /// explains it or is accepted. Absent if no agent runs trials.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 192))]
    pub trials: Vec<crate::trials::TrialRow>,
    /// The permission for one node to go down, which the annotation `pvecm.io/maintenance=NODE` requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance: Option<crate::maintenance::Maintenance>,
    /// The present or the last upgrade or rolling reboot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance_run: Option<Box<pvecm_core::rollout::maintenance::run::Run>>,
    /// The address of the web page, from the operator's `--page-url`. Notifications link to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 512))]
    pub page_url: Option<String>,
}

/// A spec and a corosync.conf that matched each other.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct SpecMet {
    /// `metadata.generation` of the spec.
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub generation: i64,
    /// SHA-256 of the file, 64 hexadecimal digits.
    #[schemars(length(min = 64, max = 64))]
    pub config_digest: String,
    /// The spec as JSON, to which `kubectl pvecm undo` returns. Absent if it is too long.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 65536))]
    pub spec: Option<String>,
}

impl SpecMet {
    /// The longest `spec`, in bytes.
    pub const LONGEST_SPEC: usize = 65536;
}

/// Identifies the authkey without revealing it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Authkey {
    /// The key's generation, as in `spec.totem.keyGeneration`. 0 if it was never rotated.
    #[schemars(range(min = 0, max = 2_147_483_647_i64))]
    pub generation: i32,
    /// Fingerprint of the key, 16 hexadecimal digits. Absent while the members have different keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 16, max = 16))]
    pub fingerprint: Option<String>,
}

/// The state of one node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct NodeStatus {
    /// The node's name.
    #[schemars(length(min = 1, max = 63))]
    pub name: String,
    /// The corosync node ID.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 4_294_967_295_i64))]
    pub node_id: Option<i64>,
    /// The node's votes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 4_294_967_295_i64))]
    pub votes: Option<i64>,
    /// Whether the node is in the membership that the quorate hosts see.
    pub online: bool,
    /// The node's address on each link.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["link".into()]))]
    pub addresses: Vec<LinkAddress>,
    /// The host's current problem. Absent if it is healthy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub message: Option<String>,
    /// An administrator's declaration that the machine is powered off, unless it has expired.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub absence: Option<Absence>,
}

/// Votes, and how many node failures the cluster survives.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct QuorumStatus {
    /// Votes that are present.
    #[schemars(range(min = 0, max = 4_294_967_295_i64))]
    pub present: i64,
    /// Expected votes: the total with all nodes online.
    #[schemars(range(min = 0, max = 4_294_967_295_i64))]
    pub expected: i64,
    /// Votes that are needed for quorum.
    #[schemars(range(min = 0, max = 4_294_967_295_i64))]
    pub needed: i64,
    /// QDevice votes that are present. Absent without a QDevice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 4_294_967_295_i64))]
    pub device: Option<i64>,
    /// Members that are configured with a QDevice but do not count its votes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 63)))]
    pub device_missing_on: Vec<String>,
    /// How many more nodes can fail before quorum is lost, if those with the most votes fail first.
    #[schemars(range(min = 0, max = 64))]
    pub failures_survived: i32,
    /// Like `failuresSurvived`, but without the QDevice's votes. Absent without a QDevice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 64))]
    pub failures_survived_without_device: Option<i32>,
}

/// A link between two nodes that is not connected, slow or lossy.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct LinkFault {
    /// The link's number, 0 to 7.
    #[schemars(range(min = 0, max = 7))]
    pub number: i32,
    /// The node that reports the fault.
    #[schemars(length(min = 1, max = 63))]
    pub from: String,
    /// The node at the other end.
    #[schemars(length(min = 1, max = 63))]
    pub to: String,
    /// `Broken`: the link is not connected. `Slow`: the round-trip time is above half of the limit
    /// in the link's `limits`. `Lossy`: packet loss is above the limit.
    #[serde(default)]
    pub class: LinkClass,
    /// The cause, if known, and what to do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub message: Option<String>,
}

impl fmt::Display for LinkFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { number, from, to, class, message } = self;
        write!(f, "{number} from {from} to {to} is ")?;
        match class {
            LinkClass::Broken => f.write_str("not connected")?,
            LinkClass::Good | LinkClass::Slow | LinkClass::Lossy => write!(f, "{class:?}")?,
        }
        message.iter().try_for_each(|message| write!(f, ": {message}"))
    }
}

/// A setting that was changed outside the operator, with its value in the spec, in /etc/pve, on the
/// local disk and in the running daemon. An absent value means that it is not set there.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Drifted {
    /// The hosts that have these values.
    #[schemars(length(min = 1, max = 64), inner(length(min = 1, max = 63)))]
    pub hosts: Vec<String>,
    /// The key, such as `totem.interface[1].knet_link_priority`; `corosync.conf` is the whole file.
    #[schemars(length(min = 1, max = 512))]
    pub key: String,
    /// The value in the spec. Absent if the spec does not manage this key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 128))]
    pub spec: Option<String>,
    /// The value in /etc/pve/corosync.conf.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 128))]
    pub pmxcfs: Option<String>,
    /// The value in /etc/corosync/corosync.conf.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 128))]
    pub disk: Option<String>,
    /// The value in the running daemon.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 128))]
    pub running: Option<String>,
}

/// The progress of a change.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ChangeProgress {
    /// Name of the `PveChange`.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
    /// The current stage, counted from 1. 0 before the first stage.
    #[schemars(range(min = 0, max = 64))]
    pub stage: i32,
    /// Number of stages.
    #[schemars(range(min = 1, max = 64))]
    pub stages: i32,
    /// A message that describes the progress.
    #[schemars(length(max = 1024))]
    pub sentence: String,
}

/// The planner's report.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlanReport {
    /// A summary of the next change.
    #[schemars(length(max = 1024))]
    pub sentence: String,
    /// The reasons why it has not started, one message each.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 1024)))]
    pub waiting: Vec<String>,
    /// The entries of `waiting` that only inform, and stand for no work.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 1024)))]
    pub notes: Vec<String>,
}

impl NodeStatus {
    /// The message of a node whose corosync runs without quorum.
    pub const NOT_QUORATE: &str = "not quorate";
}
