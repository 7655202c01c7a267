//! The table of trials. A change counts as done only after the nodes have tried each other (ADR 30).

use std::time::Duration;

use kube::ResourceExt as _;
use pvecm_core::conf::Config;
use pvecm_core::health::Code;
use pvecm_core::health::trials::Report;
use pvecm_core::reason::{Cause, Obstacle};
use pvecm_core::rollout::{NextStep, Status};
use pvecm_crds::PveCluster;
use pvecm_crds::host::HostHealth;
use pvecm_crds::problem::Problem;
use pvecm_crds::trials::TrialRow;

use crate::cluster_controller::read::Observation;

/// The host name and the health of each host whose report is current.
fn reports(seen: &Observation) -> impl Iterator<Item = (&str, &HostHealth)> {
    seen.state.observed.current().filter_map(|(host, view)| {
        Some((view.hostname.as_str(), seen.hosts.get(host)?.status.as_ref()?.health.as_ref()?))
    })
}

/// The rows of all nodes. Those of a node without a current report are unknown.
pub fn table(seen: &Observation, config: Option<&Config>) -> Vec<TrialRow> {
    let with_rows = || reports(seen).filter(|(_, health)| !health.trial_results.is_empty());
    let Some(config) = config.filter(|_| with_rows().next().is_some()) else { return Vec::new() };
    let mut table = Vec::new();
    for node in config.nodes.iter().map(|node| node.name.as_str()) {
        match with_rows().find(|(name, _)| *name == node) {
            Some((_, health)) => table.extend(health.trial_results.iter().cloned()),
            None => table.extend(TrialRow::of_node(node, config, &Report::default())),
        }
    }
    table
}

/// Whether an agent is about to add a result to the table.
pub fn are_running(seen: &Observation) -> bool {
    reports(seen).any(|(_, health)| health.trials.is_some_and(|trials| trials.is_running))
}

/// Whether an agent finds this problem only while a trial has failed.
pub const fn is_found_by_trial(code: Code) -> bool {
    code.is_trial()
        || matches!(
            code,
            Code::SshStopped
                | Code::HostKeyChanged
                | Code::RootLoginRefused
                | Code::RootKeyUnknown
                | Code::ClusterKeysRefused
                | Code::CertificateNotLoaded
        )
}

/// The state to report if the cluster matches its spec, but its last change has not passed the trials.
/// It stops no change, because the next one may be the cure.
pub fn unproven_change(
    cluster: &PveCluster,
    seen: &Observation,
    decided: &Status,
    problems: &[Problem],
    awaits_problem: bool,
) -> Option<NextStep> {
    let own =
        seen.changes.iter().filter(|it| Some(&it.spec.cluster_ref.uid) == cluster.uid().as_ref());
    let last = own.filter(|change| change.outcome().is_some()).max_by_key(|it| it.spec.number);
    let last = last.filter(|_| decided.is_settled())?;
    let answers: Vec<_> = reports(seen).filter_map(|(_, health)| health.trials).collect();
    let is_broken = answers.iter().any(|answer| answer.is_broken_by_change);
    let name = last.name_any();
    let listed = problems.iter().find(|it| Code::named(&it.code).is_trial());
    if let Some(problem) = listed.filter(|_| is_broken) {
        let message =
            format!("{name} has ended, but a trial fails since then: {}", problem.headline);
        return Some(NextStep::stalled_by(Obstacle::new(Cause::TrialFailed, message)));
    }
    // A failure that is accepted, or that another problem explains, is not about to be listed.
    let is_busy = answers.iter().any(|answer| answer.change < last.spec.number);
    if !(is_busy || is_broken && awaits_problem) {
        return None;
    }
    let message = format!("{name} has ended; the nodes try SSH and port 8006 between each other");
    Some(NextStep::postponed(Obstacle::new(Cause::TrialsRunning, message), Duration::ZERO))
}
