//! Combines the hosts' results for the stage that the operator has released to them, and checks
//! each result against the host's state.
//!
//! A confirmation counts only if the state that the host reports agrees, because a successful
//! reload command proves nothing about other nodes.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use super::ending::{GoneHost, StageEnd};
use super::outcome::Outcome;
use super::records::OpenChange;
use super::staleness::{gone, replaced};
use super::wait::HostWait;
use crate::change::{ConfText, Stage, StageKind, StageResult};
use crate::ids::HostName;
use crate::situation::observed::HostView;

/// The progress of the current stage across all hosts.
pub(super) enum StageProgress {
    Applied,
    Ended(StageEnd),
    Running(HostWait),
}

/// Combines the hosts' results for the current stage.
pub(super) fn progress(
    change: &OpenChange,
    stage: &Stage,
    hosts: &BTreeMap<HostName, HostView>,
) -> StageProgress {
    let mut ended: Option<StageEnd> = None;
    let mut running = None;
    let mut silent = None;
    let mut gone = None;
    // If corosync.conf was edited right after all hosts confirmed, no host may ever report the
    // stage's `config_version`.
    let past = stage.kind() != StageKind::Local && replaced(stage, hosts, stage.config.digest);
    // For equal outcomes, prefer a joining host's message. The members only know that it is
    // unreachable.
    let others = stage.hosts().collect::<BTreeSet<_>>().into_iter();
    let others = others.filter(|host| !stage.joining.values().any(|joiner| joiner == *host));
    for host in stage.joining.values().chain(others) {
        match host_result(change, stage, host, hosts.get(host)) {
            HostResult::Seen => {}
            HostResult::Unseen(_) if past => {}
            HostResult::Unseen(_) | HostResult::Working(_)
                if is_left_behind(change, stage, host, hosts) => {}
            HostResult::Unseen(why) | HostResult::Working(why) => {
                running.get_or_insert(why);
            }
            HostResult::Silent(why @ HostWait::NotReported(_))
                if members_have_to_roll_back(change, stage, hosts) =>
            {
                running.get_or_insert(why);
            }
            HostResult::Silent(why) => {
                silent.get_or_insert(why);
            }
            HostResult::Gone(why) => {
                gone.get_or_insert(why);
            }
            HostResult::Ended(end) => {
                let is_worse = |so_far: &StageEnd| end.outcome().is_worse_than(so_far.outcome());
                if ended.as_ref().is_none_or(is_worse) {
                    ended = Some(end);
                }
            }
        }
    }
    // Write the outcome only when no connected host is still working. The next plan must not race
    // with a host that is about to write.
    match (ended, running, silent, gone) {
        (_, Some(_), _, Some(gone)) if blocked_by_dead_nodes(change, stage, hosts) => {
            StageProgress::Ended(StageEnd::MajorityDead(gone))
        }
        (_, Some(wait), _, _) | (None, None, Some(wait), _) => StageProgress::Running(wait),
        (Some(StageEnd::RolledBack(message)), None, _, _) => {
            StageProgress::Ended(StageEnd::RolledBack(with_refusals(message, stage, hosts)))
        }
        (Some(end), None, _, _) => StageProgress::Ended(end),
        // A new plan covers the remaining work without that host.
        (None, None, None, Some(gone)) => StageProgress::Ended(StageEnd::HostGone(gone)),
        (None, None, None, None) if past => StageProgress::Ended(StageEnd::ConfigReplaced),
        (None, None, None, None) => StageProgress::Applied,
    }
}

/// The other agents only know that a host was not prepared in time. Its own agent says why.
fn with_refusals(
    mut message: String,
    stage: &Stage,
    hosts: &BTreeMap<HostName, HostView>,
) -> String {
    for (host, view) in hosts.iter().filter(|(host, view)| stage.concerns(host) && view.connected) {
        message.extend(view.health.refusal.iter().map(|why| format!("; {host} says: {why}")));
    }
    message
}

