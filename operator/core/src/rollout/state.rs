//! The input of a decision: one cluster at one moment.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;
use std::time::Duration;

use super::maintenance::permit::Judge;
use super::maintenance::run::Run;
use super::maintenance::{Maintenance, Permission, Standing};
use super::outcome::Outcome;
use super::records::{ChangeRecord, ClusterRecord, Deletion, HostRecord, OpenChange, Witness};
use crate::change::{PlanIdentity, Stage, StageResult};
use crate::conf::UnsetKey;
use crate::ids::{ChangeNumber, HostName};
use crate::kinds::need::Need;
use crate::plan::{Proposal, Symptoms, propose};
use crate::situation::desired::DesiredCluster;
use crate::situation::host_setup::HostSetup;
use crate::situation::observed::ObservedCluster;
use crate::situation::{NoSpec, Situation};

/// One cluster at one moment: the parts of its [`Situation`], and the state of its API objects.
#[derive(Debug, Default)]
pub struct ManagedCluster {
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
    /// The identities of the plans in `changes`, by name. Those of the present generation and the
    /// last one are enough.
    pub plan_identities: BTreeMap<String, PlanIdentity>,
    /// The change without an outcome, the oldest if there are several.
    pub open: Option<OpenChange>,
    /// The digest of the active corosync.conf, if a stored change contains the file. Hosts then
    /// need not report its content.
    pub known_digest: Option<String>,
    /// How long ago the operator process first saw that the last change had ended.
    pub outcome_age: Duration,
    /// A heartbeat may be missing only because the operator has just started.
    pub awaits_heartbeats: bool,
    /// See [`Situation::symptoms`].
    pub symptoms: Option<Symptoms>,
    /// See [`Situation::setup`].
    pub setup: HostSetup,
    /// See [`Situation::unset_keys`].
    pub unset_keys: BTreeSet<UnsetKey>,
    /// The request and the permission for a node to go down.
    pub maintenance: Maintenance,
    /// The hosts, with their node names, whose removal ended before they had confirmed that they
    /// archived the authkey.
    pub unconfirmed_removals: BTreeMap<HostName, String>,
    /// Why the next change needs approval, because of what the hosts remember of an earlier `PveCluster`.
    pub inherited_hold: Option<String>,
    /// The planner's result, once a decision has needed it. Planning a spec to its end is the most
    /// expensive part of a decision.
    pub proposal: OnceLock<Proposal>,
    /// What corosync-qnetd has logged on the cluster's witness.
    pub witness_warnings: Vec<crate::health::Warning>,
}

impl ManagedCluster {
    /// The state in which only the planner and the guards decide: there is no earlier change, and
    /// no object that the operator would have to update first.
    pub fn for_preview(situation: Situation<'_>) -> Self {
        let Situation { desired, observed, symptoms, setup, unset_keys } = situation;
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
            desired: Ok(desired.clone()),
        };
        Self {
            cluster: Some(cluster),
            observed: observed.clone(),
            symptoms: symptoms.cloned(),
            setup: setup.clone(),
            unset_keys: unset_keys.clone(),
            ..Self::default()
        }
    }

    /// The spec, if the `PveCluster` exists and is valid.
    pub fn desired(&self) -> Option<&DesiredCluster> {
        self.cluster.as_ref()?.desired.as_ref().ok()
    }

    /// The input of the health checks.
    pub const fn situation_of_hosts(&self) -> Situation<'_, NoSpec> {
        Situation {
            desired: NoSpec,
            observed: &self.observed,
            symptoms: self.symptoms.as_ref(),
            setup: &self.setup,
            unset_keys: &self.unset_keys,
        }
    }

    /// The input of the planner and the guards, if the `PveCluster` exists and is valid.
    pub fn situation(&self) -> Option<Situation<'_>> {
        Some(self.situation_of_hosts().with_spec(self.desired()?))
    }

    /// The permission for the next status, which shows the cluster as `standing`.
    pub fn next_permission(&self, standing: &Standing, now_secs: i64) -> Option<Permission> {
        self.judge(standing, now_secs).next()
    }

    /// The run for that status.
    pub fn next_run(&self, standing: &Standing, now_secs: i64) -> Option<Run> {
        self.judge(standing, now_secs).next_run()
    }

    fn judge<'a>(&'a self, standing: &'a Standing, now_secs: i64) -> Judge<'a> {
        Judge {
            maintenance: &self.maintenance,
            standing,
            observed: &self.observed,
            open_change: self.open.as_ref().map(|change| change.name.as_str()),
            desired: self.desired(),
            awaits_heartbeats: self.awaits_heartbeats,
            now_secs,
        }
    }

    /// The need for approval that follows from [`Self::inherited_hold`].
    pub fn inherited_need(&self) -> Option<Need> {
        self.inherited_hold.as_ref().map(|_| Need::Restored)
    }

    /// Says that the next change will need approval, and why.
    pub fn inherited_hold_note(&self) -> Option<String> {
        let why = self.inherited_hold.as_ref()?;
        Some(format!(
            "the next change needs approval, because {why}; `kubectl pvecm resume` ends that"
        ))
    }

    /// The node whose maintenance holds back new changes.
    pub(crate) fn maintained_node(&self) -> Option<&str> {
        self.maintenance.holding_node(self.open.is_some())
    }

    /// Takes over the planner's result of an earlier state if its inputs were the same.
    pub fn reuse_plan_of(&mut self, earlier: Self) {
        let has_same_stages = self.interruptible_hosts().eq(earlier.interruptible_hosts());
        if has_same_stages && self.situation() == earlier.situation() {
            self.proposal = earlier.proposal;
        }
    }

    /// Returns the planner's result. `situation` is the value of [`Self::situation`].
    pub(super) fn proposal(&self, situation: Situation<'_>) -> &Proposal {
        self.proposal.get_or_init(|| {
            self.rescue_despite_stage(situation).unwrap_or_else(|| propose(situation))
        })
    }

    /// Plans a rescue although hosts are in a stage. The planner alone does not, because it cannot
    /// know which `config_version` that stage has reserved.
    fn rescue_despite_stage(&self, situation: Situation<'_>) -> Option<Proposal> {
        let hosts: BTreeSet<_> = self.interruptible_hosts().collect();
        if hosts.is_empty() || !self.has_failing_links() {
            return None;
        }
        let mut idle = self.observed.clone();
        for (_, view) in idle.hosts.iter_mut().filter(|(host, _)| hosts.contains(host)) {
            view.applied = None;
        }
        let proposal = propose(Situation { observed: &idle, ..situation });
        let rescues = proposal.plan.as_ref()?.stages.iter().any(Stage::rescues);
        rescues.then_some(proposal)
    }

    /// The hosts that are still in a stage of an open ordinary change, or of a superseded one.
    fn interruptible_hosts(&self) -> impl Iterator<Item = &HostName> {
        let open = self.open.as_ref().filter(|change| !change.stages.iter().any(Stage::repairs));
        let is_superseded = |number: ChangeNumber| {
            self.changes.iter().any(|change| {
                change.is_own
                    && change.outcome == Some(Outcome::Superseded)
                    && change.number == number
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
