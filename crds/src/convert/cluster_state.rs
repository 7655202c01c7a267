//! Builds the input of [`ManagedCluster::decide`] from API objects. The operator and the
//! kubectl plugin both use it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use ipnet::IpNet;
use jiff::Timestamp;
use kube::ResourceExt as _;
use pvecm_core::ids::{ChangeNumber, HostName};
use pvecm_core::rollout::{
    ClusterRecord, ConfirmedStage, Deletion, HostRecord, ManagedCluster, OpenChange, SecretOffer,
    Witness, WitnessEntry,
};
use pvecm_core::situation::observed::{Claim, ObservedCluster};
use pvecm_core::situation::qdevice::SecretView;

use super::change_record::{change_record, plan_identities};
use super::changed_settings::{ChangedSettings, Recollection};
use super::claim::Claims;
use super::desired::{desired, host_setup};
use super::host_health;
use super::maintenance::maintenance;
use super::name_conflict::first_of_name;
use super::observed::{add_met, observed_with_unreadable};
use super::past_configs::texts;
use super::qdevice::Holder;
use super::removal::unconfirmed_removals;
use super::repair::symptoms;
use super::unreadable::witness_view_or_unreadable;
use crate::CLUSTER_FINALIZER;
use crate::change::{PveChange, StageResult};
use crate::cluster::{DeletionPolicy, Node, PveCluster};
use crate::host::{AppliedStage, PveHost, ServedCluster};

/// The objects of one cluster, and what their reader knows besides.
#[derive(Debug, Default)]
pub struct ClusterObjects<'a> {
    /// Their namespace.
    pub namespace: &'a str,
    /// The `PveCluster`, or `None` if it was deleted.
    pub cluster: Option<&'a PveCluster>,
    /// Its hosts, ordered by name.
    pub hosts: Vec<HostObject<'a>>,
    /// Its current and former witnesses (QNetd hosts).
    pub witnesses: Vec<WitnessObject<'a>>,
    /// The changes with its label, ordered by number.
    pub changes: Vec<&'a PveChange>,
    /// Other clusters, among which to look for one with the same name in corosync.conf.
    pub other_clusters: Vec<&'a PveCluster>,
    /// The Secret that the spec names, if it was read.
    pub secret: Option<SecretView>,
    /// The current time, at which declared absences expire.
    pub now: Timestamp,
    /// See [`ManagedCluster::outcome_age`].
    pub outcome_age: Duration,
    /// See [`ManagedCluster::awaits_heartbeats`].
    pub awaits_heartbeats: bool,
}

/// A host of a cluster.
#[derive(Debug)]
pub struct HostObject<'a> {
    /// Its name.
    pub name: &'a HostName,
    /// Its object.
    pub object: &'a PveHost,
    /// Whether its agent's heartbeat is fresh.
    pub connected: bool,
    /// How far its clock is ahead, if that is known.
    pub clock_ahead_secs: Option<i64>,
}

/// A witness of a cluster.
#[derive(Debug)]
pub struct WitnessObject<'a> {
    /// Its name.
    pub name: HostName,
    /// Its object.
    pub object: &'a PveHost,
    /// Whether its agent's heartbeat is fresh.
    pub connected: bool,
    /// Existing clusters. If none has the UID in the [`witness_entry`], its owner was deleted.
    pub registrants: Vec<&'a PveCluster>,
}

