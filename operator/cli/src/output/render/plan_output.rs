//! The data that `plan` prints. [`crate::source::plan`] gets it from the operator's own decision.

use std::collections::BTreeMap;

use pvecm_core::change::{Action, Parent, Risk, Stage};
use pvecm_core::ids::{Digest, Fingerprint, HostName};
use pvecm_core::pve::datacenter::{DatacenterWrite, Traffic, Transfer};
use pvecm_core::reason::{Cure, Obstacle, Reason, Remark, RemarkKind, Step};
use pvecm_core::rollout::approval::{Interruption, Need};
use pvecm_core::situation::observed::ObservedCluster;
use serde::Serialize;

use crate::output::command_line;
use crate::output::render::affected::{self, RunningGuests};
use crate::output::render::diff::unified;

/// The entry of `waiting_for` while the rollout is paused.
pub const PAUSE: &str = "the end of the pause (`rollout.paused`)";

/// The changes that a spec leads to.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PlanOutput {
    /// The cluster's name.
    pub cluster: String,
    /// The reason, as in the cluster's conditions.
    pub reason: String,
    /// The message for that reason.
    pub sentence: String,
    /// Whether no change can start: the planner is blocked, a safety check refuses the plan, or the
    /// spec is invalid.
    pub stopped: bool,
    /// The edits and commands that `sentence` names.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub cures: Vec<Cure>,
    /// `sentence` as data, if it is the message of an obstacle.
    #[serde(skip)]
    pub steps: Vec<Step>,
    /// Whether the obstacle can end without an edit, as when a node is switched on.
    #[serde(skip)]
    pub may_end: bool,
    /// What will stall the cluster after the next change.
    #[serde(skip)]
    pub later_obstacle: Option<Obstacle>,
    /// The next change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub plan: Option<PlanView>,
    /// The changes that follow `plan`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outlook: Option<RemainingWork>,
    /// Preconditions, later work and warnings.
    pub waiting_for: Vec<String>,
    /// The entries of `waiting_for` that stand for later changes.
    #[serde(skip)]
    pub later_work: Vec<String>,
    /// Information that the plan could not take into account.
    pub not_known: Vec<String>,
    /// The protections that the edit of the spec ends.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ends: Vec<String>,
    /// The edit of the stored spec. Some edits, such as `maxRisk`, plan no change.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub spec_diff: String,
    /// Whether the plan was made from files alone.
    #[serde(skip)]
    pub is_offline: bool,
    /// The guests that run now. Empty for a plan from files.
    #[serde(skip)]
    pub running_guests: RunningGuests,
}

/// Everything that remains to be done after the next change.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RemainingWork {
    /// The highest risk of all changes, including the next one.
    pub highest_risk: Risk,
    /// The first change with that risk; the next change is number 1.
    pub riskiest_change: usize,
    /// The hosts that this change interrupts.
    pub interruption: Interruption,
    /// The changes after the next one, in order.
    pub later_changes: Vec<LaterChange>,
    /// Why no further change can be planned yet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub blocked_by: Option<String>,
}

/// A predicted change, for which the operator has not created a `PveChange` yet.
#[derive(Debug, Clone, Serialize)]
pub struct LaterChange {
    /// Its description in one line.
    pub summary: String,
    /// Its risk and stages.
    #[serde(flatten)]
    pub plan: PlanView,
}

/// One change.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PlanView {
    /// The name of the `PveChange`, if it exists already.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub change: Option<String>,
    /// The highest risk of its stages.
    pub risk: Risk,
    /// Why it needs approval; absent if it starts automatically.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waits: Option<String>,
    /// The command that approves it, if it exists and needs approval.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub approve_with: Option<String>,
    /// The hosts that it interrupts.
    pub interruption: Interruption,
    /// The last stage that the hosts may start, counted from 1; 0 before the change starts.
    pub released: u32,
    pub stages: Vec<StageView>,
    /// Its description in one line.
    #[serde(skip)]
    pub summary: String,
    /// The networks and addresses that it affects.
    #[serde(skip)]
    pub addresses: Vec<String>,
    /// Whether only the cluster's general policy makes it wait for approval.
    #[serde(skip)]
    pub waits_by_policy: bool,
    /// What it loses, and what else the administrator should know.
    #[serde(skip)]
    pub remarks: Vec<Remark>,
    /// The stages as the hosts execute them.
    #[serde(skip)]
    pub planned: Vec<Stage>,
}

