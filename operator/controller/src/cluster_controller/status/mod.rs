//! Builds the status of a PveCluster. It is written at most once per reconcile, and only if it
//! changed. It contains no value that changes with time alone.

pub mod changed_settings;
mod conditions;
mod current_config;
mod draft;
mod drift;
mod nodes;
mod problems;
mod quorate;
mod quorum;
mod ssh_keys;
mod trials;

use std::time::Duration;

use jiff::Timestamp;
use kube::ResourceExt;
use pvecm_core::conf::{Config, LinkMode};
use pvecm_core::reason::RemarkKind;
use pvecm_core::rollout::maintenance::Standing;
use pvecm_core::rollout::{NextStep, Status};
use pvecm_core::situation::observed::{HostView, KeyView};
use pvecm_crds::cluster::{
    Authkey, ChangeProgress, NodeStatus, PlanReport, PveClusterStatus, SpecMet,
};
use pvecm_crds::problem::Problem;
use pvecm_crds::{PveCluster, limited};

use self::current_config::CurrentConfig;
use self::problems::{Now, Problems};
use super::events;
use super::read::Observation;
use crate::client::{ApiError, MANAGER, Target};
use crate::context::Context;
use crate::metrics::Unshared;
use crate::object_key::ClusterKey;

/// A run has timeouts, and waits for times.
const RUN_RECHECK: Duration = Duration::from_secs(5);

/// When the status changes without a watch event.
pub fn recheck(seen: &Observation, context: &Context) -> Option<Duration> {
    let now = (context.time)();
    let permission = seen.cluster.as_ref().and_then(|cluster| cluster.maintenance_time_left(now));
    let permission = permission.filter(|left| !left.is_zero());
    let grace = seen.cluster.as_ref().and_then(|cluster| problems::grace_time_left(cluster, now));
    let run = seen.cluster.as_ref().and_then(|cluster| cluster.maintenance_run());
    let run = run.filter(|run| run.is_active()).map(|_| RUN_RECHECK);
    [quorate::recheck(seen), context.onsets.due_in(&seen.key), permission, grace, run]
        .into_iter()
        .flatten()
        .min()
}

/// Writes the status if it changed.
pub async fn update(
    seen: &Observation,
    decision: &NextStep,
    context: &Context,
) -> Result<(), ApiError> {
    let Some(cluster) = &seen.cluster else {
        context.metrics.forget(&seen.key);
        context.outcomes.forget(&seen.key);
        context.confirmations.forget(&seen.key);
        context.margins.forget(&seen.key);
        context.onsets.forget(&seen.key);
        return Ok(());
    };
    if too_early(cluster, seen) {
        return Ok(());
    }
    let status = status(cluster, seen, decision, context);
    context.metrics.cluster(&seen.key, &status, &ssh_keys::unshared(&cluster.spec, seen));
    let witnesses = seen.witnesses.values().map(|witness| &*witness.host);
    context.metrics.hosts(&seen.key, seen.hosts.values().map(AsRef::as_ref).chain(witnesses));
    // The cached object may be newer than the one that this reconcile observed.
    let stored = context.stores.cluster(&seen.key);
    let stored = stored.filter(|stored| stored.uid() == cluster.uid());
    let known = [Some(cluster), stored.as_ref()];
    if known.into_iter().flatten().any(|known| known.status.as_ref() == Some(&status)) {
        return Ok(());
    }
    if !write(cluster, &seen.key, &status, context).await? {
        return Ok(());
    }
    events::moved(seen, &status.conditions, context).await;
    events::of_warnings(seen, &status.warnings, context).await;
    let before = cluster.status.as_ref().map_or(&[][..], |it| &it.problems);
    events::of_problems(
        seen,
        &missing_in(before, &status.problems),
        &missing_in(&status.problems, before),
        context,
    )
    .await;
    Ok(())
}

/// The problems in `all`, other than risks, that `other` does not have.
fn missing_in<'a>(other: &[Problem], all: &'a [Problem]) -> Vec<&'a Problem> {
    let other: Vec<String> = other.iter().filter(|it| it.is_fault()).map(problems::key).collect();
    all.iter().filter(|it| it.is_fault() && !other.contains(&problems::key(it))).collect()
}

