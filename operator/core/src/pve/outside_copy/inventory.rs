//! Compares the held guests with the volumes that their nodes have. The copy may be older than the disks,
//! and the disks may not be back yet.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::files::Guest;
use super::guest_backup;
use super::hold::Hold;
use super::listing::{Listing, NodeVolumes};
use super::storage::STORAGES;
use crate::pve::guest_import::listed;
use crate::pve::history::guest::keys;
use crate::pve::schema::{Unknown, is_among};
use crate::pve::sections::sections;

/// Storages round a volume up, LVM by as much as one extent.
const SIZE_TOLERANCE: u64 = 64 << 20;

/// The types of content that neither a start of a guest nor its restore needs.
const OTHER_CONTENT: &str = "import none vztmpl";

/// A node's listings, with the size of each volume by its storage and name.
struct Indexed<'a> {
    listings: &'a NodeVolumes,
    sizes: BTreeMap<(&'a str, &'a str), Option<u64>>,
}

impl<'a> Indexed<'a> {
    fn new(listings: &'a NodeVolumes) -> Self {
        let mut sizes = BTreeMap::new();
        for listing in listings.values() {
            if let Listing::Volumes(volumes) = listing {
                sizes.extend(volumes.iter().map(|(name, size)| (storage_and_name(name), *size)));
            }
        }
        Self { listings, sizes }
    }

    /// A storage that is disabled or cannot be listed may still have it.
    fn may_have(&self, volume: &str) -> bool {
        let key = storage_and_name(volume);
        self.sizes.contains_key(&key)
            || !matches!(self.listings.get(key.0), Some(Listing::Volumes(_)))
    }
}

/// What the listings say about the held guests.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Inventory {
    /// The guests against whose start nothing speaks.
    pub ready: BTreeSet<u32>,
    /// Why each of the others stays held.
    pub obstacles: BTreeMap<u32, String>,
    /// The guests' volumes that no configuration names, each with a node that has it.
    pub unnamed: BTreeMap<String, String>,
}

impl Inventory {
    fn add(&mut self, guest: u32, obstacles: &[String]) {
        if obstacles.is_empty() {
            self.ready.insert(guest);
        } else {
            self.obstacles.insert(guest, obstacles.join("; "));
        }
    }

    /// One sentence for each guest that stays held, and one for the volumes without a guest.
    pub fn sentences(&self) -> Vec<String> {
        let held = self.obstacles.iter().map(|(id, why)| format!("Guest {id} stays held: {why}."));
        let mut sentences: Vec<String> = held.collect();
        if !self.unnamed.is_empty() {
            let volumes = self.unnamed.iter().map(|(volume, node)| format!("{volume} on {node}"));
            sentences.push(format!(
                "No configuration names these volumes, which may be newer than the copy: {}.",
                volumes.collect::<Vec<_>>().join(", ")
            ));
        }
        sentences
    }
}

/// What one node says in its status while guests are held.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HoldReport {
    /// What a release of all guests would start.
    pub effects: Vec<String>,
    /// The sentences about this node's guests and volumes.
    pub of_node: Vec<String>,
}

impl Hold {
    /// The storages on which a node may have something that a guest needs, or its backups.
    pub fn storages_of(&self, node: &str) -> BTreeSet<String> {
        // Proxmox VE has `local` even if the file lacks it.
        let mut found = BTreeSet::from(["local".to_owned()]);
        for storage in sections(self.text(STORAGES)) {
            let content = storage.value("content").unwrap_or("images");
            let is_relevant = content.split(',').any(|it| !is_among(it.trim(), OTHER_CONTENT));
            if is_relevant && storage.is_of(node) {
                found.insert(storage.name.to_owned());
            } else {
                found.remove(storage.name);
            }
        }
        found
    }

