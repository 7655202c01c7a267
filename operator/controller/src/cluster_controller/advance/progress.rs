//! Combines the hosts' results for the stage that the operator has released to them, and checks
//! each result against the host's state.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use pvecm_core::change::{ConfText, Course, Stage, StageResult};
use pvecm_core::ids::HostName;
use pvecm_core::observed::HostView;

use super::{Ending, OpenChange, current_stage, replaced};

/// The progress of the current stage across all hosts.
pub(super) enum Progress {
    Held,
    Ended(Ending, String),
    Running(String),
}

/// Returns one host's result for the current stage.
fn result(change: &OpenChange, view: &HostView) -> Option<StageResult> {
    let applied = view.applied.as_ref()?;
    let same = change.is_of(applied) && applied.stage == change.released;
    same.then_some(applied.result)
}

/// Combines the hosts' results for the current stage.
pub(super) fn progress(
    change: &OpenChange,
    stage: &Stage,
    hosts: &BTreeMap<HostName, HostView>,
) -> Progress {
    let mut ended: Option<(Ending, String)> = None;
    let mut running = None;
    let mut silent = None;
    let mut gone = None;
    // If corosync.conf was edited right after all hosts confirmed, no host may ever report the
    // stage's `config_version`.
    let past = stage.course != Course::Local && replaced(stage, hosts, stage.config.digest);
    // For equal outcomes, prefer a joining host's message. The members only know that it is
    // unreachable.
    let others = stage.hosts().collect::<BTreeSet<_>>().into_iter();
    let others = others.filter(|host| !stage.joining.values().any(|joiner| joiner == *host));
    for host in stage.joining.values().chain(others) {
        match host_result(change, stage, (host, hosts.get(host))) {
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
    // Write the outcome only when no connected host is still working. The next plan must not race
    // with a host that is about to write.
    match (ended, running, silent, gone) {
        (_, Some(_), _, Some(gone)) if blocked_by_dead_nodes(stage, hosts) => {
            Progress::Ended(Ending::Failed, format!("{gone}, and the others are too few to decide"))
        }
        (_, Some(busy), _, _) => Progress::Running(busy),
        (Some((ending, sentence)), None, _, _) => Progress::Ended(ending, sentence),
        (None, None, Some(silent), _) => Progress::Running(silent),
        // A new plan covers the remaining work without that host.
        (None, None, None, Some(gone)) => Progress::Ended(Ending::Superseded, gone),
        (None, None, None, None) if past => {
            let why = "all hosts confirmed the stage, but corosync.conf has been replaced since";
            Progress::Ended(Ending::Superseded, why.to_owned())
        }
        (None, None, None, None) => Progress::Held,
    }
}

/// Whether a host without quorum is still in a stage that a member has left for a newer change.
/// That shows only after the API server was restored from a backup. The host cannot write to
/// /etc/pve, and may never learn the outcome: the newer change may have removed it.
fn is_left_behind(
    change: &OpenChange,
    stage: &Stage,
    host: &HostName,
    hosts: &BTreeMap<HostName, HostView>,
) -> bool {
    let has_moved_on = |member: &HostName| {
        hosts.get(member).is_some_and(|view| applied_newer_change(change, member, view).is_some())
    };
    hosts.get(host).is_some_and(|view| !view.quorate) && stage.group.values().any(has_moved_on)
}

/// Whether dead nodes keep the other agents from agreeing to commit or roll back the stage: no host
/// has quorum, or most hosts that take part in that agreement are dead. A recovery or removal can
/// start only after this stage has ended.
fn blocked_by_dead_nodes(stage: &Stage, hosts: &BTreeMap<HostName, HostView>) -> bool {
    let views = || stage.group.values().filter_map(|host| hosts.get(host));
    let is_dead = |view: &HostView| !view.connected && view.declared_dead().is_some();
    let dead = views().filter(|view| is_dead(view)).count();
    let has_quorum = views().any(|view| view.connected && view.quorate);
    2 * dead > stage.group.len() || (dead > 0 && !has_quorum)
}

/// Returns why a host may never report on this change: its PveHost was deleted, or it is
/// disconnected and declared dead or away.
pub(super) fn gone(host: &HostName, view: Option<&HostView>) -> Option<String> {
    let Some(view) = view else { return Some(format!("PveHost {host} was deleted meanwhile")) };
    let absence = view.absence.as_ref().filter(|_| !view.connected)?;
    let state = if absence.is_dead { "dead" } else { "away" };
    Some(format!("{host} was declared {state} meanwhile ({})", absence.because))
}

/// Returns the hosts that must end the current stage as failed, because the change ends without
/// their result. Either their peers are dead or they are absent themselves, and no peer may be left
/// to give them the outcome later.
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

/// One host's state in the current stage.
enum HostResult {
    /// Confirmed, and the host's state agrees.
    Seen,
    /// Confirmed, but the host's state does not agree yet.
    Unseen(String),
    Working(String),
    Silent(String),
    /// The host is not waited for.
    Gone(String),
    Ended(Ending, String),
}

fn host_result(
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
            return HostResult::Working(format!("{host} is applying the stage"));
        }
        Some(StageResult::Prepared | StageResult::Acting) | None => {
            return match (applied_newer_change(change, host, view), gone(host, Some(view))) {
                (Some(why), _) => HostResult::Ended(Ending::Superseded, why),
                (None, Some(why)) => HostResult::Gone(why),
                (None, None) => HostResult::Silent(silence(host, view)),
            };
        }
        Some(StageResult::RolledBack | StageResult::Refused) => Ending::RolledBack,
        Some(StageResult::Failed) => Ending::Failed,
    };
    let message = view.applied.as_ref().map_or("", |applied| applied.message.as_str());
    // The message of a result that the agents agreed on already starts with the name of the
    // affected host.
    let named = stage.hosts().any(|host| message.starts_with(host.as_str()));
    HostResult::Ended(ending, if named { message.to_owned() } else { format!("{host}: {message}") })
}

