//! The problems of a cluster, their history, and the condition `Healthy`.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use pvecm_core::conf::Config;
use pvecm_core::health::{
    self, Acceptance, Code, Onsets, Scope, Severity, WaitingRepair, find_problems,
};
use pvecm_core::reason::Means;
use pvecm_core::rollout::{Status, WaitReason};
use pvecm_crds::PveCluster;
use pvecm_crds::edit_report::EditReport;
use pvecm_crds::file_edit::FileEdit;
use pvecm_crds::problem::Problem;

use super::trials;
use crate::cluster_controller::read::Observation;

const MOST_LISTED: usize = 64;
const MOST_IN_HISTORY: usize = 100;
/// The time of an edit is from a node's clock, and that of a problem from the operator's.
const CLOCKS_DIFFER: SignedDuration = SignedDuration::from_secs(5);

/// The list for the status.
#[derive(Debug, Default)]
pub struct Problems {
    pub listed: Vec<Problem>,
    pub history: Vec<Problem>,
    /// The checks could not run, or have found something that has not lasted yet.
    pub is_undecided: bool,
    /// When the next of those is due.
    pub recheck: Option<Duration>,
}

/// Runs the health checks. `None` if no host reports a corosync.conf, and none ever did.
pub fn find(
    cluster: &PveCluster,
    seen: &Observation,
    status: &Status,
    config: Option<&Config>,
    now: Timestamp,
) -> Option<Vec<health::Problem>> {
    let scope = Scope {
        has_all_reports: true,
        namespace: Some(seen.key.namespace.clone()),
        cluster: Some(seen.key.name.clone()),
        clocks_ahead: seen.clocks_ahead.clone(),
        witness_warnings: seen.state.witness_warnings.clone(),
        plans_repairs: cluster.spec.plans_repairs(),
        is_changing: is_changing(seen),
        repair: waiting_repair(seen, status),
        ..Scope::default()
    };
    let mut found = find_problems(config?, seen.state.situation_of_hosts(), &scope);
    // The end of a maintenance takes its node out of that mode, and has a time limit of its own.
    let moved_for = cluster.maintenance().filter(|it| it.moves_ha_guests).map(|it| &it.node);
    found
        .retain(|it| it.code != Code::NodeInHaMaintenance || it.subject.node.as_ref() != moved_for);
    found.extend(cluster.maintenance_problem(now));
    found.extend(cluster.stopped_run_problem());
    found.extend(seen.settings.problems(cluster, status.is_settled()));
    found.extend(seen.state.removal_problems());
    let is_accepted = |code: Code| cluster.spec.accepted_risks.iter().any(|it| it == code.name());
    found.retain(|it| it.severity != Severity::Risk || !is_accepted(it.code));
    let accepted: Vec<Acceptance> = cluster.spec.accepted_problems.iter().map(Into::into).collect();
    found.retain(|problem| !accepted.iter().any(|accepted| accepted.covers(problem)));
    Some(found)
}

fn is_changing(seen: &Observation) -> bool {
    seen.state.open.as_ref().is_some_and(|change| change.released > 0)
}

fn waiting_repair(seen: &Observation, status: &Status) -> Option<WaitingRepair> {
    let Status::Waiting(WaitReason::Approval(_)) = status else { return None };
    let change = seen.state.open.as_ref()?;
    let approve = Means::command(format!("approve {} -n {}", change.name, seen.key.namespace));
    WaitingRepair::new(&change.stages, seen.state.situation_of_hosts(), approve)
}

/// The two clocks of a reconcile.
#[derive(Debug, Clone, Copy)]
pub struct Now {
    pub time: Timestamp,
    pub monotonic: Duration,
}

impl Problems {
    /// Compares what was found with the stored list. A new problem is listed once it has lasted.
    pub fn of(
        cluster: &PveCluster,
        seen: &Observation,
        found: Option<Vec<health::Problem>>,
        onsets: &mut Onsets,
        now: Now,
    ) -> Self {
        let (stored, history) = cluster
            .status
            .as_ref()
            .map_or((&[][..], &[][..]), |it| (&it.problems, &it.problem_history));
        let mut stored: BTreeMap<String, &Problem> =
            stored.iter().map(|it| (key(it), it)).collect();
        let mut problems = Self { is_undecided: found.is_none(), ..Self::default() };
        // After its start, the operator needs a heartbeat to tell a silent agent from a running one.
        let is_sure = !seen.state.awaits_heartbeats;
        let is_changing = is_changing(seen);
        let mut found = found.unwrap_or_default();
        found.retain(|it| is_sure || it.code != Code::AgentSilent);
        onsets.update(
            found.iter().filter(|it| !stored.contains_key(&it.key())).map(onset_key),
            now.monotonic,
        );
        // An agent forgets a failure before it repeats the trial, as after a restart of sshd.
        let mut awaits_trials = trials::are_running(seen) && !is_changing;
        let mut pending = Vec::new();
        for problem in &found {
            let before = stored.remove(&problem.key());
            let age = onsets.age(&onset_key(problem), now.monotonic);
            let left = problem.delay(is_changing).saturating_sub(age);
            if before.is_some() || left.is_zero() {
                // A new fault may be the cause of that failure, and then replaces it.
                awaits_trials &= before.is_some() || problem.severity == Severity::Risk;
                problems.listed.push(list_entry(problem, before, age, now.time));
            } else {
                problems.recheck = Some(problems.recheck.map_or(left, |other| other.min(left)));
                problems.is_undecided |= problem.severity != Severity::Risk;
                pending.push(problem);
            }
        }
        // A node that gets another diagnosis has not recovered in between.
        let stays = |it: &&Problem| {
            let is_followed = it
                .node
                .as_ref()
                .is_some_and(|node| pending.iter().any(|next| next.subject.concerns(node)));
            let is_retried = awaits_trials && trials::is_found_by_trial(Code::named(&it.code));
            it.is_fault() && (is_followed || is_retried || !is_sure)
        };
        let (kept, mut ended): (Vec<_>, Vec<&Problem>) = stored.into_values().partition(stays);
        ended.retain(|it| !is_planned(cluster, it) && !is_merged(it, &found));
        problems.listed.extend(kept.into_iter().cloned());
        problems.listed.sort_by_key(|it| it.severity);
        problems.listed.truncate(MOST_LISTED);
        add_recent_edits(&mut problems.listed, seen);
        problems.history = with_ended(history, &ended, now.time);
        problems
    }
}

