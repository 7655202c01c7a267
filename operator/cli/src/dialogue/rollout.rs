//! Follows the rollout of an applied spec, and approves the changes that the user has accepted.

use std::time::Duration;

use kube::ResourceExt as _;
use pvecm_core::change::Risk;
use pvecm_core::health::Code;
use pvecm_core::reason::{Reason, is_hold};
use pvecm_crds::change::{Outcome, StageResult};
use pvecm_crds::condition::kind;
use pvecm_crds::{PveChange, PveCluster, PveHost};

use super::consent::{Consent, removes_addresses};
use super::follower::Follower;
use super::preview::Target;
use super::user::{self, Detail};
use crate::exit::Verdict;
use crate::output::render::plan_output::PlanOutput;
use crate::output::render::{affected, problems};
use crate::output::{self, Text, Tone, label, terms};
use crate::source::live::{self, ClusterSnapshot};
use crate::source::plan;

/// Hosts report a change at different moments, so a cluster can be Stalled briefly between two.
const STALL_GRACE: Duration = Duration::from_secs(5);
/// After the last change, links and the QDevice need some time to connect.
const HEALTH_GRACE: Duration = Duration::from_secs(30);

const ROLLED_BACK: &str = "rolled back";

/// The rollout of one generation of a spec.
pub(super) struct Rollout<'a> {
    pub target: &'a Target<'a>,
    pub follower: Follower<'a>,
    /// How to show a change that was not in the plan.
    pub detail: Detail,
    /// Offer to approve such a change.
    pub may_ask: bool,
    /// The object as it was stored.
    pub applied: PveCluster,
    pub consent: Consent,
}

/// The state of a rollout.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum State {
    Ready,
    /// The operator or the hosts are working, as the line describes.
    Working(String),
    /// Nothing will progress without the user. The command ends if this lasts for `grace`.
    Stuck {
        verdict: String,
        cause: String,
        grace: Duration,
    },
}

impl State {
    pub fn of(snapshot: &ClusterSnapshot, applied: &PveCluster) -> Self {
        let cluster = &snapshot.cluster;
        let generation = applied.metadata.generation;
        if (cluster.uid(), cluster.metadata.generation) != (applied.uid(), generation) {
            return Self::after_later_edit(snapshot, generation.unwrap_or_default());
        }
        let status = cluster.reported().filter(|status| status.observed_generation == generation);
        let conditions = || status.into_iter().flat_map(|status| &status.conditions);
        let is = |kind: &str| conditions().any(|c| c.type_ == kind && c.status == "True");
        // While the cluster is not Ready, the `Ready` condition has the reason, whatever the state
        // is.
        let Some(ready) = conditions().find(|condition| condition.type_ == kind::READY) else {
            return Self::Working(format!("waiting for the {}", terms::operator()));
        };
        let stuck = |state: &str, grace| Self::Stuck {
            verdict: terms::choose(format!("{state} ({})", ready.reason), state.to_owned()),
            cause: ready.message.clone(),
            grace,
        };
        if is(kind::READY) {
            Self::Ready
        } else if is(kind::STALLED) {
            stuck("Stalled", STALL_GRACE)
        } else if is_hold(&ready.reason) {
            stuck("not Ready", Duration::ZERO)
        } else if !is(kind::RECONCILING) {
            stuck("not Ready", HEALTH_GRACE)
        } else if let Some(change) = snapshot.open().or_else(|| reported_change(snapshot)) {
            Self::Working(progress(change))
        } else if ready.reason == Reason::ChangeInProgress.as_str() && !terms::are_technical() {
            // The change is not listed yet. Only its plan can be put into plain words.
            Self::Working("waiting for the server".to_owned())
        } else {
            Self::Working(ready.message.clone())
        }
    }

