//! Reconciles `PveHost`s: sets the `Connected` condition, the finalizer and the owner of the account, and
//! releases the claim of a deleted PveCluster. A claim is `status.cluster`, which names the cluster that manages the host.
//!
//! It never changes the agent's fields, and never releases the claim of an existing cluster.

mod account;
mod finalizer;

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::ResourceExt;
use pvecm_crds::condition::{kind, reason};
use pvecm_crds::{PveCluster, PveHost, PveHostStatus};
use serde_json::json;

use crate::cache::Notifiers;
use crate::client::{ApiError, CONNECTED_MANAGER, MANAGER, Target};
use crate::context::Context;
use crate::heartbeat::Liveness;
use crate::object_key::{ClusterKey, HostKey};

/// How often to recheck a host whose PveCluster was deleted while a change is still running.
const CLAIM_AGAIN: Duration = Duration::from_secs(5);

/// The polling interval for expired heartbeats.
const NOTICED: Duration = Duration::from_secs(1);

/// Triggers a reconcile of hosts whose heartbeat has expired. Polling all hosts is cheaper than one
/// timer per host, which every heartbeat would reset.
pub async fn mark_unreachable(Notifiers { beats, hosts, .. }: Notifiers) {
    loop {
        tokio::time::sleep(NOTICED).await;
        beats.flips().into_iter().for_each(|key| hosts.now(key));
    }
}

/// Reconciles one host. Returns the delay until its next reconcile.
pub async fn pass(key: HostKey, context: Arc<Context>) -> Option<Duration> {
    let has_flipped = context.beats.report_flip(&key);
    // A new leader reconciles every cluster anyway.
    if !context.access.leads() {
        return None;
    }
    if has_flipped {
        context.stores.concerned(&key).into_iter().for_each(|key| context.clusters.now(key));
    }
    let Some(host) = context.stores.host(&key) else {
        context.deletions.forget(&key);
        context.account_owners.lock().remove(&key);
        context.metrics.set_without_cluster(&key, false);
        return None;
    };
    context.metrics.set_without_cluster(&key, has_lost_cluster(&key, &host, &context));
    match write(&key, &host, &context).await {
        Ok(again) => {
            context.host_backoff.reset(&key);
            again
        }
        Err(ApiError::NotLeading) => None,
        Err(error) => {
            let (_, wait) = context.host_backoff.failed(key.clone());
            tracing::warn!(host = %key, error = crate::chain(&error), "cannot update the PveHost");
            Some(wait)
        }
    }
}

/// Whether the host is a member of a cluster whose `PveCluster` was deleted.
fn has_lost_cluster(key: &HostKey, host: &PveHost, context: &Context) -> bool {
    let is_unclaimed = |status: &PveHostStatus| status.memory.is_some() && status.cluster.is_none();
    host.status.as_ref().is_some_and(is_unclaimed)
        && host.is_in_cluster()
        && !account::has_left(key, host, context)
}

async fn write(
    key: &HostKey,
    host: &PveHost,
    context: &Context,
) -> Result<Option<Duration>, ApiError> {
    let old = host.status.iter().flat_map(|status| &status.conditions);
    let old = old.into_iter().find(|condition| condition.type_ == kind::CONNECTED);
    if let Some(condition) = connected(context.beats.heard(key), old, (context.time)()) {
        let target = Target {
            namespace: &key.namespace,
            name: &key.name,
            version: None,
            manager: CONNECTED_MANAGER,
        };
        let status = json!({"conditions": [condition]});
        context.access.apply_status::<PveHost>(target, &status).await?;
    }
    let for_claim = release_claim(key, host, context).await?;
    account::update(key, host, context).await?;
    let for_finalizer = finalizer::update(key, host, context).await?;
    Ok(for_claim.into_iter().chain(for_finalizer).min())
}

/// Returns the `Connected` condition if it has changed.
fn connected(heard: Liveness, old: Option<&Condition>, now: Timestamp) -> Option<Condition> {
    let (status, reason, message) = match heard {
        Liveness::Fresh => ("True", reason::HEARTBEAT_FRESH, "the agent is sending heartbeats"),
        Liveness::Silent if old.is_none() => {
            ("False", reason::NEVER_SEEN, "no heartbeat of the agent has been seen yet")
        }
        Liveness::Silent => ("False", reason::HEARTBEAT_STALE, "the agent's heartbeat has expired"),
        // After a restart, keep the existing condition until the liveness is known.
        Liveness::Unknown => return None,
    };
    if old.is_some_and(|old| old.status == status) {
        return None;
    }
    Some(Condition {
        type_: kind::CONNECTED.to_owned(),
        status: status.to_owned(),
        reason: reason.to_owned(),
        message: message.to_owned(),
        last_transition_time: Time(now),
        observed_generation: None,
    })
}

/// Clears `status.cluster` if it names a deleted PveCluster, so that a new one can manage the host.
async fn release_claim(
    key: &HostKey,
    host: &PveHost,
    context: &Context,
) -> Result<Option<Duration>, ApiError> {
    let Some(claim) = host.status.as_ref().and_then(|status| status.cluster.as_ref()) else {
        return Ok(None);
    };
    let cluster = ClusterKey::new(&key.namespace, &claim.name);
    let is_claimant = |found: &PveCluster| found.uid().as_deref() == Some(claim.uid.as_str());
    if context.stores.cluster(&cluster).is_some_and(|found| is_claimant(&found)) {
        return Ok(None);
    }
    let live: Option<PveCluster> = context.access.get(&key.namespace, &claim.name).await?;
    if live.is_some_and(|found| is_claimant(&found)) {
        return Ok(None);
    }
    let runs = context
        .stores
        .changes(&cluster)
        .iter()
        .any(|change| change.spec.cluster_ref.uid == claim.uid && change.outcome().is_none());
    if runs {
        return Ok(Some(CLAIM_AGAIN));
    }
    let target = Target {
        namespace: &key.namespace,
        name: &key.name,
        version: host.metadata.resource_version.as_deref(),
        manager: MANAGER,
    };
    context.access.apply_status::<PveHost>(target, &json!({})).await?;
    tracing::info!(host = %key, cluster = claim.name, "claim of a deleted cluster released");
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_the_condition_only_on_a_transition() {
        let fresh = connected(Liveness::Fresh, None, Timestamp::UNIX_EPOCH).unwrap();
        assert_eq!(fresh.status, "True");
        assert_eq!(connected(Liveness::Fresh, Some(&fresh), Timestamp::UNIX_EPOCH), None);
        let stale = connected(Liveness::Silent, Some(&fresh), Timestamp::UNIX_EPOCH).unwrap();
        assert_eq!((stale.status.as_str(), stale.reason.as_str()), ("False", "HeartbeatStale"));
        assert_eq!(connected(Liveness::Silent, Some(&stale), Timestamp::UNIX_EPOCH), None);
    }

    #[test]
    fn a_restarted_operator_keeps_the_condition() {
        let fresh = connected(Liveness::Fresh, None, Timestamp::UNIX_EPOCH).unwrap();
        assert_eq!(connected(Liveness::Unknown, Some(&fresh), Timestamp::UNIX_EPOCH), None);
    }

    #[test]
    fn reports_a_host_that_never_sent_a_heartbeat() {
        assert_eq!(
            connected(Liveness::Silent, None, Timestamp::UNIX_EPOCH).unwrap().reason,
            "NeverSeen"
        );
    }
}
