//! What the agents and the administrator learn of a maintenance and of a run.

use std::collections::BTreeMap;

use kube::ResourceExt as _;
use pvecm_core::health::notify::Announcement;
use pvecm_core::health::{self, Code, Subject};
use pvecm_core::reason::Means;
use pvecm_core::reason::STEP;
use pvecm_core::rollout::maintenance::orders::Work;
use pvecm_core::rollout::maintenance::run::{Run, RunState};

use crate::PveCluster;
use crate::maintenance::MaintenanceState;

/// Each host's part in the maintenance. All hosts have one, because any may have to take guests.
pub(super) fn work_by_host(cluster: &PveCluster) -> BTreeMap<String, Work> {
    let held = cluster.maintenance();
    let run = cluster.maintenance_run().filter(|run| run.is_active());
    if held.is_none() && run.is_none() {
        return BTreeMap::new();
    }
    let guests = held.and_then(|held| held.guests.as_ref());
    let of_run = run.iter().flat_map(|run| &run.orders);
    let orders = of_run.chain(guests.iter().flat_map(|guests| &guests.orders));
    let may_boot = held.filter(|held| {
        matches!(held.state, MaintenanceState::Evacuating | MaintenanceState::Granted)
    });
    let work = |node: &str| {
        let own = guests.filter(|_| may_boot.is_some_and(|held| held.node == node));
        Work {
            excused_node: cluster.status.as_ref().and_then(|it| it.excused_node()).map(Into::into),
            orders: orders.clone().filter(|order| order.node == node).cloned().collect(),
            kept_off: own.map(|guests| guests.kept_off.clone()).unwrap_or_default(),
        }
    };
    cluster.spec.nodes.iter().map(|node| (node.host(), work(&node.name))).collect()
}

/// A run that has stopped is announced as a problem.
pub(super) fn announcement(cluster: &PveCluster) -> Option<Announcement> {
    let is_news = |run: &&Run| run.has_ended() || run.state == RunState::WaitingForApproval;
    let run = cluster.maintenance_run().filter(|run| run.is_announced).filter(is_news)?;
    let mut lines = run.report.clone();
    if !run.has_ended() {
        lines.push(format!(
            "To approve it, run `pvecmctl {}`.",
            cluster.maintenance_command("resume")
        ));
    }
    Some(Announcement {
        at_seconds: run.since_seconds,
        subject: run.summary(),
        lines,
        is_failure: run.state == RunState::Refused,
    })
}

impl PveCluster {
    /// A subcommand of `maintenance` for this cluster, without the program's name.
    pub fn maintenance_command(&self, verb: &str) -> String {
        let namespace = self.namespace().unwrap_or_default();
        format!("maintenance {verb} --in {} -n {namespace}", self.name_any())
    }

    /// The problem of a run that waits for the administrator.
    pub fn stopped_run_problem(&self) -> Option<health::Problem> {
        let run = self.maintenance_run().filter(|run| run.state == RunState::Stopped)?;
        let headline = format!("The {} has stopped", run.request.kind.noun());
        let problem = health::Problem::new(Code::MaintenanceStopped, Subject::default(), headline);
        let steps = ["resume", "abort"].map(|verb| Means::command(self.maintenance_command(verb)));
        let problem = problem.because(format!("{}.", run.message));
        Some(
            problem.then_use(
                format!("remove the cause and run {STEP}, or give up with {STEP}"),
                steps,
            ),
        )
    }
}
