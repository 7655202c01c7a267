//! The guests that a merge of partitions could lose. pmxcfs keeps the database with the most writes,
//! and drops the others (pve.md 3.4).

use std::collections::BTreeMap;

use super::input::Situation;
use super::symptoms::Symptoms;
use crate::ids::HostName;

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
        let Self { observed, catalogs, .. } = self;
        let sides = self.symptoms?.newest_guests.iter().filter_map(|(host, written)| {
            Some((host, observed.hosts.get(host).filter(|view| view.connected)?, written))
        });
        let unique = |host: &HostName, own, other| {
            let is_accepted = |id: &u32| {
                catalogs.get(host).is_some_and(|it| it.accepted.contains(&format!("guest/{id}")))
            };
            unknown_to(own, other).find(|id| !is_accepted(id))
        };
        for (host, view, own) in sides.clone().filter(|(_, view, _)| !view.quorate) {
            for (peer, of_peer, other) in sides.clone().filter(|(_, it, _)| it.ring != view.ring) {
                // A partition with quorum keeps writing, also where no guest shows it.
                let has_writes = of_peer.quorate || unique(peer, other, own).is_some();
                if let Some(guest) = unique(host, own, other).filter(|_| has_writes) {
                    return Some(MergeLoss { host, peer, guest });
                }
            }
        }
        None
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
