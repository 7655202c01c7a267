//! Reads the objects of one cluster and converts them to the input of the decision.

mod objects;
mod secret;
mod witnesses;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use kube::ResourceExt as _;
use pvecm_core::change::{Stage, StageKind};
use pvecm_core::ids::HostName;
use pvecm_core::rollout::{ManagedCluster, OpenChange};
use pvecm_core::situation::removed_nodes::is_off_and_unlisted;
use pvecm_crds::cluster::Node;
use pvecm_crds::convert::{self, ChangedSettings, ClusterObjects, HostObject, WitnessObject};
use pvecm_crds::{PveChange, PveCluster, PveHost, decode};

use crate::context::Context;
use crate::heartbeat::Liveness;
use crate::object_key::ClusterKey;
pub use objects::{ReadError, ReadFrom, Reader};
use witnesses::Witness;

/// One cluster at one moment: its objects, and the input of the decision that they convert to.
#[derive(Debug)]
pub struct Observation {
    /// Namespace and name.
    pub key: ClusterKey,
    /// The PveCluster, or `None` if it was deleted.
    pub cluster: Option<Arc<PveCluster>>,
    /// The existing hosts that the spec or an unfinished change lists, or whose `status.cluster`
    /// names this cluster.
    pub hosts: BTreeMap<HostName, Arc<PveHost>>,
    /// The heartbeat state of these hosts and of the spec's witness.
    pub heard: BTreeMap<HostName, Liveness>,
    /// How many seconds each host's clock is ahead, as far as its heartbeats show it.
    pub clocks_ahead: BTreeMap<HostName, i64>,
    /// The cluster's current and former witnesses (QNetd hosts).
    pub witnesses: BTreeMap<HostName, Witness>,
    /// The certificates for an external QNetd, if the spec refers to a Secret.
    pub secret: Option<secret::Found>,
    /// The changes under the cluster's label, by number, the oldest first.
    pub changes: Vec<Arc<PveChange>>,
    /// The deadline for the host that joins in the open change's next stage, if that stage starts
    /// now.
    pub join_deadline: Option<Timestamp>,
    /// The input of the decision.
    pub state: ManagedCluster,
    /// The settings that the spec has changed, with their earlier values.
    pub settings: ChangedSettings,
}

impl Observation {
    /// The open change and its object.
    pub fn open(&self) -> Option<(&OpenChange, &PveChange)> {
        let open = self.state.open.as_ref()?;
        Some((open, self.change(&open.name)?))
    }

    /// Whether a host is off, and in neither the spec nor the nodelist. The cluster may still claim
    /// it, but the status does not describe it.
    pub fn is_former_member(&self, host: &HostName) -> bool {
        let ManagedCluster { cluster, observed, .. } = &self.state;
        cluster.as_ref().is_some_and(|cluster| !cluster.hosts.contains(host.as_str()))
            && observed.hosts.get(host).is_some_and(|view| is_off_and_unlisted(view, observed))
    }

    pub fn change(&self, name: &str) -> Option<&PveChange> {
        let mut changes = self.changes.iter().map(AsRef::as_ref);
        changes.find(|change: &&PveChange| change.metadata.name.as_deref() == Some(name))
    }
}

/// Reads the objects of one cluster.
pub async fn read(
    key: &ClusterKey,
    source: ReadFrom,
    context: &Context,
) -> Result<Observation, ReadError> {
    let reader = Reader { key, source, context };
    let object = reader.cluster(&key.name).await?;
    let changes = reader.changes().await?;
    let cluster = object.as_deref();
    let history: Vec<&PveChange> = changes.iter().map(AsRef::as_ref).collect();
    // An unreadable change may be running. Even a finished one has `config_version`s that must not
    // be reused.
    cluster.map_or(Ok(()), decode::check)?;
    history.iter().try_for_each(|change| decode::check(*change))?;
    let open = convert::open_change(&history, cluster)?;
    let hosts = read_hosts(reader, cluster, open.as_ref()).await?;
    let (members, mut heard) = with_heartbeats(reader, &hosts);
    let now = (context.time)();
    let witnesses = witnesses::read(reader, cluster).await?;
    let named = cluster.and_then(|cluster| cluster.spec.witness());
    let named = witnesses.iter().filter(|(name, _)| named == Some(name.as_str()));
    heard.extend(named.map(|(name, witness)| (name.clone(), witness.heard)));
    let secret = secret::read(cluster, key, &context.access).await?;
    let last = history.iter().rev().find(|change| change.outcome().is_some());
    let same_name = cluster.map(|it| context.stores.named(&key.namespace, &it.effective_name()));
    let objects = ClusterObjects {
        namespace: &key.namespace,
        cluster,
        hosts: members,
        witnesses: witnesses.iter().map(|(name, witness)| witness_object(name, witness)).collect(),
        other_clusters: same_name.iter().flatten().map(AsRef::as_ref).collect(),
        secret: secret.as_ref().map(|found| found.view.clone()),
        now,
        outcome_age: last.map_or(Duration::ZERO, |it| context.outcomes.age(key, &it.name_any())),
        awaits_heartbeats: heard.values().any(|heard| *heard == Liveness::Unknown),
        changes: history,
    };
    let (mut state, settings) = objects.managed_cluster_and_settings(open);
    state.unconfirmed_removals.retain(|host, _| !reports_no_authkey(reader, host));
    Ok(Observation {
        key: key.clone(),
        join_deadline: state.open.as_ref().and_then(|change| join_deadline(reader, change)),
        state,
        settings,
        clocks_ahead: clocks_ahead(reader, &hosts, now),
        cluster: object,
        hosts,
        heard,
        witnesses,
        secret,
        changes,
    })
}

