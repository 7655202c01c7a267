//! Guards on the repairs that start from the running configuration. Each allows exactly one form of
//! plan, in place of the common guards that the repair waives.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::input::{GuardInput, ParsedConfig, Step};
use super::refusal::Refusal;
use crate::change::{Action, Course, Risk};
use crate::conf::{Node, edit};
use crate::ids::{Digest, HostName, NodeId};
use crate::observed::{Claim, HostView};

/// Prevents a repair from changing anything but the version in a running daemon, and from
/// overwriting a file that some member has loaded. Either could split a working cluster.
pub(super) fn check_restore(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let parent = check_common(case)?;
    let [disks, cluster, reload] = case.steps.as_slice() else {
        return Err(Refusal::WrongGroup { stage: case.steps.len() });
    };
    let new = &disks.config.conf;
    if !edit::same_apart_from_version(parent.conf.text.as_bytes(), new.text.as_bytes()) {
        return Err(Refusal::OtherText { stage: 1 });
    }
    if let Some(step) = case.steps.iter().find(|step| step.config.conf != *new) {
        return Err(Refusal::OtherText { stage: step.number });
    }
    if new.version <= case.observed.highest_version() {
        return Err(Refusal::VersionNotAbove { stage: 1, version: new.version });
    }
    let (writer, Action::RestoreClusterConfig { rejected }) = only_action(cluster)? else {
        return Err(Refusal::WrongGroup { stage: 2 });
    };
    let hosts = &disks.stage.actions;
    check_all(disks, |action| match action {
        Action::RestoreLocalConfig { rejected: own, .. } => own == rejected,
        _other => false,
    })?;
    check_all(reload, |action| *action == Action::Reload {})?;
    if !hosts.contains_key(writer) || hosts.keys().ne(reload.stage.actions.keys()) {
        return Err(Refusal::WrongGroup { stage: 3 });
    }
    let ids = hosts.keys().map(|host| Ok(listed(case, parent, host)?.0.id));
    let ids = ids.collect::<Result<BTreeSet<NodeId>, Refusal>>()?;
    for host in hosts.keys() {
        check_rejects(case, parent, host, *rejected, &ids)?;
    }
    Ok(())
}

/// Checks that a member has the rejected file, runs the parent, and sees exactly these nodes.
fn check_rejects(
    case: &GuardInput<'_>,
    parent: &ParsedConfig,
    host: &HostName,
    rejected: Option<Digest>,
    members: &BTreeSet<NodeId>,
) -> Result<(), Refusal> {
    let (_, view) = listed(case, parent, host)?;
    let mut reported = case.observed.hosts.values().filter_map(|other| other.running_file.as_ref());
    let running = view
        .running_file
        .as_ref()
        .or_else(|| reported.find(|file| file.version == view.running_version));
    let runs_parent = running.and_then(|file| file.text.as_deref()).is_some_and(|text| {
        edit::same_apart_from_version(parent.conf.text.as_bytes(), text.as_bytes())
    });
    let found = view.pmxcfs_file.as_ref().map(|file| file.digest);
    first_fault(
        host,
        &[
            (!view.quorate, "is not quorate"),
            (!view.pmxcfs_writable, "cannot write to /etc/pve"),
            (view.members != *members, "does not see exactly the hosts of the repair"),
            (found != rejected, "has a different corosync.conf in /etc/pve"),
            (!runs_parent, "does not run the configuration that is to be restored"),
        ],
    )
}

/// Prevents a removed node from getting the authkey or a place in the cluster, and a member with
/// quorum from being restarted without the usual checks.
pub(super) fn check_rejoin(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let parent = check_common(case)?;
    if let Some(step) = case.steps.iter().find(|step| step.config.conf != parent.conf) {
        return Err(Refusal::OtherText { stage: step.number });
    }
    let Some((last, before)) = case.steps.split_last() else { return Err(Refusal::EmptyPlan) };
    let (host, Action::RejoinCluster { generation }) = only_action(last)? else {
        return Err(Refusal::WrongGroup { stage: last.number });
    };
    if last.stage.risk < Risk::NodeRestart {
        return Err(Refusal::RiskHidden { stage: last.number });
    }
    let (node, view) = listed(case, parent, host)?;
    check_locked_out(case, parent, host, node, view)?;
    match (before, generation) {
        ([], None) => Ok(()),
        ([seal], Some(_)) => check_sealed_for(case, parent, seal, host, view),
        _other => Err(Refusal::ActionMisplaced { stage: last.number, host: host.clone() }),
    }
}