/// Whether only a joining or restarting host has given up so far. It does not wait for the members,
/// so it can fail before they report. They still have to write the rollback configuration.
fn members_have_to_roll_back(
    change: &OpenChange,
    stage: &Stage,
    hosts: &BTreeMap<HostName, HostView>,
) -> bool {
    let has_given_up = |host: &HostName| {
        hosts.get(host).and_then(|view| change.result_on(view)).is_some_and(StageResult::is_against)
    };
    matches!(stage.kind(), StageKind::Join { .. } | StageKind::RestartOne { .. })
        && stage.joining.values().any(has_given_up)
        && !stage.group.values().any(has_given_up)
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
///
/// The rollback of a join also waits for dead members, while the others are quorate only with the
/// joining host.
fn blocked_by_dead_nodes(
    change: &OpenChange,
    stage: &Stage,
    hosts: &BTreeMap<HostName, HostView>,
) -> bool {
    let views = || stage.group.values().filter_map(|host| hosts.get(host));
    let is_dead = |view: &HostView| !view.connected && view.declared_dead().is_some();
    let dead = views().filter(|view| is_dead(view)).count();
    let has_quorum = views().any(|view| view.connected && view.quorate);
    let mut joiners = stage.joining.values().filter_map(|host| hosts.get(host));
    let has_ended =
        |view| is_dead(view) || change.result_on(view).is_some_and(StageResult::is_against);
    let joiner_waits = matches!(stage.kind(), StageKind::Join { .. })
        && joiners.any(|view| view.connected && view.quorate)
        && (2 * dead == stage.group.len() || views().all(has_ended));
    2 * dead > stage.group.len() || (dead > 0 && (!has_quorum || joiner_waits))
}

/// Returns the hosts that must end the current stage as failed, because the change ends without
/// their result. Either their peers are dead or they are absent themselves, and no peer may be left
/// to give them the outcome later.
pub fn given_up<'a>(
    change: &'a OpenChange,
    hosts: &'a BTreeMap<HostName, HostView>,
    outcome: Outcome,
) -> impl Iterator<Item = &'a HostName> {
    let stage = change.current_stage().into_iter();
    let hosts = stage.flat_map(Stage::hosts).filter_map(|host| Some((host, hosts.get(host)?)));
    let is_at_work = |view| {
        let at_work = [None, Some(StageResult::Prepared), Some(StageResult::Acting)];
        at_work.contains(&change.result_on(view))
    };
    let given_up = hosts.filter(move |(host, view)| {
        is_at_work(view) && (outcome == Outcome::Failed || gone(host, Some(view)).is_some())
    });
    given_up.map(|(host, _)| host)
}

/// Whether a joining host still works on a stage that a member has rolled back, and the `PveChange`
/// does not show that yet. The host cannot reach the members, because they have removed it from the
/// nodelist again. One member's result is enough, because all members reach the same outcome. In a
/// new cluster, any host's result decides for all others.
///
/// The members' votes are relayed too. A member that has rolled back alone does not list the joining
/// host, so it cannot meet the members that form a ring with that host.
pub(super) fn joiner_misses_rollback(
    change: &OpenChange,
    hosts: &BTreeMap<HostName, HostView>,
) -> bool {
    let Some(stage) = change.current_stage() else { return false };
    let result = |host: &HostName| change.result_on(hosts.get(host)?);
    let works = |host| matches!(result(host), Some(StageResult::Prepared | StageResult::Acting));
    let is_rolled_back = |host| result(host).is_some_and(StageResult::is_against);
    let has_voted = |host: &HostName| {
        let applied = hosts.get(host).and_then(|view| view.applied.as_ref());
        result(host).zip(applied).is_some_and(|(result, it)| result.is_rollback_vote(&it.message))
    };
    let is_missed = match stage.kind() {
        StageKind::Join { joiners } => {
            joiners.values().any(works)
                && (stage.group.values().any(is_rolled_back) || stage.is_voted_down(has_voted))
        }
        StageKind::Form { .. } => stage.hosts().any(works) && stage.hosts().any(is_rolled_back),
        StageKind::Local
        | StageKind::Reload { .. }
        | StageKind::RestartOne { .. }
        | StageKind::RestartAll
        | StageKind::Datacenter => false,
    };
    is_missed && !change.shows_rollback
}

