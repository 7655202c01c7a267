//! Builds a host's claim: `status.cluster`, which the operator writes on each host that a cluster
//! manages.

use kube::ResourceExt;
use pvecm_core::ids::HostName;
use pvecm_core::removed_nodes::was_dead;
use pvecm_crds::convert::stated_limits;
use pvecm_crds::host::{HostCluster, NodeRootKey};

use super::read::Observation;

/// The `status.cluster` that a host should have, or `None` if the PveCluster is gone.
pub(super) fn desired(seen: &Observation, host: &HostName) -> Option<HostCluster> {
    let cluster = seen.cluster.as_ref()?;
    Some(HostCluster {
        name: cluster.name_any(),
        uid: cluster.uid().unwrap_or_default(),
        config_digest: seen.known_digest.clone(),
        limits: stated_limits(&cluster.spec),
        root_keys: root_keys(seen),
        removed_as_dead: seen.view.hosts.get(host).is_some_and(|view| was_dead(view, &seen.view)),
    })
}

/// Whether a host's `status.cluster` differs from the desired one. `configDigest` is ignored,
/// because the caller decides when to update it.
pub(super) fn is_outdated(
    seen: &Observation,
    host: &HostName,
    claim: Option<&HostCluster>,
) -> bool {
    let config_digest = claim.and_then(|claim| claim.config_digest.clone());
    let desired = desired(seen, host).map(|desired| HostCluster { config_digest, ..desired });
    desired.is_some_and(|desired| claim != Some(&desired))
}

/// Root's public SSH key of each host. The last report of a dead host counts here, because it
/// identifies the key on that host's disk.
fn root_keys(seen: &Observation) -> Vec<NodeRootKey> {
    seen.hosts.values().filter_map(|host| host.status.as_ref()?.root_key()).take(384).collect()
}