    /// A change that has begun is followed to its end, because it may be rolled back.
    fn after_later_edit(snapshot: &ClusterSnapshot, generation: i64) -> Self {
        let stuck = |verdict: &str, cause| Self::Stuck {
            verdict: verdict.to_owned(),
            cause,
            grace: Duration::ZERO,
        };
        match last_begun(snapshot, generation).map(|change| (change, change.outcome())) {
            Some((change, None)) => Self::Working(progress(change)),
            Some((change, Some(Outcome::RolledBack))) => stuck(ROLLED_BACK, rollback_cause(change)),
            Some(_) | None => {
                stuck("no longer followed", "the spec was edited again meanwhile".to_owned())
            }
        }
    }
}

/// The settings that have left the spec and are still active. `Ready` alone would hide them.
pub(super) fn leftovers(cluster: &PveCluster) -> Text {
    let listed = cluster.reported().into_iter().flat_map(|status| &status.problems);
    let mut text = Text::default();
    let leftovers = listed.filter(|problem| Code::named(&problem.code).is_leftover());
    problems::add(&mut text, leftovers, &problems::now());
    text
}

/// The change that the cluster's status describes. That is read first, so the change may have ended.
fn reported_change(snapshot: &ClusterSnapshot) -> Option<&PveChange> {
    let name = &snapshot.cluster.reported()?.change.as_ref()?.name;
    snapshot.changes.iter().find(|change| change.name_any() == *name)
}

fn is_superseded(change: &PveChange) -> bool {
    change.status.as_ref().is_some_and(|status| status.outcome == Some(Outcome::Superseded))
}

/// The last change for this generation that the hosts have begun.
pub(super) fn last_begun(snapshot: &ClusterSnapshot, generation: i64) -> Option<&PveChange> {
    snapshot
        .changes
        .iter()
        .rfind(|it| it.spec.plan.generation == generation && live::released(it) > 0)
}

fn rollback_cause(change: &PveChange) -> String {
    let message = change.status.as_ref().and_then(|status| status.message.as_deref());
    format!("{}: {}", change.name_any(), message.unwrap_or("the nodes have not confirmed it"))
}

/// Names the hosts that have not confirmed the stage of the open change.
fn awaited_hosts(snapshot: &ClusterSnapshot) -> Option<String> {
    let change = snapshot.open()?;
    let stage = live::released(change);
    let is_awaited = |host: &&PveHost| {
        let applied = host.status.as_ref().and_then(|status| status.applied.as_ref());
        applied.is_some_and(|it| {
            (it.change, it.stage) == (change.spec.number, stage)
                && it.result != StageResult::Confirmed
        })
    };
    let names: Vec<_> = snapshot.hosts.values().filter(is_awaited).map(live::node_name).collect();
    names.first()?;
    Some(format!("{}: stage {stage} still waits for {}", change.name_any(), names.join(", ")))
}

/// The plan of the open change, if that waits for approval.
pub fn waiting_plan(
    snapshot: &ClusterSnapshot,
    change: &PveChange,
) -> anyhow::Result<Option<PlanOutput>> {
    let is_current = Some(change.spec.plan.generation) == snapshot.cluster.metadata.generation;
    if !is_current || change.spec.approved || live::released(change) > 0 {
        return Ok(None);
    }
    let answer = plan::of_cluster(snapshot)?;
    Ok(answer.plan.as_ref().is_some_and(|plan| plan.waits.is_some()).then_some(answer))
}

/// One line about the stage that a change is in.
pub fn progress(change: &PveChange) -> String {
    let name = change.name_any();
    let plan = &change.spec.plan;
    let number = live::released(change);
    let index = usize::try_from(number - 1).ok();
    match index.and_then(|index| affected::stage_summary(change, index)) {
        Some(stage) => format!("{name}: stage {number} of {}: {stage}", plan.stages.len()),
        None => format!("{name}: {}", affected::summary(&plan.summary, &affected::stages(change))),
    }
}

