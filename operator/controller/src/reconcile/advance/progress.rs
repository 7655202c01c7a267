//! What the hosts' words on the released stage come to, each held against what that host observes.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use pvecm_core::change::{ConfText, Course, Stage, StageResult};
use pvecm_core::ids::HostName;
use pvecm_core::observed::HostView;

use super::{Ending, OpenChange, current_stage, replaced};

/// Where the hosts are with the released stage.
pub(super) enum Progress {
    Held,
    Ended(Ending, String),
    Running(String),
}

/// What one host says of the released stage.
fn result(change: &OpenChange, view: &HostView) -> Option<StageResult> {
    let applied = view.applied.as_ref()?;
    let same = change.is_of(applied) && applied.stage == change.released;
    same.then_some(applied.result)
}

/// Weighs what the hosts say of the released stage.
pub(super) fn progress(
    change: &OpenChange,
    stage: &Stage,
    hosts: &BTreeMap<HostName, HostView>,
) -> Progress {
    let mut ended: Option<(Ending, String)> = None;
    let mut running = None;
    let mut silent = None;
    let mut gone = None;
    // All have confirmed it, and a person was faster than this look: it will never be seen.
    let past = stage.course != Course::Local && replaced(stage, hosts, stage.config.digest);
    // Of several that ended alike a joiner is asked first: the others know no more than that they do not hear it.
    let others = stage.hosts().collect::<BTreeSet<_>>().into_iter();
    let others = others.filter(|host| !stage.joining.values().any(|joiner| joiner == *host));
    for host in stage.joining.values().chain(others) {
        match word(change, stage, (host, hosts.get(host))) {
            HostResult::Seen => {}
            HostResult::Unseen(_) if past => {}
            HostResult::Working(_) if is_left_behind(change, stage, host, hosts) => {}
            HostResult::Unseen(why) | HostResult::Working(why) => {
                running.get_or_insert(why);
            }
            HostResult::Silent(why) => {
                silent.get_or_insert(why);
            }
            HostResult::Gone(why) => {
                gone.get_or_insert(why);
            }
            HostResult::Ended(ending, why) => {
                if ended.as_ref().is_none_or(|(so_far, _)| ending.is_worse_than(*so_far)) {
                    ended = Some((ending, why));
                }
            }
        }
    }
    // An end is written only when no host that is heard is still at work: the next plan must not
    // meet a host that is about to write.
    match (ended, running, silent, gone) {
        (_, Some(_), _, Some(gone)) if blocked_by_dead_nodes(stage, hosts) => {
            Progress::Ended(Ending::Failed, format!("{gone}, and the others are too few to decide"))
        }
        (_, Some(busy), _, _) => Progress::Running(busy),
        (Some((ending, sentence)), None, _, _) => Progress::Ended(ending, sentence),
        (None, None, Some(silent), _) => Progress::Running(silent),
        // What is left to do without it is another plan's business.
        (None, None, None, Some(gone)) => Progress::Ended(Ending::Superseded, gone),
        (None, None, None, None) if past => {
            let why = "every host confirmed it, and has another corosync.conf since then";
            Progress::Ended(Ending::Superseded, why.to_owned())
        }
        (None, None, None, None) => Progress::Held,
    }
}

/// Whether a host without quorum is still in a stage that a member has left for a newer change. That shows only after
/// the API server was restored from a backup. The host cannot write to /etc/pve, and may never learn the outcome: the
/// newer change may have removed it.
fn is_left_behind(
    change: &OpenChange,
    stage: &Stage,
    host: &HostName,
    hosts: &BTreeMap<HostName, HostView>,
) -> bool {
    let has_moved_on = |member: &HostName| {
        hosts.get(member).is_some_and(|view| outgrown(change, member, view).is_some())
    };
    hosts.get(host).is_some_and(|view| !view.quorate) && stage.group.values().any(has_moved_on)
}

/// Whether those who are left decide nothing any more, and the dead are why: nobody has quorum, or most of the hosts that
/// vote on the stage are dead. A recovery or a removal can begin only when this stage has ended.
fn blocked_by_dead_nodes(stage: &Stage, hosts: &BTreeMap<HostName, HostView>) -> bool {
    let views = || stage.group.values().filter_map(|host| hosts.get(host));
    let is_dead = |view: &HostView| !view.connected && view.declared_dead().is_some();
    let dead = views().filter(|view| is_dead(view)).count();
    let has_quorum = views().any(|view| view.connected && view.quorate);
    2 * dead > stage.group.len() || (dead > 0 && !has_quorum)
}

