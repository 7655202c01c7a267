//! One agent's part of the table of guests.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::pve::ha::Standing;
use crate::pve::schema::Unknown;

/// The kinds of needs. If a report is too long, the last ones are left out first.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub enum NeedKind {
    /// What the guest needs is not known. The name says why, or is empty if the report had no room.
    Unknown,
    /// The configuration has a lock that no task holds.
    Lock,
    /// A strict node affinity rule, or a restricted HA group.
    StrictRule,
    /// Such a rule or group that only prefers its nodes.
    PreferenceRule,
    /// A negative resource affinity rule.
    SeparationRule,
    /// A storage that only the listed nodes have.
    Storage,
    /// A disk on a local storage. The listed nodes have replicas.
    LocalDisk,
    /// A resource mapping that only the listed nodes have.
    Mapping,
    /// A bridge.
    Bridge,
    /// A device or a file of the guest's node. Another node may have one of that name.
    LocalResource,
    /// A device with which a virtual machine cannot migrate live. The name is its key.
    NoLiveMigration,
    /// The CPU type passes the host's processor through.
    HostProcessor,
}

/// Something that limits the nodes on which a guest starts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Need {
    pub kind: NeedKind,
    /// The name of the lock, rule, storage, mapping, bridge or resource.
    pub name: String,
    /// The nodes that meet it. In a rule, a colon and a priority may follow the name.
    pub nodes: Vec<String>,
}

impl Need {
    pub(super) fn new(kind: NeedKind, name: &str) -> Self {
        Self { kind, name: name.to_owned(), nodes: Vec::new() }
    }

    pub(super) fn unknown(entry: impl fmt::Display, unknown: Unknown<'_>) -> Self {
        Self::new(NeedKind::Unknown, &format!("{entry} has {unknown}"))
    }

    pub(super) fn of_dropped_rule(name: &str) -> Self {
        let why = format!("HA may drop the rule {name}, which contradicts another or the nodelist");
        Self::new(NeedKind::Unknown, &why)
    }

    pub(super) fn on<'a>(self, nodes: impl IntoIterator<Item = &'a str>) -> Self {
        Self { nodes: nodes.into_iter().map(str::to_owned).collect(), ..self }
    }

    /// Whether the API accepts it. A hand-edited file can have any name, and one need that is too
    /// long would make the API server refuse the host's whole status.
    fn is_reportable(&self) -> bool {
        let has_short_nodes = self.nodes.iter().all(|node| node.len() <= 72);
        self.name.len() <= 256 && self.nodes.len() <= 64 && has_short_nodes
    }

    /// The listed nodes, without their priorities.
    pub(super) fn node_names(&self) -> impl Iterator<Item = &str> {
        self.nodes.iter().filter_map(|entry| entry.split(':').next())
    }

    /// The priority of a listed node.
    pub(crate) fn priority(&self, node: &str) -> Option<u32> {
        self.nodes.iter().find_map(|entry| {
            let (name, priority) = entry.split_once(':').unwrap_or((entry, "0"));
            (name == node).then(|| priority.parse().unwrap_or(0))
        })
    }
}

/// The guests of one node, without its templates.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NodeGuests {
    /// All of them.
    pub guests: BTreeSet<u32>,
    /// The names of those that have one.
    pub names: BTreeMap<u32, String>,
    /// Those that are containers.
    pub containers: BTreeSet<u32>,
    /// Those that the node starts at boot. That excludes the guests that HA manages.
    pub started_at_boot: BTreeSet<u32>,
    /// Those that HA keeps running.
    pub started_by_ha: BTreeSet<u32>,
    /// The virtual machines with the lock of a backup. It starts a process for one that is stopped.
    pub in_backup: BTreeSet<u32>,
    /// Each need with the guests that have it.
    pub needs: BTreeMap<Need, BTreeSet<u32>>,
}

impl NodeGuests {
    /// Adds a guest whose configuration could not be read.
    pub fn add_unread(&mut self, id: u32) {
        self.guests.insert(id);
        self.add_need(Need::new(NeedKind::Unknown, "a guest's configuration cannot be read"), id);
    }

    pub(super) fn add_need(&mut self, need: Need, id: u32) {
        self.needs.entry(need).or_default().insert(id);
    }

    /// Keeps the locks for which `keep` is true. It gets the guest and the name of the lock.
    pub fn retain_locks(&mut self, mut keep: impl FnMut(u32, &str) -> bool) {
        self.needs.retain(|need, guests| {
            if need.kind == NeedKind::Lock {
                guests.retain(|id| keep(*id, &need.name));
            }
            !guests.is_empty()
        });
    }
}

/// The guests of an agent's own node, and of the nodes that it misses.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct GuestReport {
    /// The host's network interfaces, without those of guests. `None` if they are unknown.
    pub interfaces: Option<BTreeSet<String>>,
    /// The guests by the name of their node. Those of a node without an entry are unknown.
    pub nodes: BTreeMap<String, NodeGuests>,
    /// What HA's status says about those guests, and about all nodes.
    pub ha: Standing,
}

impl GuestReport {
    pub const MOST_GUESTS: usize = 4096;
    /// The most names in a report. The guests with higher IDs go by their IDs alone.
    pub const MOST_NAMES: usize = 512;
    /// The most needs in a report, besides one of the kind `Unknown` for each node.
    pub const MOST_NEEDS: usize = 255;
    /// The most guest IDs that those needs list together.
    pub const MOST_MENTIONS: usize = 16_384;

    /// Takes from HA's status what concerns the reported guests.
    pub fn set_ha(&mut self, mut ha: Standing) {
        let is_reported = |id: &u32| self.nodes.values().any(|node| node.guests.contains(id));
        ha.frozen.retain(is_reported);
        ha.failed.retain(is_reported);
        self.ha = ha;
    }

    /// Adds a node if its guests fit into the report. Needs that do not fit become unknown.
    pub fn add(&mut self, node: &str, mut guests: NodeGuests) {
        let listed: usize = self.nodes.values().map(|node| node.guests.len()).sum();
        if listed + guests.guests.len() > Self::MOST_GUESTS {
            return;
        }
        let taken: usize = self.nodes.values().map(|node| node.names.len()).sum();
        let names = std::mem::take(&mut guests.names).into_iter();
        guests.names = names.take(Self::MOST_NAMES.saturating_sub(taken)).collect();
        let known = self.nodes.values().flat_map(|node| node.needs.values());
        let mut needs = known.clone().count();
        let mut mentions: usize = known.map(BTreeSet::len).sum();
        for (need, ids) in std::mem::take(&mut guests.needs) {
            let has_room = needs < Self::MOST_NEEDS && mentions + ids.len() <= Self::MOST_MENTIONS;
            let fits = has_room && need.is_reportable();
            let need = if fits { need } else { Need::new(NeedKind::Unknown, "") };
            if fits {
                needs += 1;
                mentions += ids.len();
            }
            guests.needs.entry(need).or_default().extend(ids);
        }
        self.nodes.insert(node.to_owned(), guests);
    }
}
