//! What a pass comes to: where the cluster stands, and the one effect that is due.
//!
//! Pure. It puts drive, validation, planner and guards in their order: a change that has begun comes
//! first, whatever became of the spec; then the claims on hosts; then what the planner says.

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
use super::observe::{Observation, of_cluster};
use super::{
    IN_FLIGHT, certificates, dissolution, ha_cooldown, name_conflict, relay_outcome,
    witness_registration,
};
use crate::heartbeat::Liveness;

/// Changes that are kept per cluster.
const KEPT: usize = 20;
/// How often in a row a generation may fail.
const TRIES: usize = 3;
/// How long to wait after the first and the second failure.
const DELAYS: [Duration; 2] = [Duration::from_secs(5), Duration::from_secs(15)];

/// When to look again after hosts were let go: news of theirs wake their cluster no more, and its status says the
/// old thing until then.
const WITHOUT_THEM: Duration = Duration::from_secs(1);

/// One effect.
#[derive(Debug)]
pub enum Effect {
    /// Claim these hosts, or name another text to those that are claimed.
    Claim(Vec<HostName>),
    /// Give up the claim on these hosts.
    ReleaseHosts(Vec<HostName>),
    /// Put the cluster's entry in at a witness, or take it away there.
    RegisterAtWitness(witness_registration::Registration),
    /// Create the change.
    Create(Box<Plan<Proven>>),
    /// Set what is on its way from host to host.
    HandOff(Handoff),
    /// Pass on how far each host got: one of them cannot hear the others.
    RelayOutcome,
    /// Let the hosts begin this stage of the open change.
    Release(u32),
    /// Write the open change's outcome.
    Finish(Ending, String),
    /// Hold the cluster's object until its hosts are separated, or let it go.
    SetClusterFinalizer(bool),
    /// Take the finalizer from this change, which has its outcome.
    RemoveFinalizer(String),
    /// Delete this change: more than enough newer ones are kept.
    DeleteChange(String),
}

/// Where the cluster stands, for its conditions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Status {
    /// All is as wanted, as far as the planner sees.
    Settled,
    /// Work goes on.
    Working,
    /// Somebody has yet to report.
    Waiting,
    /// Nothing new is started, because the user says so.
    Paused,
    /// A person is needed.
    Stalled,
}

/// What a pass comes to.
#[derive(Debug)]
pub struct Verdict {
    /// Where the cluster stands.
    pub stand: Status,
    /// The reason in one word.
    pub reason: String,
    /// The same in one sentence.
    pub sentence: String,
    /// What else has to come first or later.
    pub waiting: Vec<String>,
    /// What is to be done now.
    pub effect: Option<Effect>,
    /// When to look again without being asked.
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

/// Decides what is to be done for a cluster.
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
        verdict.again = Some(WITHOUT_THEM);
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
        None => Verdict::new(Status::Settled, reason::AS_WANTED, "the cluster's object is gone"),
        Some(Ok(desired)) => match namesake(seen) {
            Some(refused) => refused,
            None => next_change(seen, &desired),
        },
        Some(Err(why)) => Verdict::new(Status::Stalled, reason::INVALID_SPEC, why.to_string()),
    }
}

/// That the cluster's name is another one's.
fn namesake(seen: &Observation) -> Option<Verdict> {
    let (cluster, first) = (seen.cluster.as_deref()?, seen.namesake.as_deref()?);
    let sentence = name_conflict::sentence(cluster, first);
    Some(Verdict::new(Status::Stalled, reason::NAME_TAKEN, sentence))
}

/// The planner's report as a verdict.
fn reported(seen: &Observation, report: Report) -> Verdict {
    let (stand, reason) = match report.state {
        State::Settled => (Status::Settled, reason::AS_WANTED),
        State::Proposing => (Status::Working, reason::CHANGE_IN_PROGRESS),
        State::Waiting => (Status::Paused, reason::PAUSED),
        State::Reported => (Status::Paused, reason::DRIFT_REPORTED),
        // An operator that has just started has not heard everybody yet.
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

/// What the planner says, and what the guards say of it.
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

/// What an open change asks for.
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
    // A spec that is not understood allows nothing by itself.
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
            let anew = enrolled_anew(seen);
            let verdict = waiting(change, seen, why);
            if anew.is_empty() || paused { verdict } else { verdict.with(Effect::Claim(anew)) }
        }
    }
}