impl ClusterObjects<'_> {
    /// The input of a decision. `open` is the result of [`super::open_change`] for these objects.
    pub fn managed_cluster(&self, open: Option<OpenChange>) -> ManagedCluster {
        self.managed_cluster_and_settings(open).0
    }

    /// Like [`Self::managed_cluster`], with the changed settings whose reverts it includes.
    pub fn managed_cluster_and_settings(
        &self,
        open: Option<OpenChange>,
    ) -> (ManagedCluster, ChangedSettings) {
        let (observed, witnesses) = self.views();
        let active = observed.file_in_force().map(|file| file.digest.to_string());
        let is_stored =
            |digest: &String| texts(self.changes.iter().copied()).contains_key(digest.as_str());
        let connected = self.witnesses.iter().filter(|witness| witness.connected);
        let reports = connected.filter_map(|witness| witness.object.status.as_ref());
        let record = self.cluster.map(|cluster| cluster_record(cluster, &self.other_clusters));
        let valid = record.as_ref().and_then(|record| record.desired.as_ref().ok());
        let setup = self.cluster.zip(valid).map(|(it, valid)| host_setup(&it.spec, &valid.nodes));
        let mut state = ManagedCluster {
            namespace: self.namespace.to_owned(),
            setup: setup.and_then(Result::ok).unwrap_or_default(),
            cluster: record,
            witnesses,
            changes: self.changes.iter().map(|it| change_record(it, self.cluster)).collect(),
            plan_identities: plan_identities(&self.changes, self.cluster),
            known_digest: active.filter(is_stored),
            outcome_age: self.outcome_age,
            awaits_heartbeats: self.awaits_heartbeats,
            witness_warnings: reports.flat_map(|it| host_health(it).warnings).collect(),
            symptoms: self.cluster.and_then(symptoms),
            unconfirmed_removals: unconfirmed_removals(&self.changes),
            open,
            observed,
            ..ManagedCluster::default()
        };
        let mut settings = ChangedSettings::default();
        if let Some(cluster) = self.cluster {
            let hosts: Vec<_> = self.hosts.iter().map(|host| host.object).collect();
            let recollection = Recollection::of(cluster, &hosts, &self.changes);
            state.inherited_hold = recollection.hold().map(str::to_owned);
            settings = ChangedSettings::recalling(cluster, &state, recollection);
            settings.revert(cluster, &mut state);
        }
        let hosts = self.hosts.iter().map(|host| host.object);
        let claims = self.cluster.map(|cluster| {
            Claims::new(cluster, hosts, &state.observed, None).with_rehearsal(state.situation())
        });
        let record =
            |host: &HostObject<'_>| (host.name.clone(), host_record(host, claims.as_ref()));
        state.hosts = self.hosts.iter().map(record).collect();
        if let Some(cluster) = self.cluster {
            state.maintenance =
                maintenance(cluster, &state, |node| self.current_host(&state, node));
        }
        (state, settings)
    }

    /// The object of the host with this node name, if its report is current.
    fn current_host(&self, state: &ManagedCluster, node: &str) -> Option<&PveHost> {
        let situation = state.situation_of_hosts();
        let (name, _) =
            state.observed.current().find(|(_, view)| situation.node_name(view) == node)?;
        self.hosts.iter().find(|host| host.name == name).map(|host| host.object)
    }

    /// Only the planner's input.
    pub fn observed(&self) -> ObservedCluster {
        self.views().0
    }

    fn views(&self) -> (ObservedCluster, BTreeMap<HostName, Witness>) {
        // An open change continues to a safe point even if its PveCluster was deleted or recreated.
        let open = self.changes.iter().find(|change| change.outcome().is_none());
        let uid = open.map(|change| change.spec.cluster_ref.uid.as_str());
        let uid = uid.or_else(|| self.cluster?.metadata.uid.as_deref()).unwrap_or_default();
        let hosts = self.hosts.iter().map(|host| (host.name, host.object, host.connected));
        let mut observed = observed_with_unreadable(hosts, &self.changes, uid, self.now);
        for host in &self.hosts {
            if let Some(view) = observed.hosts.get_mut(host.name) {
                view.fitness.clock_ahead_secs = host.clock_ahead_secs;
            }
        }
        observed.secret.clone_from(&self.secret);
        let Some(cluster) = self.cluster else { return (observed, BTreeMap::new()) };
        let is_named =
            |name: &HostName| cluster.spec.nodes.iter().any(|it| it.host() == name.as_str());
        for host in self.hosts.iter().filter(|host| open.is_none() && !is_named(host.name)) {
            let view = observed.hosts.get_mut(host.name).filter(|view| !view.is_empty());
            if let Some(view) = view.filter(|_| is_claim_of_earlier_machine(host.object)) {
                view.claim = Claim::Free;
            }
        }
        let own = observed.hosts.values().flat_map(|host| &host.addresses).map(IpNet::addr);
        let own: BTreeSet<IpAddr> = own.collect();
        let convert =
            |host: &WitnessObject<'_>| (host.name.clone(), witness(host, cluster, &own, self.now));
        let witnesses: BTreeMap<_, _> = self.witnesses.iter().map(convert).collect();
        let named =
            witnesses.iter().find(|(name, _)| cluster.spec.witness() == Some(name.as_str()));
        observed.witness = named.map(|(_, witness)| witness.view.clone());
        add_met(&mut observed, cluster);
        (observed, witnesses)
    }
}

