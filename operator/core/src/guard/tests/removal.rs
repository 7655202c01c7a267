//! Tests of the guards on node removal.

use super::{joining, proposed, verdict};
use crate::change::{Action, ConfText, Course, Risk, Stage, Tombstone};
use crate::conf::{Document, edit};
use crate::guard::Refusal;
use crate::ids::{ConfigVersion, Fingerprint};
use crate::plan::tests::world::{World, host, id};
use crate::pve::inventory::InventoryState;
use crate::pve::references::{Reference, ReferenceKind};
use crate::situation::desired::Removal;
use crate::situation::observed::KeyView;

/// One of four nodes leaves. Stages: stop it, remove it from the nodelist, archive its files.
pub(super) fn leaving() -> World {
    let mut world = World::running(4, &[0]);
    world.desired.nodes.pop();
    world
}

/// One of two nodes leaves. Stages: give the other a temporary vote, stop the node, remove it from
/// the nodelist, archive its files.
pub(super) fn halving() -> World {
    let mut world = World::running(2, &[0]);
    world.desired.nodes.pop();
    world
}

#[test]
fn accepts_the_planners_removals() {
    for world in [leaving(), halving()] {
        assert_eq!(verdict(&world, |_| ()), Ok(()));
    }
}

#[test]
fn refuses_to_remove_a_node_that_is_in_the_spec() {
    let mut world = leaving();
    let plan = proposed(&world);
    world.desired.nodes.push(World::new(4).desired.nodes[3].clone());
    let verdict = world.prove(plan);
    assert_eq!(verdict, Err(Refusal::DropsMember { stage: 2, node: id(4) }));
}

#[test]
fn refuses_to_remove_an_unclaimed_node() {
    let mut world = leaving();
    let plan = proposed(&world);
    world.host(4).claim = crate::situation::observed::Claim::Free;
    // n4's host is no longer assigned to this cluster, so no host matches the node's name.
    let verdict = world.prove(plan);
    assert_eq!(verdict, Err(Refusal::WrongName { stage: 1, name: "n4".to_owned() }));
}

#[test]
fn refuses_to_unlist_a_running_node() {
    let refused = verdict(&leaving(), |stages| drop(stages.remove(0)));
    assert_eq!(refused, Err(Refusal::MembersMove { stage: 1, node: id(4) }));
}

#[test]
fn refuses_to_leave_a_stopped_node_listed() {
    let refused = verdict(&leaving(), |stages| stages.truncate(1));
    assert_eq!(refused, Err(Refusal::MembersMove { stage: 1, node: id(4) }));
}

/// Removes the stages for the temporary extra vote from the plan.
pub(super) fn without_extra_vote(world: &World, stages: &mut Vec<Stage>) {
    let file = world.observed.hosts[&host(1)].pmxcfs_file.clone().unwrap();
    let old = ConfText::new(file.version.unwrap(), file.text.unwrap());
    let document = Document::parse(old.text.as_bytes());
    let text = |document: Document, version: u64| {
        let version = ConfigVersion(version);
        let text = edit::set_version(&document, version).unwrap().to_bytes();
        ConfText::new(version, String::from_utf8(text).unwrap())
    };
    stages.retain(|stage| stage.course != Course::Write || !stage.actions.is_empty());
    stages[0].config = old;
    stages[1].config = text(edit::remove_node(&document, id(2)).unwrap(), 8);
    stages[1].back = Some(text(document, 9));
    for at in [2, 3] {
        stages[at].config = stages[1].config.clone();
    }
}

#[test]
fn refuses_a_stop_that_costs_quorum() {
    let world = halving();
    let refused = verdict(&world, |stages| without_extra_vote(&world, stages));
    assert_eq!(refused, Err(Refusal::NotQuorate { stage: 1, present: 1, expected: 2 }));
}

