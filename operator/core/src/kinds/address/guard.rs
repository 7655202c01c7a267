//! The guards on edits of the hosts' addresses.

use std::collections::BTreeSet;
use std::net::IpAddr;

use crate::change::{HostEdit, Risk};
use crate::ids::HostName;
use crate::kinds::common::guard::input::GuardInput;
use crate::reason::Cause;
use crate::reason::refusal::Refusal;
use crate::situation::host_setup::{HostSetup, Rename};
use crate::situation::observed::HostView;

fn has(view: &HostView, address: IpAddr) -> bool {
    view.addresses.iter().any(|net| net.addr() == address)
}

/// Prevents two hosts with one address, a name that leads to another machine, and a node that loses
/// its corosync link or all its management addresses. Only one host at a time restarts pmxcfs or gives
/// up an address.
pub(crate) fn check_address_edits(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let stage = step.number;
        let mut added = BTreeSet::new();
        let misplaced =
            |host: &HostName| Err(Refusal::ActionMisplaced { stage, host: host.clone() });
        for (host, action) in step.stage.host_actions() {
            match &action.edit {
                HostEdit::AddAddress { address, .. } => {
                    let mut others =
                        case.situation.observed.hosts.iter().filter(|(other, _)| *other != host);
                    let address = address.addr();
                    if others.any(|(_, view)| view.connected && has(view, address))
                        || !added.insert(address)
                    {
                        return Err(Refusal::AddressTwice { stage, address: address.to_string() });
                    }
                }
                HostEdit::UseAddress { node, to, .. } => {
                    let Some(node) = case.node(node) else { return misplaced(host) };
                    if !case.view(node).is_some_and(|view| has(view, *to)) {
                        return Err(Refusal::AddressNotOnHost {
                            stage,
                            host: node.host.clone(),
                            address: to.to_string(),
                        });
                    }
                    if step.stage.host_actions().any(|(_, other)| other != action) {
                        return misplaced(host);
                    }
                    if step.stage.risk < Risk::NodeRestart {
                        return Err(Refusal::RiskHidden { stage });
                    }
                }
                HostEdit::RemoveAddresses { addresses } => {
                    let mut listed =
                        step.config.config.nodes.iter().flat_map(|node| node.addresses.values());
                    if step.stage.actions.len() > 1
                        || listed.any(|it| it.parse().is_ok_and(|ip| addresses.contains(&ip)))
                    {
                        return misplaced(host);
                    }
                }
                HostEdit::Rename { .. } => {}
            }
        }
    }
    Ok(())
}

/// Prevents an address or a name that the administrator does not expect, and the loss of the
/// management address that the spec asks for.
pub(crate) fn check_edits_wanted(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let setup = case.situation.setup;
    for (host, action) in case.steps.iter().flat_map(|step| step.stage.host_actions()) {
        let is_wanted = match &action.edit {
            HostEdit::AddAddress { address, replaces: None, mtu, .. } => {
                setup.networks.iter().any(|wanted| {
                    wanted.network.trunc() == address.trunc()
                        && wanted.mtu == *mtu
                        && wanted.addresses.get(host).is_none_or(|stated| *stated == address.addr())
                })
            }
            HostEdit::AddAddress { address, .. } => is_management(setup, host, address.addr()),
            HostEdit::UseAddress { node, to, gateway, .. } => {
                case.node(node).is_some_and(|node| is_management(setup, &node.host, *to))
                    && *gateway == setup.management.gateway
            }
            HostEdit::RemoveAddresses { addresses } => {
                let view = case.situation.observed.hosts.get(host);
                let in_use = view.and_then(|view| view.settings.as_ref()?.name_address);
                let mut needed = setup.management.addresses.get(host).into_iter().chain(&in_use);
                !needed.any(|address| addresses.contains(address))
            }
            HostEdit::Rename { from, to } => setup
                .renames
                .values()
                .any(|wanted| *wanted == Rename::new(from.clone(), to.clone())),
        };
        if !is_wanted {
            let why =
                "is to edit its addresses or its name in a way that the spec does not ask for";
            return Err(Refusal::of_host(Cause::EditUnwanted, host, why));
        }
    }
    Ok(())
}

/// Whether the spec allows this as the management address of a host.
fn is_management(setup: &HostSetup, host: &HostName, address: IpAddr) -> bool {
    match setup.management.addresses.get(host) {
        Some(stated) => *stated == address,
        None => setup.management.network.is_some_and(|network| network.contains(&address)),
    }
}