/// One stage.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct StageView {
    /// Its description in one line.
    pub summary: String,
    pub risk: Risk,
    /// The hosts that it interrupts.
    pub interruption: Interruption,
    /// The seconds after which the hosts roll it back unless it is confirmed.
    pub confirm_timeout_secs: u32,
    /// `config_version` after the stage.
    pub config_version: u64,
    /// Its diff of corosync.conf or datacenter.cfg; empty if it writes neither.
    pub diff: String,
    /// For each joining host, the fingerprint of the public key with which the authkey is encrypted
    /// for it.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub sealing_keys: BTreeMap<HostName, Fingerprint>,
}

/// The input for a [`PlanView`].
#[derive(Debug)]
pub struct PlanSource<'a> {
    /// The description of the change.
    pub summary: &'a str,
    /// The name of the `PveChange` and the last stage that the hosts may start, if it exists
    /// already.
    pub change: Option<(String, u32)>,
    /// Why it waits for approval, if it does.
    pub waits: Option<Need>,
    /// The configuration that it starts from.
    pub parent: Option<Parent>,
    /// The content of `parent`, if it is the result of an earlier change that no host has yet.
    pub parent_text: Option<&'a str>,
    pub stages: &'a [Stage],
    /// What it loses, and what else the administrator should know.
    pub remarks: &'a [Remark],
}

impl PlanView {
    /// Why this waiting change must not be approved without `--allow-lost-settings`.
    pub fn lost_settings(&self) -> Option<String> {
        let lost = self.remarks.iter().filter(|remark| remark.kind == RemarkKind::LostSetting);
        let lost: Vec<&str> = lost.map(|remark| remark.text.as_str()).collect();
        (self.waits.is_some() && !lost.is_empty()).then(|| {
            format!(
                "{}; create in the cluster what you still need, and run `{} --allow-lost-settings`",
                lost.join("; "),
                command_line::typed()
            )
        })
    }
}

impl PlanOutput {
    /// Counts the plan as blocked if the cluster would stall after the next change.
    pub fn stop_at_later_obstacle(&mut self) {
        if let Some(Obstacle { cause, message, cures, steps, .. }) = self.later_obstacle.take() {
            cause.reason().clone_into(&mut self.reason);
            (self.sentence, self.cures, self.steps, self.stopped) = (message, cures, steps, true);
        }
    }

    /// The output for a spec that is invalid regardless of the hosts.
    pub fn invalid(cluster: String, why: &impl ToString) -> Self {
        Self::blocked(cluster, Reason::InvalidSpec, why.to_string())
    }

    /// The output without any change, for this reason.
    pub fn blocked(cluster: String, reason: Reason, message: String) -> Self {
        Self {
            cluster,
            reason: reason.to_string(),
            sentence: message,
            stopped: true,
            cures: Vec::new(),
            steps: Vec::new(),
            may_end: false,
            later_obstacle: None,
            plan: None,
            outlook: None,
            waiting_for: Vec::new(),
            later_work: Vec::new(),
            not_known: Vec::new(),
            ends: Vec::new(),
            spec_diff: String::new(),
            is_offline: false,
            running_guests: RunningGuests::new(),
        }
    }

    /// The entries of `waiting_for`, without the later changes if the outlook has all of them.
    pub fn unplanned(&self) -> impl Iterator<Item = &String> {
        let has_all = self.outlook.as_ref().is_some_and(|outlook| outlook.blocked_by.is_none());
        self.waiting_for.iter().filter(move |entry| !(has_all && self.later_work.contains(entry)))
    }

    /// All changes, in order.
    pub fn changes(&self) -> impl Iterator<Item = &PlanView> {
        let later = self.outlook.iter().flat_map(|outlook| &outlook.later_changes);
        self.plan.iter().chain(later.map(|change| &change.plan))
    }
}

