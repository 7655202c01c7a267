//! What a decision reads of the API objects besides the planner's input.

use std::collections::BTreeSet;

use super::outcome::Outcome;
use super::wait::StagePosition;
use crate::change::{Parent, Stage, StageResult};
use crate::ids::{ChangeNumber, Digest};
use crate::situation::desired::{DesiredCluster, InvalidSpec};
use crate::situation::observed::{AppliedStage, HostView};
use crate::situation::qdevice::WitnessView;

/// A `PveCluster`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterRecord {
    /// The object's name.
    pub name: String,
    /// The object's UID.
    pub uid: String,
    /// The cluster's name in corosync.conf.
    pub corosync_name: String,
    /// The spec's generation.
    pub generation: Option<i64>,
    /// The validated spec. The other fields are known even if it is invalid.
    pub desired: Result<DesiredCluster, InvalidSpec>,
    /// `rollout.paused`.
    pub paused: bool,
    /// The names of the hosts that the spec lists as nodes.
    pub hosts: BTreeSet<String>,
    /// The name of the host that the spec lists as its witness.
    pub witness: Option<String>,
    /// The state of its deletion.
    pub deletion: Deletion,
    /// An older `PveCluster` of the namespace that has the same name in corosync.conf.
    pub name_owner: Option<String>,
}

/// The deletion of a `PveCluster`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Deletion {
    /// The object has a deletion timestamp.
    pub is_requested: bool,
    /// `deletionPolicy` is `Dissolve`.
    pub dissolves: bool,
    /// The object has the finalizer that keeps it until its hosts are standalone.
    pub has_finalizer: bool,
}

/// The parts of a `PveHost` that the planner does not read.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HostRecord {
    /// `status.cluster.configDigest`.
    pub claimed_digest: Option<String>,
    /// The rest of `status.cluster` differs from what the operator would write now.
    pub is_claim_outdated: bool,
    /// The encrypted secrets that the host offers to other hosts.
    pub offers: Vec<SecretOffer>,
    /// The progress of the host in its newest change. It is known even if another part of the
    /// host's status is invalid.
    pub confirmed: Option<ConfirmedStage>,
}

/// A secret that a host has encrypted for another.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SecretOffer {
    /// The change that asked for it.
    pub change: ChangeNumber,
    /// The name of the receiver.
    pub to: String,
    /// The encrypted data.
    pub data: String,
}

/// The last stage of a change that a host has confirmed or left behind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConfirmedStage {
    pub change: ChangeNumber,
    /// The stage, counted from 1, or 0 if there is none.
    pub stage: usize,
}

/// A host that runs corosync-qnetd.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Witness {
    /// Its reported state.
    pub view: WitnessView,
    /// Its entry for the cluster's name, if that belongs to this `PveCluster` or to a deleted one.
    pub entry: Option<WitnessEntry>,
}

/// A cluster's entry in `status.clusters` of a witness.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WitnessEntry {
    /// The name in corosync.conf, by which QNetd identifies the cluster.
    pub cluster_name: String,
    /// The name of the `PveCluster`.
    pub name: String,
    /// The UID of the `PveCluster`.
    pub uid: String,
    /// The certificate requests of its nodes, in PEM.
    pub requests: Vec<String>,
    /// The revoked certificates, in PEM.
    pub refused: Vec<String>,
}

/// A `PveChange` in the cluster's history.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts about one object, no states")]
pub struct ChangeRecord {
    /// The object's name.
    pub name: String,
    /// It belongs to this `PveCluster`, and not to an earlier one with the same name.
    pub is_own: bool,
    /// The generation of the spec that asked for it.
    pub generation: i64,
    pub number: ChangeNumber,
    /// One of its stages disarms high availability.
    pub disarms_ha: bool,
    /// Its outcome, if it has ended.
    pub outcome: Option<Outcome>,
    /// The message of the outcome.
    pub message: String,
    /// It has the finalizer that protects a running change.
    pub has_finalizer: bool,
    /// It has a deletion timestamp.
    pub is_deleted: bool,
}

/// An encrypted secret or a certificate that a change carries for one host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Relayed {
    /// The name of the receiver.
    pub host: String,
    /// The ASCII-armoured secret, or the certificate in PEM.
    pub data: String,
}

/// A change without an outcome.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts about one object, no states")]
pub struct OpenChange {
    /// The object's name.
    pub name: String,
    pub number: ChangeNumber,
    /// The digest of its plan, computed as the agents do.
    pub digest: Digest,
    /// The summary of its plan.
    pub summary: String,
    /// The configuration that it starts from.
    pub parent: Option<Parent>,
    /// The generation of the spec that asked for it.
    pub generation: i64,
    /// An administrator has approved it.
    pub approved: bool,
    /// Its stages, in order. Never empty.
    pub stages: Vec<Stage>,
    /// The highest stage that the hosts may start, counted from 1; 0 before the first.
    pub released: u32,
    /// Its object, or its cluster, is being deleted.
    pub is_deleted: bool,
    /// A change with a higher number exists. Agents only act on the highest.
    pub overtaken: bool,
    /// The encrypted secrets in its status.
    pub secrets: Vec<Relayed>,
    /// The certificates in its status.
    pub certificates: Vec<Relayed>,
    /// Its status shows that a host has rolled back, refused or failed the current stage, or that
    /// the members have voted to roll it back.
    pub shows_rollback: bool,
}

impl OpenChange {
    /// Whether a host's report refers to this change.
    pub fn is_of(&self, applied: &AppliedStage) -> bool {
        applied.change == self.number && applied.digest == self.digest
    }

    /// The last released stage.
    pub fn current_stage(&self) -> Option<&Stage> {
        self.stages.get(self.released_count().checked_sub(1)?)
    }

    /// The next stage to release to the hosts.
    pub fn next_stage(&self) -> Option<&Stage> {
        self.stages.get(self.released_count())
    }

    /// The stages that are not released yet.
    pub(super) fn remaining(&self) -> &[Stage] {
        self.stages.get(self.released_count()..).unwrap_or_default()
    }

    /// The current stage, if there is one, and all later stages.
    pub fn unfinished(&self) -> &[Stage] {
        self.stages.get(self.released_count().saturating_sub(1)..).unwrap_or_default()
    }

    /// The position of the last released stage.
    pub(super) const fn position(&self) -> StagePosition {
        StagePosition { stage: self.released, stages: self.stages.len() }
    }

    /// One host's result for the current stage.
    pub fn result_on(&self, view: &HostView) -> Option<StageResult> {
        let applied = view.applied.as_ref()?;
        (self.is_of(applied) && applied.stage == self.released).then_some(applied.result)
    }

    pub(super) fn released_count(&self) -> usize {
        usize::try_from(self.released).unwrap_or(usize::MAX)
    }
}
