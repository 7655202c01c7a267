//! Decides the result of a reconcile: the cluster's state and at most one write (effect).
//!
//! An open (unfinished) change comes first, unless it blocks a rescue. Claiming hosts, by
//! writing their `status.cluster`, comes next. The planner's proposal comes last, and must pass the
//! safety checks (guards).

use std::time::Duration;

use super::advance::{AdvanceContext, Next, advance};
use super::approval::{ApprovalRequest, Need};
use super::effect::{Effect, Registration};
use super::ending::{Ending, SupersededBy};
use super::records::{ClusterRecord, OpenChange};
use super::retry::Delay;
use super::state::ManagedCluster;
use super::status::{PauseReason, Progress, StallReason, Status, WaitReason};
use super::wait::{StageWait, Unready};
use super::{approval, certificates, claims, handoff, progress, retry};
use crate::change::{Action, Plan, PlanIdentity, RepairAction, Risk, Stage, StageResult};
use crate::guard::{Refusal, prove};
use crate::kinds::common::plan::baseline::not_enrolled;
use crate::kinds::remove::cleans_manual_removal;
use crate::kinds::rescue::host::may_interrupt;
use crate::plan::{Proposal, State, Symptoms};
use crate::reason::{Cause, Class, Means, Obstacle, Page, Remark, STEP};
use crate::situation::Situation;
use crate::situation::desired::HighAvailability;
use crate::situation::observed::HostView;

/// The number of changes to keep per cluster.
const HISTORY_LIMIT: usize = 20;

/// The result of a reconcile.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NextStep {
    /// The cluster's state.
    pub status: Status,
    /// What keeps the next change from starting.
    pub obstacle: Option<Obstacle>,
    /// The planner's list of prerequisites, later changes and warnings.
    pub pending: Vec<String>,
    /// The warnings and notes that end `pending`.
    pub remarks: Vec<Remark>,
    /// The write to perform now.
    pub effect: Option<Effect>,
    /// The delay until the next reconcile if nothing triggers one.
    pub requeue: Option<Duration>,
}

impl From<Status> for NextStep {
    fn from(status: Status) -> Self {
        Self {
            status,
            obstacle: None,
            pending: Vec::new(),
            remarks: Vec::new(),
            effect: None,
            requeue: None,
        }
    }
}

impl From<Delay> for NextStep {
    fn from(Delay { status, remaining }: Delay) -> Self {
        Self { requeue: remaining, ..status.into() }
    }
}

impl NextStep {
    /// The reason for the conditions, with its help text.
    pub fn reason(&self) -> &'static Page {
        match &self.obstacle {
            Some(obstacle) => obstacle.cause.page(),
            None => self.status.reason().page(),
        }
    }

    /// Waits until an obstacle has ended by itself, and looks again after a delay.
    pub fn postponed(obstacle: Obstacle, delay: Duration) -> Self {
        let wait = WaitReason::Blocked(obstacle.cause, obstacle.message.clone());
        Self { obstacle: Some(obstacle), requeue: Some(delay), ..Status::Waiting(wait).into() }
    }

    /// Waits for an administrator to remove an obstacle.
    pub fn stalled_by(obstacle: Obstacle) -> Self {
        let reason = StallReason::Blocked(obstacle.cause, obstacle.message.clone());
        Self { obstacle: Some(obstacle), ..stalled(reason) }
    }

    fn with(self, effect: Effect) -> Self {
        Self { effect: Some(effect), ..self }
    }
}

impl ManagedCluster {
    pub fn decide(&self) -> NextStep {
        let mut decision = match (&self.open, &self.cluster) {
            (Some(change), _) => open_change(self, change),
            (None, Some(cluster)) => next_change(self, cluster),
            (None, None) => Status::Deleted.into(),
        };
        if let Some(is_needed) = claims::finalizer_update(self) {
            decision.effect = Some(Effect::SetClusterFinalizer(is_needed));
        }
        if decision.effect.is_none() {
            decision.effect = cleanup(self);
        }
        decision
    }
}

