//! Stops a plan that would merge partitions which have both changed guests. pmxcfs keeps the database
//! with the most writes, and drops the others (pve.md 3.4).

use std::collections::BTreeMap;

use crate::change::{Kind, Plan, Proposed};
use crate::ids::HostName;
use crate::reason::obstacle::{Cause, Obstacle};
use crate::situation::catalog::Catalogs;
use crate::situation::observed::ObservedCluster;
use crate::situation::symptoms::Symptoms;

type Written = BTreeMap<u32, i64>;

/// Refuses the merge unless each host's `acceptedLosses` names the guests that it could lose.
pub(super) fn review(
    plan: &Plan<Proposed>,
    observed: &ObservedCluster,
    symptoms: &Symptoms,
    catalogs: &Catalogs,
) -> Result<(), Obstacle> {
    let merges = [Kind::Reunite, Kind::Rescue, Kind::Rejoin];
    if !plan.stages.iter().any(|stage| merges.contains(&stage.change_kind())) {
        return Ok(());
    }
    let sides = symptoms.newest_guests.iter().filter_map(|(host, written)| {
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
                let message = format!(
                    "{host} and {peer} have both changed /etc/pve since they lost contact, and only \
                     one side's changes would stay: {peer} lacks the configuration of guest {guest} \
                     that {host} has; keep it with `kubectl pvecm repair --standalone {host}` and \
                     join that node again with its guests, or add guest/{guest} to \
                     `spec.acceptedLosses` of PveHost {host}"
                );
                return Err(Obstacle::caused_by(Cause::MergeLosesGuests, message));
            }
        }
    }
    Ok(())
}

/// The guests whose configuration the other side lacks, or has in an older form. It may also have
/// deleted such a guest.
fn unknown_to<'a>(own: &'a Written, other: &'a Written) -> impl Iterator<Item = u32> + 'a {
    // A full list says nothing about older files.
    let horizon = other.values().min().filter(|_| other.len() >= Symptoms::MOST_GUESTS);
    let is_unknown = move |(id, at): &(&u32, &i64)| other.get(id).or(horizon) < Some(at);
    own.iter().filter(is_unknown).map(|(id, _)| *id)
}
