//! Keeps a PveCluster that is deleted with `deletionPolicy: Dissolve` until it manages no host.

use kube::ResourceExt as _;
use pvecm_core::observed::Claim;
use pvecm_crds::cluster::DeletionPolicy;
use pvecm_crds::convert::dissolves;

use super::DISSOLVES;
use super::read::Observation;

/// Whether the cluster is being dissolved.
pub fn ends(seen: &Observation) -> bool {
    seen.cluster.as_deref().is_some_and(dissolves)
}

/// Returns whether to add (`true`) or remove (`false`) the finalizer, or `None` if it is correct.
/// Without it, a deletion would finish before any host was separated. With another policy, it would
/// block the deletion forever.
pub fn hold(seen: &Observation) -> Option<bool> {
    let cluster = seen.cluster.as_deref()?;
    let held = cluster.finalizers().iter().any(|name| name == DISSOLVES);
    let wanted = cluster.spec.deletion_policy == DeletionPolicy::Dissolve;
    let deleted = cluster.metadata.deletion_timestamp.is_some();
    match (deleted, held) {
        (false, _) => (held != wanted).then_some(wanted),
        (true, true) => (!wanted || is_over(seen)).then_some(false),
        // The API server accepts no new finalizer on a deleted object.
        (true, false) => None,
    }
}

/// Whether the cluster manages no host, is not registered at a witness (QNetd host), and has no
/// unfinished change. Dead hosts are ignored.
fn is_over(seen: &Observation) -> bool {
    let mut hosts = seen.view.hosts.values();
    let has_hosts = hosts.any(|view| view.claim == Claim::Ours && view.declared_dead().is_none());
    let uid = seen.cluster.as_ref().and_then(|cluster| cluster.uid());
    let mut entries = seen.witnesses.values().filter_map(|witness| witness.entry.as_ref());
    let named = entries.any(|entry| uid.as_ref() == Some(&entry.uid));
    !has_hosts && !named && seen.open.is_none()
}
