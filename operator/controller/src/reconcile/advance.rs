//! What to do with an open change now: release its next stage, end it, or wait for somebody.
//!
//! Pure. A host's word that a stage is confirmed counts only together with what the host observes: exit
//! codes and announcements are not evidence (a reload command says nothing about other nodes). It never
//! skips a stage and never takes a release back: the hosts bring a released stage to its end, with or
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
    /// Of its plan, as the hosts make it.
    pub digest: Digest,
    /// What it starts from.
    pub parent: Option<Parent>,
    /// Generation of the spec that asked for it.
    pub generation: i64,
    /// A person has approved it.
    pub approved: bool,
    /// Its stages, in order. Never empty.
    pub stages: Vec<Stage>,
    /// The highest released stage, counted from 1; 0 before the first.
    pub released: u32,
    /// Its object, or its cluster, is being deleted.
    pub ending: bool,
    /// There is a change with a higher number, and hosts look at the highest alone.
    pub overtaken: bool,
}

impl OpenChange {
    /// Whether a host speaks of this very change.
    pub(super) fn is_of(&self, applied: &AppliedStage) -> bool {
        applied.change == self.number && applied.digest == self.digest
    }
}

/// What `drive` looks at besides the change itself.
#[derive(Debug, Clone, Copy)]
pub struct AdvanceContext<'a> {
    /// The hosts as they are.
    pub hosts: &'a BTreeMap<HostName, HostView>,
    /// The spec's generation; `None`: the cluster's object is gone.
    pub generation: Option<i64>,
    /// Nothing new may start.
    pub paused: bool,
    /// High availability may be disarmed for a change.
    pub disarms: bool,
    /// Why the change needs a person's approval; `None`: it needs none.
    pub need: Option<Need>,
    /// What a witness has yet to do before the next stage; `None`: nothing.
    pub awaits: Option<&'a Awaited>,
}

/// How a change ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, EncodeLabelValue)]
pub enum Ending {
    /// Every stage is in force.
    Succeeded,
    /// A stage was undone or not begun; the stages before it are in force.
    RolledBack,
    /// It ended at a boundary between stages because its reason went away.
    Superseded,
    /// A stage is neither in force nor undone.
    Failed,
}

impl Ending {
    /// All of them.
    pub const ALL: [Self; 4] = [Self::Succeeded, Self::RolledBack, Self::Superseded, Self::Failed];

    /// Whether this is what a person has to hear of, rather than the other.
    fn is_worse_than(self, other: Self) -> bool {
        let rank = |ending| match ending {
            Self::Succeeded | Self::Superseded => 0,
            Self::RolledBack => 1,
            Self::Failed => 2,
        };
        rank(self) > rank(other)
    }
}

/// What is to be done about a change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Next {
    /// Let the hosts begin this stage, counted from 1.
    Release(u32),
    /// Write the outcome, with its reason.
    Finish(Ending, String),
    /// Nothing until a person approves it.
    Ask(Need),
    /// Nothing now, because of this.
    Wait(String),
    /// Nothing until a witness has done this.
    WaitForWitness(String),
}

/// Decides what becomes of an open change.
#[must_use]
pub fn drive(change: &OpenChange, around: AdvanceContext<'_>) -> Next {
    if change.overtaken && change.released == 0 {
        return Next::Finish(Ending::Superseded, "a newer change was made meanwhile".to_owned());
    }
    // A host's report does not replace an approval, and the API server would refuse the release.
    let lacks_approval = change.released == 0 && around.need.is_some() && !change.approved;
    if !lacks_approval && was_released_further(change, around.hosts) {
        return Next::Release(change.released + 1);
    }
    match current_stage(change) {
        None => before(change, around),
        Some(stage) => match progress(change, stage, around.hosts) {
            Progress::Held => at_boundary(change, around),
            Progress::Ended(ending, sentence) => {
                Next::Finish(ending, format!("{}: {sentence}", place(change)))
            }
            Progress::Running(sentence) => Next::Wait(format!("{}: {sentence}", place(change))),
        },
    }
}