/// A problem that was listed `before` keeps its time, so its grace period outlasts the operator.
fn list_entry(
    problem: &health::Problem,
    before: Option<&Problem>,
    age: Duration,
    now: Timestamp,
) -> Problem {
    let mut entry = Problem::from(problem);
    let happened = problem.happened_secs().and_then(|it| Timestamp::from_second(it).ok());
    let began = happened.map_or_else(|| seconds(now, age), Time);
    entry.since = before.map_or(Some(began), |it| it.since.clone());
    entry.severity = problem.severity_after(time_listed(&entry, now));
    entry
}

fn add_recent_edits(problems: &mut [Problem], seen: &Observation) {
    let hosts = seen.hosts.iter().map(|(name, host)| (name, host.as_ref()));
    let changes = seen.changes.iter().map(AsRef::as_ref);
    let edits = EditReport::newest(&seen.state.observed, hosts, changes).edits();
    for problem in problems {
        let Some(Time(since)) = problem.since else { continue };
        let [from, to] = [since - FileEdit::LEAD, since + CLOCKS_DIFFER];
        problem.recent_edits = FileEdit::related(&edits, Code::named(&problem.code), from, to);
    }
}

fn time_listed(problem: &Problem, now: Timestamp) -> Duration {
    let since = problem.since.as_ref().map_or(now, |since| since.0);
    now.duration_since(since).try_into().unwrap_or_default()
}

/// The time until the next listed risk becomes a warning.
pub fn grace_time_left(cluster: &PveCluster, now: Timestamp) -> Option<Duration> {
    let left = |problem: &Problem| {
        health::Problem::from(problem).grace_period()?.checked_sub(time_listed(problem, now))
    };
    cluster.status.as_ref()?.problems.iter().filter_map(left).min()
}

/// A node stays off while a declaration of its absence begins or expires. If each of those restarted
/// the delay, a long change could hide the node.
fn onset_key(problem: &health::Problem) -> String {
    let mut undeclared = problem.clone();
    if undeclared.code == Code::NodeAway {
        undeclared.code = Code::NodeOffline;
    }
    undeclared.key()
}

/// A node in maintenance is expected to be down, so that is no entry for the history.
fn is_planned(cluster: &PveCluster, problem: &Problem) -> bool {
    cluster.status.as_ref().is_some_and(|status| status.is_planned(problem))
}

/// Whether the reboot of one node has become a part of that of all.
fn is_merged(problem: &Problem, found: &[health::Problem]) -> bool {
    problem.is_event() && found.iter().any(|it| it.code == Code::ClusterReset)
}

/// Identifies a stored problem for as long as it lasts.
pub fn key(problem: &Problem) -> String {
    health::Problem::from(problem).key()
}

/// The API server stores whole seconds.
fn seconds(now: Timestamp, ago: Duration) -> Time {
    let time = now.checked_sub(ago).unwrap_or(now);
    Time(Timestamp::from_second(time.as_second()).unwrap_or(time))
}

/// Old entries are dropped only together with an addition, so that an idle cluster is not written.
fn with_ended(history: &[Problem], ended: &[&Problem], now: Timestamp) -> Vec<Problem> {
    let entry = |problem: &&Problem| {
        let mut entry = (*problem).clone();
        if entry.is_event() {
            entry.until.clone_from(&entry.since);
        } else {
            (entry.evidence, entry.next, entry.steps, entry.recent_edits) = Default::default();
            entry.until = Some(seconds(now, Duration::ZERO));
        }
        entry
    };
    // A reboot leaves the list whenever its node is offline, and comes back with it.
    let is_new_event =
        |it: &Problem| it.is_event() && history.iter().all(|known| key(known) != key(it));
    let mut all: Vec<Problem> =
        ended.iter().filter(|it| it.is_fault() || is_new_event(it)).map(entry).collect();
    if all.is_empty() {
        return history.to_vec();
    }
    let is_recent = |until: &Time| now.as_second() - until.0.as_second() < Problem::HISTORY_SECS;
    all.extend(history.iter().filter(|it| it.until.as_ref().is_some_and(is_recent)).cloned());
    all.truncate(MOST_IN_HISTORY);
    all
}
