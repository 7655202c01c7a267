//! Decides the result of a reconcile: the cluster's state and at most one write (effect).
//!
//! This module does no I/O. An open (unfinished) change comes first, even if the spec has changed
//! since. Claiming hosts, by writing their `status.cluster`, comes next. The planner's proposal
//! comes last, and must pass the safety checks (guards).

use std::time::Duration;

use kube::ResourceExt;
use pvecm_core::approval::{self, Need, need_of_stages};
use pvecm_core::change::{Action, Plan, Proposed, Proven, Stage};
use pvecm_core::conf::{Config, Document};
use pvecm_core::desired::{DesiredCluster, HighAvailability};
use pvecm_core::guard::{Refusal, guard};
use pvecm_core::ha::HaState;
use pvecm_core::ids::HostName;
use pvecm_core::observed::{Claim, HostView};
use pvecm_core::plan::{Blocker, Class, Planned, Report, State};
use pvecm_core::removed_nodes::is_listed;
use pvecm_crds::PveChange;
use pvecm_crds::change::Outcome;
use pvecm_crds::condition::reason;
use pvecm_crds::convert;

use super::advance::{AdvanceContext, Ending, Next, OpenChange, drive};
use super::handoff::{self, Handoff};
use super::read::{Observation, of_cluster};
use super::{
    IN_FLIGHT, certificates, dissolution, ha_cooldown, name_conflict, relay_outcome,
    witness_registration,
};
use crate::heartbeat::Liveness;

/// The number of changes to keep per cluster.
const HISTORY_LIMIT: usize = 20;
/// The number of consecutive failed changes allowed per spec generation.
const TRIES: usize = 3;
/// How long to wait after the first and the second failure.
const DELAYS: [Duration; 2] = [Duration::from_secs(5), Duration::from_secs(15)];

/// The delay until the next reconcile after the cluster stopped managing some hosts. Their updates
/// no longer trigger one, and the status is outdated until then.
const AFTER_RELEASE: Duration = Duration::from_secs(1);

/// A write to the API server.
#[derive(Debug)]
pub enum Effect {
    /// Mark these hosts as managed by this cluster (claim them), or update their `status.cluster`.
    Claim(Vec<HostName>),
    /// Clear `status.cluster` of these hosts, so that this cluster no longer manages them.
    ReleaseHosts(Vec<HostName>),
    /// Add, update or remove the cluster's entry at a witness (QNetd host).
    RegisterAtWitness(witness_registration::Registration),
    /// Create the change.
    Create(Box<Plan<Proven>>),
    /// Update the encrypted keys and certificates that the change relays to its hosts.
    HandOff(Handoff),
    /// Publish each host's progress, for a joining host that cannot reach the members.
    RelayOutcome,
    /// Let the hosts begin this stage of the open change.
    Release(u32),
    /// Write the open change's outcome.
    Finish(Ending, String),
    /// Add or remove the finalizer that keeps the PveCluster until its hosts are standalone.
    SetClusterFinalizer(bool),
    /// Remove the finalizer from this finished change.
    RemoveFinalizer(String),
    /// Delete this change, which is beyond the history limit.
    DeleteChange(String),
}

/// The state of a cluster, from which its conditions are derived.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Status {
    /// The planner finds no difference from the spec.
    Settled,
    /// A change is in progress.
    Working,
    /// The operator waits for a host, an approval or a retry.
    Waiting,
    /// The spec forbids starting a change.
    Paused,
    /// An administrator has to act.
    Stalled,
}

/// The result of a reconcile.
#[derive(Debug)]
pub struct Verdict {
    /// The cluster's state.
    pub stand: Status,
    /// The reason for the conditions.
    pub reason: String,
    /// The message for the conditions.
    pub sentence: String,
    /// Other work that is pending.
    pub waiting: Vec<String>,
    /// The write to perform now.
    pub effect: Option<Effect>,
    /// The delay until the next reconcile if nothing triggers one.
    pub again: Option<Duration>,
}

