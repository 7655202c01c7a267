//! Chooses what becomes of the guests of a node that is off.

use std::collections::{BTreeMap, BTreeSet};

use super::recovery::Recovery;
use super::table::{Guest, GuestTable};
use crate::pve::guest_needs::NeedKind;

/// What the other nodes can do for a guest. The texts are clauses that give the reason.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Takeover {
    /// This node can start it.
    Whole(String),
    /// This node can start it as it was at its last replication.
    FromReplica(String),
    /// This node has its disks, but may be unable to start it.
    Stopped(String, String),
    /// No node has all of its disks.
    Lost(String),
}

impl Takeover {
    /// The node that gets the configuration.
    pub fn target(&self) -> Option<&str> {
        match self {
            Self::Whole(node) | Self::FromReplica(node) | Self::Stopped(node, _) => Some(node),
            Self::Lost(_) => None,
        }
    }

    /// One line for the plan.
    pub fn describe(&self, table: &GuestTable, ids: &BTreeSet<u32>) -> String {
        let guests = table.named(ids);
        match self {
            Self::Whole(node) => format!("recover {guests} on {node}"),
            Self::FromReplica(node) => {
                format!("recover {guests} on {node}, without the writes since the last replication")
            }
            Self::Stopped(node, why) => {
                format!("move {guests} to {node} without a start, because {why}")
            }
            Self::Lost(why) => format!("give up {guests}, because {why}"),
        }
    }
}

impl GuestTable {
    /// Spreads the guests of a node over the `others`. Templates are left out.
    pub fn takeovers<'a>(
        &'a self,
        node: &str,
        others: &[&'a str],
    ) -> BTreeMap<Takeover, BTreeSet<u32>> {
        let count = |node: &str| self.guests_of(node).map_or(0, |guests| guests.len());
        let mut loads: BTreeMap<&str, usize> = others.iter().map(|it| (*it, count(it))).collect();
        let mut found: BTreeMap<Takeover, BTreeSet<u32>> = BTreeMap::new();
        for guest in self.guests_of(node).unwrap_or_default() {
            let of_ha = match guest.recovery(others) {
                Recovery::On(choices) => choices,
                _no_choice => Vec::new(),
            };
            let rank = |node: &&'a str| {
                let lacks_disk =
                    guest.unmet_need(node, |kind| kind == NeedKind::LocalDisk).is_some();
                (lacks_disk, guest.hindrance_on(node).is_some(), !of_ha.contains(node), loads[node])
            };
            let Some(best) = others.iter().copied().min_by_key(rank) else { break };
            loads.entry(best).and_modify(|load| *load += 1);
            found.entry(takeover_by(&guest, best)).or_default().insert(guest.id);
        }
        found
    }
}

fn takeover_by<'a>(guest: &Guest<'a>, node: &'a str) -> Takeover {
    if let Some(why) = guest.unmet_need(node, |kind| kind == NeedKind::LocalDisk) {
        return Takeover::Lost(why.to_string());
    }
    match guest.hindrance_on(node) {
        Some(why) => Takeover::Stopped(node.to_owned(), why.to_string()),
        None if guest.has_need(NeedKind::LocalDisk) => Takeover::FromReplica(node.to_owned()),
        None => Takeover::Whole(node.to_owned()),
    }
}