/// That a host has begun a later stage than the released one: the API server was restored from a backup,
/// and has forgotten a release. Without it this stage would be waited for without end.
fn was_released_further(change: &OpenChange, hosts: &BTreeMap<HostName, HostView>) -> bool {
    let of = |view: &HostView| {
        let applied = view.applied.as_ref().filter(|applied| change.is_of(applied))?;
        Some(applied.stage)
    };
    let furthest = hosts.values().filter_map(of).max();
    next_stage(change).is_some() && furthest.is_some_and(|stage| stage > change.released)
}

/// `stage 2 of 5`.
fn place(change: &OpenChange) -> String {
    format!("stage {} of {}", change.released, change.stages.len())
}

/// The released stage that is worked on.
pub(super) fn current_stage(change: &OpenChange) -> Option<&Stage> {
    let index = usize::try_from(change.released).ok()?.checked_sub(1)?;
    change.stages.get(index)
}

/// The stage after the released one.
pub(super) fn next_stage(change: &OpenChange) -> Option<&Stage> {
    change.stages.get(usize::try_from(change.released).ok()?)
}

/// Nothing is released yet: begin, or drop a change whose reason is gone.
fn before(change: &OpenChange, around: AdvanceContext<'_>) -> Next {
    let superseded = |why: &str| Next::Finish(Ending::Superseded, why.to_owned());
    if change.ending || around.generation.is_none() {
        return superseded("deleted before it began");
    }
    if around.generation != Some(change.generation) {
        return superseded("the spec changed before it began");
    }
    if is_lost(change, around.hosts) {
        return superseded("quorum was lost before it began");
    }
    let parent = change.parent.map(|parent| parent.digest);
    let Some(need) = around.need.filter(|_| !change.approved) else {
        return step(change, around, parent);
    };
    if let Some(why) = outdated(change, around.hosts, parent) {
        return superseded(why);
    }
    // It could not begin, and no recovery is planned as long as it waits.
    let mut hosts = change.stages.iter().flat_map(Stage::hosts);
    match hosts.find_map(|host| gone(host, around.hosts.get(host))) {
        Some(why) => superseded(&why),
        None => Next::Ask(need),
    }
}

/// Whether nobody has quorum and machines are dead: what is needed then is a recovery, and none is planned as long as
/// another change waits.
fn is_lost(change: &OpenChange, hosts: &BTreeMap<HostName, HostView>) -> bool {
    let recovers = change.stages.iter().any(|stage| stage.risk == Risk::Recovery);
    let is_dead = |view: &HostView| !view.connected && view.declared_dead().is_some();
    let is_quorate = |view: &HostView| view.connected && view.quorate;
    change.parent.is_some()
        && !recovers
        && hosts.values().any(is_dead)
        && !hosts.values().any(is_quorate)
}

/// The released stage is in force everywhere: release the next one, or end the change here. A change that is being
/// deleted still goes on if the next stage restores missing votes and can begin now: nobody is to be left with a
/// vote missing.
fn at_boundary(change: &OpenChange, around: AdvanceContext<'_>) -> Next {
    let Some(next) = next_stage(change) else {
        return Next::Finish(Ending::Succeeded, "in force on every host".to_owned());
    };
    let in_force = current_stage(change).map(|stage| stage.config.digest);
    let then = step(change, around, in_force);
    let goes_on = matches!(then, Next::Release(_)) && restores_votes(change, next);
    let is_deleted = change.ending || around.generation.is_none();
    if is_deleted && !goes_on {
        return Next::Finish(Ending::Superseded, format!("deleted after {}", place(change)));
    }
    then
}