/// What a person has to end is a stall, and what ends by itself is not: one host that is unreachable or paused when a
/// change is wanted. Only of the stage that is worked on, and of the next one.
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

/// Whether a host may be silent only because this process has not listened for long enough.
fn is_early(seen: &Observation) -> bool {
    seen.heard.values().any(|heard| *heard == Liveness::Unknown)
}

/// Hosts of an open change whose objects were deleted and made again: without a claim they obey nobody.
fn enrolled_anew(seen: &Observation) -> Vec<HostName> {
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

/// The first release, after the guards have looked at the plan once more: since it was made it may
/// have waited for approval for days, and a link that was to carry may be down by now.
fn begin(
    seen: &Observation,
    (change, object): (&OpenChange, &PveChange),
    desired: Option<&DesiredCluster>,
) -> Verdict {
    let Some(desired) = desired else {
        let why = "the spec changed before it began".to_owned();
        return working(why.clone()).with(Effect::Finish(Ending::Superseded, why));
    };
    let OpenChange { parent, generation, stages, .. } = change;
    let summary = object.spec.plan.summary.clone();
    let again = Plan::proposed(*parent, *generation, summary, stages.clone());
    match guard(again, desired, &seen.view) {
        // The guards only judge this change. The planner also checks the ones that follow it.
        Ok(_) => match &seen.planned(desired).report {
            report @ Report { state: State::Blocked(_), .. } => reported(seen, report.clone()),
            Report { .. } => release(change, 1),
        },
        Err(refusal) if refusal.may_pass() && !has_alternative(seen, desired) => refused(&refusal),
        Err(refusal) => {
            let why = format!("no longer safe when it was to begin: {refusal}");
            working(why.clone()).with(Effect::Finish(Ending::Superseded, why))
        }
    }
}

/// Whether the cluster no longer needs a change that the guards refuse: it matches its spec, or
/// another plan passes the guards. Waiting would then block that plan forever.
fn has_alternative(seen: &Observation, desired: &DesiredCluster) -> bool {
    let Planned { report, plan } = seen.planned(desired);
    match plan {
        Some(proposed) => guard(proposed.clone(), desired, &seen.view).is_ok(),
        None => matches!(report.state, State::Settled | State::Reported),
    }
}

/// Hosts whose claim has to be written: those that nobody has claimed, and our own whose claim is out of
/// date (the digest of the text that they need not send, or the limits). A cluster that is being dissolved
/// claims nobody, and a host that is a member of another cluster was named by mistake.
fn unclaimed(seen: &Observation) -> Vec<HostName> {
    let ends = dissolution::ends(seen);
    let due = seen.view.hosts.iter().filter(|(name, view)| match view.claim {
        Claim::Free => !ends && view.unreadable.is_none() && !is_anothers(seen, view),
        Claim::Other(_) => false,
        Claim::Ours => {
            let status = seen.hosts.get(*name).and_then(|host| host.status.as_ref());
            let claim = status.and_then(|status| status.cluster.as_ref());
            let named = claim.and_then(|claim| claim.config_digest.as_ref());
            // The changes of a cluster that was deleted and made again go a moment later, with the texts in them.
            let lacks_text = view.pmxcfs_file.as_ref().is_some_and(|file| file.text.is_none());
            let is_known = seen.known_digest.is_some();
            (is_known || lacks_text) && named != seen.known_digest.as_ref()
                || super::claim::is_outdated(seen, name, claim)
        }
    });
    due.map(|(name, _)| name.clone()).collect()
}

/// Whether this generation has failed too often, or too recently, to be tried again now. Machines are declared
/// dead outside the spec, so the generation stays the same: a plan that removes them is held back only by its own
/// failures, not by those of earlier plans.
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
        let sentence = format!(
            "{name} failed: {why}; it is tried again when the spec changes or {name} is deleted"
        );
        return Some(Verdict::new(Status::Stalled, reason::FAILED, sentence));
    }
    let Some(delay) = DELAYS.get(failures.len() - 1).filter(|_| failures.len() < TRIES) else {
        let sentence = format!(
            "undone {} times, the last time: {why}; it is tried again when the spec changes or {name} is deleted",
            failures.len()
        );
        return Some(Verdict::new(Status::Stalled, reason::ROLLED_BACK, sentence));
    };
    let left = delay.checked_sub(seen.outcome_age).filter(|left| !left.is_zero())?;
    let sentence =
        format!("{name} was undone ({why}); it is tried again {} s later", delay.as_secs());
    let mut verdict = Verdict::new(Status::Waiting, reason::ROLLED_BACK, sentence);
    verdict.again = Some(left);
    Some(verdict)
}

