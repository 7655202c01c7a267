//! The guest IDs that a merge may suggest for a guest whose own is taken.

use std::collections::BTreeSet;
use std::ops::Range;

use super::join::Node;
use super::volumes::foreign_owners;
use crate::pve::datacenter::{Document, NextId};
use crate::pve::history::paths::USED_GUEST_IDS;
use crate::situation::host_catalog::{Catalog, Files, Settings, setting, text};

/// The range that `next-id` enforces. It is empty if that is not known.
const ALLOWED: &str = "guest-ids/allowed";
/// The highest ID in Proxmox VE's list of used ones. The list itself can have a megabyte.
const USED: &str = "guest-ids/used";

pub(super) fn define(catalog: &mut Catalog, files: &Files) {
    let next_id = Document::parse(text(files, "datacenter.cfg").as_bytes()).next_id();
    let allowed = next_id.map(|it| it.allowed).unwrap_or_default();
    let number = |key, id: u32| setting(key, &id.to_string());
    if allowed != NextId::ALL {
        let bounds = [number("lower", allowed.start), number("upper", allowed.end)];
        catalog.definitions.insert(ALLOWED.to_owned(), Settings::from(bounds));
    }
    let used = text(files, USED_GUEST_IDS).split(|c: char| !c.is_ascii_digit());
    if let Some(highest) = used.filter_map(|id| id.parse().ok()).max() {
        catalog.definitions.insert(USED.to_owned(), Settings::from([number("highest", highest)]));
    }
}

fn number(catalog: &Catalog, entry: &str, key: &str) -> Option<u32> {
    catalog.definitions.get(entry)?.get(key)?.parse().ok()
}

/// The IDs that nothing on either side names, and that the `old` side accepts for a restore. Those
/// above the highest come first, because a gap may be a deleted guest whose backups still exist.
pub(super) fn free_ids(old: &[Node<'_>], new: &[Node<'_>]) -> impl Iterator<Item = u32> + use<> {
    let Range { mut start, mut end } = NextId::ALL;
    for catalog in old.iter().filter_map(|node| node.catalog) {
        start = start.max(number(catalog, ALLOWED, "lower").unwrap_or(start));
        end = end.min(number(catalog, ALLOWED, "upper").unwrap_or(end));
    }
    let mut taken = BTreeSet::<u32>::new();
    for node in old.iter().chain(new) {
        taken.extend(&node.view.guests);
        let Some(catalog) = node.catalog else { continue };
        taken.extend(catalog.stale.values().flatten());
        taken.extend(foreign_owners(catalog).map(|(id, _)| id));
        if let Some(highest) = number(catalog, USED, "highest") {
            start = start.max(highest.saturating_add(1));
        }
    }
    let above = taken.last().map_or(start, |highest| highest.saturating_add(1)).max(start);
    (above..end).chain(start..above.min(end)).filter(move |id| !taken.contains(id))
}
