//! Converts the maintenance of a node, and the status on which its permission is decided.

use std::collections::BTreeSet;

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::ResourceExt as _;
use pvecm_core::health::Code;
use pvecm_core::rollout::ManagedCluster;
use pvecm_core::rollout::maintenance as core;
use pvecm_core::rollout::maintenance::comeback::{self, CephState, Comeback, NodeGuests};
use pvecm_core::rollout::maintenance::harm::is_ha_active;
use pvecm_core::rollout::maintenance::{Answer, Permission, Standing};
use pvecm_core::situation::guest_table::GuestTable;

use super::guest_table::ids_to_core as ids;
use crate::cluster::{NodeStatus, PveClusterStatus};
use crate::maintenance::{
    ALLOW_SHUTDOWN_ANNOTATION, CephReport, HA_ANNOTATION, IGNORE_CEPH_ANNOTATION, Maintenance,
    MaintenanceState, NOOUT_ANNOTATION, RunningBefore, WITHOUT_ANNOTATION,
};
use crate::{PveCluster, PveHost, limited};

/// `host_of` finds the host of a node, if its report is current.
pub(super) fn maintenance<'a>(
    cluster: &PveCluster,
    state: &ManagedCluster,
    host_of: impl Fn(&str) -> Option<&'a PveHost>,
) -> core::Maintenance {
    let mut maintenance = core::Maintenance {
        requested: cluster.maintenance_request().map(str::to_owned),
        moves_ha_guests: !has_value(cluster, HA_ANNOTATION, "false")
            && is_ha_active(&state.observed),
        allows_shutdown: has_value(cluster, ALLOW_SHUTDOWN_ANNOTATION, "true"),
        ..core::Maintenance::default()
    };
    maintenance.comeback.wants_noout = !has_value(cluster, NOOUT_ANNOTATION, "false");
    let Some(stored) = cluster.maintenance() else { return maintenance };
    let host = host_of(&stored.node);
    let ignores_ceph = has_value(cluster, IGNORE_CEPH_ANNOTATION, "true");
    maintenance.permission = Some(stored.into());
    maintenance.answer = host.and_then(|host| answer(stored, host, ignores_ceph));
    let nodes = cluster.status.iter().flat_map(|status| &status.nodes);
    let present = nodes.filter(|node| node.online || node.absence.is_none());
    let guests = |name: &String| (name.clone(), host_of(name).map(guests).unwrap_or_default());
    maintenance.comeback = Comeback {
        before: stored.before.as_ref().map(Into::into),
        nodes: present.map(|node| guests(&node.name)).collect(),
        table: GuestTable::new(&state.observed),
        ceph: host.and_then(|host| ceph_report(stored, host)).map(|it| ceph(it, ignores_ceph)),
        wants_noout: maintenance.comeback.wants_noout,
        waived: cluster.waived_in_maintenance(),
    };
    maintenance
}

fn has_value(cluster: &PveCluster, annotation: &str, value: &str) -> bool {
    cluster.annotations().get(annotation).is_some_and(|stored| stored == value)
}

impl PveCluster {
    /// The guests and Ceph daemons without which the maintenance is to end.
    pub fn waived_in_maintenance(&self) -> BTreeSet<String> {
        let names = self.annotations().get(WITHOUT_ANNOTATION).into_iter();
        names.flat_map(|it| it.split_terminator(',')).map(|it| it.trim().to_owned()).collect()
    }

    /// The next value of `status.maintenance`.
    pub fn next_maintenance(
        &self,
        state: &ManagedCluster,
        standing: &Standing,
        now: Timestamp,
    ) -> Option<Maintenance> {
        let permission = state.next_permission(standing, now.as_second())?;
        let core::Maintenance { requested, answer, comeback, .. } = &state.maintenance;
        let before = state.maintenance.next_record(&permission, now.as_second());
        let mut next = Maintenance { before: before.map(Into::into), ..permission.into() };
        let stored = self.maintenance().filter(|stored| stored.node == next.node);
        next.sets_noout = match next.state {
            MaintenanceState::Refused | MaintenanceState::Checking => comeback.wants_noout,
            _ => {
                stored.is_some_and(|stored| stored.sets_noout)
                    || comeback.wants_noout && requested.as_ref() == Some(&next.node)
            }
        };
        let Some(stored) = stored.filter(|_| next.before.is_some()) else { return Some(next) };
        let reported = comeback.ceph.as_ref().and_then(|ceph| ceph.noout_osds.as_ref());
        next.noout_osds = reported.unwrap_or(&stored.noout_osds).clone();
        if stored.is_returning() && next.is_returning() && *answer == Some(Answer::Done) {
            next.missing = comeback.missing(&next.node).into_iter().take(256).collect();
        }
        Some(next)
    }
}