impl Rollout<'_> {
    /// Prints progress until the cluster is Ready, needs the user, or the timeout expires.
    pub async fn follow(mut self) -> anyhow::Result<Verdict> {
        let mut last_obstacle = None;
        while let Some(snapshot) = self.follower.next_snapshot().await? {
            last_obstacle = None;
            match self.advance(&snapshot).await? {
                State::Ready => {
                    output::show(&leftovers(&snapshot.cluster))?;
                    return self.end(Verdict::Fine, "Ready", None);
                }
                State::Stuck { verdict, cause, grace } => {
                    last_obstacle = Some((verdict, cause));
                    if self.follower.quiet_time() >= grace {
                        break;
                    }
                }
                State::Working(line) => {
                    self.follower.report(line)?;
                    if let Some(line) = awaited_hosts(&snapshot) {
                        self.follower.report_delay(line)?;
                    }
                }
            }
        }
        let (verdict, cause) = last_obstacle.unwrap_or_else(|| {
            let goes_on =
                terms::choose("operator continues with the applied spec", "server goes on");
            ("not Ready yet".to_owned(), format!("the timeout expired; the {goes_on}"))
        });
        self.end(Verdict::Findings, &verdict, Some(cause))
    }

    /// Approves the open change if it waits and the user has accepted it. Returns the new state.
    async fn advance(&mut self, snapshot: &ClusterSnapshot) -> anyhow::Result<State> {
        let state = State::of(snapshot, &self.applied);
        let (State::Working(_), Some(change)) = (&state, snapshot.open()) else { return Ok(state) };
        let Some(answer) = waiting_plan(snapshot, change)? else { return Ok(state) };
        let Some(shown) = &answer.plan else { return Ok(state) };
        let name = change.name_any();
        let command = plan::approve_command(change);
        let risk = shown.risk;
        let unapproved = |cause| State::Stuck {
            verdict: "needs approval".to_owned(),
            cause,
            grace: Duration::ZERO,
        };
        if risk > Risk::Outage {
            return Ok(unapproved(format!(
                "{name} has the risk {}, so it needs `{command}`",
                terms::risk(risk)
            )));
        }
        for superseded in snapshot.changes.iter().filter(|it| is_superseded(it)) {
            self.consent.give_back(&superseded.name_any());
        }
        if !self.consent.take(&name, shown) {
            let last = last_begun(snapshot, change.spec.plan.generation);
            if let Some(last) = last.filter(|it| it.outcome() == Some(Outcome::RolledBack)) {
                let verdict = ROLLED_BACK.to_owned();
                let cause = rollback_cause(last);
                return Ok(State::Stuck { verdict, cause, grace: Duration::ZERO });
            }
            output::say(if removes_addresses(shown) {
                "The new addresses are in use. Check that you reach every node there, before the old ones go:".to_owned()
            } else {
                format!("{name} was not in the plan. The plan is now:")
            })?;
            user::show_plan(&answer, self.detail.clone())?;
            let may_ask = self.may_ask && answer.changes().all(|it| it.lost_settings().is_none());
            if !may_ask || user::confirm("Approve these changes?")? != Some(true) {
                return Ok(unapproved(format!(
                    "{name} is not approved; review it and run `{command}`"
                )));
            }
            self.consent = Consent::to(&answer);
            self.consent.take(&name, shown);
        }
        self.follower.approve(change).await?;
        Ok(State::Working(format!("{name}: approved")))
    }

    fn end(&self, verdict: Verdict, state: &str, cause: Option<String>) -> anyhow::Result<Verdict> {
        let name = self.target.name();
        let namespace = &self.target.namespace;
        let mut text = Text::default();
        text.verdict(name, if verdict == Verdict::Fine { Tone::Good } else { Tone::Bad }, state);
        if let Some(cause) = cause {
            let help = format!("`kubectl pvecm explain {name} -n {namespace}`");
            text.facts(&[("Cause", cause), (label::HELP, help)]);
        }
        output::show(&text)?;
        Ok(verdict)
    }
}
