//! Builds a host's claim: `status.cluster`, which the operator writes on each host that a cluster
//! manages.

use std::collections::BTreeMap;

use kube::ResourceExt as _;
use pvecm_core::ids::HostName;
use pvecm_core::rollout::maintenance::orders::Work;
use pvecm_core::situation::Situation;
use pvecm_core::situation::observed::ObservedCluster;
use pvecm_core::situation::removed_nodes::was_dead;

use super::health::notifications;
use super::limits::stated_limits;
use super::maintenance_run::work_by_host;
use crate::change::StageResult;
use crate::cluster::PveCluster;
use crate::host::{AppliedStage, HostCluster, MissedRollback, PveHost};
use crate::maintenance::{CephTask, MaintenanceTask};
use crate::outside_copy::OutsideCopy;
use crate::trials::TrialRow;

/// The claims that the hosts of one cluster should have.
#[derive(Debug)]
pub struct Claims<'a> {
    /// The part of the claim that is the same for all hosts.
    common: HostCluster,
    /// By the name of the host that missed them.
    missed_rollbacks: BTreeMap<String, MissedRollback>,
    /// The host in maintenance, and its tasks.
    maintenance: Option<(String, Option<MaintenanceTask>, CephTask)>,
    /// By the name of the host. Empty without a maintenance.
    work: BTreeMap<String, Work>,
    /// The rows of the table of trials that have a failure.
    failing_rows: Vec<TrialRow>,
    observed: &'a ObservedCluster,
}

impl<'a> Claims<'a> {
    /// `config_digest` names the corosync.conf that the hosts need not report.
    pub fn new<'h>(
        cluster: &PveCluster,
        hosts: impl Iterator<Item = &'h PveHost>,
        observed: &'a ObservedCluster,
        config_digest: Option<String>,
    ) -> Self {
        let hosts: Vec<&PveHost> = hosts.collect();
        // The last report of a dead host counts here, because it identifies root's key on that
        // host's disk.
        let root_keys = hosts.iter().filter_map(|host| host.status.as_ref()?.root_key());
        let copy = cluster.spec.outside_copy.as_ref();
        let common = HostCluster {
            name: cluster.name_any(),
            uid: cluster.uid().unwrap_or_default(),
            config_digest,
            limits: stated_limits(&cluster.spec),
            root_keys: root_keys.take(384).collect(),
            removed_as_dead: false,
            missed_rollback: None,
            notifications: notifications(cluster),
            maintenance: None,
            maintenance_ceph: None,
            maintenance_work: None,
            file_history: cluster.spec.file_history,
            outside_copy: copy.filter(|copy| !copy.is_ended()).map(OutsideCopy::on_nodes),
            ends_outside_copy: copy.is_some_and(OutsideCopy::is_ended),
            rehearsal: None,
            failed_trials: Vec::new(),
            accepted: cluster.spec.accepted(),
            memory: None,
        };
        let rows = cluster.status.iter().flat_map(|status| &status.trials);
        let maintenance = cluster.maintenance().and_then(|it| {
            let node = cluster.spec.nodes.iter().find(|node| node.name == it.node)?;
            Some((node.host(), it.task(), it.ceph_task()))
        });
        let missed = |host: &&PveHost| Some((host.name_any(), missed_rollback(host, &hosts)?));
        Self {
            common,
            missed_rollbacks: hosts.iter().filter_map(missed).collect(),
            maintenance,
            work: work_by_host(cluster),
            failing_rows: rows.filter(|row| !row.failed.is_empty()).cloned().collect(),
            observed,
        }
    }

    /// Adds the question that the hosts answer before a move or a rename.
    pub fn with_rehearsal(mut self, situation: Option<Situation<'_>>) -> Self {
        self.common.rehearsal = situation.and_then(Situation::intent).as_ref().map(Into::into);
        self
    }

    /// The claim that this host should have.
    pub fn of(&self, host: &HostName) -> HostCluster {
        HostCluster {
            removed_as_dead: self.was_dead(host),
            missed_rollback: self.missed_rollbacks.get(host.as_str()).cloned(),
            maintenance: self.task(host),
            maintenance_ceph: self.ceph_task(host),
            maintenance_work: self.work.get(host.as_str()).cloned(),
            failed_trials: self.failed_trials(host),
            ..self.common.clone()
        }
    }

    /// Whether a host's stored claim is the desired one. `configDigest` is ignored, because the
    /// decision says when to update it. So is `memory`, which must not delay a change.
    pub(super) fn is_current(&self, host: &HostName, stored: &HostCluster) -> bool {
        let HostCluster {
            name,
            uid,
            config_digest: _,
            limits,
            root_keys,
            removed_as_dead,
            missed_rollback,
            notifications,
            maintenance,
            maintenance_ceph,
            maintenance_work,
            file_history,
            outside_copy,
            ends_outside_copy,
            rehearsal,
            failed_trials,
            accepted,
            memory: _,
        } = stored;
        let common = &self.common;
        (name, uid, limits, root_keys)
            == (&common.name, &common.uid, &common.limits, &common.root_keys)
            && *notifications == common.notifications
            && *rehearsal == common.rehearsal
            && *accepted == common.accepted
            && *failed_trials == self.failed_trials(host)
            && *file_history == common.file_history
            && *outside_copy == common.outside_copy
            && *ends_outside_copy == common.ends_outside_copy
            && *maintenance == self.task(host)
            && *maintenance_ceph == self.ceph_task(host)
            && maintenance_work.as_ref() == self.work.get(host.as_str())
            && *removed_as_dead == self.was_dead(host)
            && missed_rollback.as_ref() == self.missed_rollbacks.get(host.as_str())
    }

    fn task(&self, host: &HostName) -> Option<MaintenanceTask> {
        self.maintenance.as_ref().filter(|(name, ..)| name == host.as_str())?.1
    }

    fn ceph_task(&self, host: &HostName) -> Option<CephTask> {
        Some(self.maintenance.as_ref().filter(|(name, ..)| name == host.as_str())?.2)
    }

    fn failed_trials(&self, host: &HostName) -> Vec<TrialRow> {
        let Some(view) = self.observed.hosts.get(host) else { return Vec::new() };
        self.failing_rows.iter().filter_map(|row| row.failure_at(&view.hostname)).collect()
    }

    fn was_dead(&self, host: &HostName) -> bool {
        self.observed.hosts.get(host).is_some_and(|view| was_dead(view, self.observed))
    }
}

/// Returns the rollback of the stage that `host` still works on. A stored one is kept, because the
/// other hosts report only their latest stage.
fn missed_rollback(host: &PveHost, hosts: &[&PveHost]) -> Option<MissedRollback> {
    let own = applied(host).filter(|own| own.result == StageResult::Acting)?;
    let is_rollback = |other: &AppliedStage| {
        matches!(other.result, StageResult::RolledBack | StageResult::Refused)
            && (other.change, &other.change_digest, other.stage)
                == (own.change, &own.change_digest, own.stage)
    };
    let others = || hosts.iter().filter(|other| applied(other).is_some_and(is_rollback));
    let Some(first) = others().find_map(|other| applied(other)) else {
        let stored = host.status.as_ref()?.cluster.as_ref()?.missed_rollback.clone();
        return stored.filter(|stored| is_rollback(&stored.applied));
    };
    let hosts = others().take(64).map(|other| other.name_any()).collect();
    Some(MissedRollback { hosts, applied: first.clone() })
}

fn applied(host: &PveHost) -> Option<&AppliedStage> {
    host.status.as_ref()?.applied.as_ref()
}
