//! Guards on hosts that leave the cluster and become standalone.

use std::collections::BTreeSet;

use super::input::{GuardInput, Step};
use super::refusal::Refusal;
use crate::change::Action;
use crate::ids::HostName;
use crate::observed::HostView;

/// Prevents data corruption on shared storage. Proxmox VE's locks do not work across clusters, so
/// two clusters can use one disk twice or give two guests one ID (duties.md G31). The last host of
/// a cluster shares nothing.
pub(super) fn check_shared_storages(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        for (host, declared) in separating(step) {
            let known = case.observed.hosts.get(host).and_then(HostView::inventory);
            let mut unsaid =
                known.into_iter().flat_map(|known| known.shared_storages.difference(declared));
            if let Some(storage) = unsaid.next() {
                let (host, storage) = (host.clone(), storage.clone());
                return Err(Refusal::StorageShared { stage: step.number, host, storage });
            }
        }
    }
    Ok(())
}

fn separating<'s>(
    step: &'s Step<'_>,
) -> impl Iterator<Item = (&'s HostName, &'s BTreeSet<String>)> {
    let all = step
        .stage
        .actions
        .iter()
        .flat_map(|(host, actions)| actions.iter().map(move |action| (host, action)));
    all.filter_map(|(host, action)| match action {
        Action::StopToSeparate { shared_storages } | Action::Separate { shared_storages } => {
            Some((host, shared_storages))
        }
        _other => None,
    })
}

/// Whether an action matches how the host is meant to leave. `declared` is the action's set of
/// shared storages. `None` means that the action archives the host's database, which would lose any
/// guests.
pub(super) fn matches_declaration(
    case: &GuardInput<'_>,
    host: &HostName,
    declared: Option<&BTreeSet<String>>,
) -> bool {
    match (case.separates(host), declared) {
        (None, None) => true,
        (Some(accepted), Some(declared)) => accepted == *declared,
        (None, Some(_)) | (Some(_), None) => false,
    }
}

/// Whether the cluster is being dissolved and this host is the only one in the stage's nodelist.
pub(super) fn is_last_node(case: &GuardInput<'_>, step: &Step<'_>, host: &HostName) -> bool {
    let [node] = step.config.config.nodes.as_slice() else { return false };
    case.desired.dissolves && case.node(&node.name).is_some_and(|node| node.host == *host)
}
