//! Lets the account of a member outlive its `PveHost`, so that a revert in Git needs no enrolment (ADR 35).
//!
//! Kubernetes deletes an object with its owner. So the `PveHost` owns the account only while the host is in
//! no cluster.

use k8s_openapi::api::core::v1::ServiceAccount;
use k8s_openapi::api::rbac::v1::{Role, RoleBinding};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::{Resource as _, ResourceExt as _};
use pvecm_crds::bootstrap::account_name;
use pvecm_crds::{PveCluster, PveHost};

use crate::client::ApiError;
use crate::context::Context;
use crate::heartbeat::Liveness;
use crate::object_key::HostKey;

/// Sets or removes the owner of a host's account.
pub(super) async fn update(
    key: &HostKey,
    host: &PveHost,
    context: &Context,
) -> Result<(), ApiError> {
    // An object that was created again says nothing about its machine until the agent has reported.
    let Some(status) = host.status.as_ref().filter(|it| it.hostname.is_some()) else {
        return Ok(());
    };
    let Ok(name) = key.name.parse().map(|name| account_name(&name)) else { return Ok(()) };
    let is_owned = !host.is_in_cluster() || has_left(key, host, context);
    // An enrolment writes the owner too, and then shows in the token's expiry.
    let expiry = status.token_expiry.as_ref().map(|Time(time)| *time);
    let state = format!("{is_owned} {:?} {expiry:?}", host.uid());
    if context.account_owners.lock().get(key) == Some(&state) {
        return Ok(());
    }
    let owners = Vec::from_iter(host.controller_owner_ref(&()).filter(|_| is_owned));
    let access = &context.access;
    let namespace = &key.namespace;
    access.replace_owners::<ServiceAccount>(namespace, &name, &owners).await?;
    access.replace_owners::<Role>(namespace, &name, &owners).await?;
    access.replace_owners::<RoleBinding>(namespace, &name, &owners).await?;
    context.account_owners.lock().insert(key.clone(), state);
    Ok(())
}

/// A machine that was removed while it was off still reports its old files. One that runs needs its
/// account until the removal has released it.
pub(super) fn has_left(key: &HostKey, host: &PveHost, context: &Context) -> bool {
    let Some(status) = &host.status else { return false };
    let Some(memory) = &status.memory else { return false };
    let lacks_host = |cluster: &PveCluster| {
        let nodes = cluster.status.as_ref().map_or(&[][..], |it| &it.nodes);
        nodes.iter().any(|node| node.node_id.is_some())
            && nodes.iter().all(|node| status.hostname.as_ref() != Some(&node.name))
            && cluster.spec.nodes.iter().all(|node| node.host() != key.name)
    };
    let is_released = status.cluster.is_none() || context.beats.heard(key) == Liveness::Silent;
    let clusters = context.stores.named(&key.namespace, &memory.cluster_name);
    is_released && clusters.iter().any(|cluster| lacks_host(cluster))
}