impl PlanView {
    /// Describes a change, with the diff of each stage against the stage before it.
    pub fn of(found: &PlanSource<'_>, observed: &ObservedCluster) -> Self {
        let stages = found.stages;
        let risk = Stage::worst(stages);
        Self {
            change: found.change.as_ref().map(|(name, _)| name.clone()),
            released: found.change.as_ref().map_or(0, |(_, released)| *released),
            risk,
            waits: found.waits.map(|need| need.to_string()),
            approve_with: None,
            summary: affected::summary(found.summary, stages),
            addresses: affected::addresses(stages, found.parent.is_none(), observed),
            waits_by_policy: matches!(found.waits, Some(Need::Manual | Need::Above(_))),
            remarks: found.remarks.to_vec(),
            planned: stages.to_vec(),
            interruption: Interruption::of(stages),
            stages: StageView::list(found.parent, found.parent_text, stages, observed),
        }
    }
}

impl StageView {
    /// Describes the stages of a change. `parent` and `parent_text` are as in [`PlanSource`].
    pub fn list(
        parent: Option<Parent>,
        parent_text: Option<&str>,
        stages: &[Stage],
        observed: &ObservedCluster,
    ) -> Vec<Self> {
        let first = match parent {
            None => (None, Some("")),
            Some(parent) => {
                (Some(parent.version.0), parent_text.or_else(|| text(parent.digest, observed)))
            }
        };
        let befores = [first].into_iter().chain(stages.iter().map(end));
        befores.zip(stages).map(|(before, stage)| Self::of(before, stage, observed)).collect()
    }

    fn of(before: Revision<'_>, stage: &Stage, observed: &ObservedCluster) -> Self {
        Self {
            summary: stage.summary.clone(),
            risk: stage.risk,
            interruption: Interruption::of(std::slice::from_ref(stage)),
            confirm_timeout_secs: stage.confirm_timeout_secs,
            config_version: stage.config.version.0,
            diff: match stage.datacenter_write() {
                Some(write) => lines(write, observed),
                None => difference(before, stage),
            },
            sealing_keys: stage.actions.values().flatten().filter_map(sealing_key).collect(),
        }
    }
}

/// The fingerprint of the public key for which an action encrypts the authkey. It is taken from the
/// plan, because the sender uses that key. Offline plans have none.
fn sealing_key(action: &Action) -> Option<(HostName, Fingerprint)> {
    let Action::SealAuthkey { to, recipient } = action else { return None };
    recipient.starts_with("age1").then(|| (to.clone(), Fingerprint::of(recipient.as_bytes())))
}

/// The version and content of a corosync.conf. A new cluster has no version, and the content is
/// missing if no host has reported it.
type Revision<'a> = (Option<u64>, Option<&'a str>);

/// The configuration after a stage.
fn end(stage: &Stage) -> Revision<'_> {
    (Some(stage.config.version.0), Some(&stage.config.text))
}

/// The configuration with this digest, if a host has reported it.
fn text(digest: Digest, observed: &ObservedCluster) -> Option<&str> {
    let views = observed.hosts.values();
    let mut files = views.flat_map(|view| view.pmxcfs_file.iter().chain(&view.disk_file));
    files.find(|file| file.digest == digest && file.text.is_some())?.text.as_deref()
}

/// A stage's diff of corosync.conf.
fn difference((version, before): Revision<'_>, stage: &Stage) -> String {
    let named = |version: Option<u64>| match version {
        Some(version) => format!("corosync.conf (version {version})"),
        None => "/dev/null".to_owned(),
    };
    let after = named(Some(stage.config.version.0));
    match before {
        Some(before) => unified((&named(version), before), (&after, &stage.config.text)),
        None => format!("no host has reported the content of {}\n", named(version)),
    }
}

/// A stage's diff of datacenter.cfg. The hosts report only the lines that a spec manages.
fn lines(write: &DatacenterWrite, observed: &ObservedCluster) -> String {
    let mut files = observed.hosts.values().filter_map(|view| view.datacenter.as_ref());
    let Some(before) = files.find(|file| file.digest == write.parent) else {
        return "datacenter.cfg has changed since this stage was planned\n".to_owned();
    };
    let line = |(traffic, line): (Traffic, Option<Transfer>)| match line {
        Some(line) => format!("{}: {line}\n", traffic.key()),
        None => String::new(),
    };
    let is = |traffic| (traffic, before.line(traffic).unwrap_or_default());
    let will_be = |traffic| (traffic, write.lines.get(&traffic).copied().unwrap_or(is(traffic).1));
    let old = Traffic::ALL.map(is).map(line).concat();
    let new = Traffic::ALL.map(will_be).map(line).concat();
    unified(("datacenter.cfg", &old), ("datacenter.cfg", &new))
}
