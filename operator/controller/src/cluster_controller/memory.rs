//! Gives the hosts what they are to remember of the PveCluster (ADR 34).
//!
//! This is no effect of a decision, because a pause and a change that waits must be remembered too.

use pvecm_core::rollout::{Effect, NextStep};
use pvecm_crds::PveHost;
use pvecm_crds::host::HostCluster;

use super::apply::write_claim;
use super::read::Observation;
use crate::client::{ApiClient, ApiError};

/// The claims of this cluster whose memory is outdated, with the present one.
pub fn outdated<'a>(seen: &'a Observation, decision: &NextStep) -> Vec<(&'a PveHost, HostCluster)> {
    if !is_due(seen, decision) {
        return Vec::new();
    }
    let Some(memory) = seen.settings.memory(decision.status.is_settled()) else {
        return Vec::new();
    };
    let mut claims = Vec::new();
    for host in seen.hosts.values() {
        let claim = host.status.as_ref().and_then(|status| status.cluster.as_ref());
        if let Some(claim) = claim.filter(|claim| claim.uid == memory.uid)
            && claim.memory.as_ref() != Some(&memory)
        {
            claims.push((&**host, HostCluster { memory: Some(memory.clone()), ..claim.clone() }));
        }
    }
    claims
}

/// The hosts get the earlier values before their change exists. While it runs, only a pause is news.
fn is_due(seen: &Observation, decision: &NextStep) -> bool {
    let Some(cluster) = &seen.cluster else { return false };
    let is_running = seen.state.open.as_ref().is_some_and(|change| change.released > 0);
    // Any other effect comes first, and causes another reconcile.
    matches!(decision.effect, None | Some(Effect::Create(_)))
        && (!is_running || cluster.spec.rollout.paused)
        && cluster.metadata.deletion_timestamp.is_none()
}

/// Updates those claims. A host that has changed meanwhile causes another reconcile.
pub async fn store(
    seen: &Observation,
    decision: &NextStep,
    access: &ApiClient,
) -> Result<(), ApiError> {
    let claims = outdated(seen, decision).into_iter();
    let writes = claims.map(|(host, claim)| write_claim(host, claim, &seen.key.namespace, access));
    let results = futures::future::join_all(writes).await;
    results
        .into_iter()
        .filter(|result| !result.as_ref().is_err_and(ApiError::is_conflict))
        .collect()
}