#[test]
fn refuses_a_second_stopping_member() {
    let mut world = World::running(6, &[0]);
    world.desired.nodes.truncate(4);
    let refused = verdict(&world, |stages| {
        stages[0].actions.insert(host(5), vec![Action::StopCorosync {}]);
        stages[1].group.remove(&id(5));
        stages[1].actions.remove(&host(5));
    });
    assert_eq!(refused, Err(Refusal::SeveralMove { stage: 1 }));
    let mut world = leaving();
    let plan = proposed(&world);
    // Another leaving node has stopped since planning.
    world.desired.nodes.truncate(2);
    world.host(3).stop();
    for number in [1, 2, 4] {
        world.host(number).members = [1, 2, 4].map(id).into();
    }
    let verdict = world.prove(plan);
    assert!(matches!(verdict, Err(Refusal::SeveralMove { stage: 1 })), "{verdict:?}");
}

#[test]
fn refuses_a_join_during_a_removal() {
    let mut world = World::new(4);
    world.install(&[(1, 1), (2, 1), (3, 1)], &[0]);
    let mut start = proposed(&world).stages.pop().unwrap();
    assert_eq!(start.joining, [(id(4), host(4))].into());
    world.desired.nodes.remove(2);
    let refused = verdict(&world, |stages| {
        start.config = stages[2].config.clone();
        start.back = stages[1].back.clone();
        stages.push(start);
    });
    assert_eq!(refused, Err(Refusal::SeveralMove { stage: 1 }));
}

#[test]
fn refuses_a_removal_when_new_references_appear() {
    let spoils: [fn(&mut World); 2] = [
        |world| world.host(4).guests = [100].into(),
        |world| {
            let kind = ReferenceKind::Storage;
            let name = "fast".to_owned();
            world.host(4).references = [Reference { kind, name, names_others: true }].into();
        },
    ];
    for spoil in spoils {
        let mut world = leaving();
        let plan = proposed(&world);
        spoil(&mut world);
        let verdict = world.prove(plan);
        assert_eq!(verdict, Err(Refusal::LeavesReferenced { stage: 1, host: host(4) }));
    }
}

#[test]
fn every_member_must_record_exactly_the_removed_node() {
    let refused = |spoil: fn(&mut Vec<Stage>)| {
        let verdict = verdict(&leaving(), spoil);
        assert_eq!(verdict, Err(Refusal::NotBuried { stage: 2 }));
    };
    refused(|stages| drop(stages[1].actions.remove(&host(2))));
    refused(|stages| stages[1].actions.clear());
    refused(|stages| {
        let other = Tombstone {
            name: "n4".parse().unwrap(),
            node_id: id(4),
            machine_id: Some("another".to_owned()),
            keeps_key: None,
            lives_alone: false,
        };
        stages[1].actions.insert(host(2), vec![Action::Bury(other)]);
    });
    refused(|stages| {
        let mut twice = stages[1].actions[&host(2)].clone();
        twice.extend(twice.clone());
        stages[1].actions.insert(host(2), twice);
    });
}

#[test]
fn refuses_a_tombstone_for_a_remaining_node() {
    let world = World::running(3, &[0]);
    let mut world = World { desired: world.desired, observed: world.observed };
    world.node(1).votes = Some(2);
    let refused = verdict(&world, |stages| {
        let tombstone = Tombstone {
            name: "n3".parse().unwrap(),
            node_id: id(3),
            machine_id: None,
            keeps_key: None,
            lives_alone: false,
        };
        stages[0].actions.insert(host(1), vec![Action::Bury(tombstone)]);
    });
    assert_eq!(refused, Err(Refusal::NotBuried { stage: 1 }));
}

#[test]
fn refuses_to_reuse_a_removed_node_id() {
    let mut world = joining();
    let plan = proposed(&world);
    let tombstone = Tombstone {
        name: "old".parse().unwrap(),
        node_id: id(2),
        machine_id: None,
        keeps_key: None,
        lives_alone: false,
    };
    world.host(1).tombstones.insert(tombstone);
    let verdict = world.prove(plan);
    assert_eq!(verdict, Err(Refusal::NodeIdBuried { stage: 2, node: id(2) }));
}

