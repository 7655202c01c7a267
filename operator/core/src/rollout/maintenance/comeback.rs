//! Remembers the guests and Ceph daemons that run before a node goes down, and finds those that have
//! not come back.

use std::collections::{BTreeMap, BTreeSet};

use super::moves::Method;
use super::outlook::Outlook;
use super::permission::Permission;
use crate::pve::guest_needs::NeedKind;
use crate::situation::guest_table::GuestTable;
use crate::situation::problem::listed;

/// The name under which all of Ceph is missing while it does not answer.
pub const CEPH: &str = "ceph";
/// An agent reports a guest's stop within this time. Only the agent of the node in maintenance is asked.
const REPORTED_WITHIN_SECS: i64 = 15;

/// What ran when a node got its permission.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RunningBefore {
    /// The node's guests.
    pub guests: BTreeSet<u32>,
    /// Those of them that a boot does not start.
    pub staying_off: BTreeSet<u32>,
    /// The guests of the other nodes. Their disks may depend on this one.
    pub other_guests: BTreeSet<u32>,
    /// The daemons of the whole Ceph cluster, such as `osd.3`.
    pub ceph_daemons: BTreeSet<String>,
    /// When this was recorded, in seconds since 1970.
    pub at_secs: i64,
}

/// The guests of one node. `None` is unknown.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NodeGuests {
    /// Those that run there.
    pub running: Option<BTreeSet<u32>>,
    /// Those whose configuration it has.
    pub configured: Option<BTreeSet<u32>>,
}

/// Ceph, as the node in maintenance sees it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CephState {
    /// Why the node must stay up, or why Ceph could not be asked.
    pub objection: Option<String>,
    /// The daemons that are up. `None` is unknown.
    pub daemons: Option<BTreeSet<String>>,
    /// The OSDs on which the agent has set `noout`. `None` until it has dealt with that request.
    pub noout_osds: Option<Vec<String>>,
}

/// The record of a maintenance, and what runs now.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Comeback {
    /// The record in the stored status. The permission of an earlier release has none.
    pub before: Option<RunningBefore>,
    /// By node, without those that are declared absent. It follows a migration sooner than the table.
    pub nodes: BTreeMap<String, NodeGuests>,
    /// How the guests start, and where they could.
    pub table: GuestTable,
    /// `None` on a node without Ceph.
    pub ceph: Option<CephState>,
    /// The request asks for `noout` on the node's OSDs.
    pub wants_noout: bool,
    /// The guests and daemons without which the administrator wants to go on.
    pub waived: BTreeSet<String>,
}

impl Comeback {
    /// The record for a node that gets its permission now.
    pub(super) fn record(&self, node: &str, now_secs: i64) -> RunningBefore {
        let guests = self.nodes.get(node).and_then(|it| it.running.clone()).unwrap_or_default();
        let outlook = Outlook::new(&self.table, node, &[]).unwrap_or_default();
        let elsewhere = &self.running() - &guests;
        RunningBefore {
            staying_off: &guests - &outlook.restarted,
            other_guests: &elsewhere - &self.table.in_backup(),
            guests,
            ceph_daemons: self.ceph.as_ref().and_then(|it| it.daemons.clone()).unwrap_or_default(),
            at_secs: now_secs,
        }
    }

    /// The stored record, without the guests that had already stopped when it was made.
    pub(super) fn kept_record(&self, now_secs: i64) -> Option<RunningBefore> {
        let mut before = self.before.clone()?;
        if now_secs - before.at_secs <= REPORTED_WITHIN_SECS {
            for node in self.nodes.values() {
                let (Some(running), Some(configured)) = (&node.running, &node.configured) else {
                    continue;
                };
                before.other_guests.retain(|id| running.contains(id) || !configured.contains(id));
            }
        }
        Some(before)
    }

    /// The IDs of the guests and the names of the daemons that keep a node's maintenance from ending.
    pub fn missing(&self, held: &Permission) -> Vec<String> {
        let ordered = held.guests.orders.iter().flat_map(|order| &order.guests);
        let guests = &self.missing_guests(held) | &ordered.copied().collect();
        guests.iter().map(u32::to_string).chain(self.missing_daemons()).collect()
    }