impl Verdict {
    /// A verdict without an effect.
    pub fn new(stand: Status, reason: impl Into<String>, sentence: impl Into<String>) -> Self {
        let (reason, sentence) = (reason.into(), sentence.into());
        Self { stand, reason, sentence, waiting: Vec::new(), effect: None, again: None }
    }

    fn with(self, effect: Effect) -> Self {
        Self { effect: Some(effect), ..self }
    }
}

/// Decides the next step for a cluster.
#[must_use]
pub fn decide(seen: &Observation) -> Verdict {
    let mut verdict = standing(seen);
    if let Some(held) = dissolution::hold(seen) {
        verdict.effect = Some(Effect::SetClusterFinalizer(held));
    }
    if verdict.effect.is_none() {
        verdict.effect = tidy(seen);
    }
    if matches!(verdict.effect, Some(Effect::ReleaseHosts(_))) {
        verdict.again = Some(AFTER_RELEASE);
    }
    verdict
}

fn standing(seen: &Observation) -> Verdict {
    let desired = seen.cluster.as_deref().map(convert::desired);
    if let Some((change, object)) = &seen.open {
        let desired = desired.as_ref().and_then(|desired| desired.as_ref().ok());
        return open_change(seen, (change, object), desired);
    }
    match desired {
        None => Verdict::new(Status::Settled, reason::AS_WANTED, "the PveCluster was deleted"),
        Some(Ok(desired)) => match namesake(seen) {
            Some(refused) => refused,
            None => next_change(seen, &desired),
        },
        Some(Err(why)) => Verdict::new(Status::Stalled, reason::INVALID_SPEC, why.to_string()),
    }
}

/// Returns a stalled verdict if an older PveCluster has the same cluster name.
fn namesake(seen: &Observation) -> Option<Verdict> {
    let (cluster, first) = (seen.cluster.as_deref()?, seen.namesake.as_deref()?);
    let sentence = name_conflict::sentence(cluster, first);
    Some(Verdict::new(Status::Stalled, reason::NAME_TAKEN, sentence))
}

/// Converts the planner's report to the cluster's state, reason and message.
fn reported(seen: &Observation, report: Report) -> Verdict {
    let (stand, reason) = match report.state {
        State::Settled => (Status::Settled, reason::AS_WANTED),
        State::Proposing => (Status::Working, reason::CHANGE_IN_PROGRESS),
        State::Waiting => (Status::Paused, reason::PAUSED),
        State::Reported => (Status::Paused, reason::DRIFT_REPORTED),
        // An operator that has just started has not received all heartbeats yet.
        State::Blocked(Blocker::HostNotConnected) if is_early(seen) => {
            (Status::Waiting, Blocker::HostNotConnected.reason())
        }
        State::Blocked(blocker) => match blocker.class() {
            Class::Waiting => (Status::Waiting, blocker.reason()),
            Class::Blocked | Class::Invalid => (Status::Stalled, blocker.reason()),
        },
    };
    Verdict { waiting: report.waiting_for, ..Verdict::new(stand, reason, report.sentence) }
}

/// Runs the planner, and the safety checks (guards) on its proposal.
fn next_change(seen: &Observation, desired: &DesiredCluster) -> Verdict {
    let Planned { report, plan: proposed } = seen.planned(desired).clone();
    let verdict = reported(seen, report);
    let unclaimed = unclaimed(seen);
    if !unclaimed.is_empty() && !desired.rollout.paused {
        return verdict.with(Effect::Claim(unclaimed));
    }
    if let Some(due) = witness_registration::due(seen).filter(|_| !desired.rollout.paused) {
        return verdict.with(Effect::RegisterAtWitness(due));
    }
    let Some(proposed) = proposed else { return verdict };
    if let Some(held) = held_back(seen, &proposed) {
        return held;
    }
    if let Some(waits) = waits_for_ha(seen, &proposed) {
        return waits;
    }
    match guard(proposed, desired, &seen.view) {
        Ok(proven) => verdict.with(Effect::Create(Box::new(proven))),
        Err(refusal) => refused(&refusal),
    }
}

