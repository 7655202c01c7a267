//! Finds out why a plan no longer applies.

use std::collections::{BTreeMap, BTreeSet};

use super::ending::{GoneHost, SupersededBy};
use super::records::OpenChange;
use crate::change::Tombstone;
use crate::change::{Action, Risk, Stage};
use crate::ids::{Digest, HostName};
use crate::pve::ha::HaState;
use crate::situation::observed::{Absence, FileView, HostView};

/// Returns why the next stage is obsolete. A change may wait days for approval, and the cluster may
/// change in that time.
pub(super) fn outdated(
    change: &OpenChange,
    hosts: &BTreeMap<HostName, HostView>,
    parent: Option<Digest>,
) -> Option<SupersededBy> {
    let stage = change.next_stage()?;
    if change.stages.iter().any(Stage::repairs) {
        return has_fault_changed(change, hosts).then_some(SupersededBy::FaultChanged);
    }
    // If a node that was declared dead is seen running, drop its removal. Otherwise an earlier
    // approval would start it when the node goes offline again.
    let mut rest = change.remaining().iter();
    if let Some(why) = rest.find_map(|stage| removes_live_node(stage, hosts)) {
        return Some(why);
    }
    if was_armed_again(change, stage, hosts) {
        return Some(SupersededBy::HaRearmed);
    }
    let occupied = |view: &HostView| {
        view.connected && (view.pmxcfs_file.is_some() || view.disk_file.is_some())
    };
    match parent {
        Some(parent) if replaced(stage, hosts, parent) || is_rejected(hosts, parent) => {
            Some(SupersededBy::ConfigReplaced)
        }
        Some(_) if has_no_cluster(stage, hosts) => Some(SupersededBy::ConfigReplaced),
        // The edited file is repaired by a new change, which is planned only once this one has
        // ended.
        Some(parent) => (change.released == 0 && has_drifted_member(stage, hosts, parent))
            .then_some(SupersededBy::LocalConfigEdited),
        None => stage
            .hosts()
            .filter_map(|host| hosts.get(host))
            .any(occupied)
            .then_some(SupersededBy::HostNotEmpty),
    }
}

/// Whether the remaining stages of a repair no longer apply.
fn has_fault_changed(change: &OpenChange, hosts: &BTreeMap<HostName, HostView>) -> bool {
    let is_reported = hosts.values().any(|view| view.running_file.is_some());
    let has_changed = |view: &HostView, action: &Action| match action {
        Action::RestoreLocalConfig { .. } if !is_reported => true,
        Action::RestoreLocalConfig { rejected, .. } | Action::RestoreClusterConfig { rejected } => {
            view.pmxcfs_writable && view.pmxcfs_file.as_ref().map(|file| file.digest) != *rejected
        }
        Action::RejoinCluster { .. } => view.quorate || view.pmxcfs_writable,
        _other => false,
    };
    change.remaining().iter().flat_map(|stage| &stage.actions).any(|(host, actions)| {
        let view = hosts.get(host).filter(|view| view.connected);
        view.is_some_and(|view| actions.iter().any(|action| has_changed(view, action)))
    })
}

/// Whether a manual edit that corosync has not loaded has replaced `parent` in /etc/pve. Its repair
/// is planned only once this change has ended.
fn is_rejected(hosts: &BTreeMap<HostName, HostView>, parent: Digest) -> bool {
    let mut members = hosts.values().filter(|view| view.connected && view.quorate);
    members.any(|view| view.running_file.as_ref().is_some_and(|file| file.digest == parent))
}

/// Returns why a node that this stage removes as dead no longer counts as dead. The plan's safety
/// checks (guards) run only before the first stage, and the machine may have been powered on since.
fn removes_live_node(stage: &Stage, hosts: &BTreeMap<HostName, HostView>) -> Option<SupersededBy> {
    let dead = stage.removals().filter(|removed| removed.departure().is_dead());
    // A host that died in the middle of its rename has another name than its node.
    let report = |dead: &Tombstone| {
        let is_machine =
            |view: &&HostView| dead.machine_id.is_some() && view.machine_id == dead.machine_id;
        let named = hosts.values().find(|view| view.hostname == dead.name.as_str());
        named.or_else(|| hosts.values().find(is_machine))
    };
    let mut views = dead.filter_map(report);
    let why = |view: &HostView| match (view.connected, view.declared_dead()) {
        (true, _) => Some(SupersededBy::DeadNodeSeen),
        (false, None) => Some(SupersededBy::DeclarationWithdrawn),
        (false, Some(_)) => None,
    };
    views.find_map(why)
}

