//! `PveCluster`: the desired state of a cluster, and the status that the operator reports.

#![allow(
    clippy::duplicated_attributes,
    reason = "each printer column is an attribute with the same keys"
)]

mod addresses;
mod link_address;
mod logging;
mod migration;
mod notifications;
mod quorum;
mod repairs;
mod rollout;
mod rules;
mod status;
mod totem;
mod warnings;

use kube::{CustomResource, KubeSchema, ResourceExt as _};
use pvecm_core::health::notify::Settings;
use pvecm_core::rollout::maintenance::run::{Run, RunRequest};
use serde::{Deserialize, Serialize};

pub use crate::changed_setting::ChangedSetting;
pub use crate::file_history::{DEFAULT_MAX_AGE_DAYS, FileHistory};
pub use addresses::{HostNetwork, Management, NodeInterface};
pub use link_address::LinkAddress;
pub use logging::{DebugMessages, Logging, SyslogPriority};
pub use migration::{Transfer, UnencryptedTraffic};
pub use notifications::Notifications;
pub use quorum::{Device, DeviceAlgorithm, DeviceType, Quorum};
pub use repairs::Repairs;
pub use rollout::{
    Approval, DeletionPolicy, Drift, HighAvailability, MaxRisk, Removal, RemovedSettings, Rollout,
};
pub use status::{
    Authkey, ChangeProgress, Drifted, LinkFault, NodeStatus, PlanReport, PveClusterStatus,
    QuorumStatus, SpecMet,
};
pub use totem::{
    Cipher, Compression, CompressionModel, Crypto, Hash, IpVersion, LinkMode, ObsoleteKeys, Totem,
    Transport,
};

use crate::maintenance::{Maintenance, NODE_ANNOTATION};
use crate::reference::HostRef;
pub use crate::transfer_type::TransferType;

/// The annotation by which one command lets its changes disarm HA, although the spec says `RequireIdle`.
/// It counts only with the value of [`PveCluster::disarm_token`].
pub const DISARM_ANNOTATION: &str = "pvecm.io/disarm-ha";
/// With the value `true`, this annotation ends a pause that the hosts remember of an earlier `PveCluster`.
pub const RESUMED_ANNOTATION: &str = "pvecm.io/resumed";

/// The desired state of the cluster. An unset setting is not managed: it keeps its current value on
/// the hosts. A setting that you remove gets its earlier value back.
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
    validation = rules::name_stays(),
    validation = rules::own_name_fits(),
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = r#".status.conditions[?(@.type=="Ready")].status"#
    ),
    printcolumn(
        name = "Healthy",
        type_ = "string",
        json_path = r#".status.conditions[?(@.type=="Healthy")].status"#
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
    // A column shows the first match, which is the most urgent problem.
    printcolumn(
        name = "Problem",
        type_ = "string",
        json_path = r#".status.problems[?(@.severity!="Risk")].code"#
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
#[cfg_attr(feature = "cel", kube(cel))]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = rules::node_ids_differ(),
    validation = rules::hosts_differ(),
    validation = rules::addresses_have_links(),
    validation = rules::links_have_addresses(),
    validation = rules::old_transports_have_one_link(),
    validation = rules::old_transports_have_no_priority(),
    validation = rules::witness_is_no_member()
)]
pub struct PveClusterSpec {
    /// Name of the cluster in corosync.conf: 1 to 15 letters, digits and inner dashes. Defaults to
    /// the name of this object. Immutable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 15),
        regex(pattern = r"^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$")
    )]
    pub cluster_name: Option<String>,
    /// The complete list of members, 1 to 64. A node that you add joins the cluster, and a node
    /// that you remove leaves it.
    #[schemars(length(min = 1, max = 64))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub nodes: Vec<Node>,
    /// The complete list of corosync links, numbered 0 to 7. A link that is not listed is removed.
    /// If unset, the links follow from the nodes' `addresses`, and none is removed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8))]
    #[x_kube(
        merge_strategy = ListMerge::Map(vec!["number".into()]),
        validation = rules::link_networks_are_disjoint()
    )]
    pub links: Vec<Link>,
    /// Networks in which the agents give every node an address, for links and for migration. The
    /// hosts must allow host edits. An address stays when its entry is removed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["network".into()]))]
    pub networks: Vec<HostNetwork>,
    /// The management network. The hosts must allow host edits. The use of the new addresses and the
    /// removal of the old ones each wait for approval.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub management: Option<Management>,
    /// Transport, timing, encryption and compression of corosync's traffic, and its authkey.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub totem: Option<Totem>,
    /// corosync's logging. Changes take effect without a restart.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub logging: Option<Logging>,
    /// The QDevice, which provides votes from outside the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quorum: Option<Quorum>,
    /// Network and encryption for guest migration: the `migration` line in /etc/pve/datacenter.cfg.
    /// Not managed if unset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub migration: Option<Transfer>,
    /// Network and encryption for storage replication: the `replication` line in
    /// /etc/pve/datacenter.cfg. Not managed if unset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replication: Option<Transfer>,
    /// How changes are rolled out.
    #[serde(default)]
    pub rollout: Rollout,
    /// What happens to the Proxmox VE cluster when this object is deleted. `Orphan`: it keeps
    /// running unchanged. `Dissolve`: its hosts become standalone one at a time and keep their
    /// guests. Each of these separations waits for `kubectl pvecm approve`.
    #[serde(default)]
    pub deletion_policy: DeletionPolicy,
    /// Notifications about problems, which the agents send through Proxmox VE's notification
    /// system. They are on if unset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notifications: Option<Notifications>,
    /// Repairs of pmxcfs, SSH keys, certificates and changed addresses, the return of a reinstalled
    /// node, and separation without quorum. They are planned if unset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repairs: Option<Repairs>,
    /// The codes of risks that `status.problems` leaves out, such as `SingleLink`. A problem of a
    /// higher severity is always listed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32), inner(length(min = 1, max = 64)))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub accepted_risks: Vec<String>,
    /// The warnings and risks that are neither listed, nor sent, nor repaired. A critical problem is
    /// always listed, and so is a node that does not work and is not declared away.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128))]
    pub accepted_problems: Vec<crate::problem::AcceptedProblem>,
    /// Places that may keep a node's former management address or name, as a refused move or rename
    /// lists them. A file without a line number stands for all its lines. Each applies on all nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128), inner(length(min = 1, max = 256)))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub accepted_uses: Vec<String>,
    /// The history of /etc/pve on each host. It is on if unset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file_history: Option<FileHistory>,
    /// An encrypted copy of /etc/pve and of the nodes' own files, from which the cluster can be rebuilt.
    /// If unset, the nodes keep the last settings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outside_copy: Option<crate::outside_copy::OutsideCopy>,
    /// Requests an upgrade or a reboot of the nodes, one at a time. It waits for `kubectl pvecm
    /// maintenance resume`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance_run: Option<RunRequest>,
}

