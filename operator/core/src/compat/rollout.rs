//! The input and the result of a decision as they were released. Neither can grow, so the product
//! uses [`ManagedCluster`] and [`NextStep`].

use std::collections::BTreeMap;
use std::time::Duration;

use crate::ids::HostName;
use crate::plan::Symptoms;
use crate::rollout::maintenance::{Maintenance, Permission, PermissionState};
use crate::rollout::{
    ChangeRecord, ClusterRecord, Effect, HostRecord, ManagedCluster, NextStep, OpenChange,
    Registration, Status, Witness,
};
use crate::situation::Situation;
use crate::situation::catalog::Catalogs;
use crate::situation::desired::DesiredCluster;
use crate::situation::host_setup::HostSetup;
use crate::situation::observed::ObservedCluster;

/// One cluster at one moment.
#[deprecated(note = "use `ManagedCluster`")]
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
    /// The remaining inputs.
    pub plan: PlanCache,
}

/// The inputs that a [`ClusterState`] has no field for.
#[deprecated(note = "use the fields of `ManagedCluster`")]
#[derive(Debug, Default)]
pub struct PlanCache {
    catalogs: Catalogs,
    symptoms: Option<Symptoms>,
    setup: HostSetup,
    maintained: Option<String>,
}

impl PlanCache {
    /// The planner compares joins with these catalogs.
    #[must_use]
    pub fn new(catalogs: Catalogs) -> Self {
        Self { catalogs, ..Self::default() }
    }

    /// The planner also repairs these symptoms.
    #[must_use]
    pub fn repairing(self, symptoms: Option<Symptoms>) -> Self {
        Self { symptoms, ..self }
    }

    #[doc(hidden)]
    #[must_use]
    pub fn editing(self, setup: HostSetup) -> Self {
        Self { setup, ..self }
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
    /// See [`ManagedCluster::for_preview`].
    #[must_use]
    #[expect(clippy::needless_pass_by_value, reason = "the released signature")]
    pub fn for_preview(desired: DesiredCluster, observed: ObservedCluster) -> Self {
        let cluster = ManagedCluster::for_preview(Situation::new(&desired, &observed)).cluster;
        Self { cluster, observed, ..Self::default() }
    }

    /// The spec, if the `PveCluster` exists and is valid.
    #[must_use]
    pub fn desired(&self) -> Option<&DesiredCluster> {
        self.cluster.as_ref()?.desired.as_ref().ok()
    }

    /// Does nothing. [`decide`] plans every time, with the same result.
    pub fn reuse_plan_of(&mut self, _earlier: Self) {}

    fn to_managed(&self) -> ManagedCluster {
        ManagedCluster {
            namespace: self.namespace.clone(),
            cluster: self.cluster.clone(),
            observed: self.observed.clone(),
            hosts: self.hosts.clone(),
            witnesses: self.witnesses.clone(),
            changes: self.changes.clone(),
            open: self.open.clone(),
            known_digest: self.known_digest.clone(),
            outcome_age: self.outcome_age,
            awaits_heartbeats: self.awaits_heartbeats,
            catalogs: self.plan.catalogs.clone(),
            symptoms: self.plan.symptoms.clone(),
            setup: self.plan.setup.clone(),
            maintenance: Maintenance {
                permission: self.plan.maintained.clone().map(granted),
                ..Maintenance::default()
            },
            ..ManagedCluster::default()
        }
    }
}

/// A permission that holds back every change.
const fn granted(node: String) -> Permission {
    let state = PermissionState::Granted;
    Permission { node, state, message: String::new(), moves_ha_guests: false, since_secs: 0 }
}

impl From<ManagedCluster> for ClusterState {
    fn from(managed: ManagedCluster) -> Self {
        let maintained = managed.maintained_node().map(str::to_owned);
        let ManagedCluster { catalogs, symptoms, setup, .. } = managed;
        Self {
            namespace: managed.namespace,
            cluster: managed.cluster,
            observed: managed.observed,
            hosts: managed.hosts,
            witnesses: managed.witnesses,
            changes: managed.changes,
            open: managed.open,
            known_digest: managed.known_digest,
            outcome_age: managed.outcome_age,
            awaits_heartbeats: managed.awaits_heartbeats,
            plan: PlanCache { catalogs, symptoms, setup, maintained },
        }
    }
}

/// The result of a reconcile.
#[deprecated(note = "use `NextStep`")]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decision {
    /// The cluster's state.
    pub status: Status,
    /// The planner's list of prerequisites, later changes and warnings.
    pub pending: Vec<String>,
    /// The write to perform now.
    pub effect: Option<Effect>,
    /// The delay until the next reconcile if nothing triggers one.
    pub requeue: Option<Duration>,
}

impl From<Status> for Decision {
    fn from(status: Status) -> Self {
        Self { status, pending: Vec::new(), effect: None, requeue: None }
    }
}

/// Decides the next step for a cluster.
#[deprecated(note = "use `ManagedCluster::decide`")]
#[must_use]
pub fn decide(state: &ClusterState) -> Decision {
    let NextStep { status, pending, effect, requeue, .. } = state.to_managed().decide();
    Decision { status, pending, effect, requeue }
}

/// Returns the first witness entry that has to change.
#[deprecated(note = "use `ManagedCluster::witness_registration`")]
#[must_use]
pub fn witness_registration(state: &ClusterState) -> Option<Registration> {
    state.to_managed().witness_registration()
}
