//! The harm of a node's reboot that no option accepts.

use std::collections::BTreeSet;

use super::outlook::Outlook;
use crate::pve::ha::HaState;
use crate::situation::guest_table::GuestTable;
use crate::situation::observed::ObservedCluster;

/// Proxmox VE leaves HA's guests to HA at a shutdown, and a disarmed HA does nothing. `running` is
/// `None` if the node's running guests are unknown.
pub fn kill(
    node: &str,
    running: Option<&BTreeSet<u32>>,
    table: &GuestTable,
    observed: &ObservedCluster,
) -> Option<String> {
    let of_ha = Outlook::new(table, node, &[]).unwrap_or_default().of_ha;
    let killed = running.map_or_else(|| of_ha.clone(), |running| running & &of_ha);
    let is_disarmed = observed.current().any(|(_, host)| host.ha == HaState::Disarmed);
    (is_disarmed && !killed.is_empty()).then(|| {
        format!(
            "HA is disarmed, so a reboot of {node} would kill {}; run `ha-manager crm-command arm-ha`",
            table.named(&killed)
        )
    })
}

/// Why a node with unknown guests must stay up, unless their shutdown is accepted.
pub fn unknown_guests(node: &str) -> String {
    format!("the agent of {node} does not report its guests; to go on, pass --allow-shutdown")
}

/// Whether HA would move its guests off a node in maintenance mode.
pub fn is_ha_active(observed: &ObservedCluster) -> bool {
    observed.current().any(|(_, host)| host.ha == HaState::Active)
}
