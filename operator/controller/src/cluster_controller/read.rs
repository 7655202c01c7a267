//! Reads the objects of one cluster and converts them to the planner's view.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::try_join_all;
use ipnet::IpNet;
use jiff::Timestamp;
use kube::ResourceExt;
use pvecm_core::change::{Course, Stage};
use pvecm_core::desired::DesiredCluster;
use pvecm_core::ids::{ChangeNumber, HostName};
use pvecm_core::observed::ObservedCluster;
use pvecm_core::plan::{Planned, plan};
use pvecm_crds::decode::{self, Unreadable};
use pvecm_crds::{CLUSTER_LABEL, PveChange, PveCluster, PveHost, convert};

use super::advance::{OpenChange, next_stage};
use super::name_conflict::first_of_name;
use super::secret;
use super::witnesses::{self, Witness};
use crate::cache::{ClusterKey, HostKey};
use crate::client::ApiError;
use crate::context::Context;
use crate::heartbeat::Liveness;

/// The source of the objects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadFrom {
    /// The watch caches, which cost no request but may be stale.
    Cache,
    /// The API server. Used before every irreversible write.
    Live,
}

/// Why nothing could be observed.
#[derive(Debug, thiserror::Error)]
pub enum ObserveError {
    /// A read failed.
    #[error("cannot read the cluster's objects")]
    Access(#[from] ApiError),
    /// The cluster or one of its changes has a field that cannot be decoded.
    #[error(transparent)]
    Unreadable(#[from] Unreadable),
    /// An object has a value that its schema should have rejected.
    #[error("{object} is invalid: {why}")]
    NotUnderstood {
        /// Kind and name.
        object: String,
        /// The validation error.
        why: String,
    },
}

/// One cluster at one moment.
#[derive(Debug)]
pub struct Observation {
    /// Namespace and name.
    pub key: ClusterKey,
    /// The PveCluster, or `None` if it was deleted.
    pub cluster: Option<Arc<PveCluster>>,
    /// Another cluster of this namespace that had the same name first.
    pub namesake: Option<String>,
    /// The existing hosts that the spec or an unfinished change lists, or whose `status.cluster`
    /// names this cluster.
    pub hosts: BTreeMap<HostName, Arc<PveHost>>,
    /// The heartbeat state of these hosts and of the spec's witness.
    pub heard: BTreeMap<HostName, Liveness>,
    /// The cluster's current and former witnesses (QNetd hosts).
    pub witnesses: BTreeMap<HostName, Witness>,
    /// The certificates for an external QNetd, if the spec refers to a Secret.
    pub secret: Option<secret::Found>,
    /// The changes under the cluster's label, by number, the oldest first.
    pub changes: Vec<Arc<PveChange>>,
    /// The change without an outcome, the oldest first if there are several.
    pub open: Option<(OpenChange, Arc<PveChange>)>,
    /// The deadline for the host that joins in the open change's next stage, if that stage starts
    /// now.
    pub join_deadline: Option<Timestamp>,
    /// The planner's input.
    pub view: ObservedCluster,
    /// The digest of the active corosync.conf, if a stored change contains the file. Hosts then
    /// need not report its content.
    pub known_digest: Option<String>,
    /// How long ago this operator process first saw that the last change had ended.
    pub outcome_age: Duration,
    /// The planner's result, once it was needed.
    planned: OnceLock<Planned>,
}

impl Observation {
    /// Returns the planner's result for `desired`, which is the spec of [`Self::cluster`].
    pub fn planned(&self, desired: &DesiredCluster) -> &Planned {
        self.planned.get_or_init(|| plan(desired, &self.view))
    }

    /// Takes over the planner's result of an earlier observation if its inputs were the same.
    /// Planning a spec to its end is the most expensive part of a reconcile.
    pub fn reuse_plan_of(&mut self, earlier: Self) {
        let revision = |cluster: &Arc<PveCluster>| cluster.metadata.resource_version.clone();
        let is_same_spec =
            self.cluster.as_ref().map(revision) == earlier.cluster.as_ref().map(revision);
        if is_same_spec && self.view == earlier.view {
            self.planned = earlier.planned;
        }
    }
}

/// Reads the objects of one cluster.
pub async fn observe(
    key: &ClusterKey,
    source: ReadFrom,
    context: &Context,
) -> Result<Observation, ObserveError> {
    let cluster = read_cluster(key, source, context).await?;
    let changes = read_changes(key, source, context).await?;
    // An unreadable change may be running. Even a finished one has `config_version`s that must not
    // be reused.
    cluster.as_deref().map_or(Ok(()), decode::check)?;
    changes.iter().try_for_each(|change| decode::check(&**change))?;
    let uid = cluster.as_ref().and_then(|cluster| cluster.uid());
    let open_object = changes.iter().find(|change| change.outcome().is_none()).cloned();
    let open = open_object
        .map(|object| open_change(&object, &changes, uid.as_deref()).map(|o| (o, object)));
    let open = open.transpose()?;
    let mut names = names(cluster.as_deref(), open.as_ref());
    names.extend(context.stores.claimed(key));
    let mut hosts = read_hosts(key, names, source, context).await?;
    hosts.retain(|_, host| is_of(host, cluster.as_deref(), open.as_ref()));
    let heard = hosts.keys().map(|name| {
        (name.clone(), context.beats.heard(&HostKey::new(&key.namespace, name.as_str())))
    });
    let mut heard: BTreeMap<_, _> = heard.collect();
    // An open change continues to a safe point even if its PveCluster was deleted or recreated.
    let owner_uid = open.as_ref().map(|(_, object)| object.spec.cluster_ref.uid.as_str());
    let owner_uid = owner_uid.or(uid.as_deref());
    let mut view = view(&hosts, &heard, &changes, (owner_uid, (context.time)()));
    let keys: Vec<_> =
        view.hosts.keys().map(|name| HostKey::new(&key.namespace, name.as_str())).collect();
    for (host, ahead) in view.hosts.values_mut().zip(context.beats.clocks_ahead(&keys)) {
        host.fitness.clock_ahead_secs = ahead;
    }
    let own = view.hosts.values().flat_map(|host| host.addresses.iter().map(IpNet::addr)).collect();
    let witnesses = witnesses::read((cluster.as_deref(), &own), (key, source), context).await?;
    let wanted = cluster.as_deref().and_then(|cluster| cluster.spec.witness());
    if let Some((name, witness)) = witnesses.iter().find(|(name, _)| wanted == Some(name.as_str()))
    {
        heard.insert(name.clone(), witness.heard);
        view.witness = Some(witness.view.clone());
    }
    let secret = secret::read(cluster.as_deref(), key, &context.access).await?;
    view.secret = secret.as_ref().map(|found| found.view.clone());
    view.met = cluster.as_deref().and_then(convert::met);
    let last = changes.iter().rev().find(|change| change.outcome().is_some());
    let outcome_age =
        last.map_or(Duration::ZERO, |last| context.outcomes.age(key, &last.name_any()));
    let active = view.file_in_force().map(|file| file.digest.to_string());
    let known_digest = active.filter(|digest| {
        convert::texts(changes.iter().map(AsRef::as_ref)).contains_key(digest.as_str())
    });
    let namesake = cluster.as_deref().and_then(|cluster| {
        let all = context.stores.named(&key.namespace, &cluster.effective_name());
        first_of_name(cluster, all.iter().map(AsRef::as_ref))
    });
    Ok(Observation {
        key: key.clone(),
        cluster,
        namesake,
        hosts,
        heard,
        witnesses,
        secret,
        changes,
        join_deadline: open.as_ref().and_then(|(change, _)| join_deadline(change, key, context)),
        open,
        view,
        known_digest,
        outcome_age,
        planned: OnceLock::new(),
    })
}

/// Computes the deadline of a join by the joining host's own clock, so the operator's clock may
/// differ from it by any amount.
fn join_deadline(change: &OpenChange, key: &ClusterKey, context: &Context) -> Option<Timestamp> {
    let stage = next_stage(change).filter(|stage| stage.course == Course::Start)?;
    let joiner = stage.joining.values().next()?;
    let now = context.beats.clock(&HostKey::new(&key.namespace, joiner.as_str()))?;
    now.checked_add(Duration::from_secs(stage.confirm_timeout_secs.into())).ok()
}

pub(super) async fn read_cluster(
    key: &ClusterKey,
    source: ReadFrom,
    context: &Context,
) -> Result<Option<Arc<PveCluster>>, ApiError> {
    match source {
        ReadFrom::Cache => Ok(context.stores.cluster(key)),
        ReadFrom::Live => Ok(context.access.get(&key.namespace, &key.name).await?.map(Arc::new)),
    }
}

async fn read_changes(
    key: &ClusterKey,
    source: ReadFrom,
    context: &Context,
) -> Result<Vec<Arc<PveChange>>, ApiError> {
    let mut changes = match source {
        ReadFrom::Cache => context.stores.changes(key),
        ReadFrom::Live => {
            let label = format!("{CLUSTER_LABEL}={}", key.name);
            let found = context.access.list::<PveChange>(&key.namespace, &label).await?;
            found.into_iter().map(Arc::new).collect()
        }
    };
    changes.sort_by_key(|change| change.spec.number);
    Ok(changes)
}

/// The hosts that the spec names, and those that an open change works on.
fn names(
    cluster: Option<&PveCluster>,
    open: Option<&(OpenChange, Arc<PveChange>)>,
) -> BTreeSet<String> {
    let wanted = cluster
        .into_iter()
        .flat_map(|cluster| cluster.spec.nodes.iter().map(pvecm_crds::cluster::Node::host));
    let stages = open.into_iter().flat_map(|(change, _)| &change.stages);
    let working: BTreeSet<&HostName> = stages.flat_map(Stage::hosts).collect();
    wanted.chain(working.into_iter().map(ToString::to_string)).collect()
}

/// Whether this cluster lists the host, or the host's `status.cluster` names this cluster.
fn is_of(
    host: &PveHost,
    cluster: Option<&PveCluster>,
    open: Option<&(OpenChange, Arc<PveChange>)>,
) -> bool {
    let claim = host.status.as_ref().and_then(|status| status.cluster.as_ref());
    let uid = cluster.and_then(|cluster| cluster.metadata.uid.as_ref());
    let is_claimed = claim.is_some_and(|claim| uid == Some(&claim.uid));
    is_claimed || names(cluster, open).contains(&host.name_any())
}

pub(super) async fn read_hosts(
    key: &ClusterKey,
    names: BTreeSet<String>,
    source: ReadFrom,
    context: &Context,
) -> Result<BTreeMap<HostName, Arc<PveHost>>, ObserveError> {
    let found: Vec<Arc<PveHost>> = match source {
        ReadFrom::Cache => {
            let key = |name: &String| HostKey::new(&key.namespace, name);
            names.iter().filter_map(|name| context.stores.host(&key(name))).collect()
        }
        ReadFrom::Live => {
            let reads = names.iter().map(|name| context.access.get(&key.namespace, name));
            try_join_all(reads).await?.into_iter().flatten().map(Arc::new).collect()
        }
    };
    let by_name = found.into_iter().map(|host| {
        let name = host.name_any().parse().map_err(|why| not_understood("PveHost", &*host, why))?;
        Ok((name, host))
    });
    by_name.collect()
}

fn not_understood(
    kind: &str,
    object: &impl ResourceExt,
    why: impl std::fmt::Display,
) -> ObserveError {
    let object = format!("{kind} {}", object.name_any());
    ObserveError::NotUnderstood { object, why: why.to_string() }
}

fn open_change(
    object: &PveChange,
    all: &[Arc<PveChange>],
    uid: Option<&str>,
) -> Result<OpenChange, ObserveError> {
    let refused = |why: &dyn std::fmt::Display| not_understood("PveChange", object, why);
    let spec = &object.spec;
    let (parent, stages) = convert::plan_stages(&spec.plan).map_err(|why| refused(&why))?;
    let released = object.status.as_ref().map_or(0, |status| status.released_stage);
    let foreign = uid != Some(spec.cluster_ref.uid.as_str());
    Ok(OpenChange {
        name: object.name_any(),
        number: ChangeNumber(u64::try_from(spec.number).map_err(|why| refused(&why))?),
        digest: spec.plan.digest(),
        parent,
        generation: spec.plan.generation,
        approved: spec.approved,
        stages,
        released: u32::try_from(released).map_err(|why| refused(&why))?,
        ending: foreign || object.metadata.deletion_timestamp.is_some(),
        overtaken: all
            .iter()
            .any(|other| of_cluster(other, uid) && other.spec.number > spec.number),
    })
}

/// The planner's view.
fn view(
    hosts: &BTreeMap<HostName, Arc<PveHost>>,
    heard: &BTreeMap<HostName, Liveness>,
    changes: &[Arc<PveChange>],
    (uid, now): (Option<&str>, Timestamp),
) -> ObservedCluster {
    let hosts = hosts.iter().map(|(name, host)| {
        let connected = heard.get(name) == Some(&Liveness::Fresh);
        (name, host.as_ref(), connected)
    });
    let changes: Vec<&PveChange> = changes.iter().map(AsRef::as_ref).collect();
    convert::observed_with_unreadable(hosts, &changes, (uid.unwrap_or_default(), now))
}

/// Whether a change belongs to this cluster and not to an earlier one with the same name.
pub fn of_cluster(change: &PveChange, uid: Option<&str>) -> bool {
    Some(change.spec.cluster_ref.uid.as_str()) == uid
}
