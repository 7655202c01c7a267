//! Advances an open (unfinished) change: releases its next stage to the hosts, finishes it, or
//! waits.
//!
//! This module does no I/O. A host's confirmation of a stage counts only if the state that the host
//! reports agrees, because a successful reload command proves nothing about other nodes. A stage is
//! never skipped and a release is never withdrawn: the hosts finish a released stage with or
//! without the operator.

mod progress;

use std::collections::{BTreeMap, BTreeSet};

use prometheus_client::encoding::EncodeLabelValue;
use pvecm_core::approval::Need;
use pvecm_core::change::{Action, Course, Parent, Risk, Stage};
use pvecm_core::guard::Refusal;
use pvecm_core::ha::HaState;
use pvecm_core::ids::{ChangeNumber, Digest, HostName};
use pvecm_core::observed::{AppliedStage, Claim, FileView, HostView};

use super::certificates::Awaited;
pub use progress::given_up;
use progress::{Progress, gone, progress};

/// A change without an outcome.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OpenChange {
    /// Name of the object.
    pub name: String,
    /// Its number.
    pub number: ChangeNumber,
    /// The digest of its plan, computed as the agents do.
    pub digest: Digest,
    /// The configuration that it starts from.
    pub parent: Option<Parent>,
    /// Generation of the spec that asked for it.
    pub generation: i64,
    /// An administrator has approved it.
    pub approved: bool,
    /// Its stages, in order. Never empty.
    pub stages: Vec<Stage>,
    /// The highest stage that the hosts may start, counted from 1; 0 before the first.
    pub released: u32,
    /// Its object, or its cluster, is being deleted.
    pub ending: bool,
    /// A change with a higher number exists. Agents only act on the highest.
    pub overtaken: bool,
}

impl OpenChange {
    /// Whether a host's report refers to this change.
    pub(super) fn is_of(&self, applied: &AppliedStage) -> bool {
        applied.change == self.number && applied.digest == self.digest
    }
}

/// The inputs for deciding a change's next step, other than the change itself.
#[derive(Debug, Clone, Copy)]
pub struct AdvanceContext<'a> {
    /// The observed hosts.
    pub hosts: &'a BTreeMap<HostName, HostView>,
    /// The spec's generation, or `None` if the PveCluster was deleted.
    pub generation: Option<i64>,
    /// Nothing new may start.
    pub paused: bool,
    /// High availability may be disarmed for a change.
    pub disarms: bool,
    /// The reason why the change needs approval, if it does.
    pub need: Option<Need>,
    /// The certificates that the next stage still waits for.
    pub awaits: Option<&'a Awaited>,
}

/// How a change ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, EncodeLabelValue)]
pub enum Ending {
    /// All stages are applied.
    Succeeded,
    /// A stage was rolled back or refused. The earlier stages stay applied.
    RolledBack,
    /// The change ended between stages because it became obsolete.
    Superseded,
    /// A stage is neither applied nor rolled back.
    Failed,
}

impl Ending {
    /// All variants.
    pub const ALL: [Self; 4] = [Self::Succeeded, Self::RolledBack, Self::Superseded, Self::Failed];

    /// Whether this outcome is more severe than `other`.
    fn is_worse_than(self, other: Self) -> bool {
        let rank = |ending| match ending {
            Self::Succeeded | Self::Superseded => 0,
            Self::RolledBack => 1,
            Self::Failed => 2,
        };
        rank(self) > rank(other)
    }
}

/// The next step for a change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Next {
    /// Let the hosts begin this stage, counted from 1.
    Release(u32),
    /// Write the outcome, with its reason.
    Finish(Ending, String),
    /// Wait for approval.
    Ask(Need),
    /// Wait for this reason.
    Wait(String),
    /// Wait for QDevice certificates, for this reason.
    WaitForWitness(String),
}

/// Decides the next step for an open change.
#[must_use]
pub fn drive(change: &OpenChange, context: AdvanceContext<'_>) -> Next {
    if change.overtaken && change.released == 0 {
        return Next::Finish(Ending::Superseded, "a newer change was created".to_owned());
    }
    // A host's report does not replace an approval, and the API server would refuse the release.
    let lacks_approval = change.released == 0 && context.need.is_some() && !change.approved;
    if !lacks_approval && was_released_further(change, context.hosts) {
        return Next::Release(change.released + 1);
    }
    match current_stage(change) {
        None => before(change, context),
        Some(stage) => match progress(change, stage, context.hosts) {
            Progress::Held => at_boundary(change, context),
            Progress::Ended(ending, sentence) => {
                Next::Finish(ending, format!("{}: {sentence}", place(change)))
            }
            Progress::Running(sentence) => Next::Wait(format!("{}: {sentence}", place(change))),
        },
    }
}