/// Decides the next step of an open change.
fn open_change(
    seen: &Observation,
    (change, object): (&OpenChange, &PveChange),
    desired: Option<&DesiredCluster>,
) -> Verdict {
    let paused = seen.cluster.as_ref().is_some_and(|cluster| cluster.spec.rollout.paused);
    let generation = seen.cluster.as_ref().and_then(|cluster| cluster.metadata.generation);
    if let Some(due) = handoff::due(change, object, seen) {
        return working(object.spec.plan.summary.clone()).with(Effect::HandOff(due));
    }
    let hosts = &seen.view.hosts;
    // With an invalid spec, every change needs approval.
    let allowed = |desired: &DesiredCluster| need_of_stages(&change.stages, &desired.rollout);
    let of_past = approval::need_of_past(change.generation, seen.view.obeyed_generation);
    let of_away = || approval::need_of_away(&change.stages, &seen.view);
    let need = of_past.or_else(of_away).or_else(|| desired.map_or(Some(Need::Always), allowed));
    let awaited = certificates::awaited(change, seen);
    let awaits = awaited.as_ref();
    let disarms = desired
        .is_some_and(|desired| desired.rollout.high_availability == HighAvailability::Disarm);
    match drive(change, AdvanceContext { hosts, generation, paused, disarms, need, awaits }) {
        Next::Release(1) => begin(seen, (change, object), desired),
        Next::Release(stage) => release(change, stage),
        Next::Finish(ending, why) => working(why.clone()).with(Effect::Finish(ending, why)),
        Next::Ask(need) => {
            let namespace = &seen.key.namespace;
            let approve = format!("kubectl pvecm approve {} -n {namespace}", change.name);
            let what = (change.name.as_str(), object.spec.plan.summary.as_str());
            let sentence = approval::sentence(what, &change.stages, need, &approve);
            Verdict::new(Status::Waiting, reason::WAITING_FOR_APPROVAL, sentence)
        }
        Next::WaitForWitness(why) => match awaits.and_then(|awaited| awaited.stalls) {
            Some(blocker) => Verdict::new(Status::Stalled, blocker.reason(), why),
            None => Verdict::new(Status::Waiting, reason::WAITING_FOR_HOST, why),
        },
        Next::Wait(why) if paused && change.released == 0 => {
            Verdict::new(Status::Paused, reason::PAUSED, why)
        }
        Next::Wait(why) if relay_outcome::due(change, object, hosts) => {
            waiting(change, seen, why).with(Effect::RelayOutcome)
        }
        Next::Wait(why) => {
            let recreated = reenrolled(seen);
            let verdict = waiting(change, seen, why);
            if recreated.is_empty() || paused {
                verdict
            } else {
                verdict.with(Effect::Claim(recreated))
            }
        }
    }
}

/// Returns the verdict for a change that waits. It is stalled if a host of the current or the next
/// stage is unreachable or paused, because an administrator has to fix that.
fn waiting(change: &OpenChange, seen: &Observation, why: String) -> Verdict {
    let released = usize::try_from(change.released).unwrap_or(usize::MAX);
    let stages = change.stages.iter().skip(released.saturating_sub(1)).take(2);
    let hosts = stages.flat_map(Stage::hosts).filter_map(|host| seen.view.hosts.get(host));
    let hosts: Vec<&HostView> = hosts.filter(|host| host.absence.is_none()).collect();
    if hosts.iter().any(|host| !host.connected) && !is_early(seen) {
        Verdict::new(Status::Stalled, Blocker::HostNotConnected.reason(), why)
    } else if hosts.iter().any(|host| host.paused) {
        Verdict::new(Status::Stalled, Blocker::HostPaused.reason(), why)
    } else {
        Verdict::new(Status::Waiting, reason::WAITING_FOR_HOST, why)
    }
}

