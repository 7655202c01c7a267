//! What other commands say about an upgrade or a rolling reboot.

use pvecm_core::health::Code;
use pvecm_core::rollout::maintenance::run::{Run, RunState};
use pvecm_crds::PveCluster;

use crate::exit::refuse;

/// Fails while an upgrade or a rolling reboot is under way.
pub fn require_no_run(cluster: &PveCluster) -> anyhow::Result<()> {
    match cluster.maintenance_run().filter(|run| run.is_under_way()) {
        Some(run) => refuse!("{}. {}", run.summary(), next_steps(cluster, run)),
        None => Ok(()),
    }
}

/// The run that a status shows: an open one, or an announced one for a day after its end. A stopped one
/// is left out once it is among the problems.
pub fn shown(cluster: &PveCluster) -> Option<&Run> {
    let is_recent = |run: &Run| jiff::Timestamp::now().as_second() - run.since_seconds < 86_400;
    let mut problems = cluster.status.iter().flat_map(|status| &status.problems);
    let is_listed = problems.any(|problem| problem.code == Code::MaintenanceStopped.name());
    let run =
        cluster.maintenance_run().filter(|run| !(is_listed && run.state == RunState::Stopped));
    run.filter(|run| !run.has_ended() || run.is_announced && is_recent(run))
}

/// What the user can do about a run that has not ended.
pub fn next_steps(cluster: &PveCluster, run: &Run) -> String {
    let [resume, abort] = ["resume", "abort"]
        .map(|verb| format!("`kubectl pvecm {}`", cluster.maintenance_command(verb)));
    match run.state {
        RunState::Stopped => format!("When that is fixed, run {resume}. To give up, run {abort}"),
        RunState::WaitingForApproval => format!("To see its plan, run {resume}"),
        _ => format!("To follow it, run {resume}. To end it, run {abort}"),
    }
}
