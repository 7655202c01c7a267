//! Performs the single write (effect) of a reconcile, which was decided from uncached reads.
//!
//! Every effect is idempotent. A change's name follows from its number, and fields are applied
//! under one field manager. Where a second writer matters, the write is conditional on the
//! `resourceVersion` that was read.

use std::collections::BTreeMap;

use age::x25519::Recipient;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{OwnerReference, Time};
use kube::api::ObjectMeta;
use kube::{Resource, ResourceExt};
use pvecm_core::change::{Plan, Proven};
use pvecm_core::ids::HostName;
use pvecm_core::rollout::{Effect, Ending, Handoff, Registration, given_up};
use pvecm_core::situation::observed::HostView;
use pvecm_crds::change::{HostProgress, PveChangeStatus, SealedFor, StageResult};
use pvecm_crds::convert::{Claims, ConvertError};
use pvecm_crds::host::{HostCluster, ServedCluster};
use pvecm_crds::reference::ClusterRef;
use pvecm_crds::{
    CHANGE_FINALIZER, CLUSTER_FINALIZER, CLUSTER_LABEL, PveChange, PveChangeSpec, PveCluster,
    PveHost, convert, limited,
};
use serde_json::json;

use super::read::Observation;
use crate::client::{ApiClient, ApiError, MANAGER, Target};