/// Whether a heartbeat may be missing only because the operator has just started.
fn is_early(seen: &Observation) -> bool {
    seen.heard.values().any(|heard| *heard == Liveness::Unknown)
}

/// Returns the hosts of an open change whose `PveHost`s were recreated. Their agents apply no
/// change until the operator writes `status.cluster` again.
fn reenrolled(seen: &Observation) -> Vec<HostName> {
    let hosts = seen.view.hosts.iter().filter(|_| !dissolution::ends(seen));
    hosts.filter(|(_, view)| view.claim == Claim::Free).map(|(name, _)| name.clone()).collect()
}

fn working(sentence: String) -> Verdict {
    Verdict::new(Status::Working, reason::CHANGE_IN_PROGRESS, sentence)
}

fn release(change: &OpenChange, stage: u32) -> Verdict {
    let index = usize::try_from(stage).unwrap_or(usize::MAX).saturating_sub(1);
    let summary = change.stages.get(index).map(|stage| stage.summary.clone());
    working(summary.unwrap_or_default()).with(Effect::Release(stage))
}

/// Lets the hosts start the first stage, after running the safety checks (guards) again. The change
/// may have waited days for approval, and a link that it relies on may be down by now.
fn begin(
    seen: &Observation,
    (change, object): (&OpenChange, &PveChange),
    desired: Option<&DesiredCluster>,
) -> Verdict {
    let Some(desired) = desired else {
        let why = "the spec changed before the change started".to_owned();
        return working(why.clone()).with(Effect::Finish(Ending::Superseded, why));
    };
    let OpenChange { parent, generation, stages, .. } = change;
    let summary = object.spec.plan.summary.clone();
    let again = Plan::proposed(*parent, *generation, summary, stages.clone());
    match guard(again, desired, &seen.view) {
        // The safety checks only judge this change. The planner also checks the ones that follow
        // it.
        Ok(_) => match &seen.planned(desired).report {
            report @ Report { state: State::Blocked(_), .. } => reported(seen, report.clone()),
            Report { .. } => release(change, 1),
        },
        Err(refusal) if refusal.may_pass() && !has_alternative(seen, desired) => refused(&refusal),
        Err(refusal) => {
            let why = format!("the change was no longer safe to start: {refusal}");
            working(why.clone()).with(Effect::Finish(Ending::Superseded, why))
        }
    }
}

/// Whether the cluster no longer needs a change that the safety checks (guards) refuse: it matches
/// its spec, or another plan passes them. Waiting would then block that plan forever.
fn has_alternative(seen: &Observation, desired: &DesiredCluster) -> bool {
    let Planned { report, plan } = seen.planned(desired);
    match plan {
        Some(proposed) => guard(proposed.clone(), desired, &seen.view).is_ok(),
        None => matches!(report.state, State::Settled | State::Reported),
    }
}

/// Returns the hosts whose `status.cluster` (claim) has to be written: unclaimed hosts, and this
/// cluster's hosts whose claim is outdated. A cluster that is being dissolved claims no host. A
/// member of another cluster is skipped, because the spec lists it by mistake.
fn unclaimed(seen: &Observation) -> Vec<HostName> {
    let ends = dissolution::ends(seen);
    let due = seen.view.hosts.iter().filter(|(name, view)| match view.claim {
        Claim::Free => !ends && view.unreadable.is_none() && !is_in_other_cluster(seen, view),
        Claim::Other(_) => false,
        Claim::Ours => {
            let status = seen.hosts.get(*name).and_then(|host| host.status.as_ref());
            let claim = status.and_then(|status| status.cluster.as_ref());
            let named = claim.and_then(|claim| claim.config_digest.as_ref());
            // A host must report corosync.conf again if no change contains it any more. That
            // happens just after a PveCluster is recreated, when its old changes are deleted.
            let lacks_text = view.pmxcfs_file.as_ref().is_some_and(|file| file.text.is_none());
            let is_known = seen.known_digest.is_some();
            (is_known || lacks_text) && named != seen.known_digest.as_ref()
                || super::claim::is_outdated(seen, name, claim)
        }
    });
    due.map(|(name, _)| name.clone()).collect()
}