/// Whether HA was re-armed after this change disarmed it, by the agents' timeout or by an
/// administrator. Only a new change disarms it again. A host whose HA state is briefly unreadable
/// is waited for instead.
fn was_armed_again(
    change: &OpenChange,
    stage: &Stage,
    hosts: &BTreeMap<HostName, HostView>,
) -> bool {
    // The stage that stops a leaving host concerns only that host, so later stages count as well.
    let risky = change.remaining().iter().filter(|later| later.risk > Risk::Live);
    stage.risk > Risk::Live
        && Stage::disarmed_by(change.stages.iter().take(change.released_count()))
        && risky.flat_map(Stage::hosts).any(|host| runs_watchdog(hosts.get(host)))
}

/// Whether all members of a stage have the same corosync.conf and it is not `parent`, as after a
/// manual edit. If only some hosts differ, the change waits instead.
pub(super) fn replaced(
    stage: &Stage,
    hosts: &BTreeMap<HostName, HostView>,
    parent: Digest,
) -> bool {
    let active = |host: &HostName| -> Option<Digest> {
        let view = hosts.get(host).filter(|view| view.connected)?;
        // A host reports the running file only if /etc/pve is mounted, so the file was deleted.
        let deleted = || view.running_file.as_ref().map(|_| Digest::of(b""));
        view.pmxcfs_file.as_ref().map(|file| file.digest).or_else(deleted)
    };
    let found: BTreeSet<_> = stage.group.values().map(active).collect();
    match found.first() {
        Some(Some(digest)) => found.len() == 1 && *digest != parent,
        Some(None) | None => false,
    }
}

/// Whether all members of a stage are standalone. After a restore of the API server, a change can
/// be planned for a new cluster whose hosts then roll back.
fn has_no_cluster(stage: &Stage, hosts: &BTreeMap<HostName, HostView>) -> bool {
    let is_standalone =
        |host| hosts.get(host).is_some_and(|view| view.connected && view.is_empty());
    !stage.group.is_empty() && stage.group.values().all(is_standalone)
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

/// Whether no host has quorum and some are declared dead. That needs a recovery, which is not
/// planned while another change is open.
pub(super) fn needs_recovery(change: &OpenChange, hosts: &BTreeMap<HostName, HostView>) -> bool {
    let recovers = change.stages.iter().any(|stage| stage.risk == Risk::Recovery);
    let is_dead = |view: &HostView| !view.connected && view.declared_dead().is_some();
    let is_quorate = |view: &HostView| view.connected && view.quorate;
    change.parent.is_some()
        && !recovers
        && hosts.values().any(is_dead)
        && !hosts.values().any(is_quorate)
}

/// Whether a remaining stage would wait forever for an HA watchdog to stop. At planning time,
/// either no watchdog ran or the spec did not allow disarming it.
pub(super) fn lacks_disarming(change: &OpenChange, hosts: &BTreeMap<HostName, HostView>) -> bool {
    let needs_none =
        |stage: &Stage| stage.has_action(&Action::DisarmHa {}) || stage.risk == Risk::Recovery;
    let risky = change.remaining().iter().filter(|stage| stage.risk > Risk::Live);
    let mut members = risky.flat_map(|stage| {
        // Disarming the cluster does not reach a host that has yet to join.
        let is_member = |host: &&HostName| hosts.get(*host).is_some_and(|view| !view.is_empty());
        let editing = stage.host_actions().map(|(host, _)| host).filter(is_member);
        stage.group.values().chain(stage.joining.values()).chain(editing)
    });
    !change.stages.iter().any(needs_none) && members.any(|host| runs_watchdog(hosts.get(host)))
}

fn runs_watchdog(view: Option<&HostView>) -> bool {
    view.is_some_and(|view| view.connected && view.ha == HaState::Active)
}

/// Returns why a host may never report on this change: its `PveHost` was deleted, or it is
/// disconnected and declared dead or away.
pub(super) fn gone(host: &HostName, view: Option<&HostView>) -> Option<GoneHost> {
    let Some(view) = view else { return Some(GoneHost::Deleted(host.clone())) };
    let Absence { is_dead, because } = view.absence.as_ref().filter(|_| !view.connected)?;
    let declared = if *is_dead { GoneHost::Dead } else { GoneHost::Away };
    Some(declared(host.clone(), because.clone()))
}
