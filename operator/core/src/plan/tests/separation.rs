//! Members that become standalone, and clusters that are dissolved.

use std::collections::BTreeSet;

use super::goldens::{round, settles};
use super::world::{World, host, id};
use crate::change::{Action, Plan, Risk, Stage};
use crate::guard::Refusal;
use crate::plan::State;
use crate::pve::inventory::InventoryState;
use crate::pve::references::{Reference, ReferenceKind};
use crate::reason::Cause;
use crate::rollout::approval::need;
use crate::situation::observed::Claim;

/// n4 of four becomes standalone, with two guests and two shared storages.
pub(super) fn separating() -> World {
    let mut world = World::running(4, &[0]);
    world.desired.nodes.truncate(3);
    world.host(4).guests = [100, 101].into();
    world.host(4).shared_storages = names(&["backup", "san"]);
    (world.host(4).lives_alone, world.host(4).may_share) = (true, names(&["backup", "san"]));
    world
}

fn names(all: &[&str]) -> BTreeSet<String> {
    all.iter().map(ToString::to_string).collect()
}

fn reference(kind: ReferenceKind, names_others: bool) -> Reference {
    Reference { kind, name: "one".to_owned(), names_others }
}

#[test]
fn separates_a_member_with_guests_and_lists_shared_storages() {
    let mut world = separating();
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
    let gone = world.host(1).tombstones.first().cloned().unwrap();
    assert!(gone.lives_alone && gone.node_id == id(4));
    assert!(world.host(4).is_empty() && world.host(4).guests.len() == 2);
    let mut shares_nothing = separating();
    shares_nothing.host(4).may_share.clear();
    shares_nothing.host(4).shared_storages.clear();
    let output = round(&mut shares_nothing);
    assert!(output.contains("from the cluster prod and make it standalone\n"), "{output}");
}

/// Two clusters on one storage can destroy guest disks.
#[test]
fn a_shared_storage_blocks_until_the_administrator_accepts_it() {
    let mut world = separating();
    world.host(4).may_share = names(&["san", "gone since"]);
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::StorageShared));
    let message = planned.report.sentence;
    assert!(message.contains("n4") && message.contains(": backup; "), "{message}");
    world.host(4).lives_alone = false;
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::StillReferenced));
    world.host(4).guests.clear();
    assert_eq!(world.propose().report.state, State::Proposing);
}

/// The remaining nodes would start an HA guest of the separated host a second time.
#[test]
fn all_references_but_an_exclusive_storage_block_a_separation() {
    for kind in ReferenceKind::ALL {
        for others in [false, true] {
            let mut world = separating();
            world.host(4).references = [reference(kind, others)].into();
            let state = world.propose().report.state;
            let goes_along = kind == ReferenceKind::Storage && !others;
            let expected =
                if goes_along { State::Proposing } else { State::Blocked(Cause::StillReferenced) };
            assert_eq!(state, expected, "{kind:?} {others}");
        }
    }
}

/// Applies the first `stages` stages of the next plan.
fn up_to(world: &mut World, stages: usize) {
    let whole = world.propose().plan.unwrap();
    let stages = whole.stages[..stages].to_vec();
    world.apply(&Plan::proposed(whole.parent, whole.generation, whole.summary, stages));
}

/// Its guests are in the database that would otherwise be archived.
#[test]
fn a_started_separation_finishes_even_if_the_setting_is_withdrawn() {
    let mut world = separating();
    world.host(4).shared_storages.clear();
    up_to(&mut world, 2);
    world.host(4).lives_alone = false;
    let leave = world.propose().plan.unwrap();
    assert!(
        matches!(leave.stages[0].actions[&host(4)][..], [Action::Separate { .. }]),
        "{leave:?}"
    );
    round(&mut world);
    settles(&world);
    // The removal record (tombstone) of an earlier machine with the same name does not count.
    let mut world = separating();
    world.host(4).shared_storages.clear();
    world.host(4).guests.clear();
    up_to(&mut world, 2);
    world.host(4).lives_alone = false;
    for number in 1..4 {
        let tombstones_before = std::mem::take(&mut world.host(number).tombstones).into_iter();
        let other =
            tombstones_before.map(|gone| crate::change::Tombstone { node_id: id(9), ..gone });
        world.host(number).tombstones = other.collect();
    }
    world.host(4).inventory_state = InventoryState::Read;
    let leave = world.propose().plan.unwrap();
    assert_eq!(leave.stages.last().unwrap().actions[&host(4)], [Action::LeaveCluster {}]);
}