impl PveClusterSpec {
    /// Whether the operator plans repairs.
    pub fn plans_repairs(&self) -> bool {
        self.repairs.as_ref().is_none_or(|repairs| repairs.enabled)
    }

    /// How long a problem must last before it is announced. `None` if the agents send no notifications.
    pub fn notification_delay_seconds(&self) -> Option<i32> {
        let stated = self.notifications.as_ref();
        let delay = stated.and_then(|it| it.delay_seconds);
        stated
            .is_none_or(|it| it.enabled)
            .then(|| delay.unwrap_or(Settings::DEFAULT_DELAY_SECS.into()))
    }

    /// The name of the `PveHost` that runs QNetd (the witness).
    pub fn witness(&self) -> Option<&str> {
        self.quorum.as_ref().and_then(Quorum::witness)
    }

    /// The name of the `Secret` with the certificates for an external QNetd.
    pub fn secret(&self) -> Option<&str> {
        self.quorum.as_ref().and_then(Quorum::secret)
    }
}

impl PveCluster {
    /// The node for which the permission to go down is requested.
    pub fn maintenance_request(&self) -> Option<&str> {
        self.annotations().get(NODE_ANNOTATION).map(String::as_str)
    }

    /// Names the work towards this generation. It changes with the next edit, and when that work is done.
    pub fn disarm_token(&self, generation: i64) -> String {
        match self.status.as_ref().and_then(|status| status.met.as_ref()) {
            Some(met) => format!("{generation} after {} {}", met.generation, met.config_digest),
            None => generation.to_string(),
        }
    }

    /// Whether a change may disarm HA.
    pub fn may_disarm(&self) -> bool {
        let token = self.disarm_token(self.metadata.generation.unwrap_or_default());
        self.spec.rollout.high_availability == HighAvailability::Disarm
            || self.annotations().get(DISARM_ANNOTATION) == Some(&token)
    }

    /// The state of the current maintenance.
    pub fn maintenance(&self) -> Option<&Maintenance> {
        self.status.as_ref()?.maintenance.as_ref()
    }

    /// The present or the last upgrade or rolling reboot.
    pub fn maintenance_run(&self) -> Option<&Run> {
        self.status.as_ref()?.maintenance_run.as_deref()
    }

    /// The settings that the operator has changed.
    pub fn changed_settings(&self) -> &[ChangedSetting] {
        self.status.as_ref().map_or(&[], |status| &status.changed_settings)
    }

    /// The last spec that the cluster has matched.
    pub fn met_spec(&self) -> Option<PveClusterSpec> {
        serde_json::from_str(self.status.as_ref()?.met.as_ref()?.spec.as_ref()?).ok()
    }

