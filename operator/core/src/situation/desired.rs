//! The desired state, parsed and fully validated from a `PveCluster`.
//!
//! `None` means "not managed": the value in corosync.conf stays unchanged.

use std::collections::BTreeMap;

use ipnet::IpNet;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::conf::{LinkOptions, LoggingOptions, TotemOptions};
use crate::ids::{ClusterName, HostName, LinkNumber, NodeId, NodeName};
use crate::net::link_quality::Limits;
use crate::pve::datacenter::{Traffic, TransferWish};
use crate::situation::qdevice::DeviceWish;

/// A spec that breaks a rule.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{field}: {sentence}")]
pub struct InvalidSpec {
    /// The path of the field, with list keys in brackets.
    pub field: String,
    /// The error message.
    pub sentence: String,
}

impl InvalidSpec {
    /// The error for one field.
    pub fn new(field: impl Into<String>, sentence: impl Into<String>) -> Self {
        Self { field: field.into(), sentence: sentence.into() }
    }
}

/// The validated spec of a `PveCluster`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DesiredCluster {
    /// The effective cluster name.
    pub name: ClusterName,
    /// The desired members, in the order of the spec. A spec lists at least one.
    pub nodes: Vec<DesiredNode>,
    /// The desired links. If empty, the links follow from the nodes' addresses and are not managed
    /// further.
    pub links: Vec<DesiredLink>,
    /// The desired `totem` keys. The token timeout is the base value for two nodes.
    /// `token_coefficient` is always added for further nodes, even without link 0, where corosync
    /// itself would not add it.
    pub totem: TotemOptions,
    /// Whether to remove the keys in `totem` that only corosync 2 used.
    pub removes_obsolete_keys: bool,
    /// The desired `logging` keys.
    pub logging: LoggingOptions,
    /// The desired values of the managed lines in datacenter.cfg.
    pub datacenter: BTreeMap<Traffic, TransferWish>,
    /// The desired QDevice, or `None` if it is not managed.
    pub device: Option<DeviceWish>,
    /// A counter that the administrator raises to rotate the authkey. With 0, the spec requests no
    /// rotation.
    pub key_generation: u32,
    /// How changes are rolled out.
    pub rollout: Rollout,
    /// The object is being deleted, and its deletion policy is `Dissolve`.
    pub dissolves: bool,
    /// `metadata.generation` of the spec.
    pub generation: i64,
}

impl DesiredCluster {
    /// The options that the spec sets for a link.
    pub(crate) fn link_options(&self, link: LinkNumber) -> LinkOptions {
        let listed = self.links.iter().find(|listed| listed.number == link);
        listed.map(|listed| listed.options).unwrap_or_default()
    }
}

/// A desired member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DesiredNode {
    pub name: NodeName,
    /// The `PveHost` of this machine.
    pub host: HostName,
    /// The desired node ID. `None` keeps the ID in corosync.conf, or picks the lowest free one.
    pub node_id: Option<NodeId>,
    /// The desired votes. `None` means not managed, and a joining node then gets 1.
    pub votes: Option<u32>,
    /// Addresses that the spec gives explicitly. On other links, the address is picked from the
    /// link's network.
    pub addresses: BTreeMap<LinkNumber, String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DesiredLink {
    pub number: LinkNumber,
    /// Each node uses its only address in this network.
    pub network: Option<IpNet>,
    pub options: LinkOptions,
    /// Latency and loss limits, checked before the link is used. `None` means the defaults.
    pub limits: Option<Limits>,
}

/// How changes are rolled out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rollout {
    /// Whether changes start automatically.
    pub approval: Approval,
    /// The highest risk that starts without approval.
    pub max_risk: MaxRisk,
    /// How to handle HA before a stage that can get hosts fenced.
    pub high_availability: HighAvailability,
    /// How long the hosts wait for a stage to be confirmed before they roll it back.
    pub confirm_timeout_secs: u32,
    /// How to handle manual edits.
    pub drift: Drift,
    /// How to handle entries in /etc/pve that name a leaving node, such as storages and HA rules.
    pub removal: Removal,
    /// No new change starts while this is true.
    pub paused: bool,
}

/// How to handle manual edits.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Drift {
    /// Revert manual edits with a normal change.
    #[default]
    Correct,
    /// Report manual edits, and start no change only to revert them.
    Report,
}

/// How to handle entries in /etc/pve that name a leaving node, such as storages and HA rules.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Removal {
    /// The removal is blocked until an administrator removes the references.
    #[default]
    RefuseIfReferenced,
    /// Remove the node from every list that also names other nodes. Other references still block
    /// the removal.
    CleanReferences,
}

/// Whether changes start automatically.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Approval {
    /// Changes up to [`Rollout::max_risk`] start automatically.
    #[default]
    Automatic,
    /// Every change needs approval.
    Manual,
}

/// The highest risk that starts without approval. Recovery and dissolution have no variant here,
/// because they always need approval.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum MaxRisk {
    /// Nothing stops.
    #[default]
    Live,
    /// corosync restarts on one host at a time.
    NodeRestart,
    /// The whole cluster temporarily loses quorum.
    Outage,
}

/// How to handle HA before a stage that can get hosts fenced.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum HighAvailability {
    /// The change waits until no host runs a watchdog.
    #[default]
    RequireIdle,
    /// Disarm HA before the change and re-arm it afterwards.
    Disarm,
}