/// Replaces the status of a cluster that cannot be observed, so that its last known state does not
/// look current.
pub async fn update_unobserved(
    key: &ClusterKey,
    failure: &Status,
    context: &Context,
) -> Result<(), ApiError> {
    let Some(cluster) = context.stores.cluster(key) else { return Ok(()) };
    let status = PveClusterStatus {
        observed_generation: cluster.metadata.generation,
        conditions: conditions::unobserved(&cluster, failure, (context.time)()),
        cluster_name: Some(cluster_name(&cluster)),
        met: cluster.status.as_ref().and_then(|status| status.met.clone()),
        changed_settings: cluster.changed_settings().to_vec(),
        maintenance: cluster.maintenance().cloned(),
        maintenance_run: cluster.maintenance_run().cloned().map(Box::new),
        problem_history: cluster
            .status
            .as_ref()
            .map(|it| it.problem_history.clone())
            .unwrap_or_default(),
        plan: Some(PlanReport { sentence: limited(&failure.to_string()), ..PlanReport::default() }),
        ..PveClusterStatus::default()
    };
    context.metrics.cluster(key, &status, &[]);
    if cluster.status.as_ref() == Some(&status) {
        return Ok(());
    }
    write(&cluster, key, &status, context).await.map(drop)
}

/// Returns whether the status was written. A maintenance is a record of where the guests belong and of
/// which nodes have rebooted, so a status that was built from an outdated `cluster` must not replace it.
async fn write(
    cluster: &PveCluster,
    key: &ClusterKey,
    status: &PveClusterStatus,
    context: &Context,
) -> Result<bool, ApiError> {
    let has_record = |it: &PveClusterStatus| {
        it.maintenance.is_some() || it.maintenance_run.as_ref().is_some_and(|run| !run.has_ended())
    };
    let is_guarded = cluster.status.iter().chain([status]).any(has_record);
    let version = cluster.metadata.resource_version.as_deref().filter(|_| is_guarded);
    let target = Target { namespace: &key.namespace, name: &key.name, version, manager: MANAGER };
    // Out-of-bounds values from one host must not make the API server refuse the whole status.
    let mut status = pvecm_crds::bounds::cluster_status(status).json;
    // Another field manager owns this list.
    status.as_object_mut().and_then(|fields| fields.remove("changedSettings"));
    match context.access.apply_status::<PveCluster>(target, &status).await {
        // The watch brings the newer object, and with it another reconcile.
        Err(error) if is_guarded && error.is_conflict() => Ok(false),
        written => written.map(|()| true),
    }
}

fn cluster_name(cluster: &PveCluster) -> String {
    cluster.effective_name().chars().take(15).collect()
}

/// Whether to keep the existing status of this generation because the operator has just started and
/// still lacks heartbeats. Otherwise every restart would briefly stall every cluster.
fn too_early(cluster: &PveCluster, seen: &Observation) -> bool {
    let reported = cluster.status.as_ref().and_then(|status| status.observed_generation);
    reported == cluster.metadata.generation
        && seen.state.awaits_heartbeats
        && !cluster.status.as_ref().is_some_and(|status| is_too_optimistic(status, seen))
}

/// Whether the newest ring has lost votes or links since this status was written. The operator may
/// have restarted because its node failed, and the heartbeat of that node stays undecided for a
/// whole lease duration.
fn is_too_optimistic(status: &PveClusterStatus, seen: &Observation) -> bool {
    let newest = seen.state.observed.hosts.values().filter_map(HostView::ring_sequence).max();
    let mut in_newest =
        seen.state.observed.hosts.iter().filter(|(_, view)| view.ring_sequence() == newest);
    in_newest.any(|(name, view)| {
        let votes = seen.hosts.get(name).and_then(|host| host.status.as_ref()?.quorum.as_ref());
        let votes = votes.zip(status.quorum.as_ref());
        votes.is_some_and(|(now, before)| now.total_votes < before.present)
            || !view.link_faults.is_empty() && status.links.is_empty()
    })
}

