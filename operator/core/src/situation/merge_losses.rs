//! The guests that a merge of partitions could lose. pmxcfs keeps the database with the most writes,
//! and drops the others (pve.md 3.4).

use std::collections::BTreeMap;

use super::input::Situation;
use super::observed::Claim;
use super::symptoms::Symptoms;
use crate::ids::HostName;
use crate::pve::history::loss::LostWrite;
use crate::pve::history::paths::Item;

type Written = BTreeMap<u32, i64>;

/// A guest's configuration that `host` has and `peer` lacks, while both have changed /etc/pve.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MergeLoss<'a> {
    pub host: &'a HostName,
    pub peer: &'a HostName,
    pub guest: u32,
}

impl<'a> Situation<'a> {
    /// The first such guest that its host's `acceptedLosses` does not name.
    pub(crate) fn merge_loss(self) -> Option<MergeLoss<'a>> {
        let observed = self.observed;
        let connected = observed.hosts.iter().filter(|(_, view)| view.connected);
        let sides = connected
            .filter_map(|(host, view)| Some((host, view, view.health.newest_guests.as_ref()?)));
        let unique = |host: &'a HostName, own: &'a Written, other: &'a Written| {
            let is_accepted = move |id: &u32| {
                observed.hosts[host]
                    .catalog
                    .as_ref()
                    .is_some_and(|it| it.accepted.contains(&format!("guest/{id}")))
            };
            unknown_to(own, other).filter(move |id| !is_accepted(id))
        };
        for (host, view, own) in sides.clone().filter(|(_, view, _)| !view.quorate) {
            for (peer, of_peer, other) in sides.clone().filter(|(_, it, _)| it.ring != view.ring) {
                // A partition with quorum keeps writing, also where no guest shows it.
                let has_writes = of_peer.quorate || unique(peer, other, own).next().is_some();
                let is_at_risk = |guest: &u32| has_writes || self.is_outvoted(host, peer, *guest);
                if let Some(guest) = unique(host, own, other).find(is_at_risk) {
                    return Some(MergeLoss { host, peer, guest });
                }
            }
        }
        None
    }

    /// Whether a node that can restore it has lost a later version of the same guest. A history misses
    /// a version that lasts only a moment, and all that are written while its agent is stopped.
    pub(crate) fn has_later_loss(self, write: &LostWrite) -> bool {
        let is_later = |other: &LostWrite| {
            let is_given_up = self.symptoms.is_some_and(|it| it.keep_current.contains(&other.id));
            other.item == write.item
                && other.lost.time_secs > write.lost.time_secs
                && other.conflict.is_none()
                && !is_given_up
        };
        self.observed.current().any(|(host, view)| {
            let is_managed = view.claim == Claim::Ours
                && !view.paused
                && self.desired.nodes.iter().any(|node| node.host == *host);
            is_managed
                && view.has_the_clusters_files()
                && view.health.lost_writes.iter().any(is_later)
        })
    }

    /// Whether `host` has changed a guest alone, and the database of `peer` has at least as many
    /// writes. Those may all be writes of status files.
    fn is_outvoted(self, host: &HostName, peer: &HostName, guest: u32) -> bool {
        let database = |host| self.observed.hosts.get(host)?.health.database.as_ref();
        let (Some(own), Some(other)) = (database(host), database(peer)) else { return false };
        own.unshared.contains_key(&Item::Guest(guest)) && other.version >= own.version
    }
}

/// The guests whose configuration the other side lacks, or has in an older form. It may also have
/// deleted such a guest.
fn unknown_to<'a>(own: &'a Written, other: &'a Written) -> impl Iterator<Item = u32> + 'a {
    // A full list says nothing about older files.
    let horizon = other.values().min().filter(|_| other.len() >= Symptoms::MOST_GUESTS);
    let is_unknown = move |(id, at): &(&u32, &i64)| other.get(id).or(horizon) < Some(at);
    own.iter().filter(is_unknown).map(|(id, _)| *id)
}
