//! Tests of the guards on hosts that become standalone.

use std::collections::BTreeSet;

use super::{proposed, verdict};
use crate::change::{Action, Risk, Stage};
use crate::guard::Refusal;
use crate::plan::tests::world::{World, host};
use crate::pve::references::{Reference, ReferenceKind};

fn names(all: &[&str]) -> BTreeSet<String> {
    all.iter().map(ToString::to_string).collect()
}

/// n4 of four nodes becomes standalone with a guest. Stages: stop it, remove it from the nodelist,
/// make it standalone, clean up.
pub(super) fn separating() -> World {
    let mut world = World::running(4, &[0]);
    world.desired.nodes.pop();
    world.host(4).guests = [100].into();
    (world.host(4).lives_alone, world.host(4).may_share) = (true, names(&["san"]));
    world
}

#[test]
fn accepts_the_planners_separation() {
    assert_eq!(verdict(&separating(), |_| ()), Ok(()));
}

/// Two clusters on one storage can use the same disk twice.
#[test]
fn refuses_a_shared_storage_added_after_planning() {
    let mut world = separating();
    let plan = proposed(&world);
    world.host(4).shared_storages = names(&["new", "san"]);
    let verdict = world.prove(plan);
    let storage = "new".to_owned();
    assert_eq!(verdict, Err(Refusal::StorageShared { stage: 1, host: host(4), storage }));
}

/// With the wrong action, the host would archive its guests with its database or share an
/// undeclared storage.
#[test]
fn actions_must_match_the_declared_way_of_leaving() {
    let misplaced = |at: usize, spoil: fn(&mut Vec<Stage>)| {
        let refused = verdict(&separating(), spoil);
        assert_eq!(refused, Err(Refusal::ActionMisplaced { stage: at, host: host(4) }));
    };
    misplaced(3, |stages| {
        stages[2].actions.insert(host(4), vec![Action::LeaveCluster {}]);
    });
    misplaced(1, |stages| {
        stages[0].actions.insert(host(4), vec![Action::StopCorosync {}]);
    });
    misplaced(1, |stages| {
        let shared_storages = names(&["pbs", "san"]);
        stages[0].actions.insert(host(4), vec![Action::StopToSeparate { shared_storages }]);
    });
    misplaced(3, |stages| {
        let shared_storages = BTreeSet::new();
        stages[2].actions.insert(host(4), vec![Action::Separate { shared_storages }]);
    });
    // The plan archives the host's database, but the host has since been set to become standalone.
    let mut world = separating();
    world.host(4).lives_alone = false;
    world.host(4).guests.clear();
    let plan = proposed(&world);
    world.host(4).lives_alone = true;
    let verdict = world.prove(plan);
    let wrong = [
        Err(Refusal::ActionMisplaced { stage: 1, host: host(4) }),
        Err(Refusal::NotBuried { stage: 2 }),
    ];
    assert!(wrong.contains(&verdict.map(drop)));
}

#[test]
fn refuses_to_separate_a_host_that_is_still_listed() {
    let refused = verdict(&separating(), |stages| {
        let separate = stages[3].actions[&host(4)].clone();
        stages[0].actions.get_mut(&host(4)).unwrap().extend(separate);
    });
    assert!(matches!(refused, Err(Refusal::ActionMisplaced { stage: 1, .. })), "{refused:?}");
}

#[test]
fn tombstones_must_record_the_separation() {
    let refused = verdict(&separating(), |stages| {
        for action in stages[1].actions.values_mut().flatten() {
            if let Action::Bury(gone) = action {
                gone.lives_alone = false;
            }
        }
    });
    assert_eq!(refused, Err(Refusal::NotBuried { stage: 2 }));
}

/// The host keeps its guests, but not their cluster-wide settings such as HA resources.
#[test]
fn refuses_a_separation_when_new_references_appear() {
    let judged = |kind, names_others| {
        let mut world = separating();
        let plan = proposed(&world);
        world.host(4).references =
            [Reference { kind, name: "vm:100".to_owned(), names_others }].into();
        world.prove(plan).map(drop)
    };
    let refused = Err(Refusal::LeavesReferenced { stage: 1, host: host(4) });
    assert_eq!(judged(ReferenceKind::HaResource, false), refused);
    assert_eq!(judged(ReferenceKind::Storage, true), refused);
    assert_eq!(judged(ReferenceKind::Storage, false), Ok(()));
}

/// Three nodes whose cluster is to be dissolved.
fn ending() -> World {
    let mut world = World::running(3, &[0]);
    world.desired.dissolves = true;
    world
}

#[test]
fn dissolution_must_declare_its_risk() {
    for stage in [0, 1] {
        let refused = verdict(&ending(), |stages| stages[stage].risk = Risk::NodeRestart);
        assert_eq!(refused, Err(Refusal::RiskHidden { stage: stage + 1 }));
    }
    let mut last = World::running(1, &[0]);
    last.desired.dissolves = true;
    assert_eq!(verdict(&last, |_| ()), Ok(()));
    let refused = verdict(&last, |stages| stages[0].risk = Risk::NodeRestart);
    assert_eq!(refused, Err(Refusal::RiskHidden { stage: 1 }));
}
