//! What the volumes of a node's guests need from the other side of a join.
//!
//! A catalog records only what it knows to be harmless: an unused content type, or a template's
//! volume.

use std::collections::BTreeSet;

use super::guest::GuestReferences;
use crate::pve::guest_config::volume_owner;
use crate::pve::guest_import::storage::{self, Storage, is_known_type, volume_types};
use crate::situation::host_catalog::{Catalog, Settings, differing_keys, entry_name, setting};

/// `unused-content/STORAGE` has a key for each content or volume type that no guest of the node uses.
const UNUSED_CONTENT: &str = "unused-content";
/// `volume-owner/ID` has the guests with a volume that is named after another node's guest.
const OWNER: &str = "volume-owner";
/// `clone-base/ID/VOLUME` has those of them that use that guest's volumes only as linked clones.
const CLONE_BASE: &str = "clone-base";
/// `template-volume/ID/VOLUME` is a volume of a template on a shared storage.
const TEMPLATE_VOLUME: &str = "template-volume";

/// `needed` has the storages of the node's guests, each with a content type.
pub(super) fn define_unused_content(
    catalog: &mut Catalog,
    storage_cfg: &str,
    node: &str,
    needed: &BTreeSet<(String, &'static str)>,
) {
    let mut used = BTreeSet::new();
    for (storage, content) in needed {
        used.extend(volume_types(content).into_iter().map(|it| (storage.as_str(), it)));
    }
    for Storage { name, content, .. } in storage::used(&storage::storages(storage_cfg, node)) {
        let is_unused = |it: &&str| is_known_type(it) && !used.contains(&(name.as_str(), *it));
        let mut unused = Settings::new();
        for kind in &content {
            let types = volume_types(kind);
            if types.iter().all(is_unused) {
                unused.extend([setting(kind, "")]);
            } else {
                unused.extend(types.into_iter().filter(is_unused).map(|it| setting(it, "")));
            }
        }
        if !unused.is_empty() {
            catalog.define(UNUSED_CONTENT, &name, unused);
        }
    }
}

impl Catalog {
    /// The storages that the node uses, without the content types that none of its guests needs.
    pub fn needed_storages(&self, own: &[Storage]) -> Vec<Storage> {
        let mut needed = storage::with_local(own).collect::<Vec<_>>();
        for Storage { name, content, .. } in &mut needed {
            if let Some(unused) = self.definitions.get(&entry_name(UNUSED_CONTENT, name)) {
                let is_used = |it: &&str| !unused.contains_key(*it);
                let kinds = content.iter().map(String::as_str).filter(is_used);
                *content =
                    kinds.flat_map(volume_types).filter(is_used).map(str::to_owned).collect();
            }
        }
        needed
    }
}

/// A volume and the guest after which it is named.
struct Owned {
    owner: u32,
    /// `STORAGE:NAME`.
    volume: String,
    /// It is the base of a linked clone, and not itself attached.
    is_base: bool,
}

/// A linked clone names its template's volume first.
fn owned_parts(storage: &str, name: &str) -> Vec<Owned> {
    let parts: Vec<_> = name.split('/').collect();
    let mut found = Vec::new();
    for (at, part) in parts.iter().enumerate() {
        let Some(owner) = volume_owner(part) else { continue };
        let volume = format!("{storage}:{}", parts[..=at].join("/"));
        found.push(Owned {
            owner,
            volume,
            is_base: part.starts_with("base") && at + 1 < parts.len(),
        });
    }
    found
}

/// Adds the volumes that are named after guests of other nodes, and those of this node's templates.
pub(super) fn add_owners(
    catalog: &mut Catalog,
    id: u32,
    guest: &GuestReferences,
    is_own: impl Fn(u32) -> bool,
) {
    let parts = guest.volumes.iter().flat_map(|(storage, name)| owned_parts(storage, name));
    let parts: Vec<_> = parts.collect();
    for Owned { owner, volume, .. } in &parts {
        let name = format!("{owner}/{volume}");
        if *owner == id && guest.is_template && shared_storage(catalog, volume).is_some() {
            catalog.define(TEMPLATE_VOLUME, &name, Settings::new());
        }
        if is_own(*owner) {
            continue;
        }
        catalog.uses.entry(entry_name(OWNER, &owner.to_string())).or_default().insert(id);
        if parts.iter().filter(|it| it.owner == *owner).all(|it| it.is_base) {
            catalog.uses.entry(entry_name(CLONE_BASE, &name)).or_default().insert(id);
        }
    }
}

fn shared_storage<'a>(catalog: &'a Catalog, volume: &str) -> Option<&'a Settings> {
    let (storage, _) = volume.split_once(':')?;
    catalog.definitions.get(&entry_name("storage", storage)).filter(|it| it.contains_key("shared"))
}

/// The guests of other nodes after which volumes are named, each with the guests that use those.
pub(super) fn foreign_owners(catalog: &Catalog) -> impl Iterator<Item = (u32, &BTreeSet<u32>)> {
    catalog.uses.iter().filter_map(|(name, guests)| {
        Some((name.strip_prefix(OWNER)?.strip_prefix('/')?.parse().ok()?, guests))
    })
}

/// Whether a guest is a linked clone of the other side's template, on a storage that both sides
/// share. Proxmox VE lists that storage before it deletes a base volume, and so finds the clone.
pub(super) fn is_linked_clone(own: &Catalog, guest: u32, theirs: &Catalog, template: u32) -> bool {
    let prefix = format!("{CLONE_BASE}/{template}/");
    let of_guest = own.uses.iter().filter(|(_, guests)| guests.contains(&guest));
    let bases: Vec<_> = of_guest.filter_map(|(name, _)| name.strip_prefix(&prefix)).collect();
    let is_of_template = |volume: &&str| {
        let name = entry_name(TEMPLATE_VOLUME, &format!("{template}/{volume}"));
        let storages = shared_storage(own, volume).zip(shared_storage(theirs, volume));
        theirs.definitions.contains_key(&name)
            && storages.is_some_and(|(own, theirs)| differing_keys(own, theirs, "").is_empty())
    };
    !bases.is_empty() && bases.iter().all(is_of_template)
}
