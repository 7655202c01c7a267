//! Keeps a deleted `PveHost` until its node has been removed from the cluster (ADR 35).

use std::time::Duration;

use kube::ResourceExt as _;
use pvecm_core::ids::HostName;
use pvecm_crds::convert::dissolves;
use pvecm_crds::host::HostCluster;
use pvecm_crds::{HOST_FINALIZER, PveHost};

use crate::client::ApiError;
use crate::cluster_controller::read::{ReadError, ReadFrom, Reader, read};
use crate::context::Context;
use crate::heartbeat::Liveness;
use crate::object_key::{ClusterKey, HostKey};

/// How long a deleted host waits for the edit that takes its node out of the spec. Argo CD prunes
/// before it applies. After a revert, a sync can create the object again only once it is gone.
const EDIT_ARRIVES_WITHIN: Duration = Duration::from_secs(30);

/// How often a deleted host is checked. An edit of its cluster is no event of the host.
const RECHECK: Duration = Duration::from_secs(5);

/// Gives the finalizer to a host that a cluster manages, and takes it from a deleted host that is no
/// longer needed. Returns the delay until the next check.
pub(super) async fn update(
    key: &HostKey,
    host: &PveHost,
    context: &Context,
) -> Result<Option<Duration>, ApiError> {
    let has_finalizer = host.finalizers().iter().any(|name| name == HOST_FINALIZER);
    let claim = host.status.as_ref().and_then(|status| status.cluster.as_ref());
    if host.metadata.deletion_timestamp.is_none() {
        if has_finalizer != claim.is_some() {
            set(host, claim.is_some(), context).await?;
        }
        return Ok(None);
    }
    if !has_finalizer {
        return Ok(None);
    }
    if let Some(claim) = claim {
        let age = context.deletions.age(key, &host.uid().unwrap_or_default());
        // The cache may lack the edit, and a deletion cannot be taken back.
        for source in [ReadFrom::Cache, ReadFrom::Live] {
            if is_needed(key, claim, age, source, context).await? {
                return Ok(Some(RECHECK));
            }
        }
    }
    set(host, false, context).await?;
    Ok(Some(RECHECK))
}

/// Whether a cluster needs a host that was deleted `age` ago.
async fn is_needed(
    host: &HostKey,
    claim: &HostCluster,
    age: Duration,
    source: ReadFrom,
    context: &Context,
) -> Result<bool, ApiError> {
    let key = &ClusterKey::new(&host.namespace, &claim.name);
    let reader = Reader { key, source, context };
    let Some(cluster) = reader.cluster(&key.name).await? else { return Ok(false) };
    if cluster.metadata.uid.as_ref() != Some(&claim.uid) {
        return Ok(false);
    }
    // The deletion of a namespace ends all heartbeats, and so waits for no dissolution.
    if cluster.metadata.deletion_timestamp.is_some() {
        let is_heard = |name: String| {
            context.beats.heard(&HostKey::new(&host.namespace, &name)) != Liveness::Silent
        };
        return Ok(dissolves(&cluster) && context.stores.claimed(key).into_iter().any(is_heard));
    }
    let is_in_spec = cluster.spec.nodes.iter().any(|node| node.host() == host.name);
    if is_in_spec && age < EDIT_ARRIVES_WITHIN {
        return Ok(true);
    }
    match read(key, source, context).await {
        Ok(seen) => Ok(host.name.parse().is_ok_and(|it: HostName| seen.state.is_removing(&it))),
        Err(ReadError::Access(error)) => Err(error),
        // A broken object must neither delay a deletion nor end a removal.
        Err(ReadError::Unreadable(_) | ReadError::Invalid(_)) => Ok(!is_in_spec),
    }
}

async fn set(host: &PveHost, is_wanted: bool, context: &Context) -> Result<(), ApiError> {
    let mut finalizers = host.finalizers().to_vec();
    finalizers.retain(|name| name != HOST_FINALIZER);
    if is_wanted {
        finalizers.push(HOST_FINALIZER.to_owned());
    }
    context.access.replace_finalizers(host, &finalizers).await
}