/// Whether this generation has failed too often, or too recently, to be tried again now. Machines
/// are declared dead outside the spec, so the generation stays the same: a plan that removes them
/// is held back only by its own failures, not by those of earlier plans.
fn held_back(seen: &Observation, proposed: &Plan<Proposed>) -> Option<Verdict> {
    let cluster = seen.cluster.as_ref()?;
    let (uid, generation) = (cluster.uid(), cluster.metadata.generation);
    let ours = |change: &&PveChange| {
        of_cluster(change, uid.as_deref())
            && Some(change.spec.plan.generation) == generation
            && counts(&change.spec.plan.summary, proposed)
    };
    let newest_first = seen.changes.iter().rev().map(AsRef::as_ref).filter(ours);
    let failures: Vec<&PveChange> = newest_first
        .filter(|change| change.outcome() != Some(Outcome::Superseded))
        .take_while(|change| change.outcome() != Some(Outcome::Succeeded))
        .collect();
    let last = failures.first()?;
    let why = last.status.as_ref().and_then(|status| status.message.as_deref()).unwrap_or_default();
    let name = last.name_any();
    if last.outcome() == Some(Outcome::Failed) {
        let sentence = format!("{name} failed: {why}; to retry, change the spec or delete {name}");
        return Some(Verdict::new(Status::Stalled, reason::FAILED, sentence));
    }
    let Some(delay) = DELAYS.get(failures.len() - 1).filter(|_| failures.len() < TRIES) else {
        let sentence = format!(
            "rolled back {} times, last error: {why}; to retry, change the spec or delete {name}",
            failures.len()
        );
        return Some(Verdict::new(Status::Stalled, reason::ROLLED_BACK, sentence));
    };
    let left = delay.checked_sub(seen.outcome_age).filter(|left| !left.is_zero())?;
    let sentence = format!("{name} was rolled back ({why}); retrying after {} s", delay.as_secs());
    let mut verdict = Verdict::new(Status::Waiting, reason::ROLLED_BACK, sentence);
    verdict.again = Some(left);
    Some(verdict)
}

/// Delays a plan until HA is active again, so that the planner sees it and disarms it.
fn waits_for_ha(seen: &Observation, proposed: &Plan<Proposed>) -> Option<Verdict> {
    let last = seen.changes.last()?;
    let is_back = seen.view.hosts.values().any(|view| view.connected && view.ha == HaState::Active);
    let left =
        ha_cooldown::left((last, seen.outcome_age), is_back, Stage::worst(&proposed.stages))?;
    let sentence =
        format!("waiting for high availability to be re-armed after {}", last.name_any());
    let mut verdict = Verdict::new(Status::Waiting, reason::WAITING_FOR_HOST, sentence);
    verdict.again = Some(left);
    Some(verdict)
}

/// Whether the failure of a change with this summary counts against the proposed plan.
fn counts(summary: &str, proposed: &Plan<Proposed>) -> bool {
    let mut actions = proposed.stages.iter().flat_map(|stage| stage.actions.values().flatten());
    let buries = |action: &Action| matches!(action, Action::Bury(gone) if gone.keeps_key.is_some());
    summary == proposed.summary || !actions.any(buries)
}

fn refused(refusal: &Refusal) -> Verdict {
    Verdict::new(Status::Stalled, refusal.reason(), refusal.sentence())
}

