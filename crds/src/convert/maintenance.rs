//! Converts the maintenance of a node, and the status on which its permission is decided.

use std::collections::BTreeSet;

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::ResourceExt as _;
use pvecm_core::health::Code;
use pvecm_core::rollout::ManagedCluster;
use pvecm_core::rollout::maintenance as core;
use pvecm_core::rollout::maintenance::comeback::{self, CephState, NodeGuests};
use pvecm_core::rollout::maintenance::harm::is_ha_active;
use pvecm_core::rollout::maintenance::moves::GuestWork;
use pvecm_core::rollout::maintenance::run::{Run, RunInputs, RunRequest};
use pvecm_core::rollout::maintenance::{Answer, NodeFacts, Options, Permission, Standing};
use pvecm_core::situation::guest_table::GuestTable;
use serde::de::DeserializeOwned;

use super::guest_table::ids_to_core as ids;
use crate::cluster::{NodeStatus, PveClusterStatus};
use crate::maintenance::{
    ABORT_ANNOTATION, CephReport, Maintenance, MaintenanceState, REMAINING_ANNOTATION,
    RESUME_ANNOTATION, RETRY_ANNOTATION, RUN_ANNOTATION, RunningBefore, WITHOUT_ANNOTATION,
    option_annotations,
};
use crate::{PveCluster, PveHost, limited};

/// `host_of` finds the host of a node, if its report is current.
pub(super) fn maintenance<'a>(
    cluster: &PveCluster,
    state: &ManagedCluster,
    host_of: impl Fn(&str) -> Option<&'a PveHost>,
) -> core::Maintenance {
    let run = cluster.maintenance_run();
    let of_run = run.and_then(|run| Some((run.requested_node()?, run.request.options)));
    let options = of_run.map_or_else(|| options(cluster), |(_, options)| options);
    let requested = of_run.map(|(node, _)| node).or_else(|| cluster.maintenance_request());
    let mut maintenance = core::Maintenance {
        requested: requested.map(str::to_owned),
        moves_ha_guests: !options.no_ha && is_ha_active(&state.observed),
        options,
        retries: annotation::<u32>(cluster, RETRY_ANNOTATION).map_or(0, i64::from)
            + run.map_or(0, |run| run.token),
        run: run.cloned(),
        inputs: RunInputs {
            of_spec: cluster.spec.maintenance_run.clone(),
            of_annotation: annotation(cluster, RUN_ANNOTATION),
            resume: annotation(cluster, RESUME_ANNOTATION),
            abort: annotation(cluster, ABORT_ANNOTATION),
            has_other_run: cluster.annotations().contains_key(REMAINING_ANNOTATION),
        },
        ..core::Maintenance::default()
    };
    let stored = cluster.maintenance();
    let inputs = &maintenance.inputs;
    let is_new = |it: &Option<RunRequest>, seen: fn(&Run) -> i64| {
        it.as_ref().is_some_and(|it| it.generation > run.map_or(0, seen))
    };
    let has_run = run.is_some_and(|run| !run.has_ended())
        || is_new(&inputs.of_spec, |run| run.spec_generation)
        || is_new(&inputs.of_annotation, |run| run.annotation_generation);
    maintenance.comeback.wants_noout = !options.no_noout;
    // The table of guests is too expensive for each reconcile of an idle cluster.
    if stored.is_none() && !has_run {
        return maintenance;
    }
    let nodes = cluster.status.iter().flat_map(|status| &status.nodes);
    for node in nodes.filter(|node| node.online || node.absence.is_none()) {
        let host = host_of(&node.name);
        maintenance.comeback.nodes.insert(node.name.clone(), host.map(guests).unwrap_or_default());
        maintenance.nodes.extend(host.and_then(node_facts).map(|it| (node.name.clone(), it)));
    }
    maintenance.comeback.table = GuestTable::new(&state.observed);
    let Some(stored) = stored else { return maintenance };
    let host = host_of(&stored.node);
    maintenance.permission = Some(stored.into());
    maintenance.answer = host.and_then(|host| answer(stored, host, options.ignore_ceph));
    let comeback = &mut maintenance.comeback;
    comeback.before = stored.before.as_ref().map(Into::into);
    comeback.ceph =
        host.and_then(|host| ceph_report(stored, host)).map(|it| ceph(it, options.ignore_ceph));
    comeback.waived = cluster.waived_in_maintenance();
    maintenance
}

fn options(cluster: &PveCluster) -> Options {
    let mut options = Options::default();
    for (is_on, annotation, value) in option_annotations(&mut options) {
        *is_on = cluster.annotations().get(annotation).is_some_and(|stored| stored == value);
    }
    options
}

/// The value of an annotation that has JSON.
fn annotation<T: DeserializeOwned>(cluster: &PveCluster, name: &str) -> Option<T> {
    serde_json::from_str(cluster.annotations().get(name)?).ok()
}

/// `None` without a report.
fn node_facts(host: &PveHost) -> Option<NodeFacts> {
    let status = host.status.as_ref()?;
    let health = status.health.as_ref()?;
    let numbers = health.pve_version.iter().flat_map(|it| it.split(['.', '-', '+', '~']));
    Some(NodeFacts {
        work: health.maintenance_work.clone(),
        version: numbers.map_while(|number| number.parse().ok()).collect(),
        boot_id: status.boot_id.clone(),
        runs_server: health.runs_server,
    })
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
        let missing = comeback.missing(&permission);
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
        let is_up = matches!(answer, Some(Answer::Done)) || next.is_stuck;
        if stored.is_returning() && next.is_returning() && is_up {
            next.missing = missing.into_iter().take(256).collect();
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
    let not_done = if reported.awaits_ha { Answer::AwaitsHa } else { Answer::NotDone };
    let answer = reported.obstacle.clone().filter(|_| !is_ignored).map_or(Answer::Done, not_done);
    (Some(reported.task) == stored.task()).then_some(answer)
}

impl From<&Maintenance> for Permission {
    fn from(stored: &Maintenance) -> Self {
        Self {
            node: stored.node.clone(),
            state: stored.state,
            message: stored.message.clone(),
            moves_ha_guests: stored.moves_ha_guests,
            since_secs: stored.since.0.as_second(),
            is_stuck: stored.is_stuck,
            guests: stored.guests.clone().unwrap_or_default(),
        }
    }
}

impl From<Permission> for Maintenance {
    fn from(permission: Permission) -> Self {
        let Permission { node, state, message, moves_ha_guests, since_secs, is_stuck, guests } =
            permission;
        let since = Time(Timestamp::from_second(since_secs).unwrap_or_default());
        let guests = Some(guests).filter(|it| *it != GuestWork::default());
        let message = limited(&message);
        Self { state, message, is_stuck, guests, ..Self::new(&node, moves_ha_guests, since) }
    }
}

impl From<&PveClusterStatus> for Standing {
    fn from(status: &PveClusterStatus) -> Self {
        let members = status.nodes.iter().filter(|node| node.node_id.is_some());
        // Nodes are often rebooted while HA is stopped, or while a rebuild holds the guests.
        let faults = status.problems.iter().filter(|problem| {
            let code = Code::named(&problem.code);
            problem.is_fault()
                && !code.is_suspended_protection()
                && code != Code::MaintenanceStopped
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
