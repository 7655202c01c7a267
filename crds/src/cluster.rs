//! `PveCluster`: what the user wants, and what the operator says of it.

#![allow(
    clippy::duplicated_attributes,
    reason = "each printer column is an attribute with the same keys"
)]

mod logging;
mod migration;
mod quorum;
mod rollout;
mod rules;
mod status;
mod totem;

use kube::{CustomResource, KubeSchema, ResourceExt as _};
use serde::{Deserialize, Serialize};

pub use logging::{DebugMessages, Logging, SyslogPriority};
pub use migration::{Transfer, TransferType, UnencryptedTraffic};
pub use quorum::{Device, DeviceAlgorithm, DeviceType, Quorum};
pub use rollout::{Approval, DeletionPolicy, Drift, HighAvailability, MaxRisk, Removal, Rollout};
pub use status::{
    Authkey, ChangeProgress, Drifted, LinkFault, NodeStatus, PlanReport, PveClusterStatus,
    QuorumStatus, SpecMet,
};
pub use totem::{
    Cipher, Compression, CompressionModel, Crypto, Hash, IpVersion, LinkMode, Totem, Transport,
};

use crate::reference::HostRef;

/// The cluster that you want. A setting that is left out is not managed: it stays on the hosts as it is.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, CustomResource, KubeSchema)]
#[kube(
    group = "pvecm.io",
    version = "v1alpha1",
    kind = "PveCluster",
    plural = "pveclusters",
    shortname = "pvecl",
    category = "pve",
    namespaced,
    status = "PveClusterStatus",
    derive = "PartialEq",
    doc = "A Proxmox VE cluster.",
    cel,
    validation = rules::name_stays(),
    validation = rules::own_name_fits(),
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = r#".status.conditions[?(@.type=="Ready")].status"#
    ),
    printcolumn(name = "Nodes", type_ = "string", json_path = ".status.nodesReady"),
    printcolumn(
        name = "Quorate",
        type_ = "string",
        json_path = r#".status.conditions[?(@.type=="Quorate")].status"#
    ),
    printcolumn(
        name = "Reason",
        type_ = "string",
        json_path = r#".status.conditions[?(@.type=="Ready")].reason"#
    ),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp"),
    printcolumn(
        name = "Config",
        type_ = "integer",
        json_path = ".status.configVersion",
        priority = 1
    ),
    printcolumn(name = "Plan", type_ = "string", json_path = ".status.plan.sentence", priority = 1),
    printcolumn(
        name = "Message",
        type_ = "string",
        json_path = r#".status.conditions[?(@.type=="Ready")].message"#,
        priority = 1
    )
)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = rules::node_ids_differ(),
    validation = rules::hosts_differ(),
    validation = rules::addresses_have_links(),
    validation = rules::links_have_addresses(),
    validation = rules::old_transports_have_one_link(),
    validation = rules::old_transports_have_no_priority(),
    validation = rules::witness_is_no_member(),
    validation = rules::key_generation_ascends()
)]
pub struct PveClusterSpec {
    /// Name of the cluster in corosync.conf: 1 to 15 letters, digits and inner dashes. Left out: the name of this
    /// object. It can never be changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 15),
        regex(pattern = r"^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$")
    )]
    pub cluster_name: Option<String>,
    /// The complete list of members, 1 to 64. A node that you add joins the cluster, and a node that you take out
    /// leaves it.
    #[schemars(length(min = 1, max = 64))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub nodes: Vec<Node>,
    /// The complete list of corosync's links, with numbers from 0 to 7: a link that is not in it is removed. Left out:
    /// the links follow from `addresses` of the nodes, and none is removed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["number".into()]))]
    pub links: Vec<Link>,
    /// Transport, timing, encryption and compression of corosync's traffic, and its authkey.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub totem: Option<Totem>,
    /// What corosync writes to its log. Changes take effect while corosync runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub logging: Option<Logging>,
    /// Votes from outside the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quorum: Option<Quorum>,
    /// The network over which guests migrate between nodes, and whether the data is encrypted: the line `migration` in
    /// /etc/pve/datacenter.cfg. Left out: the line stays as it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub migration: Option<Transfer>,
    /// The network over which volumes are replicated between nodes, and whether the data is encrypted: the line
    /// `replication` in /etc/pve/datacenter.cfg. Left out: the line stays as it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replication: Option<Transfer>,
    /// How changes are rolled out.
    #[serde(default)]
    pub rollout: Rollout,
    /// What happens to the Proxmox VE cluster when this object is deleted. `Orphan`: it keeps running as it is.
    /// `Dissolve`: its hosts are separated one after the other and keep their guests; each separation waits for
    /// `kubectl pvecm approve`.
    #[serde(default)]
    pub deletion_policy: DeletionPolicy,
}