/// Runs the planner, and the safety checks (guards) on its proposal.
fn next_change(state: &ManagedCluster, cluster: &ClusterRecord) -> NextStep {
    let desired = match (&cluster.desired, &cluster.name_owner) {
        (Err(invalid), _) => return stalled(StallReason::InvalidSpec(invalid.clone())),
        (Ok(_), Some(owner)) => {
            let owner = owner.clone();
            let name = cluster.corosync_name.clone();
            return stalled(StallReason::NameTaken { owner, name });
        }
        (Ok(desired), None) => desired,
    };
    let situation = state.situation_of_hosts().with_spec(desired);
    let proposal = state.proposal(situation);
    let decision = reported(state, proposal);
    if let Some(effect) = preparation(state) {
        return decision.with(effect);
    }
    let Some(proposed) = &proposal.plan else { return decision };
    if let Some(held) = held(state, &proposed.summary, &proposed.stages) {
        return held;
    }
    if let Some(delay) = retry::delay(state, proposed) {
        return delay.into();
    }
    match prove(proposed.clone(), situation) {
        Ok(proven) => decision.with(Effect::Create(Box::new(proven))),
        Err(refusal) => refused(refusal),
    }
}

/// The restore of a guest's configuration concerns neither quorum nor any daemon.
fn is_requested_restore(state: &ManagedCluster, stages: &[Stage]) -> bool {
    let Some(Symptoms { restore_guests: requested, .. }) = &state.symptoms else { return false };
    let is_requested = |action: &Action| {
        matches!(action, Action::Repair(RepairAction::RestoreFiles { restore, .. })
            if !restore.is_disjoint(requested))
    };
    stages.iter().flat_map(|stage| stage.actions.values().flatten()).any(is_requested)
}

/// No change starts while a node may go down.
fn held(state: &ManagedCluster, summary: &str, stages: &[Stage]) -> Option<NextStep> {
    let node = state.maintained_node()?;
    if is_requested_restore(state, stages) {
        return None;
    }
    let name = &state.cluster.as_ref()?.name;
    // A preview has no namespace.
    let scope = if state.namespace.is_empty() {
        String::new()
    } else {
        format!(" --in {name} -n {}", state.namespace)
    };
    let end = Means::command(format!("maintenance end{scope}"));
    let message = format!(
        "no change starts during the maintenance of {node}; to end it, {STEP}; next change: {summary}"
    );
    let obstacle = Obstacle::new(Cause::NodeInMaintenance, message).cured_by([end]);
    let status = Status::Paused(PauseReason::Plan(obstacle.message.clone()));
    Some(NextStep { obstacle: Some(obstacle), ..status.into() })
}

/// Returns the write that has to come before a new change.
fn preparation(state: &ManagedCluster) -> Option<Effect> {
    if is_paused(state) {
        return None;
    }
    // Once the last member has left, no nodelist shows which hosts were removed before.
    let released = if state.dissolves() { claims::to_release(state) } else { Vec::new() };
    if !released.is_empty() {
        return Some(Effect::ReleaseHosts(released));
    }
    let unclaimed = claims::to_write(state);
    if unclaimed.is_empty() {
        state.witness_registration().map(Effect::RegisterAtWitness)
    } else {
        Some(Effect::Claim(unclaimed))
    }
}

/// Converts the planner's report to the cluster's state.
fn reported(state: &ManagedCluster, proposal: &Proposal) -> NextStep {
    let report = &proposal.report;
    let mut message = report.sentence.clone();
    let mut obstacle = proposal.obstacle.clone();
    // Only here is the namespace known, which the command needs.
    if let Some(situation) = state.situation()
        && obstacle.as_ref().is_some_and(|it| it.cause == Cause::HostNotEnrolled)
    {
        message.clone_from(&obstacle.insert(not_enrolled(situation, &state.namespace)).message);
    }
    let status = match report.state {
        State::Settled => Status::UpToDate(message),
        State::Proposing => Status::Progressing(Progress::Proposing(message)),
        State::Waiting => Status::Paused(PauseReason::Plan(message)),
        State::Reported => Status::Paused(PauseReason::DriftReported(message)),
        State::Blocked(cause) => {
            let may_be_early = matches!(cause, Cause::HostNotConnected | Cause::HostNotEnrolled);
            if cause.class() == Class::EndsByItself || may_be_early && state.awaits_heartbeats {
                Status::Waiting(WaitReason::Blocked(cause, message))
            } else {
                Status::Stalled(StallReason::Blocked(cause, message))
            }
        }
    };
    NextStep {
        pending: report.waiting_for.clone(),
        remarks: proposal.remarks.clone(),
        obstacle,
        ..status.into()
    }
}

