//! Combines the agents' reports of their guests.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::wording::with_names;
use crate::pve::guest_needs::{Need, NeedKind, NodeGuests};
use crate::pve::ha::{DisarmObstacle, Standing};
use crate::pve::schema::is_among;
use crate::situation::freshness::Freshness;
use crate::situation::observed::{HostView, ObservedCluster};

/// A guest with any other lock does not start after its recovery.
const LOCKS_THAT_HA_REMOVES: &str =
    "backup clone migrate mounted rollback snapshot snapshot-delete suspended suspending";

/// The guests of a cluster, from the current reports.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct GuestTable {
    nodes: BTreeMap<String, NodeGuests>,
    interfaces: BTreeMap<String, BTreeSet<String>>,
    running: BTreeMap<String, BTreeSet<u32>>,
    /// HA's status, as the nodes with quorum have reported it.
    pub(super) ha: Standing,
    /// The nodes on which pve-ha-lrm does not run.
    pub(super) without_lrm: BTreeSet<String>,
    pub(super) lacks_master: bool,
}

/// One row of the table.
#[derive(Debug, Clone, Copy)]
pub struct Guest<'a> {
    pub id: u32,
    /// The node that has its configuration.
    pub node: &'a str,
    pub(crate) table: &'a GuestTable,
    siblings: &'a NodeGuests,
}

/// Why a node cannot start a guest, or may be unable to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Hindrance<'a> {
    /// The need that the node does not meet.
    pub need: &'a Need,
    pub node: &'a str,
    /// False if the table does not know whether the node meets it.
    pub is_certain: bool,
}

impl GuestTable {
    /// A node's own report counts first. Without one, a quorate node knows more than another.
    pub fn new(observed: &ObservedCluster) -> Self {
        let views = observed.hosts.values();
        let mut current: Vec<_> =
            views.filter(|view| observed.freshness(view) == Freshness::Current).collect();
        current.sort_by_key(|view| !view.quorate);
        let mut table = Self::default();
        for view in current {
            let own = &view.hostname;
            table.running.extend(view.health.running_guests.clone().map(|it| (own.clone(), it)));
            if view.quorate {
                table.add_ha(view);
            }
            let Some(report) = &view.health.guests else { continue };
            table.interfaces.extend(report.interfaces.clone().map(|it| (own.clone(), it)));
            for (node, guests) in &report.nodes {
                // A node without quorum may still list guests that HA has taken from it.
                if node == own && view.quorate || !table.nodes.contains_key(node) {
                    table.nodes.insert(node.clone(), guests.clone());
                }
            }
        }
        table
    }

    fn add_ha(&mut self, view: &HostView) {
        match view.fitness.disarm_obstacle {
            Some(DisarmObstacle::LrmStopped) => _ = self.without_lrm.insert(view.hostname.clone()),
            Some(DisarmObstacle::CrmStopped) => self.lacks_master = true,
            Some(DisarmObstacle::ResourcesBusy) | None => {}
        }
        let Some(report) = &view.health.guests else { return };
        let Standing { has_resources, in_maintenance, frozen, failed, unknown } = report.ha.clone();
        self.ha.has_resources |= has_resources;
        self.ha.in_maintenance.extend(in_maintenance);
        self.ha.frozen.extend(frozen);
        self.ha.failed.extend(failed);
        self.ha.unknown = self.ha.unknown.take().or(unknown);
    }

    /// Whether a node with quorum has reported that HA manages a guest.
    pub(crate) const fn has_ha_resources(&self) -> bool {
        self.ha.has_resources
    }

    /// The nodes that are in HA's maintenance mode.
    pub(crate) const fn in_ha_maintenance(&self) -> &BTreeSet<String> {
        &self.ha.in_maintenance
    }

    /// The guests of a node, by ID. `None` if they are unknown.
    pub fn guests_of(&self, node: &str) -> Option<Vec<Guest<'_>>> {
        let (node, siblings) = self.nodes.get_key_value(node)?;
        let row = |id: &u32| Guest { id: *id, node, table: self, siblings };
        Some(siblings.guests.iter().map(row).collect())
    }

    /// `guests 100 (web), 101 (db)`. A long list has only the IDs.
    pub fn named(&self, ids: &BTreeSet<u32>) -> String {
        with_names(ids, |id| self.nodes.values().find_map(|node| node.names.get(&id)))
    }

    /// The virtual machines whose process may only serve a backup.
    pub(crate) fn in_backup(&self) -> BTreeSet<u32> {
        self.nodes.values().flat_map(|node| &node.in_backup).copied().collect()
    }

    /// The nodes that have a guest with this need.
    pub(super) fn nodes_with<'a>(&'a self, need: &'a Need) -> impl Iterator<Item = &'a str> {
        let nodes = self.nodes.iter().filter(|(_, guests)| guests.needs.contains_key(need));
        nodes.map(|(node, _)| node.as_str())
    }
}

impl<'a> Guest<'a> {
    /// `None` if its node has no current report.
    pub fn is_running(&self) -> Option<bool> {
        Some(self.table.running.get(self.node)?.contains(&self.id))
    }