/// Whether a host has started a later stage than the one that the operator has released. That
/// happens when etcd is restored from a backup that predates the release. The release must be
/// repeated, or the change would wait forever.
fn was_released_further(change: &OpenChange, hosts: &BTreeMap<HostName, HostView>) -> bool {
    let of = |view: &HostView| {
        let applied = view.applied.as_ref().filter(|applied| change.is_of(applied))?;
        Some(applied.stage)
    };
    let furthest = hosts.values().filter_map(of).max();
    next_stage(change).is_some() && furthest.is_some_and(|stage| stage > change.released)
}

/// Formats the position, such as `stage 2 of 5`.
fn place(change: &OpenChange) -> String {
    format!("stage {} of {}", change.released, change.stages.len())
}

/// Returns the last released stage.
pub(super) fn current_stage(change: &OpenChange) -> Option<&Stage> {
    let index = usize::try_from(change.released).ok()?.checked_sub(1)?;
    change.stages.get(index)
}

/// The next stage to release to the hosts.
pub(super) fn next_stage(change: &OpenChange) -> Option<&Stage> {
    change.stages.get(usize::try_from(change.released).ok()?)
}

/// Starts a change of which no stage has been released to the hosts, or drops it if it is obsolete.
fn before(change: &OpenChange, context: AdvanceContext<'_>) -> Next {
    let superseded = |why: &str| Next::Finish(Ending::Superseded, why.to_owned());
    if change.ending || context.generation.is_none() {
        return superseded("the change was deleted before it started");
    }
    if context.generation != Some(change.generation) {
        return superseded("the spec changed before the change started");
    }
    if is_lost(change, context.hosts) {
        return superseded("quorum was lost before the change started");
    }
    let parent = change.parent.map(|parent| parent.digest);
    let Some(need) = context.need.filter(|_| !change.approved) else {
        return step(change, context, parent);
    };
    if let Some(why) = outdated(change, context.hosts, parent) {
        return superseded(why);
    }
    // A change that needs an absent host could never start, and no quorum recovery is planned while
    // it waits.
    let mut hosts = change.stages.iter().flat_map(Stage::hosts);
    match hosts.find_map(|host| gone(host, context.hosts.get(host))) {
        Some(why) => superseded(&why),
        None => Next::Ask(need),
    }
}

/// Whether no host has quorum and some are declared dead. That needs a recovery, which is not
/// planned while another change is open.
fn is_lost(change: &OpenChange, hosts: &BTreeMap<HostName, HostView>) -> bool {
    let recovers = change.stages.iter().any(|stage| stage.risk == Risk::Recovery);
    let is_dead = |view: &HostView| !view.connected && view.declared_dead().is_some();
    let is_quorate = |view: &HostView| view.connected && view.quorate;
    change.parent.is_some()
        && !recovers
        && hosts.values().any(is_dead)
        && !hosts.values().any(is_quorate)
}

/// Releases the next stage or ends the change, once all hosts have applied the current stage. A
/// change that is being deleted continues if its next stage restores missing quorum votes and can
/// start now.
fn at_boundary(change: &OpenChange, context: AdvanceContext<'_>) -> Next {
    let Some(next) = next_stage(change) else {
        return Next::Finish(Ending::Succeeded, "applied on all hosts".to_owned());
    };
    let active = current_stage(change).map(|stage| stage.config.digest);
    let then = step(change, context, active);
    let goes_on = matches!(then, Next::Release(_)) && restores_votes(change, next);
    let is_deleted = change.ending || context.generation.is_none();
    if is_deleted && !goes_on {
        return Next::Finish(Ending::Superseded, format!("deleted after {}", place(change)));
    }
    then
}