#[test]
fn a_failed_separation_is_retried() {
    let mut world = separating();
    up_to(&mut world, 2);
    // After a failed separation pmxcfs runs again with the old database.
    world.host(4).inventory_state = InventoryState::Read;
    world.host(4).shared_storages = names(&["backup", "new", "san"]);
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::StorageShared));
    world.host(4).shared_storages = names(&["san"]);
    let output = round(&mut world);
    assert!(output.contains("from the database of n4"), "{output}");
    settles(&world);
}

#[test]
fn a_node_that_never_started_does_not_become_standalone() {
    let mut world = World::running(4, &[0]);
    world.desired.nodes.truncate(3);
    let mut world = world.unstarted(4);
    world.host(4).lives_alone = true;
    round(&mut world);
    assert!(!world.host(1).tombstones.first().unwrap().lives_alone);
}

/// The earlier machine's SSH keys would be stale, and its guest IDs would be duplicated.
#[test]
fn files_of_an_earlier_node_with_the_same_name_are_archived_before_a_join() {
    let mut world = separating();
    round(&mut world);
    world.desired.nodes.push(World::new(4).desired.nodes[3].clone());
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::GuestsOnJoiner));
    world.host(4).guests.clear();
    let output = round(&mut world);
    let cleanup = output.find("Archive the files of n4 in /etc/pve on n1").unwrap();
    assert!(cleanup < output.find("Add n4 to the nodelist as node 5").unwrap(), "{output}");
    settles(&world);
}

/// A cluster of three whose PveCluster is being deleted, with guests on every node.
fn dissolving() -> World {
    let mut world = World::running(3, &[0]);
    world.desired.dissolves = true;
    for number in 1..4 {
        world.host(number).guests = [100 + number].into();
    }
    world
}

/// To dissolve a cluster, the administrator must accept shared storages, as when a single node
/// becomes standalone.
#[test]
fn a_dissolution_needs_shared_storages_to_be_accepted() {
    let mut world = dissolving();
    world.host(3).shared_storages = names(&["san"]);
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::StorageShared));
    world.host(3).may_share = names(&["san"]);
    let output = round(&mut world);
    assert!(output.contains("(shared storages: san)"), "{output}");
}

#[test]
fn a_dissolution_makes_every_host_standalone_in_turn() {
    let mut world = dissolving();
    let mut gone = Vec::new();
    for _ in 0..3 {
        let planned = world.propose();
        let plan = world.prove(planned.plan.unwrap()).unwrap();
        assert_eq!(plan.risk(), Risk::Dissolution);
        assert!(need(plan.risk(), &world.desired.rollout).is_some());
        gone.push(plan.summary.clone());
        world.apply(&plan);
    }
    let output = [
        "Remove n3 from the cluster prod and make it standalone",
        "Remove n2 from the cluster prod and make it standalone",
        "Dissolve the cluster prod and make n1 standalone",
    ];
    assert_eq!(gone, output);
    let planned = world.propose();
    assert_eq!(planned.report.sentence, "the cluster prod is dissolved on all hosts");
    assert_eq!(planned.report.state, State::Settled);
    for number in 1..4 {
        assert!(world.host(number).is_empty() && !world.host(number).guests.is_empty());
    }
}

#[test]
fn a_dissolution_finishes_one_removal_before_the_next() {
    let mut world = dissolving();
    let stages = world.propose().plan.unwrap().stages;
    let removes_node = |stage: &Stage| stage.summary.contains("from the nodelist");
    up_to(&mut world, stages.iter().position(removes_node).unwrap() + 1);
    let planned = world.propose();
    assert_eq!(
        planned.report.waiting_for,
        ["Remove n2 from the cluster", "Remove n1 from the cluster"]
    );
    let plan = world.prove(planned.plan.unwrap()).unwrap();
    assert!(plan.stages[0].actions.contains_key(&host(3)), "{plan:?}");
    // Its removal was already approved, and nothing else stops.
    assert_eq!(plan.risk(), Risk::Live);
}

#[test]
fn shared_storage_or_a_stopped_last_member_blocks_a_dissolution() {
    let mut world = dissolving();
    world.host(3).shared_storages = names(&["san"]);
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::StorageShared));
    let mut world = World::running(1, &[0]);
    world.desired.dissolves = true;
    world.host(1).stop();
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::NotQuorate));
}

#[test]
fn an_unclaimed_host_blocks_a_dissolution() {
    let mut world = dissolving();
    world.host(3).claim = Claim::Free;
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::MemberNotManaged));
}

#[test]
fn the_guards_refuse_a_dissolution_that_the_spec_does_not_ask_for() {
    let mut world = World::running(1, &[0]);
    world.desired.dissolves = true;
    let last = world.propose().plan.unwrap();
    world.desired.dissolves = false;
    let verdict = world.prove(last);
    assert_eq!(verdict, Err(Refusal::ActionMisplaced { stage: 1, host: host(1) }));
}
