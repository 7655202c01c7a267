//! What a host reports for the health checks, and what it needs to send notifications.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::guest_changes::GuestChange;
use super::lost_writes::{IdleDatabase, LostWrite};
use crate::file_edit::FileEdit;
use crate::problem::{AcceptedProblem, Problem};

/// The results of the agent's own checks.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostHealth {
    /// What the agent finds wrong at this moment. The `PveCluster` lists the findings that last,
    /// and that no other problem explains.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub findings: Vec<Problem>,
    /// Tests of the paths on which corosync is not connected, and paths that drop large packets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 512))]
    pub path_tests: Vec<PathTest>,
    /// The links that have gone down and come back at least four times in seven days.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 512))]
    pub outages: Vec<LinkOutages>,
    /// While the host misses other nodes: the guests in its /etc/pve whose configurations were
    /// written last. They show whether several partitions have changed guests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub newest_guests: Option<Vec<GuestWritten>>,
    /// The result of the last test that `spec.testNotification` requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notification_test: Option<NotificationTest>,
    /// The answer to `status.cluster.maintenance`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance: Option<crate::maintenance::MaintenanceAnswer>,
    /// Ceph during this node's maintenance. Absent on a node without Ceph.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance_ceph: Option<crate::maintenance::CephReport>,
    /// The answer to `status.cluster.maintenanceWork`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance_work: Option<pvecm_core::rollout::maintenance::orders::WorkReport>,
    /// The changes to /etc/pve that a merge of databases has undone, with the guests first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    pub lost_writes: Vec<LostWrite>,
    /// The database of /etc/pve, while it is a member's and does not accept writes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub database: Option<IdleDatabase>,
    /// The outside copy, on the node that writes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outside_copy: Option<crate::outside_copy::OutsideCopyStatus>,
    /// The key and the settings of the outside copy, on every node. They outlast a disabled copy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub known_copy: Option<crate::outside_copy::KnownCopy>,
    /// The machine IDs that the nodes had before the cluster was rebuilt. The plugin enrols none of them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(max = 64)))]
    pub old_machine_ids: Vec<String>,
    /// How far the agent has come with trying SSH and port 8006 of the other nodes. Failures are among
    /// the findings. Absent on a host without Proxmox VE's tools.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trials: Option<HostTrials>,
    /// This node's rows of the cluster's `status.trials`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 3))]
    pub trial_results: Vec<crate::trials::TrialRow>,
    /// What the agent has found before a move or a rename.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rehearsals: Option<super::HostRehearsals>,
    /// The pvecm-server to which the agent reports runs on this host.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub runs_server: bool,
    /// The IDs of the guests that run on this host. Absent if that is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 4096), inner(range(min = 1, max = 2_147_483_647_i64)))]
    pub running_guests: Option<Vec<i32>>,
    /// The types of the running tasks that must not be interrupted, such as `vzdump` and `qmigrate`. A
    /// stage that stops corosync or pmxcfs waits for them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 64)))]
    pub long_tasks: Vec<String>,
    /// What the guests need from the node on which they start. Absent if that is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guest_table: Option<super::HostGuestTable>,
    /// The rare warnings that corosync, pmxcfs and the QDevice's daemons have logged around the last
    /// change of this host's links, membership or findings. The problems quote them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub warnings: Vec<DaemonWarning>,
    /// The last changes of the cluster's guests in this host's file history, the newest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub guest_changes: Vec<GuestChange>,
    /// The last edits of the cluster's settings in this host's file history, the newest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 12))]
    pub file_edits: Vec<FileEdit>,
    /// corosync.conf before the last of those edits that has changed it. Absent if it is too long.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16_384))]
    pub earlier_config: Option<String>,
    /// When the host has booted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub booted_at: Option<Time>,
    /// Version of the pve-manager package, which is that of Proxmox VE.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub pve_version: Option<String>,
    /// The network interfaces, without loopback and those of guests. Empty if they are unknown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    pub interfaces: Vec<HostInterface>,
}

/// A network interface of a host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostInterface {
    /// Its name.
    #[schemars(length(min = 1, max = 64))]
    pub name: String,
    /// The bridge or bond whose port it is. A port can have no address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub port_of: Option<String>,
}