/// That a plan is made again once high availability is back, to be disarmed for it.
fn waits_for_ha(seen: &Observation, proposed: &Plan<Proposed>) -> Option<Verdict> {
    let last = seen.changes.last()?;
    let is_back = seen.view.hosts.values().any(|view| view.connected && view.ha == HaState::Active);
    let left =
        ha_cooldown::left((last, seen.outcome_age), is_back, Stage::worst(&proposed.stages))?;
    let sentence = format!("high availability comes back after {}", last.name_any());
    let mut verdict = Verdict::new(Status::Waiting, reason::WAITING_FOR_HOST, sentence);
    verdict.again = Some(left);
    Some(verdict)
}

/// Whether what became of a change with this summary says anything of a plan.
fn counts(summary: &str, proposed: &Plan<Proposed>) -> bool {
    let mut actions = proposed.stages.iter().flat_map(|stage| stage.actions.values().flatten());
    let buries = |action: &Action| matches!(action, Action::Bury(gone) if gone.keeps_key.is_some());
    summary == proposed.summary || !actions.any(buries)
}

fn refused(refusal: &Refusal) -> Verdict {
    Verdict::new(Status::Stalled, refusal.reason(), refusal.sentence())
}

/// Whether a host has the file of a cluster of another name.
fn is_anothers(seen: &Observation, view: &HostView) -> bool {
    let Some(own) = seen.cluster.as_ref().map(|cluster| cluster.effective_name()) else {
        return false;
    };
    let texts = view.pmxcfs_file.iter().chain(&view.disk_file).filter_map(|f| f.text.as_ref());
    let mut configs = texts.filter_map(|t| Config::read(&Document::parse(t.as_bytes())).ok());
    configs.any(|config| config.cluster_name.as_str() != own)
}

/// Hosts that the spec does not name, that have nothing of this cluster and that no list has: they may join
/// another one. Until then the claim is the record that a host may be removed from this one.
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
        view.is_empty() && !is_listed(&seen.view, &view.hostname) || is_anothers(seen, view)
    });
    free.map(|(name, _)| name.clone()).collect()
}

/// Whether an entry at a witness may be written whatever the planner says: where it goes, and where an open
/// change of this cluster has requests to be signed.
fn is_for_now(due: &witness_registration::Registration, seen: &Observation) -> bool {
    let paused = seen.cluster.as_ref().is_none_or(|cluster| cluster.spec.rollout.paused);
    due.entry.is_none() || seen.open.is_some() && !paused
}

/// What is left to clear away behind changes that ended.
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
    let oldest = seen.changes.first().filter(|_| seen.changes.len() > KEPT)?;
    (oldest.outcome().is_some() && oldest.metadata.deletion_timestamp.is_none())
        .then(|| Effect::DeleteChange(oldest.name_any()))
}

#[cfg(test)]
mod tests {
    use pvecm_core::ids::Digest;
    use serde_json::json;

    use super::*;

    /// The outage: a link that could not be added weeks ago keeps a cluster without quorum.
    #[test]
    fn what_is_planned_for_the_dead_is_held_back_by_its_own_failures_alone() {
        let plan = |actions: serde_json::Value| {
            let stage = json!({
                "summary": "", "risk": "Live", "course": "Write", "group": {}, "actions": {"n1": actions},
                "config": {"version": 1, "digest": Digest::of(b""), "text": ""}, "confirmTimeoutSecs": 5,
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