    /// Judges the held guests. `nodes` has the listings of each member. The guests
    /// in `anyway` count as ready.
    pub fn inventory(&self, nodes: &BTreeMap<String, NodeVolumes>, anyway: &[u32]) -> Inventory {
        let mut inventory = Inventory { unnamed: self.unnamed(nodes), ..Inventory::default() };
        let nodes: BTreeMap<&str, Indexed<'_>> =
            nodes.iter().map(|(node, volumes)| (node.as_str(), Indexed::new(volumes))).collect();
        let replicated = self.replication_nodes();
        for guest in self.held_guests() {
            let obstacles = match nodes.get(guest.node) {
                _ if anyway.contains(&guest.id) => Vec::new(),
                Some(volumes) => {
                    [replicas(&guest, &replicated, &nodes), self.obstacles(&guest, volumes)]
                        .concat()
                }
                None => vec![format!("its node {} is not in the cluster", guest.node)],
            };
            inventory.add(guest.id, &obstacles);
        }
        // Proxmox VE 9 converts a group once. A second conversion would drop the first guests from its rule.
        let groups = self.groups();
        let held_groups: BTreeMap<&str, u32> =
            inventory.obstacles.keys().filter_map(|id| Some((*groups.get(id)?, *id))).collect();
        for id in inventory.ready.clone().into_iter().filter(|id| !anyway.contains(id)) {
            if let Some((group, other)) =
                groups.get(&id).and_then(|it| held_groups.get_key_value(it))
            {
                inventory.ready.remove(&id);
                inventory
                    .obstacles
                    .insert(id, format!("it shares the HA group {group} with guest {other}"));
            }
        }
        inventory
    }

    /// One sentence for each node with guests among `ids` that start at boot. HA starts its own.
    pub fn starts_at_boot(&self, ids: &BTreeSet<u32>) -> Vec<String> {
        let ids = ids - &self.guests_of_ha();
        let mut by_node: BTreeMap<&str, Vec<u32>> = BTreeMap::new();
        for guest in self.guests().filter(|it| ids.contains(&it.id) && it.config.starts_at_boot()) {
            by_node.entry(guest.node).or_default().push(guest.id);
        }
        let sentence = |(node, ids): (&str, Vec<u32>)| {
            format!(
                "{node} will start its guests with `onboot` ({}) at its next boot, or at once if it \
                 has booted since the restore",
                listed(&ids)
            )
        };
        by_node.into_iter().map(sentence).collect()
    }

    /// The report of a node that has listed only its own storages.
    pub fn report(&self, node: &str, volumes: NodeVolumes) -> serde_json::Result<HoldReport> {
        let mut inventory = Inventory::default();
        let indexed = Indexed::new(&volumes);
        let replicated = self.replication_nodes();
        for guest in self.held_guests().filter(|guest| guest.node == node) {
            let replicas = replicas(&guest, &replicated, &BTreeMap::new());
            inventory.add(guest.id, &[replicas, self.obstacles(&guest, &indexed)].concat());
        }
        inventory.unnamed = self.unnamed(&[(node.to_owned(), volumes)].into());
        let all = self.held_ids();
        let mut effects = self.release(&all)?.effects;
        effects.extend(self.starts_at_boot(&all));
        Ok(HoldReport { effects, of_node: inventory.sentences() })
    }