/// One host's state in the current stage.
enum HostResult {
    /// Confirmed, and the host's state agrees.
    Seen,
    /// Confirmed, but the host's state does not agree yet.
    Unseen(HostWait),
    Working(HostWait),
    Silent(HostWait),
    /// The host is not waited for.
    Gone(GoneHost),
    Ended(StageEnd),
}

fn host_result(
    change: &OpenChange,
    stage: &Stage,
    host: &HostName,
    view: Option<&HostView>,
) -> HostResult {
    let Some(view) = view else {
        return gone(host, None).map_or(HostResult::Seen, HostResult::Gone);
    };
    let message = || with_host(host, stage, view.applied.as_ref().map_or("", |at| &at.message));
    match change.result_on(view) {
        Some(StageResult::Confirmed) => match (unseen(host, stage, view), gone(host, Some(view))) {
            (None, _) => HostResult::Seen,
            (Some(wait), None) => HostResult::Unseen(wait),
            // The last report of an absent host will not change.
            (Some(_), Some(gone)) => HostResult::Gone(gone),
        },
        Some(StageResult::Prepared | StageResult::Acting) if view.connected => {
            HostResult::Working(HostWait::Applying(host.clone()))
        }
        Some(StageResult::Prepared | StageResult::Acting) | None => {
            match (applied_newer_change(change, host, view), gone(host, Some(view))) {
                (Some(end), _) => HostResult::Ended(end),
                (None, Some(gone)) => HostResult::Gone(gone),
                (None, None) => HostResult::Silent(silence(host, view)),
            }
        }
        Some(StageResult::RolledBack | StageResult::Refused) => {
            HostResult::Ended(StageEnd::RolledBack(message()))
        }
        Some(StageResult::Failed) => HostResult::Ended(StageEnd::Failed(message())),
    }
}

/// Names the host in its message. A result that the agents agreed on names the affected host already.
fn with_host(host: &HostName, stage: &Stage, message: &str) -> String {
    if stage.is_local() { format!("{host}: {message}") } else { message.to_owned() }
}

/// Ends the stage if a host has applied a newer change, or another one with this number. That
/// happens after etcd is restored from a backup. Agents never accept an older change, so this one
/// would wait forever.
pub(super) fn applied_newer_change(
    change: &OpenChange,
    host: &HostName,
    view: &HostView,
) -> Option<StageEnd> {
    let applied = view.applied.as_ref()?;
    match applied.change.cmp(&change.number) {
        Ordering::Less => None,
        Ordering::Equal => (applied.digest != change.digest)
            .then(|| StageEnd::NumberReused(host.clone(), applied.change)),
        Ordering::Greater => Some(StageEnd::NewerChangeApplied(host.clone(), applied.change)),
    }
}

fn silence(host: &HostName, view: &HostView) -> HostWait {
    if view.connected {
        HostWait::NotReported(host.clone())
    } else {
        HostWait::Disconnected(host.clone())
    }
}

/// Returns the first mismatch on a host that confirmed the stage. Both of its corosync.conf files
/// and its running corosync must have the stage's configuration.
fn unseen(host: &HostName, stage: &Stage, view: &HostView) -> Option<HostWait> {
    match stage.kind() {
        StageKind::Local => return None,
        // A host reports datacenter.cfg together with its confirmation, and a manual edit may
        // follow at once.
        StageKind::Reload { .. }
        | StageKind::Join { .. }
        | StageKind::Form { .. }
        | StageKind::RestartOne { .. }
        | StageKind::RestartAll
        | StageKind::Datacenter => {}
    }
    let ConfText { version, digest, text: _ } = &stage.config;
    let files = [("/etc/pve", &view.pmxcfs_file), ("/etc/corosync", &view.disk_file)];
    for (directory, file) in files {
        if file.as_ref().map(|file| file.digest) != Some(*digest) {
            return Some(HostWait::FileDiffers(host.clone(), *version, directory));
        }
    }
    let runs = view.running_version == Some(*version);
    (!runs).then(|| HostWait::NotLoaded(host.clone(), *version))
}
