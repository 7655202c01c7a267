//! The input of a decision: one cluster at one moment.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;
use std::time::Duration;

use super::outcome::Outcome;
use super::wait::StagePosition;
use crate::change::{Parent, Stage, StageResult};
use crate::ids::{ChangeNumber, Digest, HostName};
use crate::plan::{Explained, Planned, Symptoms, plan_with};
use crate::situation::catalog::Catalogs;
use crate::situation::desired::{DesiredCluster, InvalidSpec};
use crate::situation::host_setup::HostSetup;
use crate::situation::observed::{AppliedStage, HostView, ObservedCluster};
use crate::situation::qdevice::WitnessView;

/// One cluster at one moment.
#[derive(Debug, Default)]
pub struct ClusterState {
    /// The namespace of its objects.
    pub namespace: String,
    /// The `PveCluster`, or `None` if it was deleted.
    pub cluster: Option<ClusterRecord>,
    /// The hosts' reports.
    pub observed: ObservedCluster,
    /// The `PveHost` objects of these hosts. Only a host that has one can be claimed.
    pub hosts: BTreeMap<HostName, HostRecord>,
    /// The cluster's current and former witnesses (QNetd hosts).
    pub witnesses: BTreeMap<HostName, Witness>,
    /// The changes under the cluster's name, the oldest first.
    pub changes: Vec<ChangeRecord>,
    /// The change without an outcome, the oldest if there are several.
    pub open: Option<OpenChange>,
    /// The digest of the active corosync.conf, if a stored change contains the file. Hosts then
    /// need not report its content.
    pub known_digest: Option<String>,
    /// How long ago the operator process first saw that the last change had ended.
    pub outcome_age: Duration,
    /// A heartbeat may be missing only because the operator has just started.
    pub awaits_heartbeats: bool,
    /// The planner's result, once a decision needed it.
    pub plan: PlanCache,
}

/// The planner's result for one [`ClusterState`]. Planning a spec to its end is the most expensive
/// part of a decision.
#[derive(Debug, Default)]
pub struct PlanCache {
    /// Inputs of the planner. They are here because the released types of the others cannot grow.
    catalogs: Catalogs,
    symptoms: Option<Symptoms>,
    setup: HostSetup,
    /// The node whose maintenance holds back new changes.
    pub(super) maintained: Option<String>,
    planned: OnceLock<Explained>,
}

impl PlanCache {
    /// An empty cache for a planner that compares joins with these catalogs.
    #[must_use]
    pub fn new(catalogs: Catalogs) -> Self {
        Self { catalogs, ..Self::default() }
    }

    /// An empty cache for a planner that also repairs these symptoms.
    #[must_use]
    pub fn repairing(self, symptoms: Option<Symptoms>) -> Self {
        Self { symptoms, planned: OnceLock::new(), ..self }
    }

    /// An empty cache for a planner that also edits the hosts' addresses and names.
    #[doc(hidden)]
    #[must_use]
    pub fn editing(self, setup: HostSetup) -> Self {
        Self { setup, planned: OnceLock::new(), ..self }
    }

    #[doc(hidden)]
    #[must_use]
    pub const fn setup(&self) -> &HostSetup {
        &self.setup
    }

    /// Holds back new changes during the maintenance of a node.
    #[must_use]
    pub fn held_for(self, maintained: Option<String>) -> Self {
        Self { maintained, ..self }
    }

    /// The hosts' catalogs.
    #[must_use]
    pub const fn catalogs(&self) -> &Catalogs {
        &self.catalogs
    }
}

impl ClusterState {
    /// The state in which only the planner and the guards decide: there is no earlier change, and
    /// no object that the operator would have to update first.
    #[must_use]
    pub fn for_preview(desired: DesiredCluster, observed: ObservedCluster) -> Self {
        let cluster = ClusterRecord {
            name: desired.name.to_string(),
            uid: String::new(),
            corosync_name: desired.name.to_string(),
            generation: Some(desired.generation),
            paused: desired.rollout.paused,
            hosts: desired.nodes.iter().map(|node| node.host.to_string()).collect(),
            witness: None,
            deletion: Deletion::default(),
            name_owner: None,
            desired: Ok(desired),
        };
        Self { cluster: Some(cluster), observed, ..Self::default() }
    }

    /// The spec, if the `PveCluster` exists and is valid.
    #[must_use]
    pub fn desired(&self) -> Option<&DesiredCluster> {
        self.cluster.as_ref()?.desired.as_ref().ok()
    }

    /// Takes over the planner's result of an earlier state if its inputs were the same.
    pub fn reuse_plan_of(&mut self, earlier: Self) {
        let has_same_stages = self.interruptible_hosts().eq(earlier.interruptible_hosts());
        if self.desired() == earlier.desired()
            && self.observed == earlier.observed
            && has_same_stages
            && self.plan.catalogs == earlier.plan.catalogs
            && self.plan.symptoms == earlier.plan.symptoms
            && self.plan.setup == earlier.plan.setup
        {
            self.plan.planned = earlier.plan.planned;
        }
    }