/// Releases the next stage if every host that it concerns is ready for it.
fn step(change: &OpenChange, around: AdvanceContext<'_>, parent: Option<Digest>) -> Next {
    let Some(stage) = next_stage(change) else {
        return Next::Finish(Ending::Failed, "it has no stages".to_owned());
    };
    if let Some(why) = outdated(change, around.hosts, parent) {
        return Next::Finish(Ending::Superseded, why.to_owned());
    }
    if let Some(why) = stage.hosts().find_map(|host| gone(host, around.hosts.get(host))) {
        return Next::Finish(Ending::Superseded, format!("stage {}: {why}", change.released + 1));
    }
    let edited = around.generation != Some(change.generation);
    if let Some(why) = around.awaits.and_then(|awaited| awaited.given_up(edited)) {
        return Next::Finish(Ending::Superseded, why);
    }
    let rests = change.released == 0 || !restores_votes(change, stage);
    if around.paused && rests {
        return Next::Wait(format!("stage {} waits: paused", change.released + 1));
    }
    // A risky stage would wait for the watchdog forever, even if a vote is missing until it has run.
    let may_end = rests || stage.risk > Risk::Live;
    if around.disarms && may_end && lacks_disarming(change, around.hosts) {
        let why = "high availability has to be disarmed for the rest, which takes another plan";
        return Next::Finish(Ending::Superseded, why.to_owned());
    }
    let hosts: BTreeSet<_> = stage.hosts().collect();
    let unready = hosts
        .into_iter()
        .find_map(|host| unready(host, stage, around.hosts.get(host), parent))
        .or_else(|| may_reset(change, stage, around.hosts))
        .or_else(|| mixed(stage, around.hosts).filter(|_| rests));
    match unready {
        Some(why) => Next::Wait(format!("stage {} waits: {why}", change.released + 1)),
        None => match around.awaits {
            Some(Awaited { why, .. }) => {
                Next::WaitForWitness(format!("stage {} waits: {why}", change.released + 1))
            }
            None => Next::Release(change.released + 1),
        },
    }
}

/// Whether votes are missing until a stage is over: by what it does, or since the one before it stopped those who cast the
/// device's.
fn restores_votes(change: &OpenChange, next: &Stage) -> bool {
    let stopped = |stage: &Stage| stage.has_action(&Action::StopDevice {});
    next.restores_votes() || current_stage(change).is_some_and(stopped)
}

/// That members have different corosyncs, which do not take a reload together. The planner looks at that too, but an upgrade
/// may have begun since.
fn mixed(stage: &Stage, hosts: &BTreeMap<HostName, HostView>) -> Option<String> {
    if stage.course != Course::Write || stage.risk == Risk::Recovery {
        return None;
    }
    let mut all = stage.group.values().filter_map(|host| Some((host, hosts.get(host)?)));
    let (first, one) = all.next()?;
    let (other, _) = all.find(|(_, view)| view.fitness.reloads_apart_from(&one.fitness))?;
    Some(format!("{first} and {other} have different corosyncs: finish the upgrade first"))
}

/// That a watchdog runs on a host which a later stage may stall: guests came under high availability since
/// the change began. The first stage is held back by the guards, which look at the whole plan.
fn may_reset(
    change: &OpenChange,
    stage: &Stage,
    hosts: &BTreeMap<HostName, HostView>,
) -> Option<String> {
    // Of a recovery the guards say why not, and without its next stage quorum is lost again.
    let recovers = stage.risk == Risk::Recovery;
    let exposed = change.released > 0 && stage.risk > Risk::Live && !recovers;
    let resets = |host: &&HostName| hosts.get(*host).is_some_and(|view| view.ha.may_reset());
    let host = stage.hosts().filter(|_| exposed).find(resets)?;
    Some(Refusal::HaActive { host: host.clone() }.to_string())
}

/// Whether a stage is to come that would wait for a watchdog for ever: when the plan was made none ran, or the spec did not
/// allow to disarm it.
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
    let Some(view) = view else { return Some(format!("there is no PveHost {host}")) };
    if !view.connected {
        return Some(format!("the agent on {host} is not heard"));
    }
    match &view.claim {
        Claim::Ours => {}
        Claim::Free => return Some(format!("{host} has not been claimed yet")),
        Claim::Other(other) => return Some(format!("{host} obeys the cluster {other}")),
    }
    if view.paused {
        return Some(format!("{host} is paused"));
    }
    // Compare-and-set for the whole cluster: a stage is made for one text and no other.
    let parent = parent.filter(|_| stage.group.values().any(|member| member == host))?;
    let differs = [&view.pmxcfs_file, &view.disk_file]
        .into_iter()
        .any(|file| file.as_ref().map(|file| file.digest) != Some(parent));
    differs.then(|| format!("{host} has another corosync.conf than this stage was made for"))
}