/// That a host may never say anything of this change: its object is deleted, or it is not heard, and dead or away by a
/// person's word.
pub(super) fn gone(host: &HostName, view: Option<&HostView>) -> Option<String> {
    let Some(view) = view else { return Some(format!("PveHost {host} was deleted meanwhile")) };
    let absence = view.absence.as_ref().filter(|_| !view.connected)?;
    let state = if absence.is_dead { "dead" } else { "away" };
    Some(format!("{host} was declared {state} meanwhile ({})", absence.because))
}

/// The hosts that have to end the released stage as failed, since the change ends without their word: the hosts that
/// would decide with them are dead, or nobody waits for them, and nobody may be left to tell them the outcome when they
/// are back.
pub fn given_up<'a>(
    change: &'a OpenChange,
    hosts: &'a BTreeMap<HostName, HostView>,
    ending: Ending,
) -> impl Iterator<Item = &'a HostName> {
    let stage = current_stage(change).into_iter();
    let hosts = stage.flat_map(Stage::hosts).filter_map(|host| Some((host, hosts.get(host)?)));
    let is_at_work = |view| {
        let at_work = [None, Some(StageResult::Prepared), Some(StageResult::Acting)];
        at_work.contains(&result(change, view))
    };
    let given_up = hosts.filter(move |(host, view)| {
        is_at_work(view) && (ending == Ending::Failed || gone(host, Some(view)).is_some())
    });
    given_up.map(|(host, _)| host)
}

/// What one host's word on the released stage comes to.
enum HostResult {
    /// Confirmed, and it shows.
    Seen,
    /// Confirmed, and this does not show yet.
    Unseen(String),
    Working(String),
    Silent(String),
    /// It is not waited for.
    Gone(String),
    Ended(Ending, String),
}

fn word(
    change: &OpenChange,
    stage: &Stage,
    (host, view): (&HostName, Option<&HostView>),
) -> HostResult {
    let Some(view) = view else {
        return gone(host, None).map_or(HostResult::Seen, HostResult::Gone);
    };
    let ending = match result(change, view) {
        Some(StageResult::Confirmed) => {
            return unseen(host, stage, view).map_or(HostResult::Seen, HostResult::Unseen);
        }
        Some(StageResult::Prepared | StageResult::Acting) if view.connected => {
            return HostResult::Working(format!("{host} is working on it"));
        }
        Some(StageResult::Prepared | StageResult::Acting) | None => {
            return match (outgrown(change, host, view), gone(host, Some(view))) {
                (Some(why), _) => HostResult::Ended(Ending::Superseded, why),
                (None, Some(why)) => HostResult::Gone(why),
                (None, None) => HostResult::Silent(silence(host, view)),
            };
        }
        Some(StageResult::RolledBack | StageResult::Refused) => Ending::RolledBack,
        Some(StageResult::Failed) => Ending::Failed,
    };
    let said = view.applied.as_ref().map_or("", |applied| applied.message.as_str());
    // What the group ended together names the host that it is about.
    let named = stage.hosts().any(|host| said.starts_with(host.as_str()));
    HostResult::Ended(ending, if named { said.to_owned() } else { format!("{host}: {said}") })
}

/// That a host has obeyed a newer change, or another one under this number: it never goes back, and this
/// one, made from an API server that was restored from a backup, would be waited for without end.
fn outgrown(change: &OpenChange, host: &HostName, view: &HostView) -> Option<String> {
    let applied = view.applied.as_ref()?;
    let newest = applied.change.0;
    match applied.change.cmp(&change.number) {
        Ordering::Less => None,
        Ordering::Equal => (applied.digest != change.digest).then(|| {
            format!("{host} has obeyed another change {newest} before the API server was restored")
        }),
        Ordering::Greater => {
            Some(format!("{host} has obeyed change {newest} already, and obeys no older one"))
        }
    }
}

fn silence(host: &HostName, view: &HostView) -> String {
    if view.connected {
        format!("{host} has not reported yet")
    } else {
        format!("the agent on {host} is not heard")
    }
}

/// What a host that says "confirmed" does not show: its two files and its daemon must be at the
/// stage's text.
fn unseen(host: &HostName, stage: &Stage, view: &HostView) -> Option<String> {
    match stage.course {
        Course::Local => return None,
        // Who confirmed a datacenter.cfg told of it in the same breath, and a person may be faster than the next.
        Course::Write | Course::Start | Course::Restart | Course::Outage | Course::Datacenter => {}
    }
    let ConfText { version, digest, text: _ } = &stage.config;
    let files = [("/etc/pve", &view.pmxcfs_file), ("/etc/corosync", &view.disk_file)];
    for (place, file) in files {
        if file.as_ref().map(|file| file.digest) != Some(*digest) {
            return Some(format!("{host} does not show version {version} in {place} yet"));
        }
    }
    let runs = view.running_version == Some(*version);
    (!runs).then(|| format!("the daemon on {host} does not run version {version} yet"))
}
