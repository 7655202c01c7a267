//! The guard on hosts that join with their guests.

use crate::change::Action;
use crate::conf::edit;
use crate::ids::HostName;
use crate::kinds::common::guard::input::{GuardInput, Step, members};
use crate::pve::guest_import::{GuestImport, storage};
use crate::pve::references::ReferenceKind;
use crate::reason::refusal::Refusal;
use crate::situation::catalog::{HostCatalog, Node};
use crate::situation::observed::HostView;

/// Prevents the loss of a joining host's guests, two guests with one ID, and a guest whose storage
/// ID means other disks after the join. The plan must import exactly what the host has now, because
/// that is what the administrator approves.
pub(crate) fn check_guest_import(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        for (host, actions) in &step.stage.actions {
            let Some(view) = case.situation.observed.hosts.get(host) else { continue };
            let joins = actions.iter().any(|action| matches!(action, Action::Join { .. }));
            let why = match step.stage.guest_import().filter(|(importer, _)| *importer == host) {
                Some(_) if !joins => Some("it does not join in that stage"),
                Some((_, import)) => fault(case, step, host, view, import),
                None if joins && view.import.is_requested => Some("the plan imports nothing"),
                None => None,
            };
            if let Some(why) = why {
                return Err(Refusal::ImportUnsafe { host: host.clone(), why });
            }
        }
    }
    Ok(())
}

fn fault(
    case: &GuardInput<'_>,
    start: &Step<'_>,
    host: &HostName,
    view: &HostView,
    import: &GuestImport,
) -> Option<&'static str> {
    let members = members(case);
    let own = &view.import.storages;
    let check = Action::CheckImport(import.clone());
    let is_checked_on = |host: &HostName| {
        let earlier = case.steps.iter().take_while(|step| step.number < start.number);
        earlier.filter_map(|step| step.stage.actions.get(host)).any(|all| all.contains(&check))
    };
    let may_have_id = |member: &&HostView| {
        member.inventory().is_none_or(|known| !known.guests.is_disjoint(&import.guests))
    };
    let catalog = view.catalog.as_ref().and_then(HostCatalog::catalog);
    let needed = Node::new(host.as_str(), view, catalog).needed_storages();
    let has_other_storage =
        |member: &&HostView| !storage::conflicts(&needed, &member.import.storages).is_empty();
    let has_ceph = view.references.iter().any(|it| it.kind == ReferenceKind::CephService);
    let faults = [
        (!view.import.is_requested, "its guests are not to be kept"),
        (
            *import != GuestImport::of(view.guests.clone(), own),
            "its guests or storages have changed",
        ),
        (members.values().any(may_have_id), "a member may have one of its guest IDs"),
        (members.values().any(has_other_storage), "a storage conflicts with the cluster's"),
        (has_ceph, "it runs Ceph services"),
        (
            !is_checked_on(host) || !members.keys().any(|member| is_checked_on(member)),
            "the plan does not check both sides first",
        ),
    ];
    faults.into_iter().find_map(|(fault, why)| fault.then_some(why))
}

/// A stage that starts a joining node shares the rollback configuration of the stage that listed
/// the node. If an earlier change listed it, the rollback removes it from the nodelist. While a
/// QDevice votes, the nodelist stays, because another number of nodes changes what that vote is worth.
pub(crate) fn check_rollback(case: &GuardInput<'_>, step: &Step<'_>) -> Result<(), Refusal> {
    let joiners = || step.stage.joining.keys();
    let lists = |written: &&Step<'_>| {
        written.before.as_ref().is_none_or(|old| joiners().all(|id| !old.ids().contains(id)))
    };
    let written = case.steps[..step.number - 1].iter().rfind(|earlier| earlier.writes());
    let is_right = match (written.filter(lists), &step.before, &step.back, joiners().next()) {
        (Some(written), ..) => written.stage.back == step.stage.back,
        (None, Some(old), Some(back), Some(_)) if old.config.quorum.device.is_some() => {
            back.is_renumbered(Ok(old.document.clone()))
        }
        (None, Some(old), Some(back), Some(id)) => {
            back.is_renumbered(edit::shorten_list(&old.document, [*id]))
        }
        (None, ..) => false,
    };
    is_right.then_some(()).ok_or(Refusal::WrongWayBack { stage: step.number })
}
