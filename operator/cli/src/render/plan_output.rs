//! The data that `plan` prints. It comes from the operator's own planner, safety checks (guards)
//! and approval rules.

use std::collections::BTreeMap;
use std::net::IpAddr;

use pvecm_core::approval::{Interruption, Need, need_of_away, need_of_stages};
use pvecm_core::change::{Action, Parent, Risk, Stage};
use pvecm_core::conf::{Config, Document};
use pvecm_core::datacenter::{DatacenterWrite, Traffic, Transfer};
use pvecm_core::desired::{DesiredCluster, Rollout};
use pvecm_core::guard::guard;
use pvecm_core::ids::{Digest, Fingerprint, HostName};
use pvecm_core::observed::{HostView, ObservedCluster};
use pvecm_core::plan::{Planned, State, plan};
use pvecm_core::qdevice::{Authority, DesiredDevice, DeviceWish, SecretView, Voter};
use pvecm_crds::condition::reason;
use serde::Serialize;

use super::later_changes::RemainingWork;
use crate::render::diff::unified;

/// The entry of `waiting_for` while the rollout is paused.
pub const PAUSE: &str = "the end of the pause (`rollout.paused`)";

/// The changes that a spec leads to.
#[derive(Debug, Serialize)]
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
    /// The next change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub plan: Option<PlanView>,
    /// The changes that follow `plan`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outlook: Option<RemainingWork>,
    /// Preconditions, later work and warnings.
    pub waiting_for: Vec<String>,
    /// Information that the plan could not take into account.
    pub not_known: Vec<String>,
    /// Whether the plan was made from files alone.
    #[serde(skip)]
    pub is_offline: bool,
}

/// One change.
#[derive(Debug, Serialize)]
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
    /// The stages.
    pub stages: Vec<StageView>,
    /// Its description in one line.
    #[serde(skip)]
    pub summary: String,
    /// The stages as the hosts execute them.
    #[serde(skip)]
    pub planned: Vec<Stage>,
}

/// One stage.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct StageView {
    /// Its description in one line.
    pub summary: String,
    /// Its risk.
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
    /// Whether it is approved.
    pub approved: bool,
    /// A reason for approval that does not depend on the rollout settings.
    pub held: Option<Need>,
    /// The configuration that it starts from.
    pub parent: Option<Parent>,
    /// The content of `parent`, if it is the result of an earlier change that no host has yet.
    pub parent_text: Option<&'a str>,
    /// Its stages.
    pub stages: &'a [Stage],
}

/// Runs the planner and its safety checks (guards), also during a pause. The plugin does not read
/// Secrets, so a Secret in the spec is assumed to be usable.
pub fn plan_spec(desired: &DesiredCluster, observed: &ObservedCluster) -> PlanOutput {
    let mut answer = plan_and_prove(desired, &with_secret(desired, observed));
    answer.not_known.extend(external(desired).map(|(secret, address)| {
        format!("whether the Secret {secret} has the certificates for the QNetd at {address}")
    }));
    answer
}

/// The observed state, assuming that the Secret named in the spec is usable.
pub fn with_secret(desired: &DesiredCluster, observed: &ObservedCluster) -> ObservedCluster {
    let usable = |(_, address)| SecretView::Usable(authority_in_use(address, observed));
    ObservedCluster { secret: external(desired).map(usable), ..observed.clone() }
}

/// The name of the Secret and the address of an external QNetd, if the spec has one.
fn external(desired: &DesiredCluster) -> Option<(&str, IpAddr)> {
    let DeviceWish::Present(DesiredDevice { voter, .. }) = desired.device.as_ref()? else {
        return None;
    };
    match voter {
        Voter::External { address, secret } => Some((secret, *address)),
        Voter::Managed { .. } => None,
    }
}