/// Decides the next step of an open change.
fn open_change(state: &ManagedCluster, change: &OpenChange) -> NextStep {
    if let Some(handoff) = handoff::update(change, state) {
        let progress = Progress::HandingOff(change.summary.clone());
        return progressing(progress, Effect::HandOff(handoff));
    }
    let rollout = state.desired().map(|desired| &desired.rollout);
    let missing_certificates = certificates::missing(change, state);
    let context = AdvanceContext {
        hosts: &state.observed.hosts,
        generation: state.cluster.as_ref().and_then(|cluster| cluster.generation),
        paused: is_paused(state),
        disarms: rollout.is_some_and(|it| it.high_availability == HighAvailability::Disarm),
        need: approval::need_of_change(change, state.situation(), &state.observed)
            .or_else(|| state.inherited_need().filter(|_| change.released == 0)),
        certificates: missing_certificates.as_ref(),
    };
    match advance(change, context) {
        Next::Release(1) | Next::Ask(_) if is_obsolete_repair(state, change) => {
            finish(Ending::Superseded(SupersededBy::FaultChanged))
        }
        // Somebody has repaired by hand what the change was to repair.
        Next::Ask(_) if change.released == 0 && is_settled(state) => {
            finish(Ending::Superseded(SupersededBy::FaultChanged))
        }
        Next::Release(1) | Next::Ask(_) | Next::Wait(_) if blocks_rescue(state, change) => {
            finish(Ending::Superseded(SupersededBy::QuorumLost))
        }
        Next::Ask(_)
        | Next::Wait(
            StageWait::NotReleased(1, _) | StageWait::NotReleased(_, Unready::TaskRuns(..)),
        ) if blocks_repair(state, change) => finish(Ending::Superseded(SupersededBy::NewerChange)),
        Next::Ask(_) | Next::Wait(StageWait::NotReleased(..))
            if cleans_disconnected_host(state, change) =>
        {
            finish(Ending::Superseded(SupersededBy::FaultChanged))
        }
        Next::Release(1) | Next::Ask(_) if let Some(why) = outdated_import(state, change) => {
            finish(Ending::Superseded(SupersededBy::Refused(Box::new(why))))
        }
        Next::Release(1) => {
            held(state, &change.summary, &change.stages).unwrap_or_else(|| begin(state, change))
        }
        Next::Release(number) => release(change, number),
        Next::Finish(ending) => finish(ending),
        Next::Ask(need) => ask(state, change, need),
        Next::Wait(wait) => waiting(state, change, wait),
    }
}

fn is_settled(state: &ManagedCluster) -> bool {
    state
        .situation()
        .is_some_and(|situation| state.proposal(situation).report.state == State::Settled)
}

/// Whether a repair that has not started is no longer the planner's proposal, as after the old link
/// has healed. That is unknown while the rollout is paused. A rescue also waits for its hosts.
fn is_obsolete_repair(state: &ManagedCluster, change: &OpenChange) -> bool {
    let is_connected = |host| state.observed.hosts.get(host).is_some_and(|view| view.connected);
    let is_proposed = |situation| {
        state.proposal(situation).plan.as_ref().is_some_and(|plan| plan.stages == change.stages)
    };
    let is_known = if change.stages.iter().any(Stage::rescues) {
        change.stages.iter().flat_map(Stage::hosts).all(is_connected)
    } else {
        !state.awaits_heartbeats
            && change.stages.iter().any(|it| it.repair_actions().next().is_some())
    };
    is_known && !is_paused(state) && !state.situation().is_some_and(is_proposed)
}

/// Whether a change is to clean up a manually removed host that has been powered off since. A change
/// that has started first finishes its stages on the members.
fn cleans_disconnected_host(state: &ManagedCluster, change: &OpenChange) -> bool {
    let is_off = |host| state.observed.hosts.get(host).is_some_and(|view| !view.connected);
    let due = if change.released == 0 { change.stages.len() } else { 1 };
    let stages = change.remaining().iter().take(due);
    let mut hosts = stages.filter(|it| cleans_manual_removal(it)).flat_map(Stage::hosts);
    !state.awaits_heartbeats && hosts.any(is_off)
}

/// An approval covers the losses that the plan lists, so other losses need a new plan.
fn outdated_import(state: &ManagedCluster, change: &OpenChange) -> Option<Refusal> {
    let (host, _) = change.stages.iter().find_map(Stage::guest_import)?;
    let plan = state.proposal(state.situation()?).plan.as_ref()?;
    let is_same = PlanIdentity::of(&plan.stages) == PlanIdentity::of(&change.stages);
    (is_same && !list_same_losses(&plan.stages, &change.stages))
        .then(|| Refusal::ImportUnsafe { host: host.clone(), why: "its losses have changed" })
}