fn status(
    cluster: &PveCluster,
    seen: &Observation,
    decision: &NextStep,
    context: &Context,
) -> PveClusterStatus {
    let now = (context.time)();
    let active = CurrentConfig::of(seen);
    let config = active.as_ref().map(|active| &active.config);
    let problems = lasting_problems(cluster, seen, decision, config, now, context);
    let mut nodes = nodes::nodes(&cluster.spec, config, seen);
    let unshared = ssh_keys::unshared(&cluster.spec, seen);
    ssh_keys::mark(&mut nodes, &unshared);
    let (quorum, device) = quorum::quorum(seen, active.as_ref(), &nodes, &context.margins);
    let links = nodes::links(seen, &nodes);
    let drift = drift::differences(&seen.state);
    let qualified = qualified_decision(cluster, seen, decision, &unshared, &problems);
    let shown = qualified.as_ref().unwrap_or(decision);
    let facts = conditions::Facts {
        seen,
        status: &shown.status,
        reason: shown.reason().reason,
        nodes: &nodes,
        links: &links,
        device: device.as_deref(),
        drift: &drift,
        problems: &problems,
        now,
    };
    let mut status = PveClusterStatus {
        observed_generation: cluster.metadata.generation,
        conditions: conditions::conditions(cluster, &facts),
        cluster_name: Some(cluster_name(cluster)),
        config_version: common_version(seen),
        preferred_link: config.and_then(preferred_link),
        authkey: authkey(seen),
        nodes_ready: Some(nodes_ready(cluster, &nodes)),
        nodes,
        quorum,
        links,
        drift: drift.iter().take(64).map(drift::row).collect(),
        met: met(cluster, seen, decision),
        changed_settings: cluster.changed_settings().to_vec(),
        change: progress(seen, decision),
        plan: Some(plan_report(seen, decision)),
        problems: problems.listed,
        problem_history: problems.history,
        trials: trials::table(seen, config),
        warnings: warnings(cluster),
        page_url: context.page_url.get().cloned(),
        maintenance: None,
        maintenance_run: None,
    };
    let mut standing = Standing::from(&status);
    standing.is_undecided = problems.is_undecided;
    status.maintenance = cluster.next_maintenance(&seen.state, &standing, now);
    status.maintenance_run = seen.state.next_run(&standing, now.as_second()).map(Box::new);
    status
}

/// Runs the health checks, and keeps the problems that have lasted.
fn lasting_problems(
    cluster: &PveCluster,
    seen: &Observation,
    decision: &NextStep,
    config: Option<&Config>,
    now: Timestamp,
    context: &Context,
) -> Problems {
    let last_known = if config.is_none() { CurrentConfig::last_known(seen) } else { None };
    let config = config.or(last_known.as_ref().map(|it| &it.config));
    let found = problems::find(cluster, seen, &decision.status, config, now);
    context.onsets.with(&seen.key, |onsets, monotonic| {
        let problems = Problems::of(cluster, seen, found, onsets, Now { time: now, monotonic });
        (problems.recheck, problems)
    })
}

/// The state that the conditions show instead of the decision, because a change has left work behind.
fn qualified_decision(
    cluster: &PveCluster,
    seen: &Observation,
    decision: &NextStep,
    unshared: &[Unshared],
    problems: &Problems,
) -> Option<NextStep> {
    if let Some(status) = ssh_keys::incomplete_join(&decision.status, unshared) {
        return Some(status.into());
    }
    trials::unproven_change(
        cluster,
        seen,
        &decision.status,
        &problems.listed,
        problems.is_undecided,
    )
    .or_else(|| changed_settings::with_leftovers(&decision.status, &problems.listed))
}

fn nodes_ready(cluster: &PveCluster, nodes: &[NodeStatus]) -> String {
    let ready = cluster.spec.nodes.iter().filter(|desired| {
        nodes.iter().any(|node| node.name == desired.name && node.online && node.message.is_none())
    });
    format!("{}/{}", ready.count(), cluster.spec.nodes.len())
}

