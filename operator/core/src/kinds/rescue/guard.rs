//! Guards on a rescue link. The hosts load its file at different times and without agreeing, which
//! is safe only because the file takes nothing away from any of them.

use std::collections::BTreeSet;

use crate::change::{Action, Probe, Risk};
use crate::conf::{Config, Document, edit, only_adds_links};
use crate::ids::{HostName, LinkNumber, NodeId};
use crate::kinds::common::guard::input::{GuardInput, ParsedConfig, Step};
use crate::kinds::common::guard::repairs::{check_all, first_fault, is_local, listed};
use crate::reason::refusal::Refusal;
use crate::situation::freshness::split_brain;
use crate::situation::observed::{FileView, HostView};

/// Allows exactly one form of plan: all members check the file, and then all load it.
pub(crate) fn check_rescue(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let parent = case.parent.as_ref().ok_or(Refusal::ParentUnknown)?;
    let [check, add] = case.steps.as_slice() else {
        return Err(Refusal::WrongGroup { stage: case.steps.len() });
    };
    check_form(check, add)?;
    check_files(case, parent, add)?;
    let members = check_members(case, parent, add)?;
    check_probes(case, parent, add)?;
    check_needed(parent, &members)
}

/// Prevents a host from loading the file without approval, or before all hosts have checked it.
fn check_form(check: &Step<'_>, add: &Step<'_>) -> Result<(), Refusal> {
    check_all(check, |action| *action == Action::CheckRescueLink {})?;
    check_all(add, |action| *action == Action::AddRescueLink {})?;
    let same_hosts = check.stage.actions.keys().eq(add.stage.actions.keys());
    if !(is_local(check) && is_local(add) && same_hosts) {
        return Err(Refusal::WrongGroup { stage: add.number });
    }
    if check.config.conf != add.config.conf || check.stage.probes != add.stage.probes {
        return Err(Refusal::OtherText { stage: check.number });
    }
    if add.stage.risk < Risk::Recovery {
        return Err(Refusal::RiskHidden { stage: add.number });
    }
    Ok(())
}

/// Prevents members from running different nodelists, votes or ciphers, and a version from naming
/// two files.
fn check_files(
    case: &GuardInput<'_>,
    parent: &ParsedConfig,
    add: &Step<'_>,
) -> Result<(), Refusal> {
    let stage = add.number;
    if !only_adds_links(&parent.document, &add.config.document) {
        return Err(Refusal::RescueChangesMore { stage });
    }
    let back = add.back.as_ref().ok_or(Refusal::NoWayBack { stage })?;
    if !edit::same_apart_from_version(parent.conf.text.as_bytes(), back.conf.text.as_bytes()) {
        return Err(Refusal::WrongWayBack { stage });
    }
    let new = add.config.conf.version;
    for (version, below) in
        [(new, case.situation.observed.highest_version()), (back.conf.version, new)]
    {
        if version <= below {
            return Err(Refusal::VersionNotAbove { stage, version });
        }
    }
    Ok(())
}

/// A host of the rescue.
struct Member<'c> {
    id: NodeId,
    host: &'c HostName,
    view: &'c HostView,
    /// The links that both of its files have.
    links: BTreeSet<LinkNumber>,
}

/// Prevents a member from being left out or from losing a setting, and two quorate partitions from
/// merging, after which the writes of one are lost.
fn check_members<'c>(
    case: &'c GuardInput<'_>,
    parent: &'c ParsedConfig,
    add: &'c Step<'_>,
) -> Result<Vec<Member<'c>>, Refusal> {
    let mut members = Vec::new();
    for host in add.stage.actions.keys() {
        let (node, view) = listed(case, parent, host)?;
        let files = [&view.pmxcfs_file, &view.disk_file];
        let [Some(in_cluster), Some(on_disk)] =
            files.map(|it| links_of(case, parent, it.as_ref()?))
        else {
            let why = "has a corosync.conf that differs in more than its links";
            return Err(Refusal::ViewNotSound { host: host.clone(), why });
        };
        members.push(Member { id: node.id, host, view, links: &in_cluster & &on_disk });
    }
    let ids: BTreeSet<NodeId> = members.iter().map(|member| member.id).collect();
    if ids != &parent.ids() - &case.away {
        return Err(Refusal::WrongGroup { stage: add.number });
    }
    let is_split = split_brain(members.iter().map(|member| member.view)).is_some();
    for Member { host, view, .. } in &members {
        first_fault(host, &[(is_split && view.quorate, "is in one of two quorate partitions")])?;
    }
    Ok(members)
}

/// Returns the links of a member's file, if the parent contains all its settings.
fn links_of(
    case: &GuardInput<'_>,
    parent: &ParsedConfig,
    file: &FileView,
) -> Option<BTreeSet<LinkNumber>> {
    if file.digest == parent.conf.digest {
        return Some(parent.config.links());
    }
    let hosts = case.situation.observed.hosts.values();
    let mut all = hosts.flat_map(|host| host.pmxcfs_file.iter().chain(&host.disk_file));
    let text = all.find_map(|it| it.text.as_ref().filter(|_| it.digest == file.digest))?;
    let document = Document::parse(text.as_bytes());
    let links = Config::read(&document).ok()?.links();
    only_adds_links(&document, &parent.document).then_some(links)
}

/// Prevents a link that was never verified from staying in the file.
fn check_probes(
    case: &GuardInput<'_>,
    parent: &ParsedConfig,
    add: &Step<'_>,
) -> Result<(), Refusal> {
    let added = &add.config.config.links() - &parent.config.links();
    let links =
        added.into_iter().map(|link| (format!("link {link}"), Probe::LinkConnected { link }));
    let nodes = parent.ids().difference(&case.away).copied().collect();
    let mut needed = links.chain([("membership".to_owned(), Probe::Membership { nodes })]);
    match needed.find(|(_, probe)| !add.stage.probes.contains(probe)) {
        Some((what, _)) => Err(Refusal::Unproven { stage: add.number, what }),
        None => Ok(()),
    }
}

/// Prevents a healthy cluster from changing without the agreement of its agents.
fn check_needed(parent: &ParsedConfig, members: &[Member<'_>]) -> Result<(), Refusal> {
    let common = members.iter().fold(parent.config.links(), |links, it| &links & &it.links);
    let fails = |link: &LinkNumber| {
        let views = members.iter().map(|member| member.view);
        let mut faults = views.flat_map(|view| view.link_faults.iter().chain(&view.lossy_links));
        faults.any(|(faulty, to)| faulty == link && members.iter().any(|it| it.id == *to))
    };
    let is_ahead = |Member { view, .. }: &Member<'_>| {
        view.running_version > view.pmxcfs_file.as_ref().and_then(|file| file.version)
    };
    if common.iter().all(fails) || members.iter().any(is_ahead) {
        Ok(())
    } else {
        Err(Refusal::RescueNotNeeded)
    }
}