/// Why the next stage is for a world that is no more. A change may wait for days for its approval:
/// what was true when it was made is not when it begins.
fn outdated(
    change: &OpenChange,
    hosts: &BTreeMap<HostName, HostView>,
    parent: Option<Digest>,
) -> Option<&'static str> {
    let stage = next_stage(change)?;
    // What is approved while one of the dead runs does not begin by itself when that one is off again.
    let released = usize::try_from(change.released).unwrap_or(usize::MAX);
    let mut rest = change.stages.iter().skip(released);
    if let Some(why) = rest.find_map(|stage| drops_the_living(stage, hosts)) {
        return Some(why);
    }
    if was_armed_again(change, stage, hosts) {
        return Some("high availability, disarmed for this change, was armed again meanwhile");
    }
    let occupied = |view: &HostView| {
        view.connected && (view.pmxcfs_file.is_some() || view.disk_file.is_some())
    };
    match parent {
        Some(parent) if replaced(stage, hosts, parent) => {
            Some("another corosync.conf is in force on every host than this was made for")
        }
        // What puts it back is planned as soon as nothing is open.
        Some(parent) => (change.released == 0 && has_stray(stage, hosts, parent))
            .then_some("a corosync.conf was changed beside /etc/pve meanwhile"),
        None => stage
            .hosts()
            .filter_map(|host| hosts.get(host))
            .any(occupied)
            .then_some("a cluster was made meanwhile on a host that was to form one"),
    }
}

/// Why a node that a stage takes off the list as a dead one is not dead any more: a later stage is not looked at
/// by the guards, and its machine may have been switched on since the first.
fn drops_the_living(stage: &Stage, hosts: &BTreeMap<HostName, HostView>) -> Option<&'static str> {
    let dead = stage.actions.values().flatten().filter_map(|action| match action {
        Action::Bury(gone) if gone.keeps_key.is_some() => Some(gone.name.as_str()),
        _other => None,
    });
    let views = dead.filter_map(|name| hosts.values().find(|view| view.hostname == name));
    let why = |view: &HostView| match (view.connected, view.declared_dead()) {
        (true, _) => Some("a machine that was declared dead is heard"),
        (false, None) => Some("a machine is no longer declared dead"),
        (false, Some(_)) => None,
    };
    views.into_iter().find_map(why)
}

/// Whether high availability, disarmed for this change, is armed again: the operator was away for longer
/// than the hosts wait, or a person armed it. Only a new change disarms it again. A host whose files cannot
/// be read for a moment is waited for instead.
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

/// Whether every member of a stage, and all in the same way, is past the text that it was made for:
/// a person was faster. A single host that differs is a disagreement, which is waited out instead.
fn replaced(stage: &Stage, hosts: &BTreeMap<HostName, HostView>, parent: Digest) -> bool {
    let in_force = |host: &HostName| -> Option<Digest> {
        let view = hosts.get(host).filter(|view| view.connected)?;
        Some(view.pmxcfs_file.as_ref()?.digest)
    };
    let found: BTreeSet<_> = stage.group.values().map(in_force).collect();
    match found.first() {
        Some(Some(digest)) => found.len() == 1 && *digest != parent,
        Some(None) | None => false,
    }
}

/// Whether a member has another text on its disk than /etc/pve, and has had it for a while.
fn has_stray(stage: &Stage, hosts: &BTreeMap<HostName, HostView>, parent: Digest) -> bool {
    let is_parent =
        |file: &Option<FileView>| file.as_ref().is_some_and(|file| file.digest == parent);
    let mut views = stage.group.values().filter_map(|host| hosts.get(host));
    views.any(|view| {
        is_parent(&view.pmxcfs_file) && !is_parent(&view.disk_file) && !view.drift.is_empty()
    })
}

#[cfg(test)]
mod tests;