/// Releases the next stage if every host that it concerns is ready for it.
fn step(change: &OpenChange, context: AdvanceContext<'_>, parent: Option<Digest>) -> Next {
    let Some(stage) = next_stage(change) else {
        return Next::Finish(Ending::Failed, "the change has no stages".to_owned());
    };
    if let Some(why) = outdated(change, context.hosts, parent) {
        return Next::Finish(Ending::Superseded, why.to_owned());
    }
    if let Some(why) = stage.hosts().find_map(|host| gone(host, context.hosts.get(host))) {
        return Next::Finish(Ending::Superseded, format!("stage {}: {why}", change.released + 1));
    }
    let edited = context.generation != Some(change.generation);
    if let Some(why) = context.awaits.and_then(|awaited| awaited.given_up(edited)) {
        return Next::Finish(Ending::Superseded, why);
    }
    let rests = change.released == 0 || !restores_votes(change, stage);
    if context.paused && rests {
        return Next::Wait(format!("stage {} waits: paused", change.released + 1));
    }
    // A risky stage would wait forever for the HA watchdog to stop. So the change ends, even if a
    // quorum vote stays missing without that stage.
    let may_end = rests || stage.risk > Risk::Live;
    if context.disarms && may_end && lacks_disarming(change, context.hosts) {
        let why = "the remaining stages need high availability disarmed, which requires a new plan";
        return Next::Finish(Ending::Superseded, why.to_owned());
    }
    let hosts: BTreeSet<_> = stage.hosts().collect();
    let unready = hosts
        .into_iter()
        .find_map(|host| unready(host, stage, context.hosts.get(host), parent))
        .or_else(|| may_reset(change, stage, context.hosts))
        .or_else(|| mixed(stage, context.hosts).filter(|_| rests));
    match unready {
        Some(why) => Next::Wait(format!("stage {} waits: {why}", change.released + 1)),
        None => match context.awaits {
            Some(Awaited { why, .. }) => {
                Next::WaitForWitness(format!("stage {} waits: {why}", change.released + 1))
            }
            None => Next::Release(change.released + 1),
        },
    }
}

/// Whether quorum votes are missing until `next` has run: it restores them itself, or the current
/// stage stopped corosync-qdevice.
fn restores_votes(change: &OpenChange, next: &Stage) -> bool {
    let stopped = |stage: &Stage| stage.has_action(&Action::StopDevice {});
    next.restores_votes() || current_stage(change).is_some_and(stopped)
}

/// Returns a message if members run corosync versions that cannot reload together. The planner
/// checks this too, but an upgrade may have started since.
fn mixed(stage: &Stage, hosts: &BTreeMap<HostName, HostView>) -> Option<String> {
    if stage.course != Course::Write || stage.risk == Risk::Recovery {
        return None;
    }
    let mut all = stage.group.values().filter_map(|host| Some((host, hosts.get(host)?)));
    let (first, one) = all.next()?;
    let (other, _) = all.find(|(_, view)| view.fitness.reloads_apart_from(&one.fitness))?;
    Some(format!("{first} and {other} run different corosync versions: finish the upgrade first"))
}

/// Returns a message if an HA watchdog runs on a host that this stage may stall, because HA became
/// active after the change started. The plan's safety checks (guards) cover the first stage.
fn may_reset(
    change: &OpenChange,
    stage: &Stage,
    hosts: &BTreeMap<HostName, HostView>,
) -> Option<String> {
    // A quorum recovery is exempt, because it would lose quorum again without its next stage. The
    // plan's safety checks (guards) decide for it.
    let recovers = stage.risk == Risk::Recovery;
    let exposed = change.released > 0 && stage.risk > Risk::Live && !recovers;
    let resets = |host: &&HostName| hosts.get(*host).is_some_and(|view| view.ha.may_reset());
    let host = stage.hosts().filter(|_| exposed).find(resets)?;
    Some(Refusal::HaActive { host: host.clone() }.to_string())
}

/// Whether a remaining stage would wait forever for an HA watchdog to stop. At planning time,
/// either no watchdog ran or the spec did not allow disarming it.
fn lacks_disarming(change: &OpenChange, hosts: &BTreeMap<HostName, HostView>) -> bool {
    let needs_none =
        |stage: &Stage| stage.has_action(&Action::DisarmHa {}) || stage.risk == Risk::Recovery;
    let released = usize::try_from(change.released).unwrap_or(usize::MAX);
    let risky = change.stages.iter().skip(released).filter(|stage| stage.risk > Risk::Live);
    let mut members = risky.flat_map(|stage| stage.group.values().chain(stage.joining.values()));
    !change.stages.iter().any(needs_none) && members.any(|host| runs_watchdog(hosts.get(host)))
}

fn runs_watchdog(view: Option<&HostView>) -> bool {
    view.is_some_and(|view| view.connected && view.ha == HaState::Active)
}

/// Why a host cannot take part in a stage now.
fn unready(
    host: &HostName,
    stage: &Stage,
    view: Option<&HostView>,
    parent: Option<Digest>,
) -> Option<String> {
    let Some(view) = view else { return Some(format!("PveHost {host} does not exist")) };
    if !view.connected {
        return Some(format!("the agent on {host} is not connected"));
    }
    match &view.claim {
        Claim::Ours => {}
        Claim::Free => return Some(format!("{host} has not been claimed yet")),
        Claim::Other(other) => return Some(format!("{host} is managed by PveCluster {other}")),
    }
    if view.paused {
        return Some(format!("{host} is paused"));
    }
    // A cluster-wide compare-and-set: a stage is valid for exactly one corosync.conf.
    let parent = parent.filter(|_| stage.group.values().any(|member| member == host))?;
    let differs = [&view.pmxcfs_file, &view.disk_file]
        .into_iter()
        .any(|file| file.as_ref().map(|file| file.digest) != Some(parent));
    differs
        .then(|| format!("corosync.conf on {host} is not the one that this stage was planned for"))
}