/// A `PveChange` has the losses of an import only in the summary that was approved, so another
/// wording needs another approval.
fn list_same_losses(one: &[Stage], other: &[Stage]) -> bool {
    fn summaries(stages: &[Stage]) -> impl Iterator<Item = &String> {
        stages.iter().filter(|stage| stage.checks_import()).map(|stage| &stage.summary)
    }
    summaries(one).eq(summaries(other))
}

/// Whether an ordinary change has to make way for a rescue. Hosts that are in its stage stay there
/// until they have finished it after all, or until the rescue is approved.
fn blocks_rescue(state: &ManagedCluster, change: &OpenChange) -> bool {
    let is_ordinary = change.stages.iter().all(|it| !it.repairs() && it.risk != Risk::Recovery);
    let may_plan = is_ordinary && !is_paused(state) && state.has_failing_links();
    let Some(situation) = state.situation().filter(|_| may_plan) else { return false };
    let Some(plan) = &state.proposal(situation).plan else { return false };
    let Some(rescue) = plan.stages.first().filter(|stage| stage.rescues()) else { return false };
    let views = || state.observed.hosts.values();
    let can_end = |stage| {
        let has_acted = views()
            .filter_map(|view| change.result_on(view))
            .any(|result| !matches!(result, StageResult::Prepared | StageResult::Refused));
        may_interrupt(rescue, stage, has_acted) && !has_working_ring(state, change)
    };
    change.current_stage().is_none_or(can_end) && prove(plan.clone(), situation).is_ok()
}

/// Whether an ordinary change that has not started, or waits for a task, holds back the repair of a
/// problem. It is planned again after that repair.
fn blocks_repair(state: &ManagedCluster, change: &OpenChange) -> bool {
    let repairs = |stages: &[Stage]| stages.iter().any(|it| it.repair_actions().next().is_some());
    let has_problems = state.symptoms.as_ref().is_some_and(|it| !it.problems.is_empty());
    let may_plan = has_problems && !is_paused(state) && !repairs(&change.stages);
    let Some(situation) = state.situation().filter(|_| may_plan) else { return false };
    let plan = state.proposal(situation).plan.as_ref();
    plan.is_some_and(|plan| repairs(&plan.stages) && prove(plan.clone(), situation).is_ok())
}

/// Whether hosts work on the current stage in a quorate ring that loses no packets. They can finish
/// it, and the missing host may only have booted.
fn has_working_ring(state: &ManagedCluster, change: &OpenChange) -> bool {
    let views = || state.observed.hosts.values().filter(|view| view.connected);
    let works =
        |view| matches!(change.result_on(view), Some(StageResult::Prepared | StageResult::Acting));
    views().all(|view| view.lossy_links.is_empty()) && views().any(|it| it.quorate && works(it))
}

fn ask(state: &ManagedCluster, change: &OpenChange, need: Need) -> NextStep {
    let command = format!("kubectl pvecm approve {} -n {}", change.name, state.namespace);
    let summary = match &state.inherited_hold {
        Some(why) => format!("{} ({why})", change.summary),
        None => change.summary.clone(),
    };
    let request = ApprovalRequest::new(&change.name, &summary, &change.stages, need, command);
    Status::Waiting(WaitReason::Approval(Box::new(request))).into()
}

/// Returns the decision for a change that cannot advance, with the write that may unblock it.
fn waiting(state: &ManagedCluster, change: &OpenChange, wait: StageWait) -> NextStep {
    let (cause, effect) = match &wait {
        StageWait::NotReleased(_, Unready::Certificates(missing)) => (missing.cause(), None),
        _ if is_paused(state) && change.released == 0 => {
            return Status::Paused(PauseReason::Stage(wait)).into();
        }
        _ => (host_cause(state, change), unblocking_write(state, change)),
    };
    let status = match cause {
        Some(cause) => Status::Stalled(StallReason::Stage(cause, wait)),
        None => Status::Waiting(WaitReason::Stage(wait)),
    };
    NextStep { effect, ..status.into() }
}

/// A change is stalled if a host of the current or the next stage is unreachable or paused, because
/// an administrator has to fix that.
fn host_cause(state: &ManagedCluster, change: &OpenChange) -> Option<Cause> {
    let names = change.unfinished().iter().take(2).flat_map(Stage::hosts);
    let hosts = names.filter_map(|host| state.observed.hosts.get(host));
    let hosts: Vec<&HostView> = hosts.filter(|host| host.absence.is_none()).collect();
    if hosts.iter().any(|host| !host.connected) && !state.awaits_heartbeats {
        Some(Cause::HostNotConnected)
    } else {
        hosts.iter().any(|host| host.paused).then_some(Cause::HostPaused)
    }
}