    /// The same as a message. `None` if everything is back.
    pub(super) fn absence(&self, held: &Permission) -> Option<String> {
        let node = &held.node;
        let mut parts = Vec::new();
        let guests = self.missing_guests(held);
        match guests.len() {
            0 => {}
            1 => parts.push(format!("{} does not run", self.table.named(&guests))),
            _ => parts.push(format!("{} do not run", self.table.named(&guests))),
        }
        for id in held.guests.moves.iter().map(|it| it.guest).filter(|id| !self.is_waived(*id)) {
            let runs = |name: &&String| self.running_on(name).is_some_and(|it| it.contains(&id));
            if let [first, second, ..] = self.nodes.keys().filter(runs).collect::<Vec<_>>()[..] {
                parts.push(format!("guest {id} has a process on {first} and on {second}"));
            }
        }
        match &self.missing_daemons()[..] {
            [] => {}
            [only] if only == CEPH => {
                let why = self.ceph.as_ref().and_then(|ceph| ceph.objection.clone());
                parts.push(why.unwrap_or_else(|| format!("{node} reports nothing about Ceph")));
            }
            [only] => parts.push(format!("Ceph's {only} is not up")),
            daemons => parts.push(format!("Ceph's {} are not up", listed(daemons))),
        }
        (!parts.is_empty()).then(|| parts.join(", and "))
    }

    /// HA also counts a guest as moved that has failed to start on its new node.
    pub(super) fn failed_move(&self, held: &Permission) -> Option<String> {
        let before = self.before.as_ref()?;
        let node = &held.node;
        let mut missing = self.missing_guests(held).into_iter();
        missing.find_map(|id| {
            let owner = self.owner(id).filter(|it| *it != node && before.guests.contains(&id))?;
            Some(format!("guest {id} has moved to {owner}, and does not run there"))
        })
    }

    pub(super) fn awaits_noout(&self) -> bool {
        let is_open = |ceph: &CephState| ceph.noout_osds.is_none() && ceph.daemons.is_some();
        self.wants_noout && self.ceph.as_ref().is_some_and(is_open)
    }

    /// The stopped guests that a boot of the node would start. A lock keeps a guest from being edited.
    pub(super) fn started_by_boot(&self, node: &str) -> Vec<u32> {
        let guests = self.table.guests_of(node).unwrap_or_default();
        let due =
            guests.iter().filter(|it| it.is_started_at_boot() && !it.has_need(NeedKind::Lock));
        let running = self.running();
        let is_off = |id: &u32| self.running_on(node).is_some() && !running.contains(id);
        due.map(|guest| guest.id).filter(|id| is_off(id) && self.owner(*id) == Some(node)).collect()
    }

    /// One of these guests that has a configuration on the node, and that the table does not have yet.
    pub(super) fn unlisted(&self, node: &str, ids: &BTreeSet<u32>) -> Option<u32> {
        let listed = self.table.guests_of(node).unwrap_or_default();
        let unlisted = ids - &listed.iter().map(|guest| guest.id).collect();
        unlisted.into_iter().find(|id| self.owner(*id) == Some(node))
    }

    pub(super) fn is_waived(&self, id: u32) -> bool {
        self.waived.contains(&id.to_string())
    }

    fn missing_guests(&self, held: &Permission) -> BTreeSet<u32> {
        let Some(before) = &self.before else { return BTreeSet::new() };
        let node = held.node.as_str();
        let ours = held
            .guests
            .moves
            .iter()
            .filter(|it| ![Method::ShutdownByHa, Method::Offline].contains(&it.method));
        let ours: BTreeSet<u32> = ours.map(|it| it.guest).collect();
        // The permission of an earlier release has no moves.
        let staying_off = &before.staying_off - &ours;
        let are_all_known =
            self.nodes.contains_key(node) && self.nodes.values().all(|it| it.configured.is_some());
        let is_awaited = |id: &u32| match self.owner(*id) {
            Some(owner) => owner != node || !staying_off.contains(id),
            // The guest was destroyed.
            None if are_all_known => false,
            None => !staying_off.contains(id),
        };
        let stopped = &(&(&before.guests | &before.other_guests) | &ours) - &self.running();
        let awaited = stopped.into_iter().filter(is_awaited);
        awaited.filter(|id| !self.is_waived(*id)).collect()
    }

    pub(super) fn missing_daemons(&self) -> Vec<String> {
        let awaited = self.before.as_ref().map(|before| &before.ceph_daemons - &self.waived);
        let Some(awaited) = awaited.filter(|it| !it.is_empty() && !self.waived.contains(CEPH))
        else {
            return Vec::new();
        };
        match self.ceph.as_ref().and_then(|ceph| ceph.daemons.as_ref()) {
            Some(up) => awaited.difference(up).cloned().collect(),
            None => vec![CEPH.to_owned()],
        }
    }

    /// `None` if that is unknown.
    pub(super) fn running_on(&self, node: &str) -> Option<&BTreeSet<u32>> {
        self.nodes.get(node)?.running.as_ref()
    }

    pub(super) fn running(&self) -> BTreeSet<u32> {
        self.nodes.values().flat_map(|node| node.running.iter().flatten()).copied().collect()
    }

    pub(super) fn owner(&self, id: u32) -> Option<&str> {
        let has_guest =
            |node: &NodeGuests| node.configured.as_ref().is_some_and(|it| it.contains(&id));
        self.nodes.iter().find(|(_, node)| has_guest(node)).map(|(name, _)| name.as_str())
    }
}
