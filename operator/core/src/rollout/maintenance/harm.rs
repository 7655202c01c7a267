//! The harm that a node's reboot would do to its running guests.

use std::collections::BTreeSet;
use std::fmt;

use super::outlook::Outlook;
use crate::pve::ha::HaState;
use crate::situation::guest_table::{GuestTable, named_guests};
use crate::situation::observed::ObservedCluster;

/// A reboot, as a request for a maintenance describes it.
#[derive(Debug, Clone, Copy)]
pub struct Reboot<'a> {
    /// The node's running guests. `None` is unknown.
    pub running: Option<&'a BTreeSet<u32>>,
    /// HA first moves its own guests away.
    pub moves_ha_guests: bool,
    /// The administrator accepts that the reboot shuts guests down.
    pub allows_shutdown: bool,
}

/// Why the guests keep a node from going down.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Harm<'a> {
    /// Proxmox VE leaves HA's guests to HA at a shutdown, and a disarmed HA does nothing.
    Kill(&'a str, BTreeSet<u32>),
    /// The reboot shuts these guests down.
    Shutdown(&'a str, BTreeSet<u32>),
    /// The node may run any guest.
    NotKnown(&'a str),
}

impl Reboot<'_> {
    /// The harm that the request does not accept. No request accepts a kill.
    pub fn harm<'a>(
        &self,
        node: &'a str,
        table: &GuestTable,
        observed: &ObservedCluster,
    ) -> Option<Harm<'a>> {
        let Self { running, moves_ha_guests, allows_shutdown } = *self;
        let of_ha = Outlook::new(table, node, &[]).unwrap_or_default().of_ha;
        let killed = running.map_or_else(|| of_ha.clone(), |running| running & &of_ha);
        if !killed.is_empty() && observed.current().any(|(_, host)| host.ha == HaState::Disarmed) {
            return Some(Harm::Kill(node, killed));
        }
        if allows_shutdown {
            return None;
        }
        let Some(running) = running else { return Some(Harm::NotKnown(node)) };
        let left = if moves_ha_guests { running - &of_ha } else { running.clone() };
        (!left.is_empty()).then_some(Harm::Shutdown(node, left))
    }
}

/// Whether HA would move its guests off a node in maintenance mode.
pub fn is_ha_active(observed: &ObservedCluster) -> bool {
    observed.current().any(|(_, host)| host.ha == HaState::Active)
}

impl fmt::Display for Harm<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Kill(node, guests) => write!(
                f,
                "HA is disarmed, so a reboot of {node} would kill {}; run `ha-manager crm-command arm-ha`",
                named_guests(guests)
            ),
            Self::Shutdown(node, guests) => {
                write!(f, "{node} runs {}, which a reboot would shut down", named_guests(guests))
            }
            Self::NotKnown(node) => write!(f, "the agent of {node} does not report its guests"),
        }
    }
}