fn unblocking_write(state: &ManagedCluster, change: &OpenChange) -> Option<Effect> {
    if progress::joiner_misses_rollback(change, &state.observed.hosts) {
        return Some(Effect::RelayOutcome);
    }
    let recreated = claims::reenrolled(state);
    (!recreated.is_empty() && !is_paused(state)).then_some(Effect::Claim(recreated))
}

/// Lets the hosts start the first stage, after running the safety checks (guards) again. The change
/// may have waited days for approval, and a link that it relies on may be down by now.
fn begin(state: &ManagedCluster, change: &OpenChange) -> NextStep {
    let Some(situation) = state.situation() else {
        return finish(Ending::Superseded(SupersededBy::SpecChanged));
    };
    let OpenChange { parent, generation, summary, stages, .. } = change;
    let again = Plan::proposed(*parent, *generation, summary.clone(), stages.clone());
    match prove(again, situation) {
        // The safety checks only judge this change. The planner also checks the ones that follow
        // it.
        Ok(_) => match state.proposal(situation) {
            blocked if matches!(blocked.report.state, State::Blocked(_)) => {
                // The hosts learn from their claims what to search for.
                let awaits_search =
                    blocked.obstacle.as_ref().is_some_and(|it| it.cause == Cause::SearchRunning);
                let effect = preparation(state).filter(|_| awaits_search);
                NextStep { effect, ..reported(state, blocked) }
            }
            _reachable => release(change, 1),
        },
        Err(refusal) if refusal.cause().is_temporary() && !has_alternative(state, situation) => {
            refused(refusal)
        }
        Err(refusal) => finish(Ending::Superseded(SupersededBy::Refused(Box::new(refusal)))),
    }
}

/// Whether the cluster no longer needs a change that the safety checks (guards) refuse: it matches
/// its spec, or another plan passes them. Waiting would then block that plan forever.
fn has_alternative(state: &ManagedCluster, situation: Situation<'_>) -> bool {
    let Proposal { report, plan, .. } = state.proposal(situation);
    match plan {
        Some(proposed) => prove(proposed.clone(), situation).is_ok(),
        None => matches!(report.state, State::Settled | State::Reported),
    }
}

fn release(change: &OpenChange, stage: u32) -> NextStep {
    let summary = change.next_stage().map(|stage| stage.summary.clone());
    progressing(Progress::Releasing(summary.unwrap_or_default()), Effect::Release(stage))
}

fn finish(ending: Ending) -> NextStep {
    progressing(Progress::Finishing(ending.clone()), Effect::Finish(ending))
}

fn progressing(progress: Progress, effect: Effect) -> NextStep {
    NextStep::from(Status::Progressing(progress)).with(effect)
}

fn refused(refusal: Refusal) -> NextStep {
    let obstacle = Some(Obstacle::from(&refusal));
    NextStep { obstacle, ..stalled(StallReason::Refused(Box::new(refusal))) }
}

fn stalled(reason: StallReason) -> NextStep {
    Status::Stalled(reason).into()
}

fn is_paused(state: &ManagedCluster) -> bool {
    state.cluster.as_ref().is_some_and(|cluster| cluster.paused)
}

/// Returns the next cleanup step after finished changes.
fn cleanup(state: &ManagedCluster) -> Option<Effect> {
    let mut ended = state.changes.iter().filter(|change| change.outcome.is_some());
    if let Some(change) = ended.find(|change| change.has_finalizer) {
        return Some(Effect::RemoveFinalizer(change.name.clone()));
    }
    let free = claims::to_release(state);
    if !free.is_empty() {
        return Some(Effect::ReleaseHosts(free));
    }
    if let Some(update) = state.witness_registration().filter(|update| is_urgent(update, state)) {
        return Some(Effect::RegisterAtWitness(update));
    }
    let oldest = state.changes.first().filter(|_| state.changes.len() > HISTORY_LIMIT)?;
    (oldest.outcome.is_some() && !oldest.is_deleted)
        .then(|| Effect::DeleteChange(oldest.name.clone()))
}

/// Whether the cluster's entry at a witness (QNetd host) may be written regardless of the planner.
/// That applies to its removal, and to an open change that needs certificate requests signed.
fn is_urgent(update: &Registration, state: &ManagedCluster) -> bool {
    update.entry.is_none() || state.open.is_some() && !is_paused(state)
}