/// Returns a message if a host has applied a newer change, or another one with this number. That
/// happens after etcd is restored from a backup. Agents never accept an older change, so this one
/// would wait forever.
fn applied_newer_change(change: &OpenChange, host: &HostName, view: &HostView) -> Option<String> {
    let applied = view.applied.as_ref()?;
    let newest = applied.change.0;
    match applied.change.cmp(&change.number) {
        Ordering::Less => None,
        Ordering::Equal => (applied.digest != change.digest).then(|| {
            format!("{host} applied a different change {newest} before the API server was restored")
        }),
        Ordering::Greater => {
            Some(format!("{host} has already applied change {newest} and rejects older ones"))
        }
    }
}

fn silence(host: &HostName, view: &HostView) -> String {
    if view.connected {
        format!("{host} has not reported yet")
    } else {
        format!("the agent on {host} is not connected")
    }
}

/// Returns the first mismatch on a host that confirmed the stage. Both of its corosync.conf files
/// and its running corosync must have the stage's configuration.
fn unseen(host: &HostName, stage: &Stage, view: &HostView) -> Option<String> {
    match stage.course {
        Course::Local => return None,
        // A host reports datacenter.cfg together with its confirmation, and a manual edit may
        // follow at once.
        Course::Write | Course::Start | Course::Restart | Course::Outage | Course::Datacenter => {}
    }
    let ConfText { version, digest, text: _ } = &stage.config;
    let files = [("/etc/pve", &view.pmxcfs_file), ("/etc/corosync", &view.disk_file)];
    for (place, file) in files {
        if file.as_ref().map(|file| file.digest) != Some(*digest) {
            return Some(format!("{host} does not have version {version} in {place} yet"));
        }
    }
    let runs = view.running_version == Some(*version);
    (!runs).then(|| format!("corosync on {host} does not run version {version} yet"))
}
