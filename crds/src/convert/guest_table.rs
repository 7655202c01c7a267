//! Converts a host's part of the table of guests.

use std::collections::BTreeSet;

use pvecm_core::pve::guest_needs::{self as core, GuestReport, Need};
use pvecm_core::pve::ha::Standing;

use crate::host::{GuestName, GuestNeed, HaStanding, HostGuestTable, NodeGuests};

pub(super) fn ids_to_core(ids: &[i32]) -> BTreeSet<u32> {
    ids.iter().filter_map(|id| u32::try_from(*id).ok()).collect()
}

fn ids_from_core(ids: &BTreeSet<u32>) -> Vec<i32> {
    ids.iter().filter_map(|id| i32::try_from(*id).ok()).collect()
}

pub(super) fn guest_report(table: &HostGuestTable) -> GuestReport {
    let need = |GuestNeed { kind, name, nodes, guests }: &GuestNeed| {
        let need = Need { kind: *kind, name: name.clone(), nodes: nodes.clone() };
        (need, ids_to_core(guests))
    };
    let name = |it: &GuestName| Some((it.id.try_into().ok()?, it.name.clone()));
    let node = |node: &NodeGuests| {
        let guests = core::NodeGuests {
            guests: ids_to_core(&node.guests),
            names: node.names.iter().filter_map(name).collect(),
            containers: ids_to_core(&node.containers),
            started_at_boot: ids_to_core(&node.started_at_boot),
            started_by_ha: ids_to_core(&node.started_by_ha),
            in_backup: ids_to_core(&node.in_backup),
            needs: node.needs.iter().map(need).collect(),
        };
        (node.name.clone(), guests)
    };
    GuestReport {
        interfaces: table.interfaces.clone().map(BTreeSet::from_iter),
        nodes: table.nodes.iter().map(node).collect(),
        ha: table.ha.as_ref().map(standing).unwrap_or_default(),
    }
}

fn standing(ha: &HaStanding) -> Standing {
    let HaStanding { has_resources, in_maintenance, frozen, failed, unknown } = ha;
    Standing {
        has_resources: *has_resources,
        in_maintenance: in_maintenance.iter().cloned().collect(),
        frozen: ids_to_core(frozen),
        failed: ids_to_core(failed),
        unknown: unknown.clone(),
    }
}

impl From<&Standing> for HaStanding {
    fn from(
        Standing { has_resources, in_maintenance, frozen, failed, unknown }: &Standing,
    ) -> Self {
        let nodes = in_maintenance.iter().filter(|name| name.len() <= 64);
        Self {
            has_resources: *has_resources,
            in_maintenance: nodes.take(64).cloned().collect(),
            frozen: ids_from_core(frozen),
            failed: ids_from_core(failed),
            unknown: unknown.clone(),
        }
    }
}

impl From<&GuestReport> for HostGuestTable {
    fn from(report: &GuestReport) -> Self {
        let need = |(need, guests): (&Need, &BTreeSet<u32>)| GuestNeed {
            kind: need.kind,
            name: need.name.clone(),
            nodes: need.nodes.clone(),
            guests: ids_from_core(guests),
        };
        let named = |(id, name): (&u32, &String)| {
            Some(GuestName { id: (*id).try_into().ok()?, name: name.clone() })
        };
        let node = |(name, node): (&String, &core::NodeGuests)| NodeGuests {
            name: name.clone(),
            guests: ids_from_core(&node.guests),
            names: node.names.iter().filter_map(named).collect(),
            containers: ids_from_core(&node.containers),
            started_at_boot: ids_from_core(&node.started_at_boot),
            started_by_ha: ids_from_core(&node.started_by_ha),
            in_backup: ids_from_core(&node.in_backup),
            needs: node.needs.iter().map(need).collect(),
        };
        // A part of the list would make the other bridges look missing.
        let interfaces = report.interfaces.clone().filter(|names| names.len() <= 1024);
        Self {
            interfaces: interfaces.map(Vec::from_iter),
            nodes: report.nodes.iter().map(node).collect(),
            ha: (report.ha != Standing::default()).then(|| (&report.ha).into()),
        }
    }
}
