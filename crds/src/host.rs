//! `PveHost`: one machine. The spec is the user's, the status its agent's, two fields aside.

#![allow(
    clippy::duplicated_attributes,
    reason = "each printer column is an attribute with the same keys"
)]

mod link;
mod qdevice;
mod removal;
mod status;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use link::{DuplicateAddress, HostLinkFault, HostMeasured, LinkClass, MeasuredWay};
pub use qdevice::{
    ConnectedNodes, HostCertificate, HostDevice, HostWitness, IssuedCertificate, ServedCluster,
};
pub use removal::{NodeRootKey, NodeSetting, SettingKind};
pub use status::{
    AppliedStage, DisarmObstacle, FileView, Files, HaState, HostAddress, HostAuthkey, HostCluster,
    HostDatacenter, HostDrift, HostHa, HostQuorum, HostTransfer, Ledger, Membership, MissingNode,
    ObeyedSpec, Pmxcfs, PveHostStatus, Reference, ReferenceKind, Running, SealedSecret,
    StartedWith, StorageServer, StrayName,
};

/// What you decide about one machine.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, CustomResource, KubeSchema)]
#[kube(
    group = "pvecm.io",
    version = "v1alpha1",
    kind = "PveHost",
    plural = "pvehosts",
    shortname = "pveh",
    category = "pve",
    namespaced,
    status = "PveHostStatus",
    derive = "PartialEq",
    doc = "One machine: a member of a Proxmox VE cluster or a witness.",
    cel,
    printcolumn(
        name = "Connected",
        type_ = "string",
        json_path = r#".status.conditions[?(@.type=="Connected")].status"#
    ),
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = r#".status.conditions[?(@.type=="Ready")].status"#
    ),
    printcolumn(name = "Cluster", type_ = "string", json_path = ".status.cluster.name"),
    printcolumn(
        name = "Quorate",
        type_ = "string",
        json_path = r#".status.conditions[?(@.type=="Quorate")].status"#
    ),
    printcolumn(
        name = "Applied",
        type_ = "string",
        json_path = r#".status.conditions[?(@.type=="Applied")].status"#
    ),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp"),
    printcolumn(
        name = "Agent",
        type_ = "string",
        json_path = ".status.agentVersion",
        priority = 1
    ),
    printcolumn(
        name = "Config",
        type_ = "integer",
        json_path = ".status.running.configVersion",
        priority = 1
    ),
    printcolumn(
        name = "Message",
        type_ = "string",
        json_path = r#".status.conditions[?(@.type=="Ready")].message"#,
        priority = 1
    )
)]
#[serde(rename_all = "camelCase")]
pub struct PveHostSpec {
    /// `Member`: the machine is, or is to be, a node of a cluster. `Witness`: it votes from outside, through a QDevice,
    /// and never becomes a member.
    #[serde(default)]
    pub role: Role,
    /// If true, the agent starts no work on this host, and a change that needs the host waits. A stage that has begun is
    /// still finished or rolled back. The pause lasts across restarts, except that an agent that cannot read this object
    /// for 30 seconds after its start may bring corosync back.
    #[serde(default)]
    pub paused: bool,
    /// Your declaration that this machine is powered off and stays so. `kubectl pvecm host away` and
    /// `kubectl pvecm host dead` set it, and `kubectl pvecm host back` withdraws it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub absence: Option<Absence>,
    /// What the machine does once it is removed from its cluster. `PutAway`: it moves the cluster's files aside and is
    /// an empty host. `LiveAlone`: it keeps its own configuration and its guests, and goes on without the cluster. Set
    /// it before you take the node out of the `PveCluster`.
    #[serde(default)]
    pub after_removal: AfterRemoval,
    /// Storages that this machine and the other nodes may all go on using after it was separated from them, by
    /// `afterRemoval: LiveAlone` or because the cluster is dissolved. Proxmox VE's locks do not reach from one side to
    /// the other: make sure that the two sides never use the same disk there.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 128)))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub shared_storages: Vec<String>,
    /// Raise it by one, and the agent measures the network to the other members once; `status.measured` has the result.
    /// `kubectl pvecm status CLUSTER --links --measure` does this on all members.
    #[serde(default)]
    #[schemars(range(min = 0, max = crate::LARGEST))]
    #[x_kube(
        validation = Rule::new("self >= oldSelf").message("`measure` must never go down")
    )]
    pub measure: i64,
}

/// What a machine is for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Role {
    /// A member of a cluster.
    #[default]
    Member,
    /// A voter outside the cluster.
    Witness,
}

/// What becomes of a machine that was removed from its cluster.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum AfterRemoval {
    /// It puts away all that it has of the cluster, and is an empty host.
    #[default]
    PutAway,
    /// It keeps its own configuration and its guests, without the cluster and the other nodes in it.
    LiveAlone,
}

/// A statement that a machine is powered off and stays so.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Absence {
    /// `Away`: the machine comes back and stays a member. `Dead`: it never comes back as what it was, and is removed
    /// from the cluster.
    pub kind: AbsenceKind,
    /// How the person knows, in words: "PDU port 7 off".
    #[schemars(length(min = 1, max = 1024))]
    pub because: String,
    /// When the declaration expires. Left out: it holds until it is withdrawn. A machine that was removed because of it
    /// stays removed, and is still held at boot: its corosync does not start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Time>,
}

/// Whether an absent machine comes back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum AbsenceKind {
    /// It comes back: still a member, its silence is known.
    Away,
    /// It does not come back under its present identity: it is removed.
    Dead,
}
