//! The guard of a rejoin.

use std::net::IpAddr;

use super::host::stays_alone;
use crate::change::{Action, Risk};
use crate::conf::{Config, Node};
use crate::ids::HostName;
use crate::kinds::common::guard::input::{GuardInput, ParsedConfig, Step};
use crate::kinds::common::guard::repairs::{
    check_all, check_common, first_fault, listed, only_action,
};
use crate::reason::refusal::Refusal;
use crate::situation::observed::{FileView, HostView};

/// Prevents a removed node from getting the authkey or a place in the cluster, and a member with
/// quorum from being restarted without the usual checks.
pub(crate) fn check_rejoin(case: &GuardInput<'_>) -> Result<(), Refusal> {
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
    let is_alone = stays_alone(last.stage);
    check_addresses(host, node, view, is_alone)?;
    match (before, generation) {
        ([], None) => Ok(()),
        ([disks, reload], None) if !is_alone => check_version_reset(case, parent, disks, reload),
        ([seal], Some(_)) if !is_alone => check_sealed_for(case, parent, seal, host, view),
        _other => Err(Refusal::ActionMisplaced { stage: last.number, host: host.clone() }),
    }
}

/// A host that lacks a listed address may get the file only in place of one that gives it another of
/// its addresses. Only the stage of such a host may end without quorum.
fn check_addresses(
    host: &HostName,
    node: &Node,
    view: &HostView,
    is_alone: bool,
) -> Result<(), Refusal> {
    let has = |ip: IpAddr| view.addresses.iter().any(|net| net.addr() == ip);
    let may_have = |address: &String| address.parse().ok().is_none_or(has);
    let on_disk =
        view.disk_file.as_ref().and_then(|file| Config::parse(file.text.as_deref()?).ok());
    let own_entry = on_disk.as_ref().and_then(|config| config.node(node.id));
    let mut running = view.drift.iter().filter_map(|drift| drift.running.as_ref()?.parse().ok());
    let is_renumbered =
        own_entry.is_some_and(|own| own.addresses.values().all(may_have)) || running.any(has);
    if node.addresses.values().all(may_have) {
        return first_fault(host, &[(is_alone, "has all its addresses, so it must regain quorum")]);
    }
    let is_allowed = is_renumbered && is_alone;
    first_fault(host, &[(!is_allowed, "lacks an address that corosync.conf lists for it")])
}

fn check_locked_out(
    case: &GuardInput<'_>,
    parent: &ParsedConfig,
    host: &HostName,
    node: &Node,
    view: &HostView,
) -> Result<(), Refusal> {
    let is_wanted =
        case.situation.desired.nodes.iter().any(|it| it.name == node.name && it.host == *host);
    let was_removed = case.situation.observed.tombstones().any(|gone| gone.node_id == node.id);
    let mut members = case.situation.observed.hosts.values().filter(|other| runs(other, parent));
    let is_missed = members.any(|member| !member.members.contains(&node.id));
    let is_outrun = view.health.is_outrun();
    let may_be_held =
        view.idle.is_some() && !(is_outrun && is_parent(view.disk_file.as_ref(), parent));
    first_fault(
        host,
        &[
            (!is_wanted || was_removed, "was removed from the cluster"),
            (may_be_held, "must not start corosync before its boot check has passed"),
            (view.quorate || view.pmxcfs_writable, "is not locked out"),
            (!is_missed, "is not missing from a quorate cluster that runs this corosync.conf"),
        ],
    )
}

/// Prevents a reload from changing anything but the version in a daemon that has quorum. A reload makes
/// every member read its own disk.
fn check_version_reset(
    case: &GuardInput<'_>,
    parent: &ParsedConfig,
    disks: &Step<'_>,
    reload: &Step<'_>,
) -> Result<(), Refusal> {
    check_all(disks, |action| *action == Action::RefreshStaleConfig {})?;
    check_all(reload, |action| *action == Action::Reload {})?;
    for host in disks.stage.actions.keys().chain(reload.stage.actions.keys()) {
        first_fault(host, &[(!listed(case, parent, host)?.1.quorate, "is not quorate")])?;
    }
    let is_member = |view: &HostView| {
        let name = case.situation.node_name(view);
        view.quorate && parent.config.nodes.iter().any(|node| node.name.as_str() == name)
    };
    for (host, view) in case.situation.observed.hosts.iter().filter(|(_, view)| is_member(view)) {
        let has_file =
            is_parent(view.disk_file.as_ref(), parent) || disks.stage.actions.contains_key(host);
        let runs_other = view.drift.iter().any(|drift| drift.key != "totem.config_version");
        first_fault(
            host,
            &[
                (
                    !is_parent(view.pmxcfs_file.as_ref(), parent),
                    "has a different corosync.conf in /etc/pve",
                ),
                (!has_file || runs_other, "would reload more than the version"),
            ],
        )?;
    }
    Ok(())
}

fn is_parent(file: Option<&FileView>, parent: &ParsedConfig) -> bool {
    file.is_some_and(|file| file.digest == parent.conf.digest)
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