impl HostInterface {
    /// The interfaces for a report. A part of the list would make the others count as missing, so a
    /// list that is too long is left out.
    pub fn list(interfaces: BTreeMap<String, Option<String>>) -> Vec<Self> {
        if interfaces.len() > 256 {
            return Vec::new();
        }
        interfaces.into_iter().map(|(name, port_of)| Self { name, port_of }).collect()
    }
}

/// A warning that a daemon has logged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct DaemonWarning {
    /// The name of the daemon's program.
    #[schemars(length(max = 32))]
    pub daemon: String,
    /// Its last such line, shortened, and without anything that looks like a secret.
    #[schemars(length(max = 256))]
    pub text: String,
    /// The number of lines that differ from it only in their numbers, including itself.
    #[schemars(range(min = 1, max = 1000))]
    pub count: i32,
}

/// The request and the change after which the agent has last tried the other nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostTrials {
    /// The value of `spec.measure`.
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub request: i64,
    /// The number of the change, or 0.
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub change: i64,
    /// A trial that passed before a change has failed ever since.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_broken_by_change: bool,
    /// A trial is due and has no result yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_running: bool,
}

impl HostTrials {
    /// The answer of a host on which no change has broken anything.
    pub const fn new(request: i64, change: i64) -> Self {
        Self { request, change, is_broken_by_change: false, is_running: false }
    }
}

/// The result of sending small and large packets to a node's address on a link.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct PathTest {
    /// The link's number.
    #[schemars(range(min = 0, max = 7))]
    pub link: i32,
    /// The other node.
    #[schemars(range(min = 1, max = 4_294_967_295_i64))]
    pub node_id: i64,
    /// `Answers`: both were answered. `OnlySmall`: packets of the route's MTU were lost. `Silent`:
    /// nothing was answered. `NoRoute`: nothing could be sent.
    pub result: PathResult,
    /// With `OnlySmall`: the route's MTU.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 65_535))]
    pub mtu_bytes: Option<i32>,
    /// With `OnlySmall`: the largest tested size that was answered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 65_535))]
    pub passing_bytes: Option<i32>,
}

/// What a tested path carries.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum PathResult {
    /// Small and large packets were answered.
    Answers,
    /// Packets of the route's MTU were lost.
    OnlySmall,
    /// Nothing was answered.
    Silent,
    /// Nothing could be sent.
    NoRoute,
}

/// The outages of one link to one node, during which both kept their membership.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct LinkOutages {
    /// The link's number.
    #[schemars(range(min = 0, max = 7))]
    pub link: i32,
    /// The other node.
    #[schemars(range(min = 1, max = 4_294_967_295_i64))]
    pub node_id: i64,
    /// The number of outages.
    #[schemars(range(min = 0, max = 1000))]
    pub count: i32,
    /// The end of the last one.
    pub last_ended: Time,
    /// Whether that was less than a minute ago.
    pub recent: bool,
}

/// The result of a test notification.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct NotificationTest {
    /// The value of `spec.testNotification` that requested it.
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub request: i64,
    /// Whether the host's notification system or mail server accepted it.
    pub accepted: bool,
    /// Where it went, or why it failed.
    #[schemars(length(max = 1024))]
    pub message: String,
}

/// What the agents of a cluster need to send notifications.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostNotifications {
    /// How long a problem must last.
    #[schemars(range(min = 0, max = 86_400))]
    pub delay_seconds: i32,
    /// The nodes about which nothing is sent, because they are expected to be down.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 64)))]
    pub quiet_nodes: Vec<String>,
    /// The problems that only the operator can see, and a change that waits for approval.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub problems: Vec<Problem>,
    /// The entries of the cluster's `spec.acceptedProblems` that hide a kind of problem.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128))]
    pub accepted: Vec<AcceptedProblem>,
    /// The cluster's `status.pageUrl`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 512))]
    pub page_url: Option<String>,
    /// The result of the last upgrade or rolling reboot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub announcement: Option<pvecm_core::health::notify::Announcement>,
}

/// When a guest's configuration was written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct GuestWritten {
    /// The guest's ID.
    #[schemars(range(min = 0, max = 4_294_967_295_i64))]
    pub id: i64,
    /// The time, in seconds since 1970.
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub written_seconds: i64,
}
