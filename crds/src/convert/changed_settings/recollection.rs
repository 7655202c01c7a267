//! Takes over what the hosts remember of an earlier `PveCluster`, and says what they are to remember
//! next (ADR 34).

use kube::ResourceExt as _;
use pvecm_core::change::Stage;

use super::revertible::is_reverted_at_once;
use crate::change::PveChange;
use crate::cluster::{ChangedSetting, PveCluster, RESUMED_ANNOTATION};
use crate::convert::plan::plan_stages;
use crate::host::{ClusterMemory, PveHost};
use crate::maintenance::MaintenanceState;

/// The words by which a stored hold shows that it stands for a pause.
const WAS_PAUSED: &str = "was paused";

/// The hosts' memory, as one `PveCluster` sees it.
#[derive(Debug, Default)]
pub struct Recollection {
    /// The newest memory on any host.
    newest: Option<ClusterMemory>,
    /// The next memory, without its settings and its revision. `None` while an update could overwrite
    /// a memory that a host has not reported yet.
    next: Option<ClusterMemory>,
    inherited: Vec<ChangedSetting>,
    hold: Option<String>,
}

impl Recollection {
    /// `changes` are those with the cluster's label.
    pub fn of(cluster: &PveCluster, hosts: &[&PveHost], changes: &[&PveChange]) -> Self {
        let newest = newest(cluster, hosts).cloned();
        let is_own = |memory: &&ClusterMemory| Some(&memory.uid) == cluster.metadata.uid.as_ref();
        let own = newest.as_ref().filter(is_own);
        let earlier = newest.as_ref().filter(|memory| !is_own(memory));
        let hold = match earlier {
            Some(earlier) => hold_after(earlier, cluster),
            None => own.and_then(|own| own.hold.clone()),
        };
        let hold = hold.filter(|hold| !has_ended(hold, cluster, changes));
        let may_update = own.is_some() || have_all_reported(cluster, hosts);
        Self {
            next: may_update.then(|| present_state(cluster, hosts, hold.clone())),
            inherited: earlier.map(|it| it.changed_settings.clone()).unwrap_or_default(),
            hold,
            newest,
        }
    }

    /// The changed settings of an earlier `PveCluster`, until the hosts have the memory of this one.
    pub(super) fn inherited_settings(&self) -> &[ChangedSetting] {
        &self.inherited
    }

    /// Why the next change needs approval.
    pub fn hold(&self) -> Option<&str> {
        self.hold.as_deref()
    }

    /// The memory for the hosts' claims. `None` if they are to keep theirs.
    pub(super) fn to_keep(&self, changed_settings: Vec<ChangedSetting>) -> Option<ClusterMemory> {
        let revision = self.newest.as_ref().map_or(0, |newest| newest.revision);
        let mut next = ClusterMemory { revision, changed_settings, ..self.next.clone()? };
        if self.newest.as_ref() != Some(&next) {
            next.revision = (revision + 1).min(crate::LARGEST);
        }
        Some(next)
    }
}

/// The hosts' reports count only until this `PveCluster` has written a memory, because only the operator
/// can write a claim. A host that another `PveCluster` still manages says nothing about this one.
fn newest<'a>(cluster: &PveCluster, hosts: &[&'a PveHost]) -> Option<&'a ClusterMemory> {
    let mut claimed = Vec::new();
    let mut reported = Vec::new();
    for status in hosts.iter().filter_map(|host| host.status.as_ref()) {
        let claim = status.cluster.as_ref();
        if claim.is_none_or(|claim| Some(&claim.uid) == cluster.metadata.uid.as_ref()) {
            claimed.extend(claim.and_then(|claim| claim.memory.as_ref()));
            reported.extend(&status.memory);
        }
    }
    let name = cluster.effective_name();
    reported.retain(|memory| memory.cluster_name == name);
    let trusted = if claimed.is_empty() { reported } else { claimed };
    trusted.into_iter().max_by_key(|memory| memory.revision)
}

/// Whether each node's host has reported, or is declared absent.
fn have_all_reported(cluster: &PveCluster, hosts: &[&PveHost]) -> bool {
    let is_known = |host: &&PveHost| {
        host.spec.absence.is_some() || host.status.as_ref().is_some_and(|it| it.hostname.is_some())
    };
    cluster
        .spec
        .nodes
        .iter()
        .all(|node| hosts.iter().any(|host| host.name_any() == node.host() && is_known(host)))
}

fn present_state(cluster: &PveCluster, hosts: &[&PveHost], hold: Option<String>) -> ClusterMemory {
    let paused_hosts = hosts.iter().filter(|host| host.spec.paused).map(|host| host.name_any());
    let returning = cluster.maintenance().filter(|it| it.state == MaintenanceState::Returning);
    let of_run = cluster.maintenance_run().and_then(|run| run.requested_node());
    let requested = of_run.or_else(|| cluster.maintenance_request());
    let maintained = requested.or(returning.map(|it| it.node.as_str()));
    ClusterMemory {
        cluster_name: cluster.effective_name(),
        uid: cluster.uid().unwrap_or_default(),
        revision: 0,
        changed_settings: Vec::new(),
        paused: cluster.spec.rollout.paused,
        paused_hosts: paused_hosts.take(128).collect(),
        maintenance: maintained.map(|node| node.chars().take(63).collect()),
        hold,
    }
}

/// Why the first change after this memory needs approval. A setting that the new spec lacks counts too,
/// because an administrator may have edited it while no operator was watching.
fn hold_after(earlier: &ClusterMemory, cluster: &PveCluster) -> Option<String> {
    let ClusterMemory { changed_settings, paused, paused_hosts, maintenance, hold, .. } = earlier;
    let state = if *paused {
        format!("the cluster {WAS_PAUSED}")
    } else if let Some(node) = maintenance {
        format!("{node} was in maintenance")
    } else if let Some(host) = paused_hosts.first() {
        format!("{host} {WAS_PAUSED}")
    } else if hold.is_some() {
        return hold.clone();
    } else {
        let dropped = changed_settings.iter().find(|it| is_reverted_at_once(it, &cluster.spec))?;
        format!("`{}` was still set", dropped.field)
    };
    Some(format!("{state} when its previous spec was deleted or lost"))
}

/// A pause lasts until `resume`, or until the new spec has a pause of its own.
fn has_ended(hold: &str, cluster: &PveCluster, changes: &[&PveChange]) -> bool {
    if cluster.annotations().get(RESUMED_ANNOTATION).is_some_and(|value| value == "true") {
        true
    } else if hold.contains(WAS_PAUSED) {
        cluster.spec.rollout.paused
    } else {
        changes.iter().any(|change| ends_hold(change, cluster))
    }
}

/// The approval of a repair says nothing about the commits that were held back.
fn ends_hold(change: &PveChange, cluster: &PveCluster) -> bool {
    let is_own = cluster.metadata.uid.as_ref() == Some(&change.spec.cluster_ref.uid);
    let has_begun = change.status.as_ref().is_some_and(|status| status.released_stage > 0);
    let is_ordinary = || {
        let stages = plan_stages(&change.spec.plan);
        stages.is_ok_and(|(_, stages)| !stages.iter().any(Stage::repairs))
    };
    is_own && has_begun && change.spec.approved && is_ordinary()
}