/// Whether a host's corosync.conf has another cluster name.
fn is_in_other_cluster(seen: &Observation, view: &HostView) -> bool {
    let Some(own) = seen.cluster.as_ref().map(|cluster| cluster.effective_name()) else {
        return false;
    };
    let texts = view.pmxcfs_file.iter().chain(&view.disk_file).filter_map(|f| f.text.as_ref());
    let mut configs = texts.filter_map(|t| Config::read(&Document::parse(t.as_bytes())).ok());
    configs.any(|config| config.cluster_name.as_str() != own)
}

/// Returns the hosts that the cluster stops managing: the spec does not list them, they keep no
/// state of this cluster, and no nodelist contains them. Until then, their `status.cluster` records
/// that they may be removed from this cluster.
fn no_longer_ours(seen: &Observation) -> Vec<HostName> {
    let Some(cluster) = seen.cluster.as_ref().filter(|_| seen.open.is_none()) else {
        return Vec::new();
    };
    let named = |name: &HostName| {
        !dissolution::ends(seen) && cluster.spec.nodes.iter().any(|n| n.host() == name.as_str())
    };
    let free = seen
        .view
        .hosts
        .iter()
        .filter(|(name, view)| view.claim == Claim::Ours && view.connected && !named(name));
    let free = free.filter(|(_, view)| {
        view.is_empty() && !is_listed(&seen.view, &view.hostname) || is_in_other_cluster(seen, view)
    });
    free.map(|(name, _)| name.clone()).collect()
}

/// Whether the cluster's entry at a witness (QNetd host) may be written regardless of the planner.
/// That applies to its removal, and to an open change that needs certificate requests signed.
fn is_for_now(due: &witness_registration::Registration, seen: &Observation) -> bool {
    let paused = seen.cluster.as_ref().is_none_or(|cluster| cluster.spec.rollout.paused);
    due.entry.is_none() || seen.open.is_some() && !paused
}

/// Returns the next cleanup step after finished changes.
fn tidy(seen: &Observation) -> Option<Effect> {
    let ended = |change: &&PveChange| change.outcome().is_some();
    let held = |change: &PveChange| change.finalizers().iter().any(|name| name == IN_FLIGHT);
    let mut all = seen.changes.iter().map(AsRef::as_ref).filter(ended);
    if let Some(change) = all.find(|change| held(change)) {
        return Some(Effect::RemoveFinalizer(change.name_any()));
    }
    let free = no_longer_ours(seen);
    if !free.is_empty() {
        return Some(Effect::ReleaseHosts(free));
    }
    if let Some(due) = witness_registration::due(seen).filter(|due| is_for_now(due, seen)) {
        return Some(Effect::RegisterAtWitness(due));
    }
    let oldest = seen.changes.first().filter(|_| seen.changes.len() > HISTORY_LIMIT)?;
    (oldest.outcome().is_some() && oldest.metadata.deletion_timestamp.is_none())
        .then(|| Effect::DeleteChange(oldest.name_any()))
}

#[cfg(test)]
mod tests {
    use pvecm_core::ids::Digest;
    use serde_json::json;

    use super::*;

    /// Otherwise a link that failed to be added weeks ago would block the recovery of quorum.
    #[test]
    fn only_its_own_failures_delay_the_removal_of_dead_nodes() {
        let plan = |actions: serde_json::Value| {
            let stage = json!({
                "summary": "", "risk": "Live", "course": "Write", "group": {},
                "actions": {"n1": actions},
                "config": {"version": 1, "digest": Digest::of(b""), "text": ""},
                "confirmTimeoutSecs": 5,
            });
            let stages = vec![serde_json::from_value(stage).unwrap()];
            Plan::proposed(None, 1, "n4 leaves".to_owned(), stages)
        };
        let bury =
            |keeps_key| json!([{"bury": {"name": "n4", "nodeId": 4, "keepsKey": keeps_key}}]);
        for (plan, by_others) in
            [(plan(bury(Some(0))), false), (plan(bury(None)), true), (plan(json!([])), true)]
        {
            assert!(counts("n4 leaves", &plan));
            assert_eq!(counts("add link 1", &plan), by_others);
        }
    }
}
