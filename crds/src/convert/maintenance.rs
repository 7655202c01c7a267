//! Converts the maintenance of a node, and the status on which its permission is decided.

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::ResourceExt as _;
use pvecm_core::rollout::maintenance as core;
use pvecm_core::rollout::maintenance::{Answer, Permission, PermissionState, Standing};

use crate::cluster::{NodeStatus, PveClusterStatus};
use crate::maintenance::{HA_ANNOTATION, IGNORE_CEPH_ANNOTATION, Maintenance, MaintenanceState};
use crate::{PveCluster, PveHost, limited};

/// `host_of` finds the host of a node, if its report is current.
pub(super) fn maintenance<'a>(
    cluster: &PveCluster,
    host_of: impl Fn(&str) -> Option<&'a PveHost>,
) -> core::Maintenance {
    let stored = cluster.maintenance();
    let mut maintenance = core::Maintenance::default();
    maintenance.requested = cluster.maintenance_request().map(str::to_owned);
    maintenance.moves_ha_guests =
        cluster.annotations().get(HA_ANNOTATION).is_some_and(|value| value == "true");
    maintenance.permission = stored.map(Permission::from);
    let ignores_ceph =
        cluster.annotations().get(IGNORE_CEPH_ANNOTATION).is_some_and(|it| it == "true");
    maintenance.answer =
        stored.and_then(|stored| answer(stored, host_of(&stored.node)?, ignores_ceph));
    maintenance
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
    fn from(Maintenance { node, state, message, moves_ha_guests, since }: &Maintenance) -> Self {
        let state = match state {
            MaintenanceState::Refused => PermissionState::Refused,
            MaintenanceState::Checking => PermissionState::Checking,
            MaintenanceState::Evacuating => PermissionState::Evacuating,
            MaintenanceState::Granted => PermissionState::Granted,
            MaintenanceState::Returning => PermissionState::Returning,
            MaintenanceState::Overdue => PermissionState::Overdue,
        };
        let node = node.clone();
        let message = message.clone();
        Self {
            node,
            state,
            message,
            moves_ha_guests: *moves_ha_guests,
            since_secs: since.0.as_second(),
        }
    }
}

impl From<Permission> for Maintenance {
    fn from(Permission { node, state, message, moves_ha_guests, since_secs }: Permission) -> Self {
        let state = match state {
            PermissionState::Refused => MaintenanceState::Refused,
            PermissionState::Checking => MaintenanceState::Checking,
            PermissionState::Evacuating => MaintenanceState::Evacuating,
            PermissionState::Granted => MaintenanceState::Granted,
            PermissionState::Returning => MaintenanceState::Returning,
            PermissionState::Overdue => MaintenanceState::Overdue,
        };
        let since = Time(Timestamp::from_second(since_secs).unwrap_or_default());
        Self { state, message: limited(&message), ..Self::new(&node, moves_ha_guests, since) }
    }
}

impl From<&PveClusterStatus> for Standing {
    fn from(status: &PveClusterStatus) -> Self {
        let members = status.nodes.iter().filter(|node| node.node_id.is_some());
        let faults = status.problems.iter().filter(|problem| problem.is_fault());
        let mut standing = Self::default();
        standing.members = members.map(member).collect();
        standing.faults = faults.map(Into::into).collect();
        standing.votes = status.quorum.as_ref().map(|quorum| {
            let mut votes = core::Votes::default();
            (votes.present, votes.needed) = (quorum.present, quorum.needed);
            votes.has_qdevice = quorum.device.is_some();
            votes.survive_any_failure = quorum.failures_survived > 0;
            votes
        });
        standing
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