/// The CA that the Secret is assumed to contain: that of the nodes which already use this QNetd.
fn authority_in_use(address: IpAddr, observed: &ObservedCluster) -> Authority {
    let votes_there = |host: &&HostView| {
        let text = host.pmxcfs_file.as_ref().and_then(|file| file.text.as_ref());
        let config = text.and_then(|text| Config::read(&Document::parse(text.as_bytes())).ok());
        let device = config.and_then(|config| config.quorum.device);
        device.and_then(|device| device.host).is_some_and(|host| host == address.to_string())
    };
    let mut voting = observed.hosts.values().filter(votes_there);
    let held = voting.find_map(|host| host.device.certificate);
    let fingerprint = held.map_or_else(|| Digest::of(b""), |held| held.authority);
    Authority { certificate: "(that of the Secret)".to_owned(), fingerprint }
}

fn plan_and_prove(desired: &DesiredCluster, observed: &ObservedCluster) -> PlanOutput {
    let rollout = Rollout { paused: false, ..desired.rollout.clone() };
    let awake = DesiredCluster { rollout, ..desired.clone() };
    let Planned { report, plan: proposed } = plan(&awake, observed);
    let reason = match report.state {
        State::Settled => reason::AS_WANTED,
        State::Proposing => reason::CHANGE_IN_PROGRESS,
        State::Waiting => reason::PAUSED,
        State::Reported => reason::DRIFT_REPORTED,
        State::Blocked(blocker) => blocker.reason(),
    };
    let mut answer = PlanOutput {
        cluster: desired.name.to_string(),
        reason: reason.to_owned(),
        sentence: report.sentence,
        stopped: matches!(report.state, State::Blocked(_)),
        plan: None,
        outlook: None,
        waiting_for: report.waiting_for,
        not_known: Vec::new(),
        is_offline: false,
    };
    let Some(proposed) = proposed else { return answer };
    match guard(proposed, &awake, observed) {
        Ok(proven) => {
            let (parent, stages) = (proven.parent, proven.stages.as_slice());
            let found = PlanSource {
                summary: &proven.summary,
                change: None,
                approved: false,
                held: None,
                parent,
                parent_text: None,
                stages,
            };
            answer.plan = Some(PlanView::of(&found, &desired.rollout, observed));
            answer.outlook = RemainingWork::after(stages, &awake, observed);
            if desired.rollout.paused {
                reason::PAUSED.clone_into(&mut answer.reason);
                answer.waiting_for.insert(0, PAUSE.to_owned());
            }
        }
        Err(refusal) => {
            answer.stopped = true;
            (answer.reason, answer.sentence) = (refusal.reason().to_owned(), refusal.sentence());
        }
    }
    answer
}

impl PlanOutput {
    /// The output for a spec that is invalid regardless of the hosts.
    pub fn invalid(cluster: String, why: &impl ToString) -> Self {
        Self::blocked(cluster, reason::INVALID_SPEC, why.to_string())
    }

    /// The output without any change, for this reason.
    pub fn blocked(cluster: String, reason: &str, message: String) -> Self {
        Self {
            cluster,
            reason: reason.to_owned(),
            sentence: message,
            stopped: true,
            plan: None,
            outlook: None,
            waiting_for: Vec::new(),
            not_known: Vec::new(),
            is_offline: false,
        }
    }

    /// All changes, in order.
    pub fn changes(&self) -> impl Iterator<Item = &PlanView> {
        let later = self.outlook.iter().flat_map(|outlook| &outlook.later_changes);
        self.plan.iter().chain(later.map(|change| &change.plan))
    }
}

impl PlanView {
    /// Describes a change, with the diff of each stage against the stage before it.
    pub fn of(found: &PlanSource<'_>, rollout: &Rollout, observed: &ObservedCluster) -> Self {
        let stages = found.stages;
        let risk = Stage::worst(stages);
        let begun = found.change.as_ref().is_some_and(|(_, released)| *released > 0);
        let waits = found
            .held
            .or_else(|| need_of_away(stages, observed))
            .or_else(|| need_of_stages(stages, rollout));
        let waits = waits.filter(|_| !found.approved && !begun);
        Self {
            change: found.change.as_ref().map(|(name, _)| name.clone()),
            released: found.change.as_ref().map_or(0, |(_, released)| *released),
            risk,
            waits: waits.map(|need| need.to_string()),
            approve_with: None,
            summary: found.summary.to_owned(),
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
