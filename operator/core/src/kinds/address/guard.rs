//! The guard on edits of the hosts' addresses.

use std::collections::BTreeSet;
use std::net::IpAddr;

use crate::change::{HostEdit, Risk};
use crate::ids::HostName;
use crate::kinds::common::guard::input::GuardInput;
use crate::reason::refusal::Refusal;
use crate::situation::observed::HostView;

fn has(view: &HostView, address: IpAddr) -> bool {
    view.addresses.iter().any(|net| net.addr() == address)
}

/// Prevents two hosts with one address, a name that leads to another machine, and a node that loses
/// its corosync link or all its management addresses. Only one host at a time restarts pmxcfs or gives
/// up an address.
pub(crate) fn check_address_edits(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let (stage, mut added) = (step.number, BTreeSet::new());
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