    /// Returns the planner's result. `desired` is the value of [`Self::desired`].
    pub(super) fn planned(&self, desired: &DesiredCluster) -> &Planned {
        &self.explained(desired).planned
    }

    /// Like [`Self::planned`], with the exact reason why there is no plan.
    pub(super) fn explained(&self, desired: &DesiredCluster) -> &Explained {
        let PlanCache { catalogs, symptoms, setup, planned, maintained: _ } = &self.plan;
        planned.get_or_init(|| {
            let ordinary =
                || plan_with(desired, &self.observed, catalogs, setup, symptoms.as_ref());
            self.rescue_despite_stage(desired).unwrap_or_else(ordinary)
        })
    }

    /// Plans a rescue although hosts are in a stage. The planner alone does not, because it cannot
    /// know which `config_version` that stage has reserved.
    fn rescue_despite_stage(&self, desired: &DesiredCluster) -> Option<Explained> {
        let hosts: BTreeSet<_> = self.interruptible_hosts().collect();
        if hosts.is_empty() || !self.has_failing_links() {
            return None;
        }
        let mut idle = self.observed.clone();
        for (_, view) in idle.hosts.iter_mut().filter(|(host, _)| hosts.contains(host)) {
            view.applied = None;
        }
        let explained = plan_with(
            desired,
            &idle,
            &self.plan.catalogs,
            &self.plan.setup,
            self.plan.symptoms.as_ref(),
        );
        let plan = explained.planned.plan.as_ref()?;
        let rescues = plan.stages.iter().any(Stage::rescues);
        rescues.then_some(explained)
    }

    /// The hosts that are still in a stage of an open ordinary change, or of a superseded one.
    fn interruptible_hosts(&self) -> impl Iterator<Item = &HostName> {
        let open = self.open.as_ref().filter(|change| !change.stages.iter().any(Stage::repairs));
        let is_superseded = |number: ChangeNumber| {
            let suffix = format!("-{}", number.0);
            self.changes.iter().any(|change| {
                change.is_own
                    && change.outcome == Some(Outcome::Superseded)
                    && change.name.ends_with(&suffix)
            })
        };
        self.observed.hosts.iter().filter_map(move |(host, view)| {
            let applied = view.applied.as_ref()?;
            let is_interruptible =
                matches!(applied.result, StageResult::Prepared | StageResult::Acting)
                    && (open.is_some_and(|it| it.is_of(applied)) || is_superseded(applied.change));
            is_interruptible.then_some(host)
        })
    }

    /// Whether a link loses packets, or is down to a node that has left the membership. This is
    /// much cheaper than planning, and false in an ordinary stage.
    pub(super) fn has_failing_links(&self) -> bool {
        self.observed.hosts.values().any(|view| {
            !view.lossy_links.is_empty()
                || view.link_faults.iter().any(|(_, peer)| !view.members.contains(peer))
        })
    }

    /// Whether the cluster is being dissolved.
    pub(super) fn dissolves(&self) -> bool {
        let mut deletions = self.cluster.iter().map(|cluster| cluster.deletion);
        deletions.any(|deletion| deletion.is_requested && deletion.dissolves)
    }
}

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
    /// The change.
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
    /// The summary of its plan.
    pub summary: String,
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
    /// Its number.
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
    #[must_use]
    pub fn is_of(&self, applied: &AppliedStage) -> bool {
        applied.change == self.number && applied.digest == self.digest
    }

    /// The last released stage.
    #[must_use]
    pub fn current_stage(&self) -> Option<&Stage> {
        self.stages.get(self.released_count().checked_sub(1)?)
    }

    /// The next stage to release to the hosts.
    #[must_use]
    pub fn next_stage(&self) -> Option<&Stage> {
        self.stages.get(self.released_count())
    }

    /// The stages that are not released yet.
    pub(super) fn remaining(&self) -> &[Stage] {
        self.stages.get(self.released_count()..).unwrap_or_default()
    }

    /// The current stage, if there is one, and all later stages.
    #[must_use]
    pub fn unfinished(&self) -> &[Stage] {
        self.stages.get(self.released_count().saturating_sub(1)..).unwrap_or_default()
    }

    /// The position of the last released stage.
    pub(super) const fn position(&self) -> StagePosition {
        StagePosition { stage: self.released, stages: self.stages.len() }
    }

    /// One host's result for the current stage.
    #[must_use]
    pub fn result_on(&self, view: &HostView) -> Option<StageResult> {
        let applied = view.applied.as_ref()?;
        (self.is_of(applied) && applied.stage == self.released).then_some(applied.result)
    }

    pub(super) fn released_count(&self) -> usize {
        usize::try_from(self.released).unwrap_or(usize::MAX)
    }
}