/// Returns why the next stage is obsolete. A change may wait days for approval, and the cluster may
/// change in that time.
fn outdated(
    change: &OpenChange,
    hosts: &BTreeMap<HostName, HostView>,
    parent: Option<Digest>,
) -> Option<&'static str> {
    let stage = next_stage(change)?;
    // If a node that was declared dead is seen running, drop its removal. Otherwise an earlier
    // approval would start it when the node goes offline again.
    let released = usize::try_from(change.released).unwrap_or(usize::MAX);
    let mut rest = change.stages.iter().skip(released);
    if let Some(why) = rest.find_map(|stage| removes_live_node(stage, hosts)) {
        return Some(why);
    }
    if was_armed_again(change, stage, hosts) {
        return Some("high availability was re-armed after this change had disarmed it");
    }
    let occupied = |view: &HostView| {
        view.connected && (view.pmxcfs_file.is_some() || view.disk_file.is_some())
    };
    match parent {
        Some(parent) if replaced(stage, hosts, parent) => {
            Some("corosync.conf was replaced on all hosts after this change was planned")
        }
        // The edited file is repaired by a new change, which is planned only once this one has
        // ended.
        Some(parent) => (change.released == 0 && has_drifted_member(stage, hosts, parent))
            .then_some("a host's local corosync.conf was edited and differs from /etc/pve"),
        None => stage
            .hosts()
            .filter_map(|host| hosts.get(host))
            .any(occupied)
            .then_some("a host that was to create the cluster now belongs to one"),
    }
}

/// Returns why a node that this stage removes as dead no longer counts as dead. The plan's safety
/// checks (guards) run only before the first stage, and the machine may have been powered on since.
fn removes_live_node(stage: &Stage, hosts: &BTreeMap<HostName, HostView>) -> Option<&'static str> {
    let dead = stage.actions.values().flatten().filter_map(|action| match action {
        Action::Bury(gone) if gone.keeps_key.is_some() => Some(gone.name.as_str()),
        _other => None,
    });
    let views = dead.filter_map(|name| hosts.values().find(|view| view.hostname == name));
    let why = |view: &HostView| match (view.connected, view.declared_dead()) {
        (true, _) => Some("a host that was declared dead is connected again"),
        (false, None) => Some("a host is no longer declared dead"),
        (false, Some(_)) => None,
    };
    views.into_iter().find_map(why)
}

/// Whether HA was re-armed after this change disarmed it, by the agents' timeout or by an
/// administrator. Only a new change disarms it again. A host whose HA state is briefly unreadable
/// is waited for instead.
fn was_armed_again(
    change: &OpenChange,
    stage: &Stage,
    hosts: &BTreeMap<HostName, HostView>,
) -> bool {
    let released = usize::try_from(change.released).unwrap_or(usize::MAX);
    // The stage that stops a leaving host concerns only that host, so later stages count as well.
    let risky = change.stages.iter().skip(released).filter(|later| later.risk > Risk::Live);
    stage.risk > Risk::Live
        && Stage::disarmed_by(change.stages.iter().take(released))
        && risky.flat_map(Stage::hosts).any(|host| runs_watchdog(hosts.get(host)))
}

/// Whether all members of a stage have the same corosync.conf and it is not `parent`, as after a
/// manual edit. If only some hosts differ, the change waits instead.
fn replaced(stage: &Stage, hosts: &BTreeMap<HostName, HostView>, parent: Digest) -> bool {
    let active = |host: &HostName| -> Option<Digest> {
        let view = hosts.get(host).filter(|view| view.connected)?;
        Some(view.pmxcfs_file.as_ref()?.digest)
    };
    let found: BTreeSet<_> = stage.group.values().map(active).collect();
    match found.first() {
        Some(Some(digest)) => found.len() == 1 && *digest != parent,
        Some(None) | None => false,
    }
}

/// Whether a member's local corosync.conf has differed from /etc/pve for some time.
fn has_drifted_member(stage: &Stage, hosts: &BTreeMap<HostName, HostView>, parent: Digest) -> bool {
    let is_parent =
        |file: &Option<FileView>| file.as_ref().is_some_and(|file| file.digest == parent);
    let mut views = stage.group.values().filter_map(|host| hosts.get(host));
    views.any(|view| {
        is_parent(&view.pmxcfs_file) && !is_parent(&view.disk_file) && !view.drift.is_empty()
    })
}

#[cfg(test)]
mod tests;
