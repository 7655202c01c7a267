//! Decides which hosts a cluster manages, and keeps a `PveCluster` that is deleted with
//! `deletionPolicy: Dissolve` until it manages none.
//!
//! A claim is a host's `status.cluster`, which names the `PveCluster` that manages the host.

use super::records::{ClusterRecord, Deletion, HostRecord};
use super::state::ManagedCluster;
use crate::change::StageResult;
use crate::conf::Config;
use crate::ids::HostName;
use crate::situation::observed::{Claim, HostView};
use crate::situation::removed_nodes::{
    awaits_cleanup, is_listed, is_off_and_unlisted, was_dead, was_removed_by_operator,
};

/// Returns the hosts whose claim has to be written: unclaimed hosts, and this cluster's hosts whose
/// claim is outdated. A cluster that is being dissolved claims only a host that still lists one of
/// its hosts, as after a restore of the API server. A member of another cluster is skipped, because
/// the spec lists it by mistake.
pub(super) fn to_write(state: &ManagedCluster) -> Vec<HostName> {
    let is_due = |name: &HostName, record: &HostRecord, view: &HostView| match view.claim {
        Claim::Free => {
            let is_needed =
                is_in_spec(state, name) && (!state.dissolves() || lists_claimed_host(state, view));
            is_needed && view.unreadable.is_none() && !is_in_other_cluster(state, view)
        }
        Claim::Other(_) => false,
        Claim::Ours => {
            // A host must report corosync.conf again if no change contains it any more. That
            // happens just after a PveCluster is recreated, when its old changes are deleted.
            let lacks_text = view.pmxcfs_file.as_ref().is_some_and(|file| file.text.is_none());
            let needs_digest = state.known_digest.is_some() || lacks_text;
            needs_digest && record.claimed_digest != state.known_digest || record.is_claim_outdated
        }
    };
    select(state, |name, view| {
        state.hosts.get(name).is_some_and(|record| is_due(name, record, view))
    })
}

/// Returns the hosts of an open change whose `PveHost`s were recreated. Their agents apply no
/// change until the operator writes the claim again.
pub(super) fn reenrolled(state: &ManagedCluster) -> Vec<HostName> {
    select(state, |_, view| view.claim == Claim::Free && !state.dissolves())
}

/// Returns the hosts that the cluster stops managing: the spec does not list them, they keep no
/// state of this cluster, work on no stage, and no nodelist contains them. Until then, their claim
/// records that they may be removed from this cluster.
pub(super) fn to_release(state: &ManagedCluster) -> Vec<HostName> {
    if state.cluster.is_none() || state.open.is_some() {
        return Vec::new();
    }
    let has_left = |view: &HostView| {
        let acts = view.applied.as_ref().is_some_and(|it| it.result == StageResult::Acting);
        view.is_empty()
            && !acts
            && !is_listed(&state.observed, &view.hostname)
            && !awaits_cleanup(view, &state.observed)
            || is_in_other_cluster(state, view)
    };
    select(state, |name, view| {
        let is_named = is_in_spec(state, name);
        match view.claim {
            Claim::Ours if view.connected => (!is_named || state.dissolves()) && has_left(view),
            Claim::Ours => !is_named && is_forgotten(state, view),
            // The stored claim was for an earlier machine of this name.
            Claim::Free => !is_named,
            Claim::Other(_) => false,
        }
    })
}

/// Whether nothing waits for a disconnected host. Proxmox VE's guide removes a node with `pvecm
/// delnode` while it is off, and never starts it again. A host that the operator has removed stays
/// claimed until it has archived its files, unless it died and the cluster is being dissolved.
fn is_forgotten(state: &ManagedCluster, view: &HostView) -> bool {
    let observed = &state.observed;
    let result = |view: &HostView| view.applied.as_ref().map(|applied| applied.result);
    let acts =
        |view: &HostView| matches!(result(view), Some(StageResult::Prepared | StageResult::Acting));
    // A stage whose change was lost may be removing the host, or rolling back its join.
    let is_in_stage = || {
        result(view) == Some(StageResult::Failed)
            || acts(view)
            || observed.current().any(|(_, member)| acts(member))
    };
    let is_manual = || {
        view.declared_dead().is_none() && !was_removed_by_operator(view, observed) && !is_in_stage()
    };
    !state.awaits_heartbeats
        && !view.is_empty()
        && is_off_and_unlisted(view, observed)
        && (is_manual() || state.dissolves() && was_dead(view, observed))
}

fn is_in_spec(state: &ManagedCluster, host: &HostName) -> bool {
    state.cluster.as_ref().is_some_and(|cluster| cluster.hosts.contains(host.as_str()))
}

fn select(state: &ManagedCluster, matches: impl Fn(&HostName, &HostView) -> bool) -> Vec<HostName> {
    let hosts = state.observed.hosts.iter().filter(|(name, view)| matches(name, view));
    hosts.map(|(name, _)| name.clone()).collect()
}

/// Whether a host's corosync.conf has another cluster name.
fn is_in_other_cluster(state: &ManagedCluster, view: &HostView) -> bool {
    let Some(cluster) = &state.cluster else { return false };
    configs(view).any(|config| config.cluster_name.as_str() != cluster.corosync_name)
}

/// Whether a host's corosync.conf lists a host that this cluster manages.
fn lists_claimed_host(state: &ManagedCluster, view: &HostView) -> bool {
    let claimed = || state.observed.hosts.values().filter(|other| other.claim == Claim::Ours);
    let mut nodes = configs(view).flat_map(|config| config.nodes);
    nodes.any(|node| claimed().any(|other| other.hostname == node.name.as_str()))
}

fn configs(view: &HostView) -> impl Iterator<Item = Config> {
    let texts = view.pmxcfs_file.iter().chain(&view.disk_file).filter_map(|f| f.text.as_ref());
    texts.filter_map(|text| Config::parse(text).ok())
}

/// Returns whether to add (`true`) or remove (`false`) the finalizer of the `PveCluster`, or `None`
/// if it is correct. Without it, a deletion would finish before any host was separated. With
/// another policy, it would block the deletion forever.
pub(super) fn finalizer_update(state: &ManagedCluster) -> Option<bool> {
    let cluster = state.cluster.as_ref()?;
    let Deletion { is_requested, dissolves, has_finalizer } = cluster.deletion;
    match (is_requested, has_finalizer) {
        (false, _) => (has_finalizer != dissolves).then_some(dissolves),
        (true, true) => (!dissolves || is_dissolved(state, cluster)).then_some(false),
        // The API server accepts no new finalizer on a deleted object.
        (true, false) => None,
    }
}

/// Whether the cluster manages no host, is not registered at a witness (QNetd host), and has no
/// unfinished change. Dead hosts are ignored.
fn is_dissolved(state: &ManagedCluster, cluster: &ClusterRecord) -> bool {
    let mut hosts = state.observed.hosts.values();
    let has_hosts = hosts.any(|view| view.claim == Claim::Ours && view.declared_dead().is_none());
    let mut entries = state.witnesses.values().filter_map(|witness| witness.entry.as_ref());
    let is_registered = entries.any(|entry| entry.uid == cluster.uid);
    !has_hosts && !is_registered && state.open.is_none()
}
