//! Advances an open (unfinished) change: releases its next stage to the hosts, finishes it, or
//! waits.
//!
//! A stage is never skipped and a release is never withdrawn: the hosts finish a released stage
//! with or without the operator.

use std::collections::{BTreeMap, BTreeSet};

use super::approval::Need;
use super::busy_hosts::running_task;
use super::ending::{Ending, SupersededBy};
use super::progress::{StageProgress, applied_newer_change, progress};
use super::records::OpenChange;
use super::staleness::{gone, lacks_disarming, needs_recovery, outdated};
use super::wait::{CertificateWait, StageWait, Unready};
use crate::change::{Action, Risk, Stage};
use crate::ids::{Digest, HostName};
use crate::kinds::definition::ArmedHa;
use crate::kinds::list::definition;
use crate::situation::observed::{Claim, HostView};

/// The inputs for deciding a change's next step, other than the change itself.
#[derive(Debug, Clone, Copy)]
pub(super) struct AdvanceContext<'a> {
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
    pub certificates: Option<&'a CertificateWait>,
}

/// The next step for a change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Next {
    /// Let the hosts begin this stage, counted from 1.
    Release(u32),
    /// Write the outcome.
    Finish(Ending),
    /// Wait for approval.
    Ask(Need),
    /// Wait for this reason.
    Wait(StageWait),
}

const fn superseded(by: SupersededBy) -> Next {
    Next::Finish(Ending::Superseded(by))
}

