//! The guests, settings and storages that keep a node from leaving, and the advice for each.

use std::collections::BTreeSet;

use crate::ids::HostName;
use crate::pve::history::guest::advice;
use crate::pve::references::{Reference, ReferenceKind};
use crate::reason::Cause;
use crate::reason::{Field, Obstacle, STEP};
use crate::situation::observed::HostView;
use crate::situation::separation::goes_along;

/// Refuses to remove a dead node before HA has recovered its guests. The CRM moves their files
/// itself, and fails in every round if one is not where it expects it (pve.md 7).
pub fn refuse_unrecovered(host: &HostName, view: &HostView) -> Result<(), Obstacle> {
    let Some(inventory) = view.inventory() else { return Ok(()) };
    let resources = inventory.references.iter().filter(|it| it.kind == ReferenceKind::HaResource);
    let resources: Vec<_> = resources.map(|resource| resource.name.clone()).collect();
    if resources.is_empty() {
        return Ok(());
    }
    let is_resource =
        |id: &String| resources.iter().any(|name| name.rsplit(':').next() == Some(id));
    let others: Vec<_> =
        inventory.guests.iter().map(u32::to_string).filter(|id| !is_resource(id)).collect();
    let others = match others.as_slice() {
        [] => String::new(),
        ids => format!(" (its guests without HA: {})", truncated_list(ids)),
    };
    let message = format!(
        "{host} cannot leave until HA has recovered {}{others}; do not move the files of HA \
         guests, which stops HA for the whole cluster; keep HA running and armed until `ha-manager \
         status` shows them on another node",
        truncated_list(&resources)
    );
    Obstacle::stop(Cause::StillReferenced, message)
}

/// The obstacle for a node that was taken out manually, and whose directory in the cluster has
/// guests that the host does not keep.
pub fn orphaned_guests(host: &HostName, view: &HostView) -> Obstacle {
    let message = format!(
        "the cluster has guests of {host} that {host} does not keep; {}",
        advice::move_guests(&view.hostname, &view.whereabouts())
    );
    Obstacle::new(Cause::StillReferenced, message)
}

/// Refuses shared storage that the administrator has not accepted. Two clusters on one storage can
/// destroy guest disks, because they share no locks and assign the same IDs (duties.md G31).
pub fn refuse_shared(
    host: &HostName,
    view: &HostView,
    accepted: Option<&BTreeSet<String>>,
) -> Result<(), Obstacle> {
    let Some((accepted, inventory)) = accepted.zip(view.inventory()) else { return Ok(()) };
    let undeclared: Vec<_> = inventory.shared_storages.difference(accepted).cloned().collect();
    if undeclared.is_empty() {
        return Ok(());
    }
    let cure = Field::of_host(host, "sharedStorages").add(undeclared.clone());
    let message = format!(
        "{host} cannot become standalone while it shares these storages with the cluster: {}; \
         give it its own storages (`nodes` in storage.cfg), or {STEP} \
         if both may use them, although a guest on one side can then destroy the disks and backups of \
         the other's guest with the same ID",
        truncated_list(&undeclared)
    );
    Err(Obstacle::new(Cause::StorageShared, message).cured_by([cure]))
}

/// Refuses to remove a node that guests or jobs refer to. Guest configurations would stay in the
/// cluster under a node that no longer exists, and such jobs cannot be deleted (pve.md 4.1).
/// `ignored` has the references that are removed first, or that no longer matter.
pub fn refuse_references(
    host: &HostName,
    view: &HostView,
    ignored: &BTreeSet<Reference>,
    is_standalone: bool,
) -> Result<(), Obstacle> {
    // The host has not reported its guests and references. `lacks_inventory` decides whether it may
    // leave without that list.
    let Some(inventory) = view.inventory() else { return Ok(()) };
    let guests = inventory.guests.iter().filter(|_| !is_standalone).map(u32::to_string).collect();
    let of = |kind: ReferenceKind| {
        let left = inventory
            .references
            .difference(ignored)
            .filter(|one| !(is_standalone && goes_along(one)));
        let those = left.filter(|reference| reference.kind == kind);
        (kind.plural(), those.map(|reference| reference.name.clone()).collect())
    };
    let all: Vec<(&str, Vec<String>)> =
        [("guests", guests)].into_iter().chain(ReferenceKind::ALL.map(of)).collect();
    let named = all.iter().filter(|(_, names)| !names.is_empty());
    let named: Vec<_> =
        named.map(|(what, names)| format!("{what} {}", truncated_list(names))).collect();
    if named.is_empty() {
        return Ok(());
    }
    let guests = match view.declared_dead() {
        None if view.is_empty() => "edit the cluster's settings on a member".to_owned(),
        None => "migrate or remove its guests".to_owned(),
        // Guests cannot be migrated from a dead node. `refuse_unrecovered` has excluded HA guests.
        Some(_because) => advice::move_guests(&view.hostname, &view.whereabouts()),
    };
    let message = format!(
        "{host} cannot leave while these refer to it: {}; {guests}, and remove the other \
         references",
        named.join("; ")
    );
    Obstacle::stop(Cause::StillReferenced, message)
}

/// Without its exit node an EVPN zone has no external traffic, and a backup job of a removed node
/// never runs.
pub fn refuse_settings(host: &HostName, view: &HostView, separates: bool) -> Result<(), Obstacle> {
    let settings = view.inventory().into_iter().flat_map(|all| all.blocking_settings(separates));
    let settings: Vec<String> = settings.map(ToString::to_string).collect();
    if settings.is_empty() {
        return Ok(());
    }
    let message = format!(
        "{host} cannot leave while these settings name it: {}; remove it from them and apply any \
         SDN changes",
        truncated_list(&settings)
    );
    Obstacle::stop(Cause::StillReferenced, message)
}

/// Joins names for a message, and truncates a long list.
pub fn truncated_list(names: &[String]) -> String {
    const MOST: usize = 20;
    let mut some: Vec<_> = names.iter().take(MOST).cloned().collect();
    some.extend(names.len().checked_sub(MOST + 1).map(|more| format!("{} more", more + 1)));
    some.join(", ")
}
