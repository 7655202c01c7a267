//! `PveHost`: one machine. The administrator writes the spec, and the agent most of the status.

#![allow(
    clippy::duplicated_attributes,
    reason = "each printer column is an attribute with the same keys"
)]

mod guest_changes;
mod guest_import;
mod guest_table;
mod ha;
mod health;
mod link;
mod lost_writes;
mod memory;
mod qdevice;
mod rehearsal;
mod removal;
mod settings;
mod status;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use guest_changes::{GuestChange, GuestChangeKind, GuestRestore};
pub use guest_import::{
    CatalogDefinition, CatalogGuests, HostCatalog, HostStorage, PendingImport, StorageScope,
};
pub use guest_table::{GuestName, GuestNeed, HaStanding, HostGuestTable, NeedKind, NodeGuests};
pub use ha::{DisarmObstacle, HaState, HostHa};
pub use health::{
    DaemonWarning, GuestWritten, HostHealth, HostInterface, HostNotifications, HostTrials,
    LinkOutages, NotificationTest, PathResult, PathTest,
};
pub use link::{DuplicateAddress, HostLinkFault, HostMeasured, LinkClass, MeasuredWay};
pub use lost_writes::{Conflict, FileWritten, HistoryItem, IdleDatabase, LostWrite, UnsharedWrite};
pub use memory::ClusterMemory;
pub use qdevice::{
    ConnectedNodes, HostCertificate, HostDevice, HostWitness, IssuedCertificate, ServedCluster,
};
pub use rehearsal::{
    EditIntent, FoundUse, HostRehearsal, HostRehearsals, IntendedEdit, RehearsalRequest,
};
pub use removal::{NodeRootKey, NodeSetting, SettingKind};
pub use settings::{HostSettings, InterfaceMtu, KnownName};
pub use status::{
    AppliedStage, FileView, Files, HostAddress, HostAuthkey, HostCluster, HostDatacenter,
    HostDrift, HostQuorum, HostTransfer, Ledger, LeftoverDirectory, Membership, MissedRollback,
    MissingNode, ObeyedSpec, Pmxcfs, PveHostStatus, Running, SealedSecret, StartedWith,
    StorageServer, StrayName,
};

pub use crate::node_reference::{Reference, ReferenceKind};

/// The administrator's settings for one machine.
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
#[cfg_attr(feature = "cel", kube(cel))]
#[serde(rename_all = "camelCase")]
pub struct PveHostSpec {
    /// `Member`: the machine is or will be a cluster node. `Witness`: it runs corosync-qnetd for a
    /// QDevice, and never becomes a member.
    #[serde(default)]
    pub role: Role,
    /// If true, the agent starts no work on this host, and a change that needs the host waits. A
    /// running stage is still finished or rolled back. The pause lasts across restarts, but an
    /// agent that cannot read this object within 30 seconds of its start may restart corosync.
    #[serde(default)]
    pub paused: bool,
    /// Declares that this machine is powered off and stays off. Set by `kubectl pvecm host away`
    /// and `kubectl pvecm host dead`, and withdrawn by `kubectl pvecm host back`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub absence: Option<Absence>,
    /// If true, the machine keeps its guests, their firewall rules and its local storages when it
    /// joins a cluster. That join always needs approval. If false, a machine with guests cannot
    /// join.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub import_guests: bool,
    /// Conflicts that do not stop a join with guests, by the names that the refusal and `kubectl
    /// pvecm merge-check` print, such as `alias/web`. The plan lists each one that applies.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(min = 1, max = 256)))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub accepted_losses: Vec<String>,
    /// What the machine does after its removal from the cluster. `PutAway`: it archives the
    /// cluster's files and becomes an empty host. `LiveAlone`: it becomes standalone and keeps its
    /// own configuration and guests. Set this before you remove the node from the `PveCluster`.
    #[serde(default)]
    pub after_removal: AfterRemoval,
    /// Storages that this machine may keep sharing with the other nodes after it becomes
    /// standalone, through `afterRemoval: LiveAlone` or because the cluster is dissolved. Proxmox
    /// VE's locks do not work between the two sides, so make sure that they never use the same
    /// disk.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 128)))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub shared_storages: Vec<String>,
    /// Increment it to make the agent measure the network to the other members once, and try their SSH
    /// and web interface. The results appear in `status.measured` and `status.health`. `kubectl pvecm
    /// check` and `kubectl pvecm status CLUSTER --links --measure` do this on all members. A value that is
    /// not above `status.measured.request` is ignored.
    #[serde(default)]
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub measure: i64,
    /// Raise it to make the agent send a test notification. The result appears in
    /// `status.health.notificationTest`. `kubectl pvecm notify test` does this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = crate::LARGEST))]
    pub test_notification: Option<i64>,
    /// Makes the agent try a move or a rename on copies of its files, and search for other users of the
    /// former values. It changes nothing. The result appears in `status.health.rehearsals`. `kubectl
    /// pvecm` sets it before it shows such a plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rehearsal: Option<RehearsalRequest>,
}

impl PveHost {
    /// Whether a cluster claims the host, or its last report shows a member or a witness in use. The
    /// account of such a host outlives this object (ADR 35).
    pub fn is_in_cluster(&self) -> bool {
        let is_dead = self.spec.absence.as_ref().is_some_and(|it| it.kind == AbsenceKind::Dead);
        let is_used = |status: &PveHostStatus| {
            self.has_corosync_conf() || status.cluster.is_some() || !status.clusters.is_empty()
        };
        !is_dead && self.status.as_ref().is_some_and(is_used)
    }

    /// Whether the host's last report has a corosync.conf.
    pub fn has_corosync_conf(&self) -> bool {
        let files = self.status.as_ref().and_then(|status| status.files.as_ref());
        files.is_some_and(|it| it.disk.is_some() || it.pmxcfs.is_some())
    }
}

impl PveHostSpec {
    /// Adds these names to `acceptedLosses`.
    pub fn accept_losses(&mut self, names: &[String]) {
        for name in names {
            if !self.accepted_losses.contains(name) {
                self.accepted_losses.push(name.clone());
            }
        }
    }
}

/// The role of a machine.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Role {
    /// A member of a cluster.
    #[default]
    Member,
    /// The host that runs corosync-qnetd, outside the cluster.
    Witness,
}

/// What a machine does after its removal from the cluster.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum AfterRemoval {
    /// It archives the cluster's files and becomes an empty host.
    #[default]
    PutAway,
    /// It becomes standalone and keeps its own configuration and guests.
    LiveAlone,
}

/// A declaration that a machine is powered off and stays off.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Absence {
    /// `Away`: the machine will return and stays a member. `Dead`: it will not return as this node,
    /// and is removed from the cluster.
    pub kind: AbsenceKind,
    /// How you know that the machine is off, such as "PDU port 7 off".
    #[schemars(length(min = 1, max = 1024))]
    pub because: String,
    /// When the declaration expires. If unset, it is valid until withdrawn. Expiry does not reverse
    /// a removal: the agent still blocks corosync when a removed machine boots.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Time>,
}

impl Absence {
    /// Whether the declaration has not expired at this time.
    pub fn is_valid_at(&self, now: jiff::Timestamp) -> bool {
        self.until.as_ref().is_none_or(|end| now < end.0)
    }
}

/// Whether an absent machine comes back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum AbsenceKind {
    /// It will return. It stays a member, and is expected to be unreachable.
    Away,
    /// It will not return as this node, and is removed.
    Dead,
}