/// Whether a host was reinstalled after the operator last wrote its claim. The claim allows the
/// removal of the old machine, but not of a new one that joined manually.
fn is_claim_of_earlier_machine(host: &PveHost) -> bool {
    let Some(status) = host.status.as_ref().filter(|it| it.machine_id.is_some()) else {
        return false;
    };
    let keys = status.cluster.iter().flat_map(|claim| &claim.root_keys);
    let of_node = keys.filter(|key| status.hostname.as_ref() == Some(&key.node));
    let machines: Vec<_> = of_node.filter_map(|key| key.machine_id.as_ref()).collect();
    !machines.is_empty() && machines.iter().all(|id| status.machine_id.as_ref() != Some(id))
}

fn cluster_record(cluster: &PveCluster, others: &[&PveCluster]) -> ClusterRecord {
    let spec = &cluster.spec;
    ClusterRecord {
        name: cluster.name_any(),
        uid: cluster.uid().unwrap_or_default(),
        corosync_name: cluster.effective_name(),
        generation: cluster.metadata.generation,
        desired: desired(cluster),
        paused: spec.rollout.paused,
        hosts: spec.nodes.iter().map(Node::host).collect(),
        witness: spec.witness().map(str::to_owned),
        deletion: Deletion {
            is_requested: cluster.metadata.deletion_timestamp.is_some(),
            dissolves: spec.deletion_policy == DeletionPolicy::Dissolve,
            has_finalizer: cluster.finalizers().iter().any(|name| name == CLUSTER_FINALIZER),
        },
        name_owner: first_of_name(cluster, others.iter().copied()),
    }
}

fn host_record(host: &HostObject<'_>, claims: Option<&Claims<'_>>) -> HostRecord {
    let status = host.object.status.as_ref();
    let claim = status.and_then(|status| status.cluster.as_ref());
    let offers = status.iter().flat_map(|status| &status.sealed).filter_map(|sealed| {
        let change = ChangeNumber(u64::try_from(sealed.change).ok()?);
        Some(SecretOffer { change, to: sealed.to.clone(), data: sealed.data.clone() })
    });
    HostRecord {
        claimed_digest: claim.and_then(|claim| claim.config_digest.clone()),
        is_claim_outdated: claims
            .is_some_and(|claims| claim.is_none_or(|claim| !claims.is_current(host.name, claim))),
        offers: offers.collect(),
        confirmed: status.and_then(|status| confirmed_stage(status.applied.as_ref()?)),
    }
}

fn confirmed_stage(applied: &AppliedStage) -> Option<ConfirmedStage> {
    let unconfirmed = usize::from(applied.result != StageResult::Confirmed);
    Some(ConfirmedStage {
        change: ChangeNumber(u64::try_from(applied.change).ok()?),
        stage: usize::try_from(applied.stage).ok()?.saturating_sub(unconfirmed),
    })
}

/// A witness's entry for the name that this cluster has in corosync.conf, whoever registered it.
pub fn witness_entry<'a>(witness: &'a PveHost, cluster: &PveCluster) -> Option<&'a ServedCluster> {
    let name = cluster.effective_name();
    witness.status.as_ref()?.clusters.iter().find(|entry| entry.cluster_name == name)
}

/// Converts a witness as this cluster sees it. The name of a deleted `PveCluster` is free. `own`
/// has the addresses of the cluster's hosts.
fn witness(
    host: &WitnessObject<'_>,
    cluster: &PveCluster,
    own: &BTreeSet<IpAddr>,
    now: Timestamp,
) -> Witness {
    let owns = |cluster: &PveCluster, entry: &ServedCluster| {
        cluster.metadata.uid.as_ref() == Some(&entry.uid)
    };
    let entry = witness_entry(host.object, cluster).filter(|entry| {
        owns(cluster, entry) || !host.registrants.iter().any(|other| owns(other, entry))
    });
    let holder = |served: &ServedCluster| match entry {
        Some(entry) if entry == served && owns(cluster, entry) => Holder::Own,
        Some(entry) if entry == served => Holder::Nobody,
        Some(_) | None => Holder::Other,
    };
    let view = witness_view_or_unreadable(host.object, host.connected, now, holder, own);
    Witness { view, entry: entry.cloned().map(Into::into) }
}

impl From<ServedCluster> for WitnessEntry {
    fn from(ServedCluster { cluster_name, name, uid, requests, refused }: ServedCluster) -> Self {
        Self { cluster_name, name, uid, requests, refused }
    }
}

impl From<WitnessEntry> for ServedCluster {
    fn from(WitnessEntry { cluster_name, name, uid, requests, refused }: WitnessEntry) -> Self {
        Self { cluster_name, name, uid, requests, refused }
    }
}
