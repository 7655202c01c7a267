//! `PveChange`: one numbered, immutable, reviewable plan, and its progress.

#![allow(
    clippy::duplicated_attributes,
    reason = "each printer column is an attribute with the same keys"
)]

mod host_action;
mod plan;
mod repair;
mod status;

use kube::{CustomResource, KubeSchema};
use serde::{Deserialize, Serialize};

pub use host_action::{HostAction, HostEdit};
pub use plan::Tombstone;
pub use plan::{
    Action, ConfigText, Course, DatacenterLine, GuestImport, HostActions, Member, Parent, Plan,
    Probe, Receiver, Risk, Stage, StageLimits,
};
pub use repair::{MovedName, RepairAction};
pub use status::{CertificateFor, HostProgress, Outcome, PveChangeStatus, SealedFor, StageResult};

use crate::reference::ClusterRef;

/// The complete plan of one change. Written by the operator.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, CustomResource, KubeSchema)]
#[kube(
    group = "pvecm.io",
    version = "v1alpha1",
    kind = "PveChange",
    plural = "pvechanges",
    shortname = "pvech",
    category = "pve",
    namespaced,
    status = "PveChangeStatus",
    derive = "PartialEq",
    doc = "One change of a Proxmox VE cluster, planned by the operator, carried out by the hosts.",
    // The rule's message omits the change number. The API server assumes that `string(...)` can
    // have any length, which would put the rule far above its cost limit.
    validation = Rule::new("self.metadata.name.startsWith(self.spec.clusterRef.name + '-')")
        .message("`metadata.name` must begin with the cluster's name and a dash"),
    validation = Rule::new(
        "!has(oldSelf.status) || (has(self.status) && \
         self.status.releasedStage >= oldSelf.status.releasedStage)"
    )
    .message("`status.releasedStage` must never go down"),
    selectable = ".spec.clusterRef.name",
    printcolumn(name = "Cluster", type_ = "string", json_path = ".spec.clusterRef.name"),
    printcolumn(name = "Risk", type_ = "string", json_path = ".spec.plan.risk"),
    printcolumn(name = "Stage", type_ = "string", json_path = ".status.stage"),
    printcolumn(name = "Outcome", type_ = "string", json_path = ".status.outcome"),
    printcolumn(
        name = "Reason",
        type_ = "string",
        json_path = r#".status.conditions[?(@.type=="Waiting")].reason"#
    ),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp"),
    printcolumn(name = "Summary", type_ = "string", json_path = ".spec.plan.summary"),
    printcolumn(name = "Message", type_ = "string", json_path = ".status.message", priority = 1)
)]
#[cfg_attr(feature = "cel", kube(cel))]
#[serde(rename_all = "camelCase")]
pub struct PveChangeSpec {
    /// The cluster that is changed.
    #[x_kube(
        validation = Rule::new("self == oldSelf").message("`clusterRef` is immutable")
    )]
    pub cluster_ref: ClusterRef,
    /// Number of the change, counted per cluster from 1. Hosts refuse a change that is older than
    /// one they have accepted.
    #[schemars(range(min = 1, max = crate::LARGEST))]
    #[x_kube(
        validation = Rule::new("self == oldSelf").message("`number` is immutable")
    )]
    pub number: i64,
    /// The stages to run. Immutable.
    #[x_kube(
        validation = Rule::new("self == oldSelf").message("`plan` is immutable")
    )]
    pub plan: Plan,
    /// Set by `kubectl pvecm approve`. Only a change that waits for approval needs it. It cannot be
    /// reset to false.
    #[serde(default)]
    #[x_kube(
        validation = Rule::new("self || !oldSelf")
            .message("`approved` must only go from false to true")
    )]
    pub approved: bool,
}

impl PveChange {
    /// The outcome, if the change has ended.
    pub fn outcome(&self) -> Option<Outcome> {
        self.status.as_ref()?.outcome
    }
}