/// Decides the next step for an open change.
pub(super) fn advance(change: &OpenChange, context: AdvanceContext<'_>) -> Next {
    if change.overtaken && change.released == 0 {
        return superseded(SupersededBy::NewerChange);
    }
    // A host's report does not replace an approval, and the API server would refuse the release.
    let lacks_approval = change.released == 0 && context.need.is_some() && !change.approved;
    if !lacks_approval && was_released_further(change, context.hosts) {
        return Next::Release(change.released + 1);
    }
    let Some(stage) = change.current_stage() else { return before(change, context) };
    match progress(change, stage, context.hosts) {
        StageProgress::Applied => at_boundary(change, context),
        StageProgress::Ended(end) => Next::Finish(Ending::InStage(change.position(), end)),
        StageProgress::Running(host) => Next::Wait(StageWait::Running(change.position(), host)),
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
    change.next_stage().is_some() && furthest.is_some_and(|stage| stage > change.released)
}

/// Starts a change of which no stage has been released to the hosts, or drops it if it is obsolete.
fn before(change: &OpenChange, context: AdvanceContext<'_>) -> Next {
    if change.is_deleted || context.generation.is_none() {
        return superseded(SupersededBy::Deleted);
    }
    if context.generation != Some(change.generation) {
        return superseded(SupersededBy::SpecChanged);
    }
    if needs_recovery(change, context.hosts)
        && !change.stages.iter().any(|it| it.repair_actions().next().is_some())
    {
        return superseded(SupersededBy::QuorumLost);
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
        Some(host) => superseded(SupersededBy::HostGone(host)),
        None => Next::Ask(need),
    }
}

/// Releases the next stage or ends the change, once all hosts have applied the current stage. A
/// change that is being deleted continues if its next stage restores missing quorum votes and can
/// start now.
fn at_boundary(change: &OpenChange, context: AdvanceContext<'_>) -> Next {
    let Some(next) = change.next_stage() else {
        return Next::Finish(Ending::Succeeded);
    };
    let overtaken = |host| applied_newer_change(change, host, context.hosts.get(host)?);
    if let Some(end) = next.hosts().find_map(overtaken) {
        return Next::Finish(Ending::InStage(change.position(), end));
    }
    // A new cluster has no configuration until its last stage.
    let active = change.parent.and(change.current_stage()).map(|stage| stage.config.digest);
    let then = step(change, context, active);
    let goes_on = matches!(then, Next::Release(_)) && restores_votes(change, next);
    let is_deleted = change.is_deleted || context.generation.is_none();
    if is_deleted && !goes_on {
        return superseded(SupersededBy::DeletedAfter(change.position()));
    }
    then
}

/// Releases the next stage if every host that it concerns is ready for it.
fn step(change: &OpenChange, context: AdvanceContext<'_>, parent: Option<Digest>) -> Next {
    let Some(stage) = change.next_stage() else { return Next::Finish(Ending::NoStages) };
    let number = change.released + 1;
    if let Some(why) = outdated(change, context.hosts, parent) {
        return superseded(why);
    }
    if let Some(host) = stage.hosts().find_map(|host| gone(host, context.hosts.get(host))) {
        return superseded(SupersededBy::StageHostGone(number, host));
    }
    if let Some(why) = stops_waiting_for_certificates(change, context) {
        return superseded(why);
    }
    let may_rest = change.released == 0 || !restores_votes(change, stage);
    if context.paused && may_rest {
        return Next::Wait(StageWait::NotReleased(number, Unready::Paused));
    }
    // A risky stage would wait forever for the HA watchdog to stop. So the change ends, even if a
    // quorum vote stays missing without that stage.
    let may_end = may_rest || stage.risk > Risk::Live;
    if context.disarms && may_end && lacks_disarming(change, context.hosts) {
        return superseded(SupersededBy::HaActive);
    }
    let hosts: BTreeSet<_> = stage.hosts().collect();
    let unready = hosts
        .into_iter()
        .find_map(|host| unready(host, stage, context.hosts.get(host), parent))
        .or_else(|| may_reset(change, stage, context.hosts))
        .or_else(|| mixed_versions(stage, context.hosts).filter(|_| may_rest))
        .or_else(|| running_task(change, context.hosts).filter(|_| may_rest))
        .or_else(|| context.certificates.cloned().map(Unready::Certificates));
    unready.map_or(Next::Release(number), |why| Next::Wait(StageWait::NotReleased(number, why)))
}

/// Returns why to stop waiting: the wait cannot succeed, or the edited spec may not need the
/// certificates. Stopping is safe, because they are not in use yet.
fn stops_waiting_for_certificates(
    change: &OpenChange,
    context: AdvanceContext<'_>,
) -> Option<SupersededBy> {
    let missing = context.certificates?;
    if missing.is_hopeless() {
        return Some(SupersededBy::CertificatesUnobtainable(missing.clone()));
    }
    let is_edited = context.generation != Some(change.generation);
    is_edited.then(|| SupersededBy::SpecChangedWhileWaiting(missing.clone()))
}

/// Whether quorum votes are missing until `next` has run: it restores them itself, or the current
/// stage stopped corosync-qdevice.
fn restores_votes(change: &OpenChange, next: &Stage) -> bool {
    let stopped = |stage: &Stage| stage.has_action(&Action::StopDevice {});
    next.restores_votes() || change.current_stage().is_some_and(stopped)
}

/// Finds two members that run corosync versions that cannot reload together. The planner
/// checks this too, but an upgrade may have started since.
fn mixed_versions(stage: &Stage, hosts: &BTreeMap<HostName, HostView>) -> Option<Unready> {
    if !stage.kind().is_ordinary_reload() {
        return None;
    }
    let mut all = stage.group.values().filter_map(|host| Some((host, hosts.get(host)?)));
    let (first, one) = all.next()?;
    let (other, _) = all.find(|(_, view)| view.fitness.reloads_apart_from(&one.fitness))?;
    Some(Unready::CorosyncVersionsDiffer(first.clone(), other.clone()))
}

/// Finds a host that this stage may stall and on which an HA watchdog runs, because HA became
/// active after the change started. The plan's safety checks (guards) cover the first stage.
fn may_reset(
    change: &OpenChange,
    stage: &Stage,
    hosts: &BTreeMap<HostName, HostView>,
) -> Option<Unready> {
    let needs_disarmed_ha = definition(stage.change_kind()).ha == ArmedHa::MustBeDisarmed;
    let exposed = change.released > 0 && stage.may_stall() && needs_disarmed_ha;
    let resets = |host: &&HostName| hosts.get(*host).is_some_and(|view| view.ha.may_reset());
    let host = stage.hosts().filter(|_| exposed).find(resets)?;
    Some(Unready::HaActive(host.clone()))
}

/// Why a host cannot take part in a stage now.
fn unready(
    host: &HostName,
    stage: &Stage,
    view: Option<&HostView>,
    parent: Option<Digest>,
) -> Option<Unready> {
    let Some(view) = view else { return Some(Unready::HostMissing(host.clone())) };
    if !view.connected {
        return Some(Unready::Disconnected(host.clone()));
    }
    match &view.claim {
        Claim::Ours => {}
        Claim::Free => return Some(Unready::Unclaimed(host.clone())),
        Claim::Other(other) => return Some(Unready::ClaimedBy(host.clone(), other.clone())),
    }
    if view.paused {
        return Some(Unready::HostPaused(host.clone()));
    }
    // A cluster-wide compare-and-set: a stage is valid for exactly one corosync.conf.
    let parent = parent.filter(|_| stage.group.values().any(|member| member == host))?;
    let differs = [&view.pmxcfs_file, &view.disk_file]
        .into_iter()
        .any(|file| file.as_ref().map(|file| file.digest) != Some(parent));
    differs.then(|| Unready::ConfigDiffers(host.clone()))
}

#[cfg(test)]
pub(super) mod tests;
