//! Asks the rule for guests before a rename or a separation touches their configurations.

use std::collections::BTreeSet;

use pvecm_core::pve::history::guest::{Operation, Whereabouts, permit};

use super::error::StageError;
use crate::history::survey::Survey;
use crate::host::guest_rule::{own_whereabouts, present};
use crate::host::inventory::InventoryError;
use crate::ports::Host;

/// Checks that these guests of a node can do without /etc/pve for some seconds.
pub(crate) fn check_carried(
    host: &Host,
    node: &str,
    guests: &BTreeSet<u32>,
) -> Result<(), StageError> {
    check(host, node, guests, Operation::Carry, &Whereabouts::default())
}

/// Checks that no node that stays runs one of the guests that leave with `node`.
pub(crate) async fn check_leaving(
    host: &Host,
    node: &str,
    guests: &BTreeSet<u32>,
) -> Result<(), StageError> {
    if guests.is_empty() {
        return Ok(());
    }
    let survey = Survey::take(host, BTreeSet::new()).await;
    check(host, node, guests, Operation::Separate(node), &survey.whereabouts)
}

/// Checks that this host runs none of the guests that stay in the cluster which it leaves.
pub(crate) fn check_staying(host: &Host) -> Result<(), StageError> {
    let name = host.machine.hostname();
    let whereabouts = own_whereabouts(host);
    for (id, owner) in host.node_files.guests().map_err(InventoryError::Unreadable)? {
        // An open file in /etc/pve disturbs its replacement, so the other guests' files are not read.
        if owner != name && whereabouts.may_run(id, &name) {
            check(host, &owner, &[id].into(), Operation::Separate(&name), &whereabouts)?;
        }
    }
    Ok(())
}

/// Checks that each guest that runs on this host has a configuration.
pub(crate) fn check_configured(host: &Host) -> Result<(), StageError> {
    let configured = host.node_files.guests().map_err(InventoryError::Unreadable)?;
    let mut running = host.guests.running_guests().into_iter().flatten();
    let stray = running.find(|id| !configured.contains_key(id));
    stray.map_or(Ok(()), |id| Err(StageError::GuestWithoutConfig(id, host.machine.hostname())))
}

fn check(
    host: &Host,
    owner: &str,
    guests: &BTreeSet<u32>,
    operation: Operation<'_>,
    whereabouts: &Whereabouts,
) -> Result<(), StageError> {
    for id in guests {
        let timeline = present(host, *id, owner).map_err(InventoryError::Unreadable)?;
        permit(&timeline, operation, whereabouts)?;
    }
    Ok(())
}