fn guests(host: &PveHost) -> NodeGuests {
    let Some(status) = &host.status else { return NodeGuests::default() };
    let is_mounted = status.pmxcfs.as_ref().is_some_and(|pmxcfs| pmxcfs.mounted);
    NodeGuests {
        running: status.health.as_ref().and_then(|it| it.running_guests.as_deref()).map(ids),
        configured: (is_mounted && !status.guests_unknown).then(|| ids(&status.guests)),
    }
}

/// The report belongs to the answer beside it. One from before the reboot has every daemon.
fn ceph_report<'a>(stored: &Maintenance, host: &'a PveHost) -> Option<&'a CephReport> {
    let health = host.status.as_ref()?.health.as_ref()?;
    let answered = health.maintenance.as_ref().map(|answer| answer.task);
    health.maintenance_ceph.as_ref().filter(|_| answered == stored.task())
}

fn ceph(report: &CephReport, ignores_ceph: bool) -> CephState {
    let CephReport { objection, daemons, noout_osds } = report.clone();
    CephState {
        objection: objection.filter(|_| !ignores_ceph),
        daemons: daemons.map(BTreeSet::from_iter),
        noout_osds,
    }
}

impl From<&RunningBefore> for comeback::RunningBefore {
    fn from(stored: &RunningBefore) -> Self {
        let RunningBefore { guests, staying_off, other_guests, ceph_daemons, at } = stored;
        Self {
            guests: ids(guests),
            staying_off: ids(staying_off),
            other_guests: ids(other_guests),
            ceph_daemons: ceph_daemons.iter().cloned().collect(),
            at_secs: at.0.as_second(),
        }
    }
}

impl From<comeback::RunningBefore> for RunningBefore {
    fn from(record: comeback::RunningBefore) -> Self {
        let comeback::RunningBefore { guests, staying_off, other_guests, ceph_daemons, at_secs } =
            record;
        let list = |ids: BTreeSet<u32>| {
            ids.into_iter().filter_map(|id| i32::try_from(id).ok()).take(16384).collect()
        };
        Self {
            guests: list(guests),
            staying_off: list(staying_off),
            other_guests: list(other_guests),
            ceph_daemons: ceph_daemons.into_iter().collect(),
            at: Time(Timestamp::from_second(at_secs).unwrap_or_default()),
        }
    }
}

/// A host may still report its answer to an earlier task.
fn answer(stored: &Maintenance, host: &PveHost, ignores_ceph: bool) -> Option<Answer> {
    let reported = host.status.as_ref()?.health.as_ref()?.maintenance.as_ref()?;
    let is_ignored = ignores_ceph && reported.is_ceph_objection();
    let answer =
        reported.obstacle.clone().filter(|_| !is_ignored).map_or(Answer::Done, Answer::NotDone);
    (Some(reported.task) == stored.task()).then_some(answer)
}

impl From<&Maintenance> for Permission {
    fn from(
        Maintenance { node, state, message, moves_ha_guests, since, .. }: &Maintenance,
    ) -> Self {
        let node = node.clone();
        let message = message.clone();
        Self {
            node,
            state: *state,
            message,
            moves_ha_guests: *moves_ha_guests,
            since_secs: since.0.as_second(),
        }
    }
}

impl From<Permission> for Maintenance {
    fn from(Permission { node, state, message, moves_ha_guests, since_secs }: Permission) -> Self {
        let since = Time(Timestamp::from_second(since_secs).unwrap_or_default());
        Self { state, message: limited(&message), ..Self::new(&node, moves_ha_guests, since) }
    }
}

impl From<&PveClusterStatus> for Standing {
    fn from(status: &PveClusterStatus) -> Self {
        let members = status.nodes.iter().filter(|node| node.node_id.is_some());
        // Nodes are often rebooted while HA is stopped, or while a rebuild holds the guests.
        let faults = status.problems.iter().filter(|problem| {
            problem.is_fault() && !Code::named(&problem.code).is_suspended_protection()
        });
        let votes = status.quorum.as_ref().map(|quorum| core::Votes {
            present: quorum.present,
            needed: quorum.needed,
            has_qdevice: quorum.device.is_some(),
            survive_any_failure: quorum.failures_survived > 0,
        });
        Self {
            members: members.map(member).collect(),
            faults: faults.map(Into::into).collect(),
            votes,
            is_undecided: false,
        }
    }
}

fn member(node: &NodeStatus) -> core::Member {
    let mut member = core::Member::default();
    member.name.clone_from(&node.name);
    member.votes = node.votes.unwrap_or(0);
    member.is_online = node.online;
    member.is_declared_absent = node.absence.is_some();
    member.trouble.clone_from(&node.message);
    member
}
