//! The guards on edits of the hosts' addresses and names.

use super::{Case, Proposal, Table, case, replace};
use crate::change::{Action, HostAction, HostEdit, Risk, Stage};
use crate::plan::tests::host_edits::{self, ip};
use crate::plan::tests::world::host;
use crate::pve::inventory::InventoryState;
use crate::pve::references::{Reference, ReferenceKind};

pub(super) const TABLES: &[Table] = &[addresses, unwanted, renames];

fn first_change(case: host_edits::Case) -> Proposal {
    Proposal {
        plan: case.changes().unwrap().remove(0),
        world: case.world,
        setup: case.setup,
        symptoms: None,
    }
}

fn assign(stage: &mut Stage, number: u32, edit: HostEdit) {
    let action = Action::EditHost(HostAction { edit, only_checks: false });
    stage.actions.insert(host(number), vec![action]);
}

/// Three nodes get addresses in 10.6.0.0/24.
fn adding() -> Proposal {
    first_change(host_edits::Case::moving())
}

/// One stage, in which n1 makes this edit.
fn editing(edit: HostEdit) -> Proposal {
    let mut proposal = adding();
    proposal.plan.stages.truncate(1);
    let stage = &mut proposal.plan.stages[0];
    stage.actions.clear();
    stage.risk = Risk::NodeRestart;
    assign(stage, 1, edit);
    proposal
}

fn switch_to(node: &str, to: &str) -> HostEdit {
    let node = node.parse().unwrap();
    let from = vec![ip("10.0.0.1")];
    HostEdit::UseAddress { node, from, to: ip(to), gateway: None }
}

fn removal_of(address: &str) -> HostEdit {
    HostEdit::RemoveAddresses { addresses: vec![ip(address)] }
}

/// n1 begins to use 10.1.0.1 as its management address.
fn switching() -> Proposal {
    let mut proposal = editing(switch_to("n1", "10.1.0.1"));
    proposal.setup.management.network = "10.1.0.0/24".parse().ok();
    proposal.setup.management.gateway = None;
    proposal
}

fn removing() -> Proposal {
    editing(removal_of("10.1.0.1"))
}

fn unwanted() -> Vec<Case> {
    fn addition(address: &str, replaces: Option<&str>) -> HostEdit {
        let interface = "vmbr0".to_owned();
        let address = address.parse().unwrap();
        let replaces = replaces.map(ip);
        HostEdit::AddAddress {
            interface,
            address,
            mtu: None,
            replaces,
            peers: vec![],
            gateway: None,
        }
    }
    let unwanted = |valid, fault| case("check_edits_wanted", "EditUnwanted", valid, fault);
    vec![
        unwanted(adding(), |_, stages| {
            assign(&mut stages[1], 1, addition("10.7.0.1/24", Some("10.0.0.1")));
        }),
        // The spec has this network only for the management addresses.
        unwanted(adding(), |_, stages| assign(&mut stages[1], 1, addition("10.6.0.1/24", None))),
        unwanted(switching(), |_, stages| assign(&mut stages[0], 1, switch_to("n1", "10.0.0.1"))),
        unwanted(removing(), |_, stages| assign(&mut stages[0], 1, removal_of("10.0.0.1"))),
        unwanted(renaming(), |_, stages| {
            let [from, to] = ["n2", "b1"].map(|name| name.parse().unwrap());
            assign(stages.last_mut().unwrap(), 1, HostEdit::Rename { from, to });
        }),
    ]
}

fn addresses() -> Vec<Case> {
    vec![
        case("check_address_edits", "AddressTwice", adding(), |world, _| {
            world.host(2).addresses.insert("10.6.0.1/24".parse().unwrap());
        }),
        case("check_address_edits", "AddressTwice", adding(), |_, stages| {
            let of_n1 = stages[0].actions[&host(1)].clone();
            stages[0].actions.insert(host(2), of_n1);
        }),
        case("check_address_edits", "AddressNotOnHost", switching(), |_, stages| {
            assign(&mut stages[0], 1, switch_to("n1", "10.1.0.2"));
        }),
        case("check_address_edits", "ActionMisplaced", switching(), |_, stages| {
            assign(&mut stages[0], 1, switch_to("n9", "10.1.0.1"));
        }),
        case("check_address_edits", "ActionMisplaced", switching(), |_, stages| {
            assign(&mut stages[0], 2, switch_to("n2", "10.1.0.2"));
        }),
        case("check_address_edits", "RiskHidden", switching(), |_, stages| {
            stages[0].risk = Risk::Live;
        }),
        case("check_address_edits", "ActionMisplaced", removing(), |_, stages| {
            assign(&mut stages[0], 1, removal_of("10.0.0.1"));
        }),
        case("check_address_edits", "ActionMisplaced", removing(), |_, stages| {
            assign(&mut stages[0], 2, removal_of("10.1.0.2"));
        }),
    ]
}

/// n3 becomes b1. The last stage renames the host.
fn renaming() -> Proposal {
    first_change(host_edits::Case::renaming())
}

fn renames() -> Vec<Case> {
    vec![
        case("check_renames", "WrongName", renaming(), |_, stages| {
            replace(stages, "name: b1", "name: n3");
        }),
        case("check_renames", "NameInUse", renaming(), |world, _| {
            let kind = ReferenceKind::CephService;
            let name = "osd.3".to_owned();
            world.host(3).references.insert(Reference { kind, name, names_others: false });
        }),
        case("check_renames", "NameInUse", renaming(), |world, _| {
            world.host(3).inventory_state = InventoryState::NotMounted;
        }),
        case("check_renames", "ActionMisplaced", renaming(), |_, stages| {
            stages.last_mut().unwrap().actions.remove(&host(3));
        }),
        case("check_renames", "RiskHidden", renaming(), |_, stages| {
            stages.last_mut().unwrap().risk = Risk::Live;
        }),
    ]
}