#[test]
fn only_the_leaving_node_archives_and_only_once_unlisted() {
    let misplaced = |stage, spoil: fn(&mut Vec<Stage>)| {
        let verdict = verdict(&leaving(), spoil);
        assert!(
            matches!(&verdict, Err(Refusal::ActionMisplaced { stage: at, .. }) if *at == stage),
            "{verdict:?}"
        );
    };
    misplaced(1, |stages| {
        stages[0].actions.insert(host(4), vec![Action::StopCorosync {}, Action::LeaveCluster {}]);
    });
    misplaced(3, |stages| {
        stages[2].actions.insert(host(1), vec![Action::LeaveCluster {}]);
    });
}

/// Four nodes. n4 is declared dead and is unreachable.
pub(super) fn dead() -> World {
    let mut world = World::running(4, &[0]);
    let because = "PDU port 7 off".to_owned();
    world.host(4).absence = Some(crate::situation::observed::Absence { is_dead: true, because });
    world.host(4).connected = false;
    for number in 1..4 {
        world.host(number).members.remove(&id(4));
        world.host(number).link_faults.insert((crate::plan::tests::world::link(0), id(4)));
    }
    world
}

#[test]
fn removes_a_dead_node_only_while_it_is_unreachable() {
    let plan = proposed(&dead());
    let judged = |spoil: fn(&mut World)| {
        let mut world = dead();
        spoil(&mut world);
        world.prove(plan.clone()).map(drop)
    };
    assert_eq!(judged(|_| ()), Ok(()));
    let seen = Err(Refusal::DeadIsSeen { host: host(4) });
    assert_eq!(judged(|world| world.host(4).connected = true), seen);
    assert_eq!(judged(|world| world.host(3).link_faults.clear()), seen);
    let missed = judged(|world| world.host(4).absence = None);
    assert!(missed.is_err(), "the node is not declared dead");
}

#[test]
fn cleans_up_references_to_a_dead_node() {
    let mut world = dead();
    world.desired.rollout.removal = Removal::CleanReferences;
    world.host(4).references = cleaning().host(4).references.clone();
    assert_eq!(verdict(&world, |_| ()), Ok(()));
    let refused = verdict(&world, |stages| drop(stages.remove(0)));
    assert_eq!(refused, Err(Refusal::LeavesReferenced { stage: 1, host: host(4) }));
}

#[test]
fn rotates_the_authkey_only_if_a_dead_node_has_it() {
    let mut world = dead();
    let plan = proposed(&world);
    world.apply(&plan);
    world.observed.hosts.values_mut().for_each(|view| view.link_faults.clear());
    let exchange = proposed(&world);
    assert_eq!(world.prove(exchange.clone()).map(drop), Ok(()));
    for view in world.observed.hosts.values_mut() {
        view.tombstones = view
            .tombstones
            .iter()
            .cloned()
            .map(|gone| Tombstone { keeps_key: None, ..gone })
            .collect();
    }
    assert_eq!(world.prove(exchange.clone()).map(drop), Ok(()));
    world.host(4).authkey = None;
    let verdict = world.prove(exchange);
    assert!(matches!(verdict, Err(Refusal::ExchangeUnwanted { .. })), "{verdict:?}");
}

#[test]
fn does_not_rotate_twice_for_the_same_dead_node() {
    let mut world = dead();
    let plan = proposed(&world);
    world.apply(&plan);
    world.observed.hosts.values_mut().for_each(|view| view.link_faults.clear());
    let exchange = proposed(&world);
    let new = KeyView { fingerprint: Fingerprint::of(b"new"), generation: 1 };
    for view in world.observed.hosts.values_mut().filter(|view| view.connected) {
        view.authkey = Some(new);
    }
    let verdict = world.prove(exchange);
    assert!(matches!(verdict, Err(Refusal::ExchangeUnwanted { .. })), "{verdict:?}");
}