    /// Whether its node starts it at boot. HA starts its own guests, whatever their `onboot`.
    pub fn is_started_at_boot(&self) -> bool {
        self.siblings.started_at_boot.contains(&self.id)
    }

    /// Whether HA keeps it running.
    pub fn is_started_by_ha(&self) -> bool {
        self.siblings.started_by_ha.contains(&self.id)
    }

    /// Whether it is a container.
    pub fn is_container(&self) -> bool {
        self.siblings.containers.contains(&self.id)
    }

    pub fn has_need(&self, kind: NeedKind) -> bool {
        self.needs().any(|need| need.kind == kind)
    }

    /// What keeps it from migrating to a node while it runs, apart from its local disks.
    pub(crate) fn migration_hindrance(&self, node: &'a str) -> Option<Hindrance<'a>> {
        let hindrances = self.needs().filter_map(|need| {
            let is_met = match need.kind {
                NeedKind::Lock | NeedKind::NoLiveMigration => Some(false),
                // The maintenance asks what HA would do with its own guests.
                _ if need.kind == NeedKind::LocalDisk || self.is_started_by_ha() => Some(true),
                _ => self.is_met(need, node),
            };
            (is_met != Some(true)).then_some(Hindrance { need, node, is_certain: is_met.is_some() })
        });
        hindrances.min_by_key(|hindrance| !hindrance.is_certain)
    }

    /// `qm` or `pct`.
    pub fn program(&self) -> &'static str {
        if self.is_container() { "pct" } else { "qm" }
    }

    pub(super) fn needs(&self) -> impl Iterator<Item = &'a Need> + use<'a> {
        let id = self.id;
        let needs = self.siblings.needs.iter();
        needs.filter(move |(_, guests)| guests.contains(&id)).map(|(need, _)| need)
    }

    /// What keeps a node from starting it, apart from HA's rules. A certain hindrance comes first.
    pub fn hindrance_on(&self, node: &'a str) -> Option<Hindrance<'a>> {
        self.unmet_need(node, |_| true)
    }

    /// The same, among some kinds of needs.
    pub(crate) fn unmet_need(
        &self,
        node: &'a str,
        counts: impl Fn(NeedKind) -> bool,
    ) -> Option<Hindrance<'a>> {
        let unmet = self.needs().filter(|need| counts(need.kind)).filter_map(|need| {
            let is_met = self.is_met(need, node);
            (is_met != Some(true)).then_some(Hindrance { need, node, is_certain: is_met.is_some() })
        });
        unmet.min_by_key(|hindrance| !hindrance.is_certain)
    }

    /// `None` if that is unknown.
    fn is_met(&self, need: &Need, node: &str) -> Option<bool> {
        let is_own = node == self.node;
        let is_listed = need.priority(node).is_some();
        match need.kind {
            NeedKind::Unknown => None,
            NeedKind::Lock if is_own => Some(false),
            NeedKind::Lock => is_among(&need.name, LOCKS_THAT_HA_REMOVES).then_some(true),
            NeedKind::StrictRule
            | NeedKind::PreferenceRule
            | NeedKind::SeparationRule
            | NeedKind::NoLiveMigration
            | NeedKind::HostProcessor => Some(true),
            NeedKind::Storage | NeedKind::Mapping => Some(is_listed),
            NeedKind::LocalDisk => Some(is_own || is_listed),
            NeedKind::Bridge => Some(self.table.interfaces.get(node)?.contains(&need.name)),
            NeedKind::LocalResource => is_own.then_some(true),
        }
    }
}

/// A clause that fits one guest or several.
impl fmt::Display for Hindrance<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { need: Need { kind, name, nodes }, node, is_certain } = self;
        let lacks = if *is_certain { "lacks" } else { "may lack" };
        match kind {
            NeedKind::Unknown if name.is_empty() => {
                write!(f, "the agent has not reported every need")
            }
            NeedKind::Unknown => f.write_str(name),
            NeedKind::Lock => write!(f, "no task holds the lock `{name}`"),
            NeedKind::StrictRule | NeedKind::PreferenceRule => {
                write!(f, "the HA rule {name} allows only {}", nodes.join(", "))
            }
            NeedKind::SeparationRule => {
                write!(f, "the HA rule {name} keeps guests apart, and too few nodes are free")
            }
            NeedKind::Storage => write!(f, "the storage {name} is not enabled on {node}"),
            NeedKind::LocalDisk if nodes.is_empty() => {
                write!(f, "a disk is on the local storage {name}")
            }
            NeedKind::LocalDisk => write!(f, "{node} has no replica of a disk on {name}"),
            NeedKind::Mapping => write!(f, "{node} lacks the resource mapping {name}"),
            NeedKind::Bridge => write!(f, "{node} {lacks} the bridge {name}"),
            NeedKind::LocalResource => write!(f, "{node} {lacks} {name}"),
            NeedKind::NoLiveMigration | NeedKind::HostProcessor => {
                write!(f, "the setting `{name}` binds a guest to its host")
            }
        }
    }
}