impl PveClusterSpec {
    /// The `PveHost` that is to vote from outside.
    #[must_use]
    pub fn witness(&self) -> Option<&str> {
        self.quorum.as_ref().and_then(Quorum::witness)
    }

    /// The `Secret` with the certificates for a `QNetd` that somebody else runs.
    #[must_use]
    pub fn secret(&self) -> Option<&str> {
        self.quorum.as_ref().and_then(Quorum::secret)
    }
}

impl PveCluster {
    /// The name that the cluster has in corosync.
    #[must_use]
    pub fn effective_name(&self) -> String {
        self.spec.cluster_name.clone().unwrap_or_else(|| self.name_any())
    }

    /// The status, if the operator has written one: until then the API server fills in one of generation 0.
    #[must_use]
    pub fn reported(&self) -> Option<&PveClusterStatus> {
        self.status.as_ref().filter(|status| status.observed_generation != Some(0))
    }
}

/// One wanted member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Node {
    /// The host's own name: its host name up to the first dot.
    #[schemars(
        length(min = 1, max = 63),
        regex(pattern = r"^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$")
    )]
    pub name: String,
    /// The `PveHost` of this machine. Left out: the one that has the node's name in lower case.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host_ref: Option<HostRef>,
    /// Node ID in corosync, 1 to 65535. Left out: a member keeps its ID, and a node that joins gets the lowest one that
    /// no node has or had. The ID of a member cannot be changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub node_id: Option<i32>,
    /// Number of votes of this node, 0 to 255; with a QDevice every node must have 1. Left out: it stays as it is, and
    /// a node that joins gets 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 255))]
    pub votes: Option<i32>,
    /// The node's own addresses. They are needed on links without a `network`, and where the host has several addresses
    /// in the link's network.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["link".into()]))]
    pub addresses: Vec<LinkAddress>,
}

impl Node {
    /// Name of the `PveHost` of this node: its own name in lower case unless the spec says otherwise.
    #[must_use]
    pub fn host(&self) -> String {
        match &self.host_ref {
            Some(host) => host.name.clone(),
            None => self.name.to_ascii_lowercase(),
        }
    }
}

/// A node's address on one link.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct LinkAddress {
    /// The link's number, 0 to 7.
    #[schemars(range(min = 0, max = 7))]
    pub link: i32,
    /// An IP address or a host name.
    #[schemars(length(min = 1, max = 253))]
    pub address: String,
}

/// One wanted link.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Link {
    /// The link's number, 0 to 7.
    #[schemars(range(min = 0, max = 7))]
    pub number: i32,
    /// The link's network in CIDR form. Each node uses the address that its host has in this network; if it has
    /// several, state one in the node's `addresses`. Left out: every node needs an entry for this link in `addresses`.
    /// If you change it, the link moves to the new network while the cluster runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 43))]
    #[x_kube(validation = rules::is_network())]
    pub network: Option<String>,
    /// Priority of the link, 0 to 255; 0 counts as 1. The connected link with the highest priority is preferred, and of
    /// several equal ones the link with the lowest number. Left out: it stays as it is; corosync's default is 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 255))]
    pub priority: Option<i32>,
    /// Milliseconds between two pings on this link, 1 to 3600000. It must be less than `pingTimeoutMillis`, as a rule
    /// half of it. Left out: it stays as it is; by default it follows from the token timeout. Set both fields or none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 3_600_000))]
    pub ping_interval_millis: Option<i32>,
    /// Milliseconds without an answer after which the link counts as down, 1 to 3600000. Left out: it stays as it is;
    /// by default it follows from the token timeout.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 3_600_000))]
    pub ping_timeout_millis: Option<i32>,
    /// Number of latency samples that are averaged, 1 to 65535.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub ping_precision: Option<i32>,
    /// Number of answers in a row after which the link counts as up, 1 to 255. Left out: it stays as it is; corosync's
    /// default is 2.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 255))]
    pub pong_count: Option<i32>,
    /// UDP port of this link, 1 to 65535. Left out: it stays as it is; corosync's default is 5405 for link 0, 5406 for
    /// link 1, and so on. If you change it, another link carries the traffic while this one moves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub port: Option<i32>,
    /// The highest latency and packet loss that are allowed between any two nodes on this link. They are measured
    /// before the link is added or moved, and before a node joins; if a figure is above its limit, the change is
    /// refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limits: Option<LinkLimits>,
}

/// Limits for the connection between any two nodes, measured before a link is added or moved and before a node joins. A
/// figure above its limit stops the change, which then names the figures.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LinkLimits {
    /// Highest median round trip time in milliseconds, 1 to 1000. Left out: 10. Proxmox VE advises less than 5; above
    /// 10, a cluster of more than three nodes is hardly stable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub round_trip_millis: Option<i32>,
    /// Highest packet loss in percent, 0 to 100. Left out: 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 100))]
    pub loss_percent: Option<i32>,
}