/// The host still has its cluster state at planning time, so a join could replace a database with
/// guests.
#[test]
fn refuses_to_leave_and_rejoin_in_one_plan() {
    let mut world = leaving();
    let mut plan = proposed(&world);
    plan.stages.truncate(2);
    world.apply(&plan);
    world.desired.nodes.push(World::new(4).desired.nodes[3].clone());
    let mut both = proposed(&world);
    assert_eq!(world.prove(both.clone()).map(drop), Ok(()));
    let mut empty = world.clone();
    let gone = empty.host(4);
    (gone.pmxcfs_file, gone.disk_file, gone.pmxcfs_writable) = (None, None, true);
    gone.inventory_state = InventoryState::Read;
    both.stages.extend(proposed(&empty).stages);
    let verdict = world.prove(both);
    let why = "already has a corosync.conf";
    assert_eq!(verdict, Err(Refusal::ViewNotSound { host: host(4), why }));
}

#[test]
fn refuses_a_stop_declared_as_live() {
    let refused = verdict(&leaving(), |stages| stages[0].risk = Risk::Live);
    assert_eq!(refused, Err(Refusal::RiskHidden { stage: 1 }));
}

#[test]
fn refuses_a_removal_when_a_host_became_unhealthy() {
    let spoils: [fn(&mut World); 4] = [
        |w| w.host(4).connected = false,
        |w| w.host(4).paused = true,
        |w| w.host(2).stop(),
        |w| w.host(4).quorate = false,
    ];
    for spoil in spoils {
        let mut world = leaving();
        let plan = proposed(&world);
        spoil(&mut world);
        let verdict = world.prove(plan);
        assert!(matches!(verdict, Err(Refusal::ViewNotSound { .. })), "{verdict:?}");
    }
}

#[test]
fn a_joiner_must_receive_exactly_the_members_tombstones() {
    let tombstone = |number: u32| Tombstone {
        name: format!("old{number}").parse().unwrap(),
        node_id: id(number),
        machine_id: None,
        keeps_key: None,
        lives_alone: false,
    };
    let mut world = joining();
    world.host(1).tombstones.insert(tombstone(8));
    assert_eq!(verdict(&world, |_| ()), Ok(()));
    for given in [vec![], vec![tombstone(9)], vec![tombstone(8), tombstone(9)]] {
        let refused = verdict(&world, |stages| {
            let start = stages.iter_mut().find(|stage| !stage.joining.is_empty()).unwrap();
            let join = Action::Join { tombstones: given.into_iter().collect() };
            start.actions.insert(host(2), vec![join]);
        });
        assert_eq!(refused, Err(Refusal::TombstonesNotHandedOn { stage: 3, host: host(2) }));
    }
    let plan = proposed(&world);
    world.host(1).tombstones.insert(tombstone(7));
    let verdict = world.prove(plan);
    assert!(matches!(verdict, Err(Refusal::TombstonesNotHandedOn { .. })), "{verdict:?}");
}

#[test]
fn cleans_up_only_unlisted_nodes_with_a_tombstone() {
    let refused = |spoil: fn(&mut Vec<Stage>)| verdict(&leaving(), spoil);
    let swept = |stage| Err(Refusal::SweepsMember { stage, node: "n4".parse().unwrap() });
    // The node is still listed.
    assert_eq!(
        refused(|stages| {
            let sweep = stages[2].actions[&host(1)].clone();
            stages[0].actions.insert(host(1), sweep);
        }),
        swept(1)
    );
    // Another machine of that name.
    assert_eq!(
        refused(|stages| {
            let other = Tombstone {
                name: "n4".parse().unwrap(),
                node_id: id(4),
                machine_id: None,
                keeps_key: None,
                lives_alone: false,
            };
            stages[2].actions.insert(host(1), vec![Action::Sweep(other)]);
        }),
        swept(3)
    );
    // The node stays in the cluster, although an older machine with its name is recorded as
    // removed.
    let mut world = leaving();
    let old = Tombstone {
        name: "n2".parse().unwrap(),
        node_id: id(9),
        machine_id: None,
        keeps_key: None,
        lives_alone: false,
    };
    world.host(1).tombstones.insert(old.clone());
    let refused = verdict(&world, |stages| {
        stages[2].actions.insert(host(1), vec![Action::Sweep(old)]);
    });
    assert_eq!(refused, Err(Refusal::SweepsMember { stage: 3, node: "n2".parse().unwrap() }));
}