    /// The name that the cluster has in corosync.
    pub fn effective_name(&self) -> String {
        self.spec.cluster_name.clone().unwrap_or_else(|| self.name_any())
    }

    /// The status, if the operator has written one. Until then the API server fills in a default
    /// with generation 0.
    pub fn reported(&self) -> Option<&PveClusterStatus> {
        self.status.as_ref().filter(|status| status.observed_generation != Some(0))
    }
}

/// A member of the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Node {
    /// The node name: the machine's host name up to the first dot.
    #[schemars(
        length(min = 1, max = 63),
        regex(pattern = r"^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$")
    )]
    pub name: String,
    /// The `PveHost` of this machine. Defaults to the node name in lower case.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host_ref: Option<HostRef>,
    /// corosync node ID, 1 to 65535. If unset, a member keeps its ID, and a joining node gets the
    /// lowest ID that was never used. A member's ID cannot be changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub node_id: Option<i32>,
    /// Votes of this node, 0 to 255. With a QDevice, every node must have 1. Not managed if unset;
    /// a joining node gets 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 255))]
    pub votes: Option<i32>,
    /// The node's link addresses. Required on links without a `network`, and if the host has
    /// several addresses in the link's network.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["link".into()]))]
    pub addresses: Vec<LinkAddress>,
    /// The IP address that the node's name is to resolve to, in `management.network` or else in its
    /// present network. The host must allow host edits. Not managed if unset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 2, max = 45))]
    pub management_address: Option<String>,
    /// Where this node differs from the entries of `networks`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["network".into()]))]
    pub interfaces: Vec<NodeInterface>,
    /// A host with this name is renamed to `name`, with its guests. Set `hostRef` too, because the
    /// `PveHost` keeps its name. The host must allow host edits, and the change waits for approval.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 63),
        regex(pattern = r"^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$")
    )]
    pub previous_name: Option<String>,
}

impl Node {
    /// The name of this node's `PveHost`: `hostRef`, or the node name in lower case.
    pub fn host(&self) -> String {
        match &self.host_ref {
            Some(host) => host.name.clone(),
            None => self.name.to_ascii_lowercase(),
        }
    }
}

/// A corosync link.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Link {
    /// The link's number, 0 to 7.
    #[schemars(range(min = 0, max = 7))]
    pub number: i32,
    /// The link's network in CIDR form. Each node uses its host's address in this network. If a
    /// host has several, set one in the node's `addresses`. If unset, every node needs an entry for
    /// this link in `addresses`. Changing it moves the link to the new network while the cluster
    /// runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 43))]
    #[x_kube(validation = rules::is_network())]
    pub network: Option<String>,
    /// Link priority, 0 to 255; 0 counts as 1. The connected link with the highest priority is
    /// preferred, and the lowest link number breaks ties. Not managed if unset; corosync's default
    /// is 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 255))]
    pub priority: Option<i32>,
    /// Milliseconds between pings on this link, 1 to 3600000. Must be less than
    /// `pingTimeoutMillis`, typically half of it. Set both fields or neither. One alone is applied,
    /// with a warning in `status.warnings`. Not managed if unset; corosync derives its default from
    /// the token timeout.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 3_600_000))]
    pub ping_interval_millis: Option<i32>,
    /// Milliseconds without a reply after which the link is marked down, 1 to 3600000. Not managed
    /// if unset; corosync derives its default from the token timeout.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 3_600_000))]
    pub ping_timeout_millis: Option<i32>,
    /// Number of latency samples that are averaged, 1 to 65535.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub ping_precision: Option<i32>,
    /// Consecutive ping replies after which the link is marked up, 1 to 255. Not managed if unset;
    /// corosync's default is 2.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 255))]
    pub pong_count: Option<i32>,
    /// UDP port of this link, 1 to 65535. Not managed if unset; corosync's default is 5405 plus the
    /// link number. While the port changes, another link carries the traffic.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub port: Option<i32>,
    /// Maximum latency and packet loss between any two nodes on this link. They are measured before
    /// the link is added or moved, and before a node joins. The change is refused if a measurement
    /// exceeds its limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limits: Option<LinkLimits>,
}

/// Latency and packet loss limits between any two nodes. They are checked before a link is added or
/// moved, and before a node joins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LinkLimits {
    /// Maximum median round-trip time in milliseconds, 1 to 1000. Defaults to 10. Proxmox VE
    /// recommends less than 5. Above 10, a cluster of more than three nodes is unlikely to be
    /// stable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub round_trip_millis: Option<i32>,
    /// Maximum packet loss in percent, 0 to 100. Defaults to 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 100))]
    pub loss_percent: Option<i32>,
}