/// Why an effect could not be carried out.
#[derive(Debug, thiserror::Error)]
pub enum ApplyError {
    /// A call failed.
    #[error("cannot {doing}")]
    Access {
        /// The attempted action.
        doing: &'static str,
        /// The cause.
        #[source]
        source: ApiError,
    },
    /// A host's public key is invalid, with the message of the age library.
    #[error("cannot encrypt the Secret for {0}: {1}")]
    PublicKey(HostName, &'static str),
    /// The Secret cannot be encrypted for a host.
    #[error("cannot encrypt the Secret for {0}")]
    Encrypt(HostName, #[source] Box<age::EncryptError>),
    /// The plan cannot be converted to a PveChange. This is a bug in the planner.
    #[error("cannot convert the plan to a PveChange")]
    Plan(#[from] ConvertError),
}

/// The effect that was performed, for events and the log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Applied {
    /// A change was created under this name.
    Created(String),
    /// A stage was released.
    Released(String, u32),
    /// A change got its outcome.
    Finished(String, Ending),
    /// A write that needs no event.
    NoEvent,
    /// The finalizer of a deleted PveCluster was removed.
    DeletionAllowed,
    /// Nothing was written, for example because another writer was first or the object is gone.
    Nothing,
}

/// Carries out one effect.
pub async fn apply(
    effect: Effect,
    seen: &Observation,
    access: &ApiClient,
) -> Result<Applied, ApplyError> {
    let doing = verb(&effect);
    let no_event = |()| Applied::NoEvent;
    let applied = match effect {
        Effect::Claim(names) => claim(&names, seen, access).await.map(no_event),
        Effect::ReleaseHosts(names) => release_hosts(&names, seen, access).await.map(no_event),
        Effect::RegisterAtWitness(update) => register(update, seen, access).await.map(no_event),
        Effect::Create(plan) => {
            let Some(cluster) = &seen.cluster else { return Ok(Applied::Nothing) };
            let change = object(&plan, seen.state.observed.last_change.next().0, cluster)?;
            create(&change, seen, access).await
        }
        Effect::HandOff(Handoff { secrets, encrypt_for, certificates }) => {
            let encrypted = encrypt(&encrypt_for, seen)?;
            let set = |status: &mut PveChangeStatus| {
                status.sealed = secrets.into_iter().map(Into::into).chain(encrypted).collect();
                status.certificates = certificates.into_iter().map(Into::into).collect();
            };
            write(seen, access, None, set).await.map(no_event)
        }
        Effect::RelayOutcome => write(seen, access, None, |_status| ()).await.map(no_event),
        Effect::Release(stage) => release(stage, seen, access).await,
        Effect::Finish(ending) => finish(ending, seen, access).await,
        Effect::SetClusterFinalizer(held) => set_cluster_finalizer(held, seen, access).await,
        Effect::RemoveFinalizer(name) => {
            set_change_finalizers(&name, &[], seen, access).await.map(|_| Applied::NoEvent)
        }
        Effect::DeleteChange(name) => delete(&name, seen, access).await.map(no_event),
    };
    applied.map_err(|source| ApplyError::Access { doing, source })
}

/// Encrypts the Secret's PKCS#12 bundle to each host's public key.
fn encrypt(
    hosts: &BTreeMap<HostName, String>,
    seen: &Observation,
) -> Result<Vec<SealedFor>, ApplyError> {
    let Some(bundle) = seen.secret.as_ref().and_then(|found| found.bundle.as_ref()) else {
        return Ok(Vec::new());
    };
    let encrypt = |(host, key): (&HostName, &String)| {
        let key =
            key.parse::<Recipient>().map_err(|why| ApplyError::PublicKey(host.clone(), why))?;
        let data = age::encrypt_and_armor(&key, bundle)
            .map_err(|source| ApplyError::Encrypt(host.clone(), Box::new(source)))?;
        Ok(SealedFor { host: host.to_string(), data })
    };
    hosts.iter().map(encrypt).collect()
}

async fn delete(name: &str, seen: &Observation, access: &ApiClient) -> Result<(), ApiError> {
    let Some(change) = seen.change(name) else { return Ok(()) };
    access.delete(change).await
}

/// Claims hosts for this cluster by writing their `status.cluster`. Each write is conditional, so
/// the first cluster wins.
async fn claim(names: &[HostName], seen: &Observation, access: &ApiClient) -> Result<(), ApiError> {
    let Some(cluster) = &seen.cluster else { return Ok(()) };
    let hosts = seen.hosts.values().map(AsRef::as_ref);
    let claims = Claims::new(cluster, hosts, &seen.state.observed, seen.state.known_digest.clone())
        .with_rehearsal(seen.state.situation());
    let memory = seen.settings.memory(false);
    let desired = |name| {
        Some((seen.hosts.get(name)?, HostCluster { memory: memory.clone(), ..claims.of(name) }))
    };
    let desired = names.iter().filter_map(desired);
    let writes = desired.map(|(host, claim)| write_claim(host, claim, &seen.key.namespace, access));
    futures::future::try_join_all(writes).await.map(drop)
}

/// Writes one claim. A report of the agent also fails the conditional write, and agents report often
/// after a change. The write is therefore repeated if the host still has the claim that was read.
pub(super) async fn write_claim(
    host: &PveHost,
    claim: HostCluster,
    namespace: &str,
    access: &ApiClient,
) -> Result<(), ApiError> {
    let stored_claim = |host: &PveHost| host.status.as_ref()?.cluster.clone();
    let is_update = stored_claim(host).is_some_and(|stored| stored.uid == claim.uid);
    let name = &host.name_any();
    let status = json!({"cluster": claim});
    let version = host.metadata.resource_version.as_deref();
    let target = Target { namespace, name, version, manager: MANAGER };
    let conflict = match access.apply_status::<PveHost>(target, &status).await {
        Err(error) if is_update && error.is_conflict() => error,
        result => return result,
    };
    let current = access.get::<PveHost>(namespace, name).await?;
    let current = current.filter(|it| stored_claim(it) == stored_claim(host)).ok_or(conflict)?;
    let version = current.metadata.resource_version.as_deref();
    access.apply_status::<PveHost>(Target { version, ..target }, &status).await
}

/// Clears `status.cluster` on the hosts that are unchanged since they were read.
async fn release_hosts(
    names: &[HostName],
    seen: &Observation,
    access: &ApiClient,
) -> Result<(), ApiError> {
    for host in names.iter().filter_map(|name| seen.hosts.get(name)) {
        let target = Target {
            namespace: &seen.key.namespace,
            name: host.metadata.name.as_deref().unwrap_or_default(),
            version: host.metadata.resource_version.as_deref(),
            manager: MANAGER,
        };
        access.apply_status::<PveHost>(target, &json!({})).await?;
    }
    Ok(())
}

/// Writes or removes the cluster's entry at a witness (QNetd host). The write is conditional, so
/// the first cluster to register a name keeps it. One field manager per name lets several clusters
/// share the list.
async fn register(
    Registration { witness, entry }: Registration,
    seen: &Observation,
    access: &ApiClient,
) -> Result<(), ApiError> {
    let (Some(cluster), Some(found)) = (&seen.cluster, seen.witnesses.get(&witness)) else {
        return Ok(());
    };
    let target = Target {
        namespace: &seen.key.namespace,
        name: witness.as_str(),
        version: found.host.metadata.resource_version.as_deref(),
        manager: &format!("{MANAGER}-serves-{}", cluster.effective_name()),
    };
    let status =
        entry.map_or_else(|| json!({}), |entry| json!({"clusters": [ServedCluster::from(entry)]}));
    access.apply_status::<PveHost>(target, &status).await
}

/// Creates a change. If the name exists, another reconcile was first,
/// possibly in another process.
async fn create(
    change: &PveChange,
    seen: &Observation,
    access: &ApiClient,
) -> Result<Applied, ApiError> {
    let created = access.create(&seen.key.namespace, change).await?;
    Ok(if created { Applied::Created(change.name_any()) } else { Applied::Nothing })
}

fn object(
    plan: &Plan<Proven>,
    number: u64,
    cluster: &PveCluster,
) -> Result<PveChange, ConvertError> {
    let name = cluster.name_any();
    let uid = cluster.uid().unwrap_or_default();
    let owner = OwnerReference {
        api_version: PveCluster::api_version(&()).into_owned(),
        kind: PveCluster::kind(&()).into_owned(),
        name: name.clone(),
        uid: uid.clone(),
        controller: Some(true),
        // With `true`, a foreground deletion would delete the change despite its finalizer.
        block_owner_deletion: Some(false),
    };
    let spec = PveChangeSpec {
        cluster_ref: ClusterRef { name: name.clone(), uid },
        number: i64::try_from(number).map_err(|_| ConvertError::Number("spec.number"))?,
        plan: convert::plan_from_core(plan)?,
        approved: false,
    };
    let mut change = PveChange::new(&format!("{name}-{number}"), spec);
    change.metadata = ObjectMeta {
        name: change.metadata.name,
        namespace: cluster.namespace(),
        labels: Some([(CLUSTER_LABEL.to_owned(), name)].into()),
        owner_references: Some(vec![owner]),
        ..ObjectMeta::default()
    };
    Ok(change)
}

/// Lets the hosts start a stage. The finalizer is added first, before any host can act.
async fn release(stage: u32, seen: &Observation, access: &ApiClient) -> Result<Applied, ApiError> {
    let Some((change, object)) = seen.open() else { return Ok(Applied::Nothing) };
    let held = object.finalizers().iter().any(|name| name == CHANGE_FINALIZER);
    let version = if held {
        None
    } else {
        set_change_finalizers(&change.name, &[CHANGE_FINALIZER], seen, access).await?
    };
    let total = change.stages.len();
    let released = i32::try_from(stage).unwrap_or(i32::MAX);
    write(seen, access, version, |status| {
        status.released_stage = released;
        status.conditions.clear();
        status.join_deadline = seen.join_deadline.map(Time);
        status.stage = Some(format!("{stage}/{total}"));
    })
    .await?;
    Ok(Applied::Released(change.name.clone(), stage))
}

async fn finish(
    ending: Ending,
    seen: &Observation,
    access: &ApiClient,
) -> Result<Applied, ApiError> {
    let Some((change, _)) = seen.open() else { return Ok(Applied::Nothing) };
    let outcome = ending.outcome();
    let message = limited(&ending.to_string());
    write(seen, access, None, |status| {
        for host in given_up(change, &seen.state.observed.hosts, outcome) {
            status.hosts.retain(|known| known.host != host.as_str());
            status.hosts.push(HostProgress {
                host: host.to_string(),
                stage: status.released_stage,
                result: StageResult::Failed,
                message: message.clone(),
            });
        }
        status.outcome = Some(outcome);
        status.message = Some(message);
        status.conditions.clear();
        (status.sealed, status.certificates) = Default::default();
    })
    .await?;
    Ok(Applied::Finished(change.name.clone(), ending))
}

/// Writes the open change's status with the hosts' current results and one edit. The write is
/// conditional on the version that this reconcile last read or wrote, so a stale reconcile never
/// lowers `releasedStage`.
async fn write(
    seen: &Observation,
    access: &ApiClient,
    written: Option<String>,
    edit: impl FnOnce(&mut PveChangeStatus),
) -> Result<(), ApiError> {
    let Some((change, object)) = seen.open() else { return Ok(()) };
    let mut status = object.status.clone().unwrap_or_default();
    status.hosts = progress(seen);
    edit(&mut status);
    let version = written.or_else(|| object.metadata.resource_version.clone());
    let target = Target {
        namespace: &seen.key.namespace,
        name: &change.name,
        version: version.as_deref(),
        manager: MANAGER,
    };
    access.apply_status::<PveChange>(target, &status).await
}

/// How far each host got with the open change.
fn progress(seen: &Observation) -> Vec<HostProgress> {
    let Some((change, _)) = seen.open() else { return Vec::new() };
    let of = |(name, view): (&HostName, &HostView)| {
        let applied = view.applied.as_ref().filter(|applied| change.is_of(applied))?;
        Some(HostProgress {
            host: name.to_string(),
            stage: i32::try_from(applied.stage).ok()?,
            result: applied.result,
            message: limited(&applied.message),
        })
    };
    seen.state.observed.hosts.iter().filter_map(of).collect()
}

/// Adds or removes the PveCluster's finalizer. Removal is conditional, because the deletion policy
/// may have changed.
async fn set_cluster_finalizer(
    held: bool,
    seen: &Observation,
    access: &ApiClient,
) -> Result<Applied, ApiError> {
    let Some(cluster) = &seen.cluster else { return Ok(Applied::Nothing) };
    let target = Target {
        namespace: &seen.key.namespace,
        name: &seen.key.name,
        version: cluster.metadata.resource_version.as_deref().filter(|_| !held),
        manager: MANAGER,
    };
    let finalizers: &[&str] = if held { &[CLUSTER_FINALIZER] } else { &[] };
    access.apply_finalizers::<PveCluster>(target, finalizers).await?;
    let ends = !held && cluster.metadata.deletion_timestamp.is_some();
    Ok(if ends { Applied::DeletionAllowed } else { Applied::NoEvent })
}

/// Sets the finalizers of a change and returns its new `resourceVersion`.
async fn set_change_finalizers(
    name: &str,
    finalizers: &[&str],
    seen: &Observation,
    access: &ApiClient,
) -> Result<Option<String>, ApiError> {
    // After a restore from a backup, a change that was read as ended may be under way again.
    let version = seen.change(name).and_then(|change| change.metadata.resource_version.as_deref());
    let target = Target { namespace: &seen.key.namespace, name, version, manager: MANAGER };
    access.apply_finalizers::<PveChange>(target, finalizers).await
}

/// Describes the action for an error message.
const fn verb(effect: &Effect) -> &'static str {
    match effect {
        Effect::Claim(_) => "claim hosts",
        Effect::ReleaseHosts(_) => "release the claim on hosts",
        Effect::RegisterAtWitness(_) => "update the cluster's entry at the witness",
        Effect::Create(_) => "create a change",
        Effect::HandOff(_) => "relay keys and certificates to the hosts",
        Effect::RelayOutcome => "relay the outcome of a stage",
        Effect::Release(_) => "release a stage",
        Effect::Finish(..) => "write a change's outcome",
        Effect::SetClusterFinalizer(_) => "update the cluster's protection from deletion",
        Effect::RemoveFinalizer(_) => "release a change for its deletion",
        Effect::DeleteChange(_) => "delete an old change",
    }
}
