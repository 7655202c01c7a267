//! Hosts whose guests are unknown, and nodes that were removed manually.

use super::goldens::{round, settles};
use super::world::{World, host, id};
use crate::change::{Plan, Proposed, Risk, Tombstone};
use crate::guard::Refusal;
use crate::plan::State;
use crate::pve::inventory::InventoryState;
use crate::pve::node_settings::{NodeSetting, SettingKind};
use crate::reason::Cause;
use crate::rollout::approval::{Interruption, Need, need_of_stages};
use crate::situation::desired::MaxRisk;

fn proposed(world: &World) -> Plan<Proposed> {
    world.propose().plan.unwrap()
}

fn shrinking() -> World {
    let mut world = World::running(4, &[0]);
    world.desired.nodes.pop();
    world.desired.rollout.max_risk = MaxRisk::Outage;
    world
}

/// The operator has stopped n4 and removed it from the nodelist. n4 still has its database.
fn removed_by_operator() -> World {
    let mut world = shrinking();
    let mut partial = proposed(&world);
    partial.stages.truncate(2);
    world.apply(&partial);
    world
}

/// `pvecm delnode n4` leaves no record of the removal (tombstone), and pmxcfs keeps running on n4.
pub(super) fn removed_manually() -> World {
    let mut world = removed_by_operator();
    world.observed.hosts.values_mut().for_each(|view| view.tombstones.clear());
    let n4 = world.host(4);
    n4.pmxcfs_file = n4.disk_file.clone();
    n4.inventory_state = InventoryState::Read;
    world
}

/// The planner is blocked, and the guards refuse a plan that was made while the guests were known.
fn assert_blocked(world: &World, earlier: Plan<Proposed>, number: u32) {
    let report = world.propose().report;
    assert_eq!(report.state, State::Blocked(Cause::GuestsUnknown), "{}", report.sentence);
    assert!(report.sentence.contains(&format!("n{number}")), "{}", report.sentence);
    let verdict = world.prove(earlier);
    let is_host =
        matches!(&verdict, Err(Refusal::ViewNotSound { host: h, .. }) if *h == host(number));
    assert!(is_host, "{verdict:?}");
}

#[test]
fn a_manually_removed_node_is_not_cleaned_while_its_pmxcfs_is_down() {
    let mut world = removed_manually();
    let earlier = proposed(&world);
    world.host(4).stop();
    assert_blocked(&world, earlier, 4);
}

#[test]
fn cleaning_a_manually_removed_node_needs_approval_under_every_rollout() {
    for separates in [false, true] {
        let mut world = removed_manually();
        world.host(4).lives_alone = separates;
        let mut cleanup = proposed(&world);
        let need = need_of_stages(&cleanup.stages, &world.desired.rollout);
        assert_eq!(need, Some(Need::RemovedManually));
        cleanup.stages[2].risk = Risk::Live;
        let verdict = world.prove(cleanup);
        assert_eq!(verdict, Err(Refusal::RiskHidden { stage: 3 }));
        round(&mut world);
        settles(&world);
    }
}

#[test]
fn the_tombstone_of_an_earlier_membership_does_not_hide_a_manual_removal() {
    let mut world = removed_manually();
    let name = "n4".parse().unwrap();
    let machine_id = world.host(4).machine_id.clone();
    let old = Tombstone { name, node_id: id(9), machine_id, keeps_key: None, lives_alone: false };
    world.observed.hosts.values_mut().for_each(|view| view.tombstones = [old.clone()].into());
    // `pvecm delnode` on a running node also sends it the nodelist without it.
    let file = world.host(1).disk_file.clone();
    world.host(4).pmxcfs_file.clone_from(&file);
    world.host(4).disk_file = file;
    assert_eq!(proposed(&world).risk(), Risk::NodeRestart);
}

#[test]
fn an_interrupted_removal_resumes_without_approval_although_pmxcfs_is_down() {
    let mut world = removed_by_operator();
    assert_eq!(world.host(4).inventory(), None);
    assert_eq!(proposed(&world).risk(), Risk::Live);
    round(&mut world);
    settles(&world);
}

#[test]
fn a_host_with_an_unreadable_guest_list_neither_leaves_nor_joins() {
    let mut joining = World::new(4);
    joining.install(&[(1, 1), (2, 1), (3, 1)], &[0]);
    for mut world in [shrinking(), joining] {
        let earlier = proposed(&world);
        world.host(4).inventory_state = InventoryState::Unreadable;
        assert_blocked(&world, earlier, 4);
    }
}

#[test]
fn a_removal_states_what_the_node_loses_and_a_separation_does_not() {
    let mut world = shrinking();
    let shown = Interruption::of(&proposed(&world).stages).to_string();
    for fact in ["n4 keeps running", "firewall", "users", "second factors and secrets", "erases"] {
        assert!(shown.contains(fact), "{fact}: {shown}");
    }
    world.host(4).lives_alone = true;
    let shown = Interruption::of(&proposed(&world).stages).to_string();
    assert!(!shown.contains("firewall"), "{shown}");
}

#[test]
fn sdn_settings_mappings_and_cron_jobs_block_a_removal_before_its_first_stage() {
    for kind in SettingKind::ALL.iter().copied() {
        let mut world = shrinking();
        let earlier = proposed(&world);
        let setting = NodeSetting { kind, name: "7".to_owned() };
        world.host(4).node_settings.insert(setting.clone());
        let report = world.propose().report;
        assert_eq!(report.state, State::Blocked(Cause::StillReferenced), "{kind:?}");
        assert!(report.sentence.contains(&setting.to_string()), "{}", report.sentence);
        let verdict = world.prove(earlier);
        assert_eq!(verdict, Err(Refusal::LeavesReferenced { stage: 1, host: host(4) }));
    }
}

#[test]
fn a_node_that_separates_keeps_the_mappings_of_its_guests_but_cannot_stay_an_exit_node() {
    let mut world = shrinking();
    world.host(4).lives_alone = true;
    let setting = |kind| NodeSetting { kind, name: "one".to_owned() };
    world.host(4).node_settings.insert(setting(SettingKind::PciMapping));
    world.prove(proposed(&world)).unwrap();
    world.host(4).node_settings.insert(setting(SettingKind::SdnExitNode));
    let report = world.propose().report;
    assert_eq!(report.state, State::Blocked(Cause::StillReferenced));
}