fn check_locked_out(
    case: &GuardInput<'_>,
    parent: &ParsedConfig,
    host: &HostName,
    node: &Node,
    view: &HostView,
) -> Result<(), Refusal> {
    let is_wanted = case.desired.nodes.iter().any(|it| it.name == node.name && it.host == *host);
    let was_removed = case.observed.tombstones().any(|gone| gone.node_id == node.id);
    let mut members = case.observed.hosts.values().filter(|other| runs(other, parent));
    let is_missed = members.any(|member| !member.members.contains(&node.id));
    let has = |ip: IpAddr| view.addresses.iter().any(|net| net.addr() == ip);
    let has_addresses = node.addresses.values().all(|it| it.parse().ok().is_none_or(has));
    first_fault(
        host,
        &[
            (!is_wanted || was_removed, "was removed from the cluster"),
            (view.idle.is_some(), "must not start corosync before its boot check has passed"),
            (view.quorate || view.pmxcfs_writable, "is not locked out"),
            (!is_missed, "is not missing from a quorate cluster that runs this corosync.conf"),
            (!has_addresses, "lacks an address that corosync.conf lists for it"),
        ],
    )
}

/// Checks that a quorate member encrypts the authkey for this host alone.
fn check_sealed_for(
    case: &GuardInput<'_>,
    parent: &ParsedConfig,
    step: &Step<'_>,
    host: &HostName,
    view: &HostView,
) -> Result<(), Refusal> {
    let (sender, action) = only_action(step)?;
    let (_, of_sender) = listed(case, parent, sender)?;
    match action {
        Action::SealAuthkey { to, recipient } if runs(of_sender, parent) => {
            if to == host && view.sealing_key.as_ref() == Some(recipient) {
                return Ok(());
            }
            Err(Refusal::WrongRecipient { stage: step.number, to: to.clone() })
        }
        _other => Err(Refusal::ActionMisplaced { stage: step.number, host: sender.clone() }),
    }
}

/// Whether a host is quorate and runs the configuration that the plan starts from.
fn runs(view: &HostView, parent: &ParsedConfig) -> bool {
    let loaded = view.loaded_file().map(|file| file.digest);
    view.connected && view.quorate && loaded == Some(parent.conf.digest)
}

/// Checks what both repairs share, and returns the configuration that they start from.
fn check_common<'c>(case: &'c GuardInput<'_>) -> Result<&'c ParsedConfig, Refusal> {
    if let Some(step) = case.steps.iter().find(|step| !is_local(step) || step.back.is_some()) {
        return Err(Refusal::WrongGroup { stage: step.number });
    }
    case.parent.as_ref().ok_or(Refusal::ParentUnknown)
}

/// Whether each host acts alone in a stage.
pub(super) fn is_local(Step { stage, .. }: &Step<'_>) -> bool {
    stage.course == Course::Local && stage.group.is_empty() && stage.joining.is_empty()
}

/// Returns the nodelist entry and the report of a host that can act for this cluster.
pub(super) fn listed<'c>(
    case: &'c GuardInput<'_>,
    parent: &'c ParsedConfig,
    host: &HostName,
) -> Result<(&'c Node, &'c HostView), Refusal> {
    let refuse = |why| Refusal::ViewNotSound { host: host.clone(), why };
    let view = case.observed.hosts.get(host).ok_or_else(|| refuse("has no PveHost"))?;
    let faults = [
        (!view.connected, "is not connected"),
        (view.paused, "is paused"),
        (matches!(view.claim, Claim::Other(_)), "is managed by another cluster"),
    ];
    first_fault(host, &faults)?;
    let node = parent.config.nodes.iter().find(|node| node.name.as_str() == view.hostname);
    Ok((node.ok_or_else(|| refuse("is not in the nodelist"))?, view))
}

pub(super) fn first_fault(host: &HostName, faults: &[(bool, &'static str)]) -> Result<(), Refusal> {
    match faults.iter().find(|(is_so, _)| *is_so) {
        Some(&(_, why)) => Err(Refusal::ViewNotSound { host: host.clone(), why }),
        None => Ok(()),
    }
}

/// Returns the action of a stage in which one host does one thing.
fn only_action<'s>(step: &Step<'s>) -> Result<(&'s HostName, &'s Action), Refusal> {
    let mut hosts = step.stage.actions.iter();
    match (hosts.next().map(|(host, own)| (host, own.as_slice())), hosts.next()) {
        (Some((host, [action])), None) => Ok((host, action)),
        _other => Err(Refusal::WrongGroup { stage: step.number }),
    }
}

/// Checks that every host of a stage has exactly one action, which `is_right` accepts.
pub(super) fn check_all(
    step: &Step<'_>,
    is_right: impl Fn(&Action) -> bool,
) -> Result<(), Refusal> {
    let is_wrong = |own: &[Action]| !matches!(own, [action] if is_right(action));
    match step.stage.actions.iter().find(|(_, own)| is_wrong(own)) {
        Some((host, _)) => Err(Refusal::ActionMisplaced { stage: step.number, host: host.clone() }),
        None => Ok(()),
    }
}