    fn obstacles(&self, guest: &Guest<'_>, volumes: &Indexed<'_>) -> Vec<String> {
        let mut found = Vec::new();
        if self.is_replaced(guest) {
            found.push("it is another guest than the one that had this ID in the copy".to_owned());
        }
        // The ID of a volume has a colon.
        let mut settings = guest.config.settings();
        if let Some((key, _)) = settings.find(|(key, it)| !keys::is_known(key) && it.contains(':'))
        {
            found.push(format!("it has {}, which may name a volume", Unknown::Key(key)));
        }
        let node = guest.node;
        let disks = guest.config.disks();
        let mut lacks_disk = false;
        for (volume, size) in guest.config.needed_volumes() {
            let key = storage_and_name(volume);
            let storage = key.0;
            let obstacle = match (volumes.listings.get(storage), volumes.sizes.get(&key)) {
                (None, _) => format!("{node} has no storage {storage} for {volume}"),
                (Some(Listing::Failed(why)), _) => format!("{node} cannot list {storage} ({why})"),
                (Some(_), None) => {
                    lacks_disk |= disks.contains_key(volume);
                    format!("{volume} is missing on {node}")
                }
                (Some(_), Some(Some(bytes))) if has_other_size(size, *bytes) => format!(
                    "{volume} has {} MiB instead of {}, so it was resized or is another guest's",
                    bytes >> 20,
                    size.unwrap_or_default()
                ),
                (Some(_), Some(_)) => continue,
            };
            if !found.contains(&obstacle) {
                found.push(obstacle);
            }
        }
        if lacks_disk {
            let has_other_disks = disks.keys().any(|disk| volumes.may_have(disk));
            found.push(guest_backup::advice(
                guest,
                volumes.listings,
                has_other_disks,
                self.backup_time,
            ));
        }
        found
    }

    fn unnamed(&self, nodes: &BTreeMap<String, NodeVolumes>) -> BTreeMap<String, String> {
        let guests: Vec<Guest<'_>> = self.guests().collect();
        let named = guests.iter().flat_map(|guest| guest.config.named_volumes());
        let named: BTreeSet<_> = named.map(storage_and_name).collect();
        let mut unnamed = BTreeMap::new();
        for (node, listing) in
            nodes.iter().flat_map(|(node, all)| all.values().map(move |it| (node, it)))
        {
            let Listing::Volumes(volumes) = listing else { continue };
            for volume in volumes.keys() {
                let key = storage_and_name(volume);
                let is_of_guest =
                    ["vm-", "base-", "subvol-"].iter().any(|it| key.1.starts_with(it));
                if is_of_guest && !named.contains(&key) {
                    unnamed.entry(volume.clone()).or_insert_with(|| node.clone());
                }
            }
        }
        unnamed
    }
}

/// The guest may have moved to its replica after the copy was written. Its job would then overwrite
/// the newer side, and no listing shows which one that is.
fn replicas(
    guest: &Guest<'_>,
    replicated: &BTreeMap<u32, BTreeSet<&str>>,
    nodes: &BTreeMap<&str, Indexed<'_>>,
) -> Vec<String> {
    let Some(named) = replicated.get(&guest.id) else { return Vec::new() };
    let own = |volume: &&str| volume.contains(&format!("-{}-disk-", guest.id));
    let disks: Vec<&str> = guest.config.named_volumes().filter(own).collect();
    let may_have_replica = |node: &&&str| {
        let volumes = nodes.get(**node);
        **node != guest.node && volumes.is_none_or(|all| disks.iter().any(|it| all.may_have(it)))
    };
    let obstacle = |node: &&str| {
        format!(
            "a replica on {node} may be newer, and would be overwritten (compare `zfs list -t all -o name,creation,written` on {} and {node})",
            guest.node
        )
    };
    named.iter().filter(may_have_replica).map(obstacle).collect()
}

/// The ID of a linked clone's volume may or may not begin with that of its base.
fn storage_and_name(volume: &str) -> (&str, &str) {
    let (storage, path) = volume.split_once(':').unwrap_or_default();
    (storage, path.rsplit('/').next().unwrap_or(path))
}

/// A container's directory has no size, on either side.
fn has_other_size(stated: Option<&str>, bytes: u64) -> bool {
    let stated = stated.and_then(parse_size).filter(|stated| *stated > 0 && bytes > 0);
    stated.is_some_and(|stated| stated.abs_diff(bytes) > SIZE_TOLERANCE)
}

fn parse_size(text: &str) -> Option<u64> {
    for (unit, shift) in [('K', 10), ('M', 20), ('G', 30), ('T', 40)] {
        if let Some(number) = text.strip_suffix(unit) {
            return number.parse::<u64>().ok()?.checked_mul(1 << shift);
        }
    }
    text.parse().ok()
}