fn plan_report(seen: &Observation, decision: &NextStep) -> PlanReport {
    let mut waiting = decision.pending.clone();
    if !decision.status.is_settled() {
        waiting.extend(seen.settings.pending_reverts());
    }
    let notes = decision.remarks.iter().filter(|remark| remark.kind == RemarkKind::Note);
    let mut notes: Vec<String> = notes.map(|note| note.text.clone()).collect();
    if let Some(note) = seen.state.inherited_hold_note() {
        waiting.push(note.clone());
        notes.push(note);
    }
    PlanReport {
        notes: notes.iter().take(64).map(|note| limited(note)).collect(),
        sentence: limited(&decision.status.to_string()),
        waiting: waiting.iter().take(64).map(|remark| limited(remark)).collect(),
    }
}

fn warnings(cluster: &PveCluster) -> Vec<String> {
    cluster.spec.warnings().iter().take(32).map(|it| limited(&it.to_string())).collect()
}

fn preferred_link(config: &Config) -> Option<i32> {
    let links = Some(config.links())
        .filter(|all| all.len() > 1 && config.link_mode() == LinkMode::Passive)?;
    Some(config.preferred_link(&links)?.get().into())
}

/// Returns the generation and configuration with which the cluster last matched its spec.
fn met(cluster: &PveCluster, seen: &Observation, decision: &NextStep) -> Option<SpecMet> {
    let is_so = decision.status.is_settled() && seen.state.open.is_none();
    let now = is_so.then(|| {
        let generation = cluster.metadata.generation?;
        let file = seen.state.observed.file_in_force()?;
        let spec = serde_json::to_string(&cluster.spec).ok();
        let spec = spec.filter(|json| json.len() <= SpecMet::LONGEST_SPEC);
        Some(SpecMet { generation, config_digest: file.digest.to_string(), spec })
    });
    now.flatten().or_else(|| cluster.status.as_ref()?.met.clone())
}

fn member_views(seen: &Observation) -> impl Iterator<Item = &HostView> {
    let hosts = seen.state.observed.hosts.iter();
    hosts.filter(|(name, _)| !seen.is_former_member(name)).map(|(_, view)| view)
}

/// Returns the `config_version` that all hosts run, ignoring disconnected hosts that are declared
/// absent. An outdated report can contradict the version, but only a current report can establish
/// it.
fn common_version(seen: &Observation) -> Option<i64> {
    let views = member_views(seen).filter(|view| view.connected || view.absence.is_none());
    let mut versions = views.filter_map(|view| view.running_version);
    let first = seen.state.observed.current().find_map(|(_, view)| view.running_version)?;
    versions.all(|version| version == first).then(|| i64::try_from(first.0).ok()).flatten()
}

/// Returns the highest authkey generation among the members, with the fingerprint if all have the
/// same key.
fn authkey(seen: &Observation) -> Option<Authkey> {
    let members = member_views(seen).filter(|view| view.running_version.is_some());
    let keys: Vec<KeyView> = members.filter_map(|view| view.authkey).collect();
    let mut current =
        seen.state.observed.current().filter(|(_, view)| view.running_version.is_some());
    let first = current.find_map(|(_, view)| view.authkey)?.fingerprint;
    let same = keys.iter().all(|key| key.fingerprint == first);
    let generation = keys.iter().map(|key| key.generation).max().unwrap_or(0);
    Some(Authkey {
        generation: i32::try_from(generation).unwrap_or(i32::MAX),
        fingerprint: same.then(|| first.to_string()),
    })
}

fn progress(seen: &Observation, decision: &NextStep) -> Option<ChangeProgress> {
    let change = seen.state.open.as_ref()?;
    Some(ChangeProgress {
        name: change.name.clone(),
        stage: i32::try_from(change.released).unwrap_or(i32::MAX),
        stages: i32::try_from(change.stages.len()).unwrap_or(i32::MAX),
        sentence: limited(&decision.status.to_string()),
    })
}