/// Reads the hosts that the spec or the open change lists, or whose `status.cluster` names this
/// cluster.
async fn read_hosts(
    reader: Reader<'_>,
    cluster: Option<&PveCluster>,
    open: Option<&OpenChange>,
) -> Result<BTreeMap<HostName, Arc<PveHost>>, ReadError> {
    let listed = listed_hosts(cluster, open);
    let mut names = listed.clone();
    names.extend(reader.context.stores.claimed(reader.key));
    let mut hosts = reader.hosts(&names).await?;
    let uid = cluster.and_then(|cluster| cluster.metadata.uid.as_ref());
    hosts.retain(|name, host| {
        let claim = host.status.as_ref().and_then(|status| status.cluster.as_ref());
        claim.is_some_and(|claim| uid == Some(&claim.uid)) || listed.contains(name.as_str())
    });
    Ok(hosts)
}

/// Whether a host, which the cluster may no longer manage, has reported that it has no authkey.
fn reports_no_authkey(reader: Reader<'_>, name: &HostName) -> bool {
    let host = reader.context.stores.host(&reader.host_key(name.as_str()));
    let status = host.as_ref().and_then(|host| host.status.as_ref());
    status.is_some_and(|status| status.hostname.is_some() && status.authkey.is_none())
}

fn listed_hosts(cluster: Option<&PveCluster>, open: Option<&OpenChange>) -> BTreeSet<String> {
    let nodes = cluster.into_iter().flat_map(|cluster| cluster.spec.nodes.iter().map(Node::host));
    let stages = open.into_iter().flat_map(|change| &change.stages);
    let working: BTreeSet<&HostName> = stages.flat_map(Stage::hosts).collect();
    nodes.chain(working.into_iter().map(ToString::to_string)).collect()
}

/// Adds what the heartbeats show about each host.
fn with_heartbeats<'a>(
    reader: Reader<'_>,
    hosts: &'a BTreeMap<HostName, Arc<PveHost>>,
) -> (Vec<HostObject<'a>>, BTreeMap<HostName, Liveness>) {
    let beats = &reader.context.beats;
    let keys: Vec<_> = hosts.keys().map(|name| reader.host_key(name.as_str())).collect();
    let heard: BTreeMap<_, _> =
        hosts.keys().cloned().zip(keys.iter().map(|key| beats.heard(key))).collect();
    let objects = hosts.iter().zip(beats.clocks_ahead(&keys)).map(|((name, object), ahead)| {
        let connected = heard.get(name) == Some(&Liveness::Fresh);
        HostObject { name, object, connected, clock_ahead_secs: ahead }
    });
    (objects.collect(), heard)
}

/// Compares the hosts' clocks with the median of theirs and the operator's. That one decides between
/// two hosts, and is outvoted if it is wrong itself.
fn clocks_ahead(
    reader: Reader<'_>,
    hosts: &BTreeMap<HostName, Arc<PveHost>>,
    now: Timestamp,
) -> BTreeMap<HostName, i64> {
    let offset = |name: &HostName| {
        let clock = reader.context.beats.clock(&reader.host_key(name.as_str()))?;
        Some((name.clone(), clock.as_second() - now.as_second()))
    };
    let mut offsets: BTreeMap<HostName, i64> = hosts.keys().filter_map(offset).collect();
    let mut all: Vec<i64> = offsets.values().copied().chain([0]).collect();
    all.sort_unstable();
    let middle = [all[(all.len() - 1) / 2], all[all.len() / 2]];
    let usual = middle.into_iter().min_by_key(|offset| offset.abs()).unwrap_or_default();
    for offset in offsets.values_mut() {
        *offset -= usual;
    }
    offsets
}

fn witness_object<'a>(name: &HostName, witness: &'a Witness) -> WitnessObject<'a> {
    WitnessObject {
        name: name.clone(),
        object: &witness.host,
        connected: witness.heard == Liveness::Fresh,
        registrants: witness.registrant.as_deref().into_iter().collect(),
    }
}

/// Computes the deadline of a join by the joining host's own clock, so the operator's clock may
/// differ from it by any amount.
fn join_deadline(reader: Reader<'_>, change: &OpenChange) -> Option<Timestamp> {
    let stage = change.next_stage()?;
    // The clocks of the hosts that form a cluster differ by a few seconds at most.
    let (StageKind::Join { joiners } | StageKind::Form { joiners }) = stage.kind() else {
        return None;
    };
    let now = reader.context.beats.clock(&reader.host_key(joiners.values().next()?.as_str()))?;
    now.checked_add(Duration::from_secs(stage.confirm_timeout_secs.into())).ok()
}