#[test]
fn only_a_remaining_member_may_clean_up() {
    let refused = verdict(&leaving(), |stages| {
        let sweep = stages[2].actions.remove(&host(1)).unwrap();
        stages[2].actions.insert(host(4), sweep);
    });
    assert_eq!(refused, Err(Refusal::ActionMisplaced { stage: 3, host: host(4) }));
    let refused = verdict(&cleaning(), |stages| {
        let clean = stages[0].actions.remove(&host(1)).unwrap();
        stages[0].actions.insert(host(4), clean);
    });
    assert_eq!(refused, Err(Refusal::ActionMisplaced { stage: 1, host: host(4) }));
}

/// Like `leaving`, with a storage that names n4 and other nodes. A cleanup stage comes first.
pub(super) fn cleaning() -> World {
    let mut world = leaving();
    world.desired.rollout.removal = Removal::CleanReferences;
    let kind = ReferenceKind::Storage;
    let name = "fast".to_owned();
    world.host(4).references = [Reference { kind, name, names_others: true }].into();
    world
}

#[test]
fn cleans_only_allowed_references_to_the_leaving_node() {
    assert_eq!(verdict(&cleaning(), |_| ()), Ok(()));
    let refused = |node: &str, verdict| {
        let node = node.parse().unwrap();
        assert_eq!(verdict, Err(Refusal::CleansTooMuch { stage: 1, node }));
    };
    let edited = |spoil: fn(&mut World)| {
        let mut world = cleaning();
        let plan = proposed(&world);
        spoil(&mut world);
        world.prove(plan).map(drop)
    };
    refused("n4", edited(|w| w.desired.rollout.removal = Removal::RefuseIfReferenced));
    let with = |node: &str, name: &str, names_others| {
        let kind = ReferenceKind::Storage;
        let name = name.to_owned();
        let references = [Reference { kind, name, names_others }].into();
        vec![Action::CleanReferences { node: node.parse().unwrap(), references }]
    };
    refused(
        "n2",
        verdict(&cleaning(), |stages| {
            drop(stages[0].actions.insert(host(1), with("n2", "fast", true)));
        }),
    );
    let other = verdict(&cleaning(), |stages| {
        stages[0].actions.insert(host(1), with("n4", "other", true));
    });
    refused("n4", other);
    // The other nodes were removed from the storage after planning.
    let mut world = cleaning();
    let mut plan = proposed(&world);
    let alone = with("n4", "fast", false);
    let Action::CleanReferences { references, .. } = &alone[0] else { panic!("{alone:?}") };
    world.host(4).references = references.clone();
    let verdict_of = |plan| world.prove(plan).map(drop);
    refused("n4", verdict_of(plan.clone()));
    plan.stages[0].actions.insert(host(1), alone);
    refused("n4", verdict_of(plan));
    // No node leaves.
    refused("n4", verdict(&cleaning(), |stages| stages.truncate(1)));
}

#[test]
fn references_must_be_cleaned_before_the_stop() {
    let refused = verdict(&cleaning(), |stages| drop(stages.remove(0)));
    assert_eq!(refused, Err(Refusal::LeavesReferenced { stage: 1, host: host(4) }));
    let refused = verdict(&cleaning(), |stages| stages.swap(0, 1));
    assert_eq!(refused, Err(Refusal::LeavesReferenced { stage: 1, host: host(4) }));
    // The cleanup runs in the same stage as the stop.
    let refused = verdict(&cleaning(), |stages| {
        let clean = stages.remove(0).actions;
        stages[0].actions.extend(clean);
    });
    assert_eq!(refused, Err(Refusal::LeavesReferenced { stage: 1, host: host(4) }));
    let mut world = cleaning();
    let plan = proposed(&world);
    world.host(4).guests = [100].into();
    let verdict = world.prove(plan);
    assert_eq!(verdict, Err(Refusal::LeavesReferenced { stage: 2, host: host(4) }));
}
